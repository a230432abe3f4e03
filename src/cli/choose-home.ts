/** Settles the home of a command before the command runs. */
import { access, constants } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { actForOwner, defaultHome, personalHome, SERVICE_HOME } from '../node/entry/home.ts';

/** These work without an existing home, so a user who may not use the service's home keeps a personal one. */
const STANDALONE = ['init', 'start', 'restore', 'bench', 'params'];

export async function chooseHome(action: Command): Promise<void> {
	// In `sectors repair`, for example, the flag belongs to the parent.
	const command = action.parent?.getOptionValue('home') === undefined ? action : action.parent;
	if (command.getOptionValueSource('home') === 'default') {
		const found = defaultHome();
		const isStandalone = [action, action.parent].some((one) => STANDALONE.includes(one?.name() ?? ''));
		const isPersonal = found === SERVICE_HOME && isStandalone && !(await canWrite(found));
		command.setOptionValueWithSource('home', isPersonal ? personalHome() : found, 'default');
	}
	const home: string | undefined = command.getOptionValue('home');
	if (home !== undefined) actForOwner(resolve(home));
}

function canWrite(folder: string): Promise<boolean> {
	return access(folder, constants.W_OK).then(
		() => true,
		() => false,
	);
}
