/** Runs the checks of `doctor` in order. They change nothing in the home, so the node may be running. */
import { createClock } from '../../adapters/observe/clock.ts';
import { createMetrics } from '../../adapters/observe/metrics.ts';
import { expected } from '../../domain/errors.ts';
import { actorId } from '../../domain/ids.ts';
import { checkNetwork, loadConfig } from '../../node/base/config/config.ts';
import { servedMiners } from '../../node/base/config/served-miners.ts';
import { homePaths, openHome } from '../../node/base/home/home.ts';
import { loadRoster } from '../../node/base/membership/roster-file.ts';
import { type OpenedWorkers, openWorkers } from '../../node/compose/open-workers.ts';
import type { NodesReport } from '../../node/monitoring/inventory/report.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import { gpuCommand, nativeCommand } from '../../node/proving/workers/native-command.ts';
import type { Log } from '../../ports/log.ts';
import { findControl } from '../control-client.ts';
import { openScratch } from '../scratch.ts';
import { ChainChecks } from './chain.ts';
import { type CheckResult, type ExaminedNode, type Findings, failure, ok } from './finding.ts';
import { checkAlarms, checkClock, checkOperatorKeys, checkPeers, checkProcess, checkRoles } from './mesh.ts';
import { checkMemory, checkParameters, checkSlots } from './proving.ts';
import { checkService } from './service.ts';
import { checkSteps } from './steps.ts';
import { checkCoverage, checkStorage } from './storage.ts';
import { checkEdits, checkVerdicts } from './verdict.ts';

export interface Target {
	readonly home: string;
	readonly config?: string;
}

/** The check that reports an error of the start, by the error's code. The first match counts. */
const START_CHECKS = [
	[/open-files/, 'open-files'],
	[/^prover-memory/, 'memory'],
	[/params|no-key|^verifier/, 'parameters'],
	[/^(prover|native)-|locks/, 'slots'],
] as const;

export async function* examine(target: Target, log: Log): AsyncGenerator<CheckResult> {
	const node = yield* attempt('config', openNode(target));
	if (node !== undefined) yield* examineNode(target, node, log);
	// The node keeps running while its config file is broken. Its verdict may have changed during the checks.
	const running = await findRunning(target).catch(expected);
	const status = running instanceof Error ? undefined : running?.status;
	if (node !== undefined || status !== undefined) yield* run('verdict', checkVerdicts(status));
}

async function* examineNode(target: Target, node: ExaminedNode, log: Log): AsyncGenerator<CheckResult> {
	const { running } = node;
	const file = target.config ?? node.home.paths.config;
	yield { check: 'config', ...ok(`${file} is valid`) };
	yield* run('config', checkEdits(file, running));
	yield* run('node', checkProcess(node));
	yield* run('service', checkService(node, file));
	yield* run('roles', checkRoles(node));
	yield* run('keys', checkOperatorKeys(node));

	await using stack = new AsyncDisposableStack();
	const ports = { clock: createClock(), log, metrics: createMetrics() };
	const chain = stack.use(new ChainChecks(node, ports));
	yield* run('full-node', chain.fullNodes());
	yield* run('token', chain.tokens());
	yield* run('miner', chain.miners());
	yield* run('sender', chain.senders());
	yield* run('storage', checkStorage(node));

	const opened = yield* startInScratch(node, ports, stack);
	const reported = (running?.status.miners ?? []).map(
		({ minerId, proofType }) => [actorId(minerId), proofType] as const,
	);
	const served = reported.filter(([id]) => node.miners.some(({ miner }) => miner === id));
	const needed = new Map([...served, ...chain.proofTypes]);
	yield* run('coverage', checkCoverage(node, chain, opened?.workers.source));
	yield* run('slots', checkSlots(node, opened));
	if (opened !== undefined) {
		yield* run('parameters', checkParameters(node, opened, needed));
		yield* run('memory', checkMemory(node, opened));
		yield { check: 'open-files', ...ok('the limit is high enough') };
	}
	const health = { summaries: () => [...needed].map(([minerId, proofType]) => ({ minerId, proofType })) };
	yield* (yield* attempt('node', checkSteps(node, opened && { ...ports, ...opened, health }))) ?? [];
	// A node of release 0.1 reports neither its peers nor the mesh's alarms.
	const control = running?.status.meshAlarms && running.control;
	const { nodes = [] } = (control && (yield* attempt('peers', control.get<NodesReport>('/nodes?clocks')))) ?? {};
	yield* run('peers', checkPeers(nodes, running?.status.meshAlarms));
	yield* run('clock', checkClock(node.roster.network, chain.head, nodes));
	yield* run('alarms', checkAlarms(node));
}

/** Opens the workers as a start does, and so ends at the first error that would stop the node. */
async function* startInScratch(
	{ home, config, roster, running }: ExaminedNode,
	ports: Parameters<typeof openWorkers>[2],
	stack: AsyncDisposableStack,
): AsyncGenerator<CheckResult, OpenedWorkers | undefined> {
	const { signal } = new AbortController();
	if (!(yield* attempt('worker', nativeCommand(config, ports.log, signal)))) return undefined;
	if (
		!running &&
		!(yield* attempt(
			'gpu',
			gpuCommand(config, ports.log, signal).then(() => true),
		))
	)
		return undefined;
	const { path: root } = stack.adopt(await openScratch('poster-doctor-'), (folder) => folder.remove());
	const options = { home: { ...home, paths: homePaths(root) }, config, signal, isBesideNode: running !== undefined };
	const opened = await openWorkers(options, roster, ports, stack).catch(expected);
	if (!(opened instanceof Error)) return opened;
	yield { check: START_CHECKS.find(([codes]) => codes.test(opened.code))?.[1] ?? 'storage', ...failure(opened) };
	return undefined;
}

async function openNode(target: Target): Promise<ExaminedNode> {
	const home = await openHome(target.home);
	const { roster } = await loadRoster(home);
	const config = await loadConfig(target.config ?? home.paths.config);
	checkNetwork(config, roster.network);
	return { home, config, roster, miners: servedMiners(roster, home.identity.id), running: await findRunning(target) };
}

async function findRunning(target: Target): Promise<ExaminedNode['running']> {
	const control = await findControl(target.home);
	return control && { control, status: await control.get<StatusReport>('/status') };
}

async function* run(check: string, findings: Findings): AsyncGenerator<CheckResult> {
	try {
		for await (const finding of findings) yield { check, ...finding };
	} catch (error) {
		yield { check, ...failure(error) };
	}
}

/** Returns the step's value, or yields its failure and returns undefined. */
async function* attempt<T>(check: string, step: Promise<T>): AsyncGenerator<CheckResult, T | undefined> {
	try {
		return await step;
	} catch (error) {
		yield { check, ...failure(error) };
		return undefined;
	}
}
