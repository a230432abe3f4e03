/**
 * `start` runs the node until shutdown.
 *
 * On an empty machine it first joins a mesh. It waits for a previous node that is still stopping. It then loads the
 * config, warns where that disagrees with the roster, downloads missing parameters and starts the node.
 *
 * Machine flags, such as --gpus and --storage, override the config for this run. The exception is the command line that
 * created the home: its flags were saved in the config, so the config decides from then on (saved-flags.ts).
 */
import '../process/young-generation.ts';
import '../process/no-fast-api-calls.ts';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { isPosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { ROLES, type Role, type Roster, type RosterPeer } from '../../domain/roster.ts';
import { parseApiInfo } from '../../io/chain/rpc/endpoint-url.ts';
import { isLoopback } from '../../io/libp2p/connections/addresses.ts';
import {
	type Config,
	type ConfigSource,
	checkNetwork,
	configuredRoles,
	flagLayer,
	flagOf,
	gpuSlots,
	impliesWinning,
	type LoadedConfig,
	loadWithOrigins,
	type MachineFlags,
	missingParameters,
	optionsOf,
	overridesOf,
	overrideText,
	type RunningNode,
	readAddresses,
	type StartOptions,
	type Table,
	verifies,
	walletNotes,
} from '../../node/entry/config.ts';
import {
	type Home,
	homePaths,
	isHome,
	markStopping,
	namedPeer,
	openHome,
	parsePeerAddress,
	programVersion,
	SERVICE_HOME,
	servedMiners,
	startCommandFor,
} from '../../node/entry/home.ts';
import { foreignBootstrap, loadRoster, ownEntry } from '../../node/entry/roster.ts';
import { hasOwnConfig } from '../home/new-home.ts';
import { unreachableNotes } from '../home/other-machines.ts';
import { rememberFlags, withoutSavedFlags } from '../home/saved-flags.ts';
import { waitForStoppingNode } from '../home/stopping-node.ts';
import { becomeOwner, showConfiguredPaths } from '../privileges/index.ts';
import { secondSignal, untilShutdown } from '../process/end-signals.ts';
import { onHangup, surviveHangups } from '../process/hangups.ts';
import { fileTitle } from '../render/transfer.ts';
import { notify, reportFailure, startWatchdog } from '../service/supervisor.ts';
import { type CommonOptions, printRemark, printResult, useStdoutAsLog } from '../terminal/output.ts';
import { openLine } from '../terminal/progress-line.ts';
import { watchTransfer } from '../terminal/transfer-watch.ts';

export interface StartCommandOptions extends MachineFlags, CommonOptions {
	readonly invite?: string;
	readonly config?: string;
	readonly bootstrap?: readonly string[];
	readonly name?: string;
	readonly roles?: readonly Role[];
}

interface Loaded extends LoadedConfig {
	/** The keys whose flags are ignored, because they only created the home. */
	readonly ignoredKeys: readonly string[];
}

export async function start(options: StartCommandOptions): Promise<void> {
	await untilShutdown((signal) => run(options, signal)).catch((error: unknown) =>
		reportFailure(error, resolve(options.home)),
	);
}

async function run(options: StartCommandOptions, signal: AbortSignal): Promise<void> {
	useStdoutAsLog();
	surviveHangups();
	signal.addEventListener('abort', () => markStopping(homePaths(options.home).lock));
	await ensureHome(options, signal);
	await becomeOwner();
	await waitForStoppingNode(options.home, signal);
	await showConfiguredPaths(options);
	const prepared = await prepare(options, signal);
	await fetchMissingParameters(prepared);
	const { startNode } = await import('../../node/entry/start.ts');
	await startWatchdog();
	const node = await startNode({
		...prepared,
		hurry: secondSignal(signal),
		onRejection: (listener) => process.on('unhandledRejection', listener),
	});
	announce(options, prepared.home, node);
	await Promise.all([node.ended, notify('Running', '--ready')]);
}

function announce({ json }: StartCommandOptions, home: Home, { addresses, controlUrl }: RunningNode): void {
	const event = { event: 'started', id: home.identity.id, addresses, control: controlUrl };
	printResult(json, event, () => runningText(home, addresses));
}

/** The command for a further machine starts it in the same way as this one. */
export function runningText({ identity, paths }: Home, addresses: readonly string[], isService = false): string {
	const lines = [`Node ${identity.id} is running.`, ...addresses.map((address) => `  ${address}`)];
	if (addresses.length > 0 && existsSync(paths.operatorKey)) {
		// The first address is the one that another machine is most likely to reach.
		const reachable = addresses.find((address) => !isLoopback(address));
		const command = startCommandFor(isService ? SERVICE_HOME : paths.root);
		lines.push(
			...unreachableNotes(addresses),
			reachable ? 'To add a machine, run this on it:' : 'To add a node on this machine, run this with another --home:',
			`  ${command} --bootstrap ${reachable ?? addresses[0]}`,
		);
	}
	return lines.join('\n');
}

/**
 * Joins a mesh if --invite or --bootstrap asks for it. Without these flags it does nothing, even if there is no home.
 */
export async function ensureHome(options: StartCommandOptions, signal: AbortSignal): Promise<void> {
	const { invite, bootstrap = [] } = options;
	const paths = homePaths(options.home);
	const exists = await isHome(paths.root);
	const writesConfig = options.config === undefined && !hasOwnConfig(paths.config);
	if (invite !== undefined) {
		const { joinMesh, rejoinMesh } = await import('./join.ts');
		if (exists) return rejoinMesh(options, invite, signal);
		printRemark((await joinMesh(options, invite, signal)).text);
	} else {
		// A home with a roster but no identity is damaged, and `openHome` says how to repair it.
		if (exists || bootstrap.length === 0 || existsSync(paths.roster)) return;
		const { joinByAddress } = await import('./join-by-address.ts');
		printRemark((await joinByAddress(options, signal)).text);
	}
	if (!writesConfig) return;
	const home = await openHome(paths.root);
	await rememberFlags(home.paths, await flagsAsConfig(options, home, (await loadRoster(home)).roster, process.env));
}

/** True if this may be the command line that created the home. Only a join by invitation leaves the file `joined`. */
function isJoinCommand({ invite, bootstrap }: StartCommandOptions, { paths }: Home): boolean {
	return invite !== undefined || (bootstrap !== undefined && !existsSync(paths.joined));
}

/**
 * Loads the config with the machine flags applied. In the returned `flags`, `--gpus all` has become a list of devices,
 * so that a reload need not look for GPUs again.
 *
 * A driver that is down lists no GPU, which must not stop the node. A prover then uses the GPUs in its config, or else
 * GPU 0, and waits for them.
 */
export async function startConfig(
	options: StartCommandOptions,
	home: Home,
	roster: Roster,
	env: NodeJS.ProcessEnv,
): Promise<Loaded & { readonly flags: StartCommandOptions }> {
	const load = async (flags: StartCommandOptions) => ({ ...(await loadWithFlags(flags, home, roster, env)), flags });
	try {
		if (options.gpus !== 'all') return await load(options);
		return await load({ ...options, gpus: (await gpuSlots('all', env)).map(({ device }) => Number(device)) });
	} catch (error) {
		if (!isPosterError(error, 'prover-no-gpu')) throw error;
		const { gpus: _gpus, slots: _slots, ...others } = options;
		const withoutGpuFlags = await load(others);
		const { prover } = withoutGpuFlags.config;
		if (!rolesInRoster(roster, home)?.includes('prover')) return withoutGpuFlags;
		const hasGpu = prover?.slots.some(({ kind }) => kind === 'gpu');
		printRemark(`${error.message}. The node starts and waits for ${hasGpu ? 'the GPUs in its config' : 'GPU 0'}.`);
		return hasGpu ? withoutGpuFlags : load({ ...options, gpus: [0] });
	}
}

/** Undefined if the roster does not list this node yet. */
function rolesInRoster({ peers }: Roster, { identity }: Home): readonly Role[] | undefined {
	return peers.find(({ id }) => id === identity.id)?.roles;
}

/** The machine flags as config options. */
async function flagsAsConfig(
	options: StartCommandOptions,
	home: Home,
	roster: Roster,
	env: NodeJS.ProcessEnv,
): Promise<Table> {
	// An operator may run one command line on every machine. So with --invite, ignore the flags for roles that the roster
	// does not grant.
	const granted = options.invite ? (rolesInRoster(roster, home) ?? ROLES) : ROLES;
	const used = granted.includes('prover') ? options : { ...options, gpus: [] };
	const layer = { ...(await flagLayer(used, servedMiners(roster, home.identity.id), env)) };
	for (const role of ROLES) if (!granted.includes(role)) delete layer[role];
	return layer;
}

async function loadWithFlags(
	options: StartCommandOptions,
	home: Home,
	roster: Roster,
	env: NodeJS.ProcessEnv,
): Promise<Loaded> {
	const file = resolve(options.config ?? home.paths.config);
	const allFlags = await flagsAsConfig(options, home, roster, env);
	const mayHaveSavedFlags = isJoinCommand(options, home) && file === home.paths.config;
	const overrides = mayHaveSavedFlags ? await withoutSavedFlags(home.paths, allFlags) : allFlags;
	const applied = optionsOf(overrides);
	const ignoredKeys = [...optionsOf(allFlags).keys()].filter((key) => !applied.has(key));
	const { config, origins } = await loadWithOrigins(file, overrides);
	const { chain } = config;
	// A token in --full-node overrides the config's token file.
	const hasFullNodeFlag = chain !== undefined && applied.has('chain.url');
	const usesTokenOfFlag = hasFullNodeFlag && options.tokenFile === undefined && parseApiInfo(chain.url).token;
	if (!usesTokenOfFlag) return { config, origins, ignoredKeys };
	return { config: { ...config, chain: { ...chain, tokenFile: undefined } }, origins, ignoredKeys };
}

function remarkOnSources({ origins, ignoredKeys }: Loaded, { paths }: Home): void {
	for (const override of overridesOf(origins)) printRemark(`${overrideText(override)}.`);
	if (ignoredKeys.length === 0) return;
	const flags = [...new Set(ignoredKeys.map(flagOf))].join(', ');
	printRemark(`These flags only created the home, so ${paths.config} decides their settings: ${flags}.`);
}

function remarkOnJoinFlags(options: StartCommandOptions, entry: RosterPeer): void {
	const { name = entry.name, roles = entry.roles } = options;
	if (name === entry.name && roles.toSorted().join() === entry.roles.toSorted().join()) return;
	printRemark(
		`The roster lists this node as ${entry.name} (${entry.roles.join(', ')}), which --name and --roles do not change. Use \`poster-node roster set\` on the operator's machine.`,
	);
}

function remarkOnRoles({ name, roles, slots }: RosterPeer, config: Config): void {
	const configured = configuredRoles(config);
	const ungranted = configured.filter((role) => !roles.includes(role));
	const configuredSlots = config.prover?.slots.filter(({ reserve }) => !reserve).length ?? 0;
	const fixes: string[] = [];
	if (ungranted.length > 0) fixes.push(`--add-roles ${ungranted.join()}`);
	if (configuredSlots > slots) fixes.push(`--slots ${configuredSlots}`);
	if (fixes.length > 0) {
		printRemark(
			`This node has roles or slots that its roster does not grant. On the operator's machine, run:\n  poster-node roster set ${name} ${fixes.join(' ')}`,
		);
	}
	if (!verifies(config) && roles.some((role) => role !== 'bootstrap')) {
		printRemark(
			'This node has no role configured, so it only relays. Edit its config, or see the machine flags in `poster-node start --help`.',
		);
	}
}

async function fetchMissingParameters(options: StartOptions): Promise<void> {
	const { config } = options;
	const missing = config.proofs.fetchOnStart && verifies(config) ? missingParameters(config) : [];
	if (missing.length === 0) return;
	const { fetchOnStart } = await import('../../node/entry/start.ts');
	using line = openLine(process.stderr);
	line.note(`Looking for ${missing.map(fileTitle).join(', ')}.`);
	await notify('Fetching parameters. The log shows the progress.');
	try {
		for (const { file, source } of await fetchOnStart(options, missing, watchTransfer(line))) {
			if (source !== null) line.note(`Fetched ${fileTitle(file)} from ${source}.`);
		}
	} catch (error) {
		const canStart = impliesWinning(config) && missingParameters({ ...config, winning: undefined }).length === 0;
		if (!canStart || !isPosterError(error)) throw error;
		line.note(`Starting without the WinningPoSt parameters: ${error.message}`);
	}
}

async function prepare(options: StartCommandOptions, signal: AbortSignal): Promise<StartOptions> {
	const home = await openHome(options.home);
	const { roster } = await loadRoster(home);
	const { flags, ...loaded } = await startConfig(options, home, roster, process.env);
	const { config, origins } = loaded;
	remarkOnSources(loaded, home);
	checkNetwork(config, roster.network);
	try {
		for (const note of walletNotes(options, servedMiners(roster, home.identity.id))) printRemark(note);
		const entry = ownEntry(roster, home.identity.id);
		remarkOnJoinFlags(options, entry);
		remarkOnRoles(entry, config);
	} catch (error) {
		if (!isPosterError(error, 'not-in-roster')) throw error;
		// A newly invited node has an old roster. Members with the newer one will accept it and send that roster.
		printRemark(`${error.message}.\n  ${error.advice}\n  Waiting for a roster that lists this node.`);
	}
	const saved = await savedAddresses(home.paths.addresses);
	const bootstrap = [...new Set([...(options.bootstrap ?? []), ...config.network.bootstrap, ...saved])];
	// A config that a fleet shares may give the first node its own address, without a peer id.
	const joinAddresses = await checkJoinAddresses(home, options.bootstrap ?? config.network.bootstrap.filter(namedPeer));
	const configSource = { ...reloadSource(flags, home), origins };
	return { home, config, configSource, bootstrap, joinAddresses, version: programVersion(), signal };
}

/**
 * An operator may run the command to join one mesh on a machine whose home belongs to another. This warns of that, and
 * returns the addresses that it has checked.
 *
 * It checks none if the node once joined through one of them. That address is of this mesh, even if its member has been
 * removed since.
 */
export async function checkJoinAddresses(home: Home, addresses: readonly string[]): Promise<readonly string[]> {
	const joinedAt = await readAddresses(home.paths.addresses, limits.inviteBytes);
	if (addresses.some((address) => joinedAt.includes(address))) return [];
	const foreign = foreignBootstrap(home, (await loadRoster(home)).roster, addresses);
	if (foreign !== undefined) printRemark(`${foreign.reason}\n${foreign.advice}`);
	return addresses;
}

/** How the running node loads its config again for a reload. */
function reloadSource(flags: StartCommandOptions, home: Home): Omit<ConfigSource, 'origins'> {
	const load = async (): Promise<LoadedConfig> => {
		const { roster } = await loadRoster(home);
		const loaded = await loadWithFlags(flags, home, roster, process.env);
		checkNetwork(loaded.config, roster.network);
		return loaded;
	};
	return { file: resolve(flags.config ?? home.paths.config), load, onHangup };
}

async function savedAddresses(file: string): Promise<string[]> {
	return (await readAddresses(file, limits.inviteBytes)).flatMap((line) => {
		try {
			return [parsePeerAddress(line)];
		} catch (error) {
			if (!isPosterError(error, 'bad-value')) throw error;
			printRemark(`${file}: ignoring ${line}: ${error.message}`);
			return [];
		}
	});
}
