/** Checks a `poster-node` command's options, arguments and values, and runs nothing. */
import assert from 'node:assert/strict';
import type { Command } from 'commander';
import { program } from '../../src/cli/program.ts';

export function parseOnly(words: readonly string[]): void {
	const disarm = (command: Command) => {
		command.configureOutput({ writeErr: () => undefined });
		if (command.commands.length === 0 || command.options.length > 0) command.action(() => undefined);
		command.commands.forEach(disarm);
	};
	const root = program();
	root.commands.forEach(disarm);
	assert.doesNotThrow(() => root.parse(words, { from: 'user' }), `the CLI refuses \`${words.join(' ')}\``);
}
