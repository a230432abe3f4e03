/** `service` prints the systemd unit for a home, and `service --install` installs it. */
import { execFile } from 'node:child_process';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseEnv, promisify } from 'node:util';
import { PosterError } from '../../domain/errors.ts';
import { type Config, loadConfig, missingParameters, verifies } from '../../node/entry/config.ts';
import { defaultHome, homeFlag, homePaths, isHome, lockHolder, openHome, SERVICE_HOME } from '../../node/entry/home.ts';
import { shellCommand } from '../../text/shell.ts';
import { usageError } from '../exit.ts';
import { type CommonOptions, printRemark, printResult } from '../output.ts';
import { accessProblems, planView, type ServedNode } from '../service/access.ts';
import { type Account, ownerOf } from '../service/account.ts';
import {
	createFolders,
	readText,
	requireFreeName,
	requireRootAndSystemd,
	requireRunnable,
	writeUnit,
} from '../service/install.ts';
import { findUnit, type InstalledUnit, installCommand, PROGRAM, UNIT_FOLDER } from '../service/installed.ts';
import { createServiceUser, handOver } from '../service/own-user.ts';
import { needsOf, requiredVariables } from '../service/plan.ts';
import { DEFAULT_UNIT, environmentFile, type UnitPlan, unitText } from '../service/unit.ts';
import { carriedVariables, withVariables } from '../service/variables.ts';

export interface ServiceOptions extends CommonOptions {
	readonly install?: boolean;
	readonly ownUser?: boolean;
	readonly name?: string;
	readonly config?: string | undefined;
}

/** Whether the node runs, and who started it. */
type NodeState = 'stopped' | 'service' | 'terminal';

interface ServiceSetup {
	/** The result for --json. */
	readonly report: Readonly<Record<'name' | 'file' | 'user' | 'unit', string>> &
		Readonly<Record<'variables' | 'notes' | 'next', readonly string[]>>;
	readonly state: NodeState;
	/** The unit differs from the one that was installed before. */
	readonly isChanged: boolean;
}

const HEADER = '# Written by `poster-node service`. Put your own settings into a drop-in: `systemctl edit`.\n';
const run = promisify(execFile);

export async function service(options: ServiceOptions): Promise<void> {
	const { install = false, json } = options;
	if (options.ownUser) {
		if (!install)
			throw usageError('--own-user needs --install', 'Run `sudo poster-node service --install --own-user`.');
		requireRootAndSystemd('Repeat the command with sudo.');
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
async function prepareMachine({ json }: ServiceOptions): Promise<void> {
	const { name: user } = await createServiceUser();
	const next = ['init', 'start --service'].map((words) => `sudo poster-node ${words}${homeFlag(SERVICE_HOME)}`);
	printResult(json, { user, installed: false, next }, () =>
		[`The user ${user} and its home ${SERVICE_HOME} are ready. Create the node, and start it:`, ...next].join('\n  '),
	);
}

/** Works out the unit for a home, and installs it if the options say so. */
export async function setUpService(options: ServiceOptions): Promise<ServiceSetup> {
	const { paths } = await openHome(options.home);
	const home = paths.root;
	const installed = await findUnit(home);
	const name = options.name ?? installed?.name ?? DEFAULT_UNIT;
	const ownConfig = options.config === undefined ? installed?.path('--config') : resolve(options.config);
	const configFile = ownConfig ?? paths.config;
	const presentOwner = await ownerOf(home);
	const required = await readAs(presentOwner, () => requiredVariables(configFile));
	const carried = carriedVariables(required, process.env);
	const command = installCommand(home, Object.keys(carried), [
		...(options.name === undefined ? [] : ['--name', name]),
		...(options.config === undefined ? [] : ['--config', resolve(options.config)]),
	]);
	if (options.install) {
		requireRootAndSystemd(`Run: ${command}`);
		requireFreeName(name, installed?.name);
	}

	const saved = options.install ? await readText(environmentFile(name)) : '';
	const variables = { ...carriedVariables(required, installed?.variables() ?? {}), ...parseEnv(saved), ...carried };
	// Read the config as the service will.
	Object.assign(process.env, variables);
	const unset = required.filter((variable) => !process.env[variable]);
	if (options.install && unset.length > 0) {
		throw new PosterError('config-invalid', `the config needs ${unset.join(' and ')}, and the service has no value`, {
			advice: `Export it, and repeat the command with \`sudo --preserve-env=${unset.join()}\`. It is saved in ${environmentFile(name)}.`,
		});
	}

	const owner = options.ownUser ? await createServiceUser() : presentOwner;
	const config = await readAs(owner, () => loadConfig(configFile));
	const node = { config, configFile, home, owner };
	const needs = needsOf(config, home, owner);
	const view = await planView(node, needs.writable);
	const plan = { name, user: owner.name, program: [PROGRAM], home, config: ownConfig, ...needs, view };
	const unit = HEADER + unitText({ ...plan, type: await unitType() });
	const file = join(UNIT_FOLDER, `${name}.service`);
	const isChanged = options.install === true && unit !== (await readText(file));
	const notes: string[] = [];
	if (options.install) {
		await requireRunnable(owner);
		if (owner.uid !== presentOwner.uid) {
			await handOver(node, await readAs(presentOwner, () => loadConfig(configFile)), await accessProblems(node, view));
		}
		notes.push(...folderNotes(node, await createFolders(plan, owner)));
		notes.push(...(await writeUnit(name, { file, unit, environment: withVariables(saved, variables) })));
	}
	for (const { path, fix } of await accessProblems(node, view)) notes.push(`${owner.name} cannot read ${path}. ${fix}`);
	notes.push(...flagNotes(installed), ...workerNotes(config, plan));

	const state = await stateOf(plan);
	const next = options.install ? startCommands(plan, state, installed) : [command];
	const report = { name, file, user: owner.name, unit, variables: Object.keys(variables), notes, next };
	return { report, state, isChanged };
}

/** `~` in the config means the directory of the service's user, not root's. */
async function readAs<T>({ folder }: Account, read: () => Promise<T>): Promise<T> {
	const own = homedir();
	process.env['HOME'] = folder;
	try {
		return await read();
	} finally {
		process.env['HOME'] = own;
	}
}

export async function unitType(): Promise<'simple' | 'notify'> {
	const { stdout } = await run('systemctl', ['--version']).catch(() => ({ stdout: '' }));
	return Number(/\d+/.exec(stdout)?.[0]) < 246 ? 'simple' : 'notify';
}

async function stateOf({ name, home }: UnitPlan): Promise<NodeState> {
	const { stdout } = await run('systemctl', ['show', '--value', '-p', 'MainPID', name]).catch(() => ({ stdout: '' }));
	if (Number(stdout) > 0) return 'service';
	return (await lockHolder(homePaths(home).lock)) === undefined ? 'stopped' : 'terminal';
}

function startCommands({ name, home }: UnitPlan, state: NodeState, before: InstalledUnit | undefined): string[] {
	if (state === 'service') {
		return [...(before?.isEnabled ? [] : [`sudo systemctl enable ${name}`]), `sudo systemctl restart ${name}`];
	}
	const stop = shellCommand(['sudo', PROGRAM, 'stop', '--drain', '--home', home]);
	return [...(state === 'terminal' ? [stop] : []), `sudo systemctl enable --now ${name}`];
}

function folderNotes(
	{ config, configFile, home, owner }: ServedNode,
	{ created, readOnly }: Awaited<ReturnType<typeof createFolders>>,
): string[] {
	const problems = readOnly.flatMap((path) => {
		const problem = `${owner.name} cannot write to ${path}.`;
		if (path !== config.proofs.params) return `${problem} Check its owner and mount.`;
		// This directory usually belongs to the miner software, and already has the files.
		if (missingParameters(config).length === 0) return [];
		return `${problem} Add the missing parameters with \`sudo poster-node params fetch${homeFlag(home)}\`, or set proofs.params in ${configFile} to a new directory.`;
	});
	return [...created.map((path) => `Created ${path}.`), ...problems];
}

/** Names only, because a value can be a secret. */
function flagNotes(installed: InstalledUnit | undefined): string[] {
	const flags = installed?.words('ExecStart').flatMap((word) => /^--(?!home|config)[\w-]+/.exec(word)?.[0] ?? []) ?? [];
	if (flags.length === 0) return [];
	return [
		`The new unit does not pass ${[...new Set(flags)].join(', ')}. Before you restart, check that the config has these values.`,
	];
}

function workerNotes(config: Config, { user, home }: UnitPlan): string[] {
	if (!verifies(config) || config.native.worker !== undefined || process.env['POSTER_NATIVE']) return [];
	const doctor = shellCommand(['poster-node', 'doctor', '--home', home]);
	return [
		`The service cannot build the native worker. To build it, run \`${doctor}\` as ${user} now and after each upgrade.`,
	];
}
