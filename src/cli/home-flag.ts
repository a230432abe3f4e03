/** Helpers for the commands that a message tells the operator to run. */
import { defaultHome } from '../node/home/home.ts';

/** The --home flag, or nothing for the default home. */
export function homeFlag(root: string): string {
	return root === defaultHome() ? '' : ` --home ${shellWord(root)}`;
}

export function shellWord(text: string): string {
	return /^[\w./:@%+,=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
