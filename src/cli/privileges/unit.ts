/**
 * Installs a systemd unit, for `service` and `start --service`. Under sudo, root runs these functions at the request of
 * the command, which has become the node's user (see index.ts).
 *
 * The service can write its config, so root neither reads nor trusts it. The unit's name, user, program and home come
 * from root's own command line, the `Grant`. The config only proposes paths: service/access.ts decides which of them
 * the unit shows, and root creates none of them.
 *
 * The command calls `prepareUnit` to learn the service's user and variables, reads the config with them, and passes it
 * to `setUpUnit`. `start --service` then calls `enableUnit`.
 */

import { join, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { ownValue } from '../../domain/collections/own-value.ts';
import { PosterError } from '../../domain/errors.ts';
import type { Config } from '../../node/entry/config.ts';
import { accessProblems, planView } from '../service/access.ts';
import type { Account } from '../service/account.ts';
import {
	createFolders,
	enable,
	hasMainProcess,
	readText,
	requireFreeName,
	requireRootAndSystemd,
	requireRunnable,
	unitType,
	writeUnit,
} from '../service/install.ts';
import { findUnit, installCommand, NODE_VARIABLE, PROGRAM, UNIT_FOLDER } from '../service/installed.ts';
import { flagNotes, folderNotes, type NodeState, startCommands, workerNotes } from '../service/notes.ts';
import { createServiceUser, handOver } from '../service/own-user.ts';
import { needsOf } from '../service/plan.ts';
import { DEFAULT_UNIT, environmentFile, unitText } from '../service/unit.ts';
import { carriedVariables, withVariables } from '../service/variables.ts';
import type { Grant } from './grant.ts';
import { ownerOf } from './owners.ts';

/** What the command has read in the home. */
export interface HomeFacts {
	/** The names of the variables that the config needs. */
	readonly required: readonly string[];
	readonly config: Config;
	/** The config as the present owner reads it. */
	readonly before: Config;
	readonly isRunning: boolean;
}

export interface ServiceSetup {
	/** The result for --json. */
	readonly report: Readonly<Record<'name' | 'file' | 'user' | 'unit', string>> &
		Readonly<Record<'variables' | 'notes' | 'next', readonly string[]>>;
	readonly state: NodeState;
	/** The unit differs from the one that was installed before. */
	readonly isChanged: boolean;
}

const HEADER = '# Written by `poster-node service`. Put your own settings into a drop-in: `systemctl edit`.\n';

export function prepareMachine(): Promise<Account> {
	requireRootAndSystemd('Repeat the command with sudo.');
	return createServiceUser();
}

/** The unit that the command is about. A setting without a flag keeps the value of the `installed` unit, if any. */
async function unitOf({ flags, owner }: Grant) {
	const home = resolve(flags.home);
	const installed = await findUnit(home);
	// The --name of `start` is the member's.
	const name = (flags.service ? undefined : flags.name) ?? installed?.name ?? DEFAULT_UNIT;
	const configFlag = flags.config === undefined ? installed?.path('--config') : resolve(flags.config);
	const configFile = configFlag ?? join(home, 'config.toml');
	const install = (flags.install ?? flags.service) === true;
	return { home, installed, name, configFlag, configFile, install, presentOwner: owner ?? (await ownerOf(home)) };
}

/** Checks that the unit can be installed. Returns the service's user and variables, with which to read the config. */
export async function prepareUnit(grant: Grant, required: readonly string[]) {
	const { flags } = grant;
	const { home, installed, name, install, presentOwner } = await unitOf(grant);
	const repeatedFlags: string[] = [];
	if (flags.name !== undefined && !flags.service) repeatedFlags.push('--name', name);
	if (flags.ownUser) repeatedFlags.push('--own-user');
	if (flags.config !== undefined) repeatedFlags.push('--config', resolve(flags.config));
	const command = installCommand(home, Object.keys(carriedVariables(required, process.env)), repeatedFlags);
	if (install) {
		requireRootAndSystemd(`Run: ${command}`);
		requireFreeName(name, installed?.name);
	}
	// A service that was taken over could name any variable in its config, to get a token from root's shell. So once a
	// unit is installed, those variables are copied only under `sudo poster-node`, which passes just the ones that the
	// operator names.
	const mayCopyFromShell = grant.owner === undefined || installed === undefined || isCalledBySudo();
	const saved = install ? await readText(environmentFile(name)) : '';
	const variables = {
		...carriedVariables(required, installed?.variables() ?? {}),
		...parseEnv(saved),
		...carriedVariables(mayCopyFromShell || !install ? required : [], process.env),
	};
	const unset = required.filter((variable) => !ownValue(variables, variable));
	if (install && unset.length > 0) {
		throw new PosterError('config-invalid', `the config needs ${unset.join(' and ')}, and the service has no value`, {
			advice: `If the service should have it, export it, and repeat the command with \`sudo --preserve-env=${unset.join()}\`. It is saved in ${environmentFile(name)}.`,
		});
	}
	return { owner: flags.ownUser ? await createServiceUser() : presentOwner, variables, saved, command };
}

/** False in a shell that sudo has started. */
function isCalledBySudo(): boolean {
	return /^\S*poster-node /.test(process.env['SUDO_COMMAND'] ?? '');
}

/** Composes the unit, and installs it if the grant says so. */
export async function setUpUnit(grant: Grant, facts: HomeFacts): Promise<ServiceSetup> {
	const { config } = facts;
	const { home, installed, name, configFlag, configFile, install, presentOwner } = await unitOf(grant);
	const { owner, variables, saved, command } = await prepareUnit(grant, facts.required);
	const node = { config, configFile, home, owner };
	const needs = needsOf(config, home, owner);
	const view = await planView(node, needs.writable, installed?.mounted());
	const plan = { name, user: owner.name, program: [PROGRAM], home, config: configFlag, ...needs, view };
	const unit = HEADER + unitText({ ...plan, nodeVariable: NODE_VARIABLE, type: await unitType() });
	const file = join(UNIT_FOLDER, `${name}.service`);
	const isChanged = install && unit !== (await readText(file));

	const notes: string[] = [];
	if (install) {
		await requireRunnable(owner);
		if (owner.uid !== presentOwner.uid) {
			await handOver(node, { ...facts, owner: presentOwner }, await accessProblems(node, view));
		}
		notes.push(...folderNotes(node, await createFolders(plan, owner)));
		notes.push(...(await writeUnit(name, { file, unit, environment: withVariables(saved, variables) })));
	}
	for (const { path, fix } of await accessProblems(node, view)) notes.push(`${owner.name} cannot read ${path}. ${fix}`);
	notes.push(...flagNotes(installed), ...workerNotes(config, plan, { ...process.env, ...variables }));

	const stateWithoutService = facts.isRunning ? 'terminal' : 'stopped';
	const state = (await hasMainProcess(name)) ? 'service' : stateWithoutService;
	const next = install ? startCommands(plan, state, installed) : [command];
	const report = { name, file, user: owner.name, unit, variables: Object.keys(variables), notes, next };
	return { report, state, isChanged };
}

export async function enableUnit(grant: Grant): Promise<void> {
	await enable((await unitOf(grant)).name);
}

/** For `doctor`: what a new unit would show, and what the service could still not read. */
export async function checkAccess(grant: Grant, config: Config) {
	const { home, installed, configFile, presentOwner: owner } = await unitOf(grant);
	const node = { config, configFile, home, owner };
	const view = await planView(node, needsOf(config, home, owner).writable, installed?.mounted());
	return { view, problems: await accessProblems(node, view) };
}
