/** Reads the commands in a message as the operator's shell would. */
import { execFileSync } from 'node:child_process';

/** The words of each command in backticks. `values` fills placeholders such as BACKUP. */
export function commandsIn(text: string, values: Readonly<Record<string, string>> = {}): string[][] {
	return [...text.matchAll(/`([^`]+)`/g)].map(([, line]) => {
		const words = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' });
		return words
			.trimEnd()
			.split('\n')
			.map((word) => values[word] ?? word);
	});
}
