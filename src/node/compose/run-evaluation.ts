/**
 * Wires the temporary node of `evaluate`. It has the proving path and the features behind `check`, `compute` and `plan`.
 * It has no listener, wallet, adapter, receiver or background check, whatever the config says.
 *
 * Without storage, only the proofs on the chain can be checked. No node runs then, because its polls would use up the
 * rate limit of a public endpoint.
 */
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { raceSignal } from 'race-signal';
import { assert, isPosterError, PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { LotusChain } from '../../io/chain/lotus-chain.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createLog } from '../../io/observe/log.ts';
import { createMetrics } from '../../io/observe/metrics.ts';
import { isolateMounts } from '../../mounts/index.ts';
import type { Holdings } from '../../ports/vanilla.ts';
import { type Config, parseConfig } from '../base/config/config.ts';
import type { StartOptions } from '../base/config/reload/start-options.ts';
import { loadRoster } from '../base/membership/roster-file.ts';
import { History } from '../monitoring/observations/history/history.ts';
import { MemberDirectory } from '../monitoring/observations/members/members.ts';
import { startInventory } from '../monitoring/observations/members/start.ts';
import { startHealth } from '../monitoring/observations/sectors/start.ts';
import { situations } from '../monitoring/verdict/situations.ts';
import { startCompute } from '../operations/compute/start.ts';
import { endpointOptions } from '../proving/chain/open-full-node.ts';
import { MinerModes } from '../proving/modes/miner-modes.ts';
import type { ParamsStep } from '../proving/params/params.ts';
import { watchHoldings } from '../proving/storage/start.ts';
import { provideKeys } from '../setup/evaluation/keys.ts';
import type { EvaluationParts, VerifierParts } from '../setup/evaluation/parts.ts';
import type { StepResult } from '../setup/evaluation/result.ts';
import { runSteps, runWithoutStorage } from '../setup/evaluation/steps.ts';
import { buildChain } from './build-chain.ts';
import { buildProving } from './build-proving.ts';
import { openBase } from './open-base.ts';
import { openWorkers } from './open-workers.ts';
import { openServices } from './services.ts';
import { followModes, startLoop } from './start-node.ts';

export interface EvaluationOptions extends StartOptions, Pick<EvaluationParts, 'progress' | 'lacksIndex'> {
	readonly onDownload: (step: ParamsStep) => void;
	readonly report: (result: StepResult) => void;
}

type TemporaryNode = Omit<EvaluationParts, 'progress' | 'lacksIndex' | 'proverError' | 'downloadError'>;

/** The home's miners must be in watch mode. Rejects if the node cannot start or fails, and with the signal's reason. */
export async function runEvaluation(options: EvaluationOptions): Promise<void> {
	const { home, config, progress, lacksIndex, signal, onDownload: onStep } = options;
	const folder = join(home.paths.root, 'params');
	const { params, downloadError } = await provideKeys(createClock(), config, { folder, onStep, signal });
	if (config.storage === undefined) {
		await using stack = new AsyncDisposableStack();
		const withoutProver = confined({ ...config, prover: undefined }, params);
		const verifier = await openVerifier({ ...options, config: withoutProver }, stack);
		return await raceSignal(runWithoutStorage({ ...options, ...verifier, downloadError }, options.report), signal);
	}
	const evaluateWith = async (prover: Config['prover'], proverError?: PosterError): Promise<void> => {
		await using stack = new AsyncDisposableStack();
		const node = await openNode({ ...options, config: confined({ ...config, prover }, params) }, stack);
		const parts = { ...node, config, progress, lacksIndex, proverError, downloadError };
		await raceSignal(runSteps(parts, options.report), node.signal);
	};
	await evaluateWith(config.prover).catch((error: unknown) => {
		// A node refuses to start if its prover lacks parameters or memory. The steps that need no prover can still run.
		if (!isPosterError(error, 'prover-no-params', 'prover-memory')) throw error;
		return evaluateWith(undefined, error);
	});
}

/** Keeps only the sections that reading and proving need. All others get their defaults, or are turned off. */
function confined({ epochMs, chain, storage, prover, native, proofs }: Config, params: string): Config {
	const defaults = parseConfig('', '');
	return {
		...defaults,
		epochMs,
		chain,
		storage,
		prover,
		native,
		proofs: { ...proofs, params, engine: 'own' },
		network: { ...defaults.network, listen: [], dht: false },
		precheck: { sectorsPerMinute: 0 },
	};
}

async function openVerifier(
	options: StartOptions,
	stack: AsyncDisposableStack,
): Promise<Pick<VerifierParts, 'chain' | 'workers' | 'roster'>> {
	const { home, config } = options;
	assert(config.chain !== undefined, 'evaluate has a full node');
	const logFile = stack.use(await open(join(home.paths.root, 'log'), 'a'));
	const log = createLog({ level: 'error', base: {}, destination: logFile.fd });
	stack.defer(() => log.flush());
	const ports = { clock: createClock(), log, metrics: createMetrics() };
	const { roster } = await loadRoster(home);
	const { workers } = await openWorkers(options, roster, ports, stack);
	const endpoints = await Promise.all([config.chain, ...config.chain.fallback].map(endpointOptions));
	const chain = new LotusChain(ports, { endpoints, network: roster.network, timeoutMs: limits.rateLimitMs });
	stack.defer(() => chain.close());
	chain.repeatTimeouts();
	return { chain, workers, roster: () => roster };
}

async function openNode(options: StartOptions, stack: AsyncDisposableStack): Promise<TemporaryNode> {
	const failure = new AbortController();
	const fatal = (error: unknown): void => failure.abort(error);
	const signal = AbortSignal.any([options.signal, failure.signal]);
	stack.use(isolateMounts());
	const logFile = stack.use(await open(join(options.home.paths.root, 'log'), 'a'));
	const opened = await openServices(options, stack, logFile.fd);
	// The real partition gives the slot's time, so the start-up benchmark would only cost a second proof.
	const sample = (): Promise<never> => Promise.reject(new PosterError('prover-cancelled', 'evaluate proves no sample'));
	const services = { ...opened, workers: { ...opened.workers, sample } };
	const node = await openBase(options, services, stack, { run: (effect) => proving.effects.run(effect), fatal });
	const modes = new MinerModes(node.operator, () => ({ state: 'unrecorded' }));
	const chain = buildChain(node, modes);
	assert(chain !== undefined && node.chain !== undefined, 'evaluate has a full node');
	node.chain.repeatTimeouts();
	const proving = await buildProving(node, chain);
	const { storage } = proving;
	startLoop(node);
	proving.start();
	followModes(node, modes);
	const members = new MemberDirectory(node);
	const { health, scanned } = startHealth(node, { directory: members, chain, storage });
	const runs = startCompute(node, health, chain);
	node.keeper.apply();
	const ignore = (): 'ignore' => 'ignore';
	await node.mesh.start({ gossip: ignore, connected: ignore, disconnected: ignore });
	const scans = new Map<ActorId, Holdings>();
	const holdings =
		storage &&
		watchHoldings(node, storage.source, node.net.directory, (...scan) => {
			scanned(...scan);
			scans.set(...scan);
		});
	for (const part of [holdings, chain.follower]) {
		part?.start(fatal);
		stack.defer(() => part?.stop());
	}
	await startInventory(node, members, proving.engines, { list: () => [] }, signal);
	const observe = situations(node, { members, health, modes, history: new History(node.store, node.clock) });
	// The tasks end before the components that they use.
	stack.use(node.tasks);
	const features = { health, runs, scans, situation: () => observe([]), rescan: () => holdings?.rescan() };
	return { ...node, ...features, chain: node.chain, signal };
}
