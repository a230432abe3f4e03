/**
 * Builds the proving path, according to the node's roles. The core only decides, and emits effects such as `gather` and
 * `prove`. The components here carry them out, and effects.ts routes each effect to its component.
 *
 * A partition passes them in this order: `storage` reads its vanilla proofs, `gatherer` collects those on a prover, and
 * `proving` gives the job to one of the slots' `supervisors`. build-chain.ts has the submitter, which sends the proof.
 */
import { join } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import type { PoStProofType } from '../../domain/proofs/proof.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { Spool } from '../../ports/vanilla.ts';
import { Prober } from '../base/membership/prober.ts';
import { SyncExchange } from '../base/membership/sync-exchange.ts';
import { LookupTimer } from '../base/runtime/lookup-timer.ts';
import type { MeshParts } from '../monitoring/observations/rehearsal/checks.ts';
import type { HealthMonitor } from '../monitoring/observations/sectors/monitor.ts';
import { OwnSectors } from '../operations/repair/own-sectors.ts';
import { ManifestExchange } from '../proving/chain/manifest-exchange.ts';
import { Gatherer } from '../proving/gather/gatherer.ts';
import { HolderQuestions } from '../proving/gather/holder-questions.ts';
import { SpoolFolder } from '../proving/gather/spool-folder.ts';
import type { LocalVanilla } from '../proving/gather/work-gather.ts';
import { type EngineRow, Engines } from '../proving/prover/engines.ts';
import { Proving } from '../proving/prover/proving.ts';
import { SampleScheduler } from '../proving/prover/sample-scheduler.ts';
import { takesSamples } from '../proving/prover/slot-filters.ts';
import { Supervisors } from '../proving/prover/supervisors.ts';
import type { RequestService } from '../proving/requests/request-service.ts';
import { RequestSlots } from '../proving/requests/request-slots.ts';
import { openRequests } from '../proving/requests/start.ts';
import { type Storage, startStorage } from '../proving/storage/start.ts';
import { serveVanilla } from '../proving/storage/vanilla-server.ts';
import { ObservedSlot } from '../proving/winning/observed-slot.ts';
import { openWinning } from '../proving/winning/start.ts';
import type { ReadSector } from '../proving/winning/stored-samples.ts';
import { WindowPause } from '../proving/winning/window-pause.ts';
import type { ChainParts } from './build-chain.ts';
import { type EffectParts, Effects } from './effects.ts';
import type { Node } from './open-base.ts';

export interface ProvingPath {
	readonly effects: Effects;
	/** Undefined without the storage role. */
	readonly storage: Storage | undefined;
	/** Registers the protocol handlers and starts background work. The loop must be running. */
	readonly start: () => RequestService;
	readonly shortfalls: RequestSlots['shortfalls'];
	readonly engines: () => readonly EngineRow[];
	/**
	 * Lets the slots compute their test proofs (samples) in the idle time between deadlines. Returns the components that
	 * the rehearsal checks.
	 */
	readonly startIdleWork: (
		health: HealthMonitor,
	) => Pick<MeshParts, 'gatherer' | 'winningSlot' | 'winningMiners' | 'slots'>;
}

/** Rejects `spool-io`. */
export async function buildProving(node: Node, chain: ChainParts | undefined): Promise<ProvingPath> {
	const { clock, log, streams, core, times, stack, workers, manifestStore, inbound, keeper, enqueue, fatal } = node;
	const { identity } = node.home;
	const storage = workers.source && startStorage(node, workers.source, manifestStore);

	// The slots, and the test proofs (samples) that show whether they work.
	const engines = await Engines.load({ ...node, ...workers, setting: node.config.proofs.engine });
	const pause: WindowPause = new WindowPause(clock, workers.slots, (slots) => proving.onPaused(slots));
	const supervisors = await Supervisors.load({ ...node, engines, pausedMs: (slot) => pause.pausedMs(slot) });
	const requestSlots = new RequestSlots(core, node.values, supervisors);
	const wantsOffers = (): boolean => requestSlots.areOffersWanted();
	const samples = new SampleScheduler({
		...node,
		supervisors,
		wantsOffers,
		meshSlots: (type, miner) => requestSlots.count('window', [type], miner),
	});
	stack.defer(() => samples.stop());
	const needsTest = (slot: string, type: PoStProofType): boolean =>
		supervisors.of(slot).needsTest(type, true) && wantsOffers();

	// WindowPoSt and WinningPoSt.
	const requests = await openRequests(node, requestSlots, storage?.vanilla);
	const { gatherer, questions } = await buildGathering(node, requests.vanilla);
	const proving = buildProver(node, supervisors, samples, gatherer);
	const winningSlot = supervisors.winning && new ObservedSlot(supervisors.winning);
	const winning = await openWinning(
		{ ...node, needsTest, readSector: sectorReader(node), workers: { ...workers, winning: winningSlot } },
		storage,
		pause,
	);

	// The exchanges with peers.
	const manifests = new ManifestExchange({ streams, manifestStore, log }, { enqueue });
	const prober = new Prober(node, enqueue);
	const sync = new SyncExchange(
		{ streams, identity, clock, log },
		{
			enqueue,
			take: (relay, raw, ageMs) => inbound.takePulled(relay, raw, ageMs),
			roster: () => keeper.current.bytes,
			offerRoster: (bytes) => keeper.offer(bytes),
		},
	);
	const effects = new Effects({
		...node,
		identity,
		manifests,
		sync,
		prober,
		gatherer,
		questions,
		proving,
		lookupTimer: new LookupTimer(clock, times),
		prefetcher: storage?.prefetcher,
		submitter: chain?.submitter,
		partitions: chain?.partitions,
		ownRequests: requests.own,
		verifier: workers.verifier,
	});
	const start = (): RequestService => {
		// Later deadlines go first, because they may still be due.
		const latest = core.partitions().toSorted((a, b) => b.item.close - a.item.close);
		const stopping = new AbortController();
		const roots = latest.map(({ item }) => item.sectorRoot);
		const reported = manifests.reportStored(roots, stopping.signal).catch(fatal);
		stack.defer(() => reported);
		stack.defer(() => stopping.abort());
		sync.serve();
		manifests.serve();
		prober.serve();
		times.serve(streams);
		serveVanilla(streams, requests.vanilla);
		const service = requests.start(winning);
		winning?.serve(fatal);
		// Start last, because slot events cause effects that may need any component.
		supervisors.watchService();
		node.proofTimes.watch((slot, estimate) => enqueue({ type: 'slot-time', slot, estimate }));
		samples.start();
		return service;
	};
	const startIdleWork: ProvingPath['startIdleWork'] = (health) => {
		samples.followDeadlines(() => health.summaries());
		return { gatherer, winningSlot, winningMiners: () => winning?.miners(), slots: samples.targets };
	};
	const { shortfalls } = requestSlots;
	return { effects, storage, start, shortfalls, engines: () => engineRows(node, engines), startIdleWork };
}

function sectorReader({ workers, random }: Node): ReadSector {
	const own = workers.local && new OwnSectors(workers.local, random);
	return async (miner, sector, signal) => {
		const reading = await own?.read(miner, sector, signal);
		return reading === undefined || 'damage' in reading ? undefined : reading;
	};
}

function engineRows({ workers, slotFilters, proofTypes, winningTypes }: Node, engines: Engines): readonly EngineRow[] {
	const typesOf = (slot: string): readonly PoStProofType[] =>
		proofTypes.filter((type) => takesSamples(slotFilters, slot, type));
	return [
		...(workers.winning === undefined ? [] : engines.rows(workers.winning, winningTypes?.provable ?? [])),
		...workers.slots.flatMap((slot) => engines.rows(slot, typesOf(slot.name))),
	];
}

async function buildGathering(node: Node, local: LocalVanilla): Promise<Pick<EffectParts, 'gatherer' | 'questions'>> {
	const { home, config, core, enqueue, stack } = node;
	const { checker } = node.workers;
	if (checker === undefined) return { gatherer: undefined, questions: undefined };
	const { self } = core;
	const folder = config.spool.path ?? home.paths.spool;
	const ports = { ...node, checker };
	const gatherer =
		config.prover &&
		new Gatherer({ ...ports, local, spools: await SpoolFolder.open(folder, config.spool.maxBytes) }, { self, enqueue });
	stack.defer(() => gatherer?.close());
	// A reload can make any chain node a submitter.
	const questions =
		config.chain && (await HolderQuestions.create(ports, { self, folder: join(folder, 'questions'), enqueue }));
	stack.defer(() => questions?.close());
	return { gatherer, questions };
}

function buildProver(
	node: Node,
	supervisors: Supervisors,
	samples: SampleScheduler,
	gatherer: Gatherer | undefined,
): Proving {
	const { clock, log, hub, times, enqueue, manifestStore, workers, proofTimes } = node;
	const spool = async (work: WorkItem, signal: AbortSignal): Promise<Spool> => {
		if (gatherer === undefined) throw new PosterError('spool-missing', 'this node has no prover role');
		return gatherer.spool(work, signal);
	};
	return new Proving(
		{ slots: workers.slots, supervisors, samples, verifier: workers.verifier, manifestStore, clock, log },
		{ spool, times, proofTimes, enqueue, progressed: hub },
	);
}
