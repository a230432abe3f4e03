/** Paths as operators type them. No shell expands `~` in `--home=~/x`, a config file or a systemd unit. */
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { badValue, unquote } from '../../../../input/values.ts';
import { containsCredential } from '../../../../text/safe-text.ts';

/** Expands a leading `~` or `$HOME`. A relative path stays relative. Throws `bad-value`. */
export function parsePath(text: string): string {
	const path = unquote(text).replace(/^(~|\$HOME|\$\{HOME\})(?=\/|$)/, () => homedir());
	const problem = pathProblem(path);
	if (problem !== undefined) throw badValue(`${problem}; expected a path such as "/mnt/data" or "~/data"`);
	return path;
}

/** Like `parsePath`, but returns an absolute path. */
export function expandPath(text: string, base = '.'): string {
	return resolve(base, parsePath(text));
}

function pathProblem(path: string): string | undefined {
	// An unset shell variable would otherwise name the working directory.
	if (path === '') return 'the path is empty';
	if (containsCredential(path)) return 'this is a secret, not the name of a file';
	if (/\p{Cc}/u.test(path)) return 'the path contains a control character';
	if (/^[~$]/.test(path)) return 'only ~/ and $HOME/ are expanded';
	return /^[a-z]:\\/i.test(path) ? 'this is a Windows path' : undefined;
}
