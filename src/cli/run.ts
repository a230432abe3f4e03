/** Runs the command and turns its errors into a message and an exit code. */

import { CommanderError } from 'commander';
import type { PosterError } from '../domain/errors.ts';
import { chooseHome } from './home/choose-home.ts';
import { separatePrivileges } from './privileges/index.ts';
import { EXIT, errorJson, errorText, exitCodeOf, usageError } from './process/exit.ts';
import { withPathVariable } from './process/path-variables.ts';
import { HELP_ADVICE, program, wantsJson, wordsOf } from './program.ts';
import { printJson, printRemark, surviveOutputErrors } from './terminal/output.ts';

export async function run(): Promise<void> {
	const root = program().hook('preAction', async (_root, command) => {
		await chooseHome(command);
		await separatePrivileges(command, wordsOf(command));
	});
	surviveOutputErrors(EXIT.failed);
	try {
		await root.parseAsync();
	} catch (thrown) {
		const error = withPathVariable(thrown, process.env);
		if (error instanceof CommanderError) {
			// Commander has already printed the error or the help.
			process.exitCode = error.exitCode === 0 ? EXIT.ok : EXIT.usage;
			if (error.exitCode !== 0 && wantsJson()) printJson(errorJson(toUsageError(error)));
			return;
		}
		if (wantsJson()) printJson(errorJson(error));
		else printRemark(errorText(error, root.opts()['verbose'] === true));
		process.exitCode = exitCodeOf(error);
	}
}

/** The first line of Commander's message is the error. The optional second line is a suggestion. */
function toUsageError({ message }: CommanderError): PosterError {
	const [what = '', meant] = message.split('\n');
	return usageError(what.replace(/^error: /, ''), meant?.replace(/^\(|\)$/g, '') ?? `${HELP_ADVICE}.`);
}
