/** For the commands that a message tells the operator to run. */

import { defaultHome } from '../node/entry/home.ts';
import { shellCommand } from '../text/shell.ts';

/** The --home flag, or nothing for the default home. */
export function homeFlag(root: string): string {
	return root === defaultHome() ? '' : ` --home ${shellCommand([root])}`;
}
