/**
 * Root's requests to install a service. The unit's name, user, program and home come from the grant. The config only
 * proposes paths: access.ts decides which of them the unit shows, and root creates none of them.
 *
 * The command calls `prepareUnit` to learn the service's user and variables, reads the config with them, and passes it
 * to `setUpUnit`. `start --service` then calls `enableUnit`.
 */
import { join, resolve } from 'node:path';
import { parseEnv } from 'node:util';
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
import { findUnit, installCommand, PROGRAM, UNIT_FOLDER } from '../service/installed.ts';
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

/** The unit of the grant's home. */
async function targetOf({ flags, owner }: Grant) {
	const home = resolve(flags.home);
	const installed = await findUnit(home);
	// The --name of `start` is the member's.
	const name = (flags.service ? undefined : flags.name) ?? installed?.name ?? DEFAULT_UNIT;
	const ownConfig = flags.config === undefined ? installed?.path('--config') : resolve(flags.config);
	const configFile = ownConfig ?? join(home, 'config.toml');
	const install = (flags.install ?? flags.service) === true;
	return { home, installed, name, ownConfig, configFile, install, presentOwner: owner ?? (await ownerOf(home)) };
}

/** Checks that the unit can be installed. Returns the service's user and variables, with which to read the config. */
export async function prepareUnit(grant: Grant, required: readonly string[]) {
	const { flags } = grant;
	const { home, installed, name, install, presentOwner } = await targetOf(grant);
	const command = installCommand(home, Object.keys(carriedVariables(required, process.env)), [
		...(flags.name === undefined || flags.service ? [] : ['--name', name]),
		...(flags.ownUser ? ['--own-user'] : []),
		...(flags.config === undefined ? [] : ['--config', resolve(flags.config)]),
	]);
	if (install) {
		requireRootAndSystemd(`Run: ${command}`);
		requireFreeName(name, installed?.name);
	}
	// A service that was taken over could name any variable in its config, to get a token from root's shell. So once a
	// unit is installed, those variables are copied only under `sudo poster-node`, which passes just the ones that the
	// operator names.
	const mayAsk = grant.owner === undefined || installed === undefined || isCalledBySudo();
	const saved = install ? await readText(environmentFile(name)) : '';
	const variables = {
		...carriedVariables(required, installed?.variables() ?? {}),
		...parseEnv(saved),
		...carriedVariables(mayAsk || !install ? required : [], process.env),
	};
	const unset = required.filter((variable) => !variables[variable]);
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
	const { home, installed, name, ownConfig, configFile, install, presentOwner } = await targetOf(grant);
	const { owner, variables, saved, command } = await prepareUnit(grant, facts.required);
	const node = { config, configFile, home, owner };
	const needs = needsOf(config, home, owner);
	const view = await planView(node, needs.writable, installed?.mounted());
	const plan = { name, user: owner.name, program: [PROGRAM], home, config: ownConfig, ...needs, view };
	const unit = HEADER + unitText({ ...plan, type: await unitType() });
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

	const outside = facts.isRunning ? 'terminal' : 'stopped';
	const state = (await hasMainProcess(name)) ? 'service' : outside;
	const next = install ? startCommands(plan, state, installed) : [command];
	const report = { name, file, user: owner.name, unit, variables: Object.keys(variables), notes, next };
	return { report, state, isChanged };
}

export async function enableUnit(grant: Grant): Promise<void> {
	await enable((await targetOf(grant)).name);
}

/** For `doctor`: what a new unit would show, and what the service could still not read. */
export async function checkAccess(grant: Grant, config: Config) {
	const { home, installed, configFile, presentOwner: owner } = await targetOf(grant);
	const node = { config, configFile, home, owner };
	const view = await planView(node, needsOf(config, home, owner).writable, installed?.mounted());
	return { view, problems: await accessProblems(node, view) };
}
