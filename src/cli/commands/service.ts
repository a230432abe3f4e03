/** `service` prints the systemd unit for a home, and `service --install` installs it. */

import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { defaultHome, homeFlag, isHome, lockHolder, openHome, SERVICE_HOME } from '../../node/entry/home.ts';
import { loadServiceConfig } from '../home/configured-paths.ts';
import { askRoot, showConfiguredPaths } from '../privileges/index.ts';
import { ownerOf } from '../privileges/owners.ts';
import type { ServiceSetup } from '../privileges/unit.ts';
import { usageError } from '../process/exit.ts';
import type { Account } from '../service/account.ts';
import { findUnit } from '../service/installed.ts';
import { requiredVariables } from '../service/plan.ts';
import { type CommonOptions, printRemark, printResult } from '../terminal/output.ts';

export interface ServiceOptions extends CommonOptions {
	readonly install?: boolean;
	readonly ownUser?: boolean;
	readonly name?: string;
	readonly config?: string | undefined;
}

export async function service(options: ServiceOptions): Promise<void> {
	const { install = false, json } = options;
	if (options.ownUser) {
		if (!install)
			throw usageError('--own-user needs --install', 'Run `sudo poster-node service --install --own-user`.');
		if (options.home === defaultHome() && !(await isHome(options.home))) return prepareMachine(options);
	}
	const { report } = await setUpService(options);
	const { name, file, user, unit, notes, next } = report;
	if (!install) {
		printResult(json, { ...report, installed: false }, () => unit.trimEnd());
		if (!json) printRemark(['', ...notes, `To install this unit, run:\n  ${next[0]}`].join('\n'));
		return;
	}
	printResult(json, { ...report, installed: true }, () =>
		[
			`Installed ${file}. It runs ${resolve(options.home)} as ${user}.`,
			...notes,
			`\nRun next:\n  ${next.join('\n  ')}\n`,
			`A new prover first downloads its parameters. \`sudo journalctl -fu ${name}\` shows the log.`,
		].join('\n'),
	);
}

/** A machine without a node gets the user and its empty home. The unit follows when there is a config to fit. */
async function prepareMachine(options: ServiceOptions): Promise<void> {
	const { name: user } = await askRoot('prepareMachine', options);
	const next = ['init', 'start --service'].map((words) => `sudo poster-node ${words}${homeFlag(SERVICE_HOME)}`);
	printResult(options.json, { user, installed: false, next }, () =>
		[`The user ${user} and its home ${SERVICE_HOME} are ready. Create the node, and start it:`, ...next].join('\n  '),
	);
}

/**
 * Works out the unit for a home, and installs it if the options say so. Root must not read a home that the service can
 * write, so this function reads the config, and privileges/unit.ts does the rest.
 */
export async function setUpService(options: ServiceOptions): Promise<ServiceSetup> {
	const { paths } = await openHome(options.home);
	await showConfiguredPaths(options);
	const configFile = resolve(options.config ?? (await findUnit(paths.root))?.path('--config') ?? paths.config);
	const presentOwner = await ownerOf(paths.root);
	const required = await withTildeOf(presentOwner, () => requiredVariables(configFile));
	const { owner, variables } = await askRoot('prepareUnit', options, required);
	// Read the config as the service will.
	Object.assign(process.env, variables);
	const config = await withTildeOf(owner, () => loadServiceConfig(configFile));
	// --own-user changes the home's owner, and with it the meaning of `~`. Root refuses if the two readings differ.
	const before =
		owner.uid === presentOwner.uid ? config : await withTildeOf(presentOwner, () => loadServiceConfig(configFile));
	const isRunning = (await lockHolder(paths.lock)) !== undefined;
	return askRoot('setUpUnit', options, { required, config, before, isRunning });
}

/** `~` in the config means the directory of the service's user, not root's. */
async function withTildeOf<T>({ folder }: Account, read: () => Promise<T>): Promise<T> {
	const previousHome = homedir();
	process.env['HOME'] = folder;
	try {
		return await read();
	} finally {
		process.env['HOME'] = previousHome;
	}
}
