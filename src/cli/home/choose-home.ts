/**
 * Chooses the home for a command that was given no --home. run.ts calls it before every command.
 *
 * A machine can have two homes: the service's, and the user's personal one in ~/.poster-node. `defaultHome` normally
 * decides between them. This file has the exceptions.
 */

import { existsSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { Command } from 'commander';
import { defaultHome, hasOwnUser, isHome, personalHome, requireNewHome, SERVICE_HOME } from '../../node/entry/home.ts';
import { homeOwner } from '../privileges/owners.ts';
import { PACKAGED_VERSIONS } from '../service/installed.ts';

/** These work without an existing home, so a user who may not use the service's home keeps a personal one. */
const STANDALONE = ['init', 'start', 'restore', 'bench', 'params'];

export async function chooseHome(action: Command): Promise<void> {
	// In `sectors repair`, for example, the flag belongs to the parent.
	const command = action.parent?.getOptionValue('home') === undefined ? action : action.parent;
	if (command.getOptionValueSource('home') !== 'default') return;
	const usualHome = (await homeOfConfig(action)) ?? defaultHome();
	const isStandalone = [action, action.parent].some((one) => STANDALONE.includes(one?.name() ?? ''));
	const isUnwritable = usualHome === SERVICE_HOME && isStandalone && !(await canWrite(usualHome));
	const isPersonal = isUnwritable || (await isTakenByOtherNode(action, usualHome));
	command.setOptionValueWithSource('home', isPersonal ? personalHome() : usualHome, 'default');
}

/**
 * True if `init` or `restore` should use the personal home, because the default one already has a node. That node may
 * belong to the caller of sudo, or to a hand-made service.
 *
 * On a machine with the package or with the service's own user, a second node is almost always a mistake. There the
 * default stays, so that the command refuses.
 */
async function isTakenByOtherNode(action: Command, home: string): Promise<boolean> {
	if (!['init', 'restore'].includes(action.name()) || existsSync(PACKAGED_VERSIONS) || hasOwnUser()) return false;
	return requireNewHome(home).then(
		() => false,
		() => true,
	);
}

/** When root names the config of another user's node, the command is about that node, and must run as that user. */
async function homeOfConfig(action: Command): Promise<string | undefined> {
	const config: string | undefined = action.getOptionValue('config');
	if (config === undefined || process.getuid?.() !== 0 || action.name() === 'start') return undefined;
	const folder = dirname(resolve(config));
	return (await isHome(folder)) && (await homeOwner(folder)) !== 0 ? folder : undefined;
}

function canWrite(folder: string): Promise<boolean> {
	return access(folder, constants.W_OK).then(
		() => true,
		() => false,
	);
}
