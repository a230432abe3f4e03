/**
 * Checks a config file in the process of `doctor`, when no node can do it: the node does not answer, or does not
 * use this file.
 *
 * It goes through the steps of a start, with the workers in a scratch directory, so that the home stays unchanged.
 * Checks that would collide with a running node, such as binding its ports, are made only if it is stopped.
 *
 * `run` labels findings with the name of their check. `attempt` returns a step's value, or reports its error as a
 * finding and returns undefined.
 */
import { once } from 'node:events';
import { copyFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expected } from '../../domain/errors.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createMetrics } from '../../io/observe/metrics.ts';
import { systemRandom } from '../../io/observe/random.ts';
import {
	CARDS_FILE,
	type Config,
	checkNetwork,
	gpuCommand,
	type LoadedConfig,
	loadWithOrigins,
	nativeCommand,
	overridesOf,
	ownRoles,
} from '../../node/entry/config.ts';
import {
	ChainChecks,
	type CheckReport,
	checkSettings,
	type LocalParts,
	listChecks,
	type OpenedWorkers,
	openWorkers,
	runChecks,
} from '../../node/entry/doctor.ts';
import { homePaths } from '../../node/entry/home.ts';
import {
	attempt,
	type CheckResult,
	type DoctorReport,
	type ExaminedNode,
	type Findings,
	fail,
	failure,
	ok,
	run,
	skip,
	stepResults,
} from '../../node/entry/reports.ts';
import { ownEntry } from '../../node/entry/roster.ts';
import type { Log } from '../../ports/log.ts';
import { noAnswerOf } from '../client/control-client.ts';
import { openScratch } from '../process/scratch.ts';
import { overrideFinding } from './config.ts';
import { checkOwnCoverage } from './coverage.ts';
import type { Member } from './member.ts';
import { checkRunningService, checkService } from './service.ts';

/** The check that reports an error of the start, by the error's code. The first match counts. */
const START_CHECKS = [
	[/open-files/, 'open-files'],
	[/^prover-memory/, 'memory'],
	[/params|no-key|^verifier/, 'parameters'],
	[/^(prover|native)-|locks/, 'slots'],
] as const;

type Started = Omit<LocalParts, 'home' | 'config' | 'settings' | 'roster' | 'core'>;

/** Returns the chain's head, if a full node answered. */
export async function* examineFile(
	member: Member,
	file: string,
	log: Log,
): AsyncGenerator<CheckResult, DoctorReport['head']> {
	const { home, roster, running, whySilent } = member;
	const loaded = yield* attempt('config', load(file, roster.network));
	if (loaded === undefined) {
		// The cause may be a file that the service's user cannot read, and this check has the fix.
		yield* run('service', checkRunningService(home, file));
		return undefined;
	}
	const { config, origins } = loaded;
	const node = { home, roster, config, isStopped: noAnswerOf(whySilent) === 'stopped' };
	yield* run('config', [ok(`${file} is valid`), ...overridesOf(origins).map(overrideFinding)]);
	if (node.isStopped) yield* run('node', checkPorts(config));
	yield* run('service', checkService(node, file));
	await using stack = new AsyncDisposableStack();
	const ports = { clock: createClock(), random: systemRandom, log, metrics: createMetrics() };
	const chain = stack.use(new ChainChecks(node, ports));
	const opened = yield* startInScratch(node, ports, stack);
	yield* checkSettings(node, chain, opened, running?.status);
	if (opened === undefined) {
		yield { check: 'disk', ...skip('needs a node that can start') };
		return chain.head;
	}
	if (node.isStopped) {
		yield* run('coverage', checkOwnCoverage(node, chain, opened.workers.source));
		yield* run('slots', probeSlots(config, opened));
	}
	// The rehearsal takes each miner's proof type from the node's health summaries. Here, the chain checks supply it.
	const proofTypes = chain.neededTypes(running?.status.miners ?? []);
	const health = { summaries: () => [...proofTypes].map(([minerId, proofType]) => ({ minerId, proofType })) };
	const reports = yield* attempt('node', rehearseHere(node, { ...ports, ...opened, health }));
	yield* stepResults(reports ?? []);
	return chain.head;
}

async function load(file: string, network: string): Promise<LoadedConfig> {
	const loaded = await loadWithOrigins(file);
	checkNetwork(loaded.config, network);
	return loaded;
}

/** A stopped node must be able to bind its ports. */
async function* checkPorts(config: Config): Findings {
	for (const address of config.network.listen) {
		const [, , host, , port] = address.split('/');
		const server = createServer().listen(Number(port), host);
		try {
			await once(server, 'listening');
			await once(server.close(), 'close');
		} catch (error) {
			yield fail(
				`cannot listen on ${address}: ${(error as Error).message}`,
				'Change [network] listen, or free the port.',
			);
		}
	}
}

/** Opens the workers as a start does, and so ends at the first error that would stop the node. */
async function* startInScratch(
	{ home, config, roster, isStopped }: ExaminedNode,
	ports: Parameters<typeof openWorkers>[2],
	stack: AsyncDisposableStack,
): AsyncGenerator<CheckResult, OpenedWorkers | undefined> {
	const { signal } = new AbortController();
	if (!(yield* attempt('worker', nativeCommand(config, ports.log, signal)))) return undefined;
	if (isStopped) {
		// `gpuCommand` gives undefined if no slot needs that worker, which would look like a failed attempt.
		const gpuWorkerCheck = gpuCommand(config, ports.log, signal).then(() => true);
		if (!(yield* attempt('gpu', gpuWorkerCheck))) return undefined;
	}
	const { path: root } = stack.adopt(await openScratch('poster-doctor-'), (folder) => folder.remove());
	// The slots must find the cards that the node would use. A home without GPUs has no such file.
	await copyFile(join(home.paths.root, CARDS_FILE), join(root, CARDS_FILE)).catch(() => undefined);
	const options = { home: { ...home, paths: homePaths(root) }, config, signal, isBesideNode: !isStopped };
	const opened = await openWorkers(options, roster, ports, stack).catch(expected);
	if (!(opened instanceof Error)) return opened;
	yield { check: START_CHECKS.find(([codes]) => codes.test(opened.code))?.[1] ?? 'storage', ...failure(opened) };
	return undefined;
}

/** Only for a stopped node, because a second worker could disturb the GPUs of a running one. */
async function* probeSlots(config: Config, { workers }: OpenedWorkers): Findings {
	if (config.prover === undefined) return;
	for (const [name, probe] of workers.probes) yield await probe().then(() => ok(`${name} starts`), failure);
	const { engine } = config.proofs;
	const first = engine === 'stock' ? 'rust-fil-proofs' : 'the built-in prover, unless it fails';
	if (workers.builtIn.size > 0) yield ok(`[proofs] engine is "${engine}", so the node will use ${first}`);
}

/** Runs once the checks that a node repeats while it runs, with stand-ins for the parts of a node that they read. */
function rehearseHere(
	{ home, config, roster, isStopped }: ExaminedNode,
	started: Started,
): Promise<readonly CheckReport[]> {
	const self = home.identity.id;
	const entry = ownEntry(roster, self);
	const { roles } = ownRoles(config, roster, self);
	const core: LocalParts['core'] = { self, nameOf: () => entry.name, hasRole: (role) => roles.includes(role) };
	const checks = listChecks({ ...started, home, config, settings: { current: config }, roster: () => roster, core });
	// From here, the memory of a running node's workers would look like that of other programs.
	const wanted = checks.filter(({ name }) => isStopped || name !== 'memory');
	return runChecks(started.clock, wanted, new AbortController());
}
