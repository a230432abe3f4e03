/** Checks a `poster-node` command's options, arguments and values, and runs nothing. */
import assert from 'node:assert/strict';
import type { Command } from 'commander';
import { program } from '../../src/cli/program.ts';

/** Returns the options that the command would get. */
export function parseOnly(words: readonly string[]) {
	const options = {};
	const disarm = (command: Command) => {
		command.configureOutput({ writeErr: () => undefined });
		if (command.commands.length === 0 || command.options.length > 0)
			command.action(() => void Object.assign(options, command.opts()));
		command.commands.forEach(disarm);
	};
	const root = program();
	root.commands.forEach(disarm);
	assert.doesNotThrow(() => root.parse(words, { from: 'user' }), `the CLI refuses \`${words.join(' ')}\``);
	return options;
}
