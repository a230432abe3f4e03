/** How to get back a lost or damaged file of a home. */
import { basename, dirname, join } from 'node:path';
import { shellCommand } from '../../../text/shell.ts';

const run = (...words: readonly string[]): string => `\`${shellCommand(words)}\``;

/** `restore` overwrites nothing, so the backup is unpacked into a directory of its own. `others` are copied too. */
export function backupAdvice(path: string, ...others: readonly string[]): string {
	const folder = join(dirname(path), 'unpacked');
	const files = [basename(path), ...others].map((name) => join(folder, name));
	return `To take it from a backup, run ${run('poster-node', 'restore', 'BACKUP', '--home', folder)}, ${run('cp', '-p', ...files, dirname(path))} and ${run('rm', '-r', folder)}.`;
}

/** For a file that is the same on all members. */
export function sharedFileAdvice(path: string, ...others: readonly string[]): string {
	return `Copy ${basename(path)} from the home of another member, and keep its mode. ${backupAdvice(path, ...others)}`;
}

export function identityAdvice(path: string): string {
	const root = dirname(path);
	return [
		backupAdvice(path),
		`Without a backup, run ${run('mv', root, `${root}.damaged`)}. Keep that directory for its config and any operator.key.`,
		'On a member with an operator key, run `poster-node roster remove NAME` and `poster-node roster invite --name NAME --roles ROLES`, and join again.',
	].join('\n  ');
}
