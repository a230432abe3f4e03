/**
 * Wires the service for proofs that miner software requests. This takes two steps. `openRequests` runs early, because
 * gathering needs its `vanilla` and the core's effects need `own`. `start` follows once the core's loop runs.
 */
import { Bitfield } from '../../../domain/bitfield.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import { attachedPrograms } from '../../programs/index.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import type { LocalVanilla } from '../gather/work-gather.ts';
import type { Winning } from '../winning/start.ts';
import { verifies } from '../workers/native-command.ts';
import type { Workers } from '../workers/workers.ts';
import { answerPublisher } from './answered.ts';
import { HandBack } from './hand-back.ts';
import { OwnRequests } from './own-requests.ts';
import { RequestService } from './request-service.ts';
import type { RequestSlots } from './request-slots.ts';
import { requestRoutes } from './routes.ts';
import { WindowRequests } from './window-requests.ts';

export interface RequestParts
	extends Needs<
		| 'config'
		| 'clock'
		| 'log'
		| 'metrics'
		| 'roster'
		| 'core'
		| 'enqueue'
		| 'hub'
		| 'tasks'
		| 'values'
		| 'control'
		| 'stack'
	> {
	readonly workers: Pick<Workers, 'verifier'>;
	readonly manifestStore: ManifestStore;
}

export interface Requests {
	/** The vanilla proofs that this node serves: those that callers supplied, or else those of its storage. */
	readonly vanilla: LocalVanilla;
	/** The proofs that this node requests for itself, as a submitter. */
	readonly own: OwnRequests;
	/** The loop must be running. */
	readonly start: (winning: Winning | undefined) => RequestService;
}

export async function openRequests(
	node: RequestParts,
	slots: RequestSlots,
	storage: LocalVanilla | undefined,
): Promise<Requests> {
	const { config, core, roster, tasks, hub, stack } = node;
	const keys = verifies(config) ? await node.workers.verifier.keys() : [];
	const window = new WindowRequests({
		...node,
		slots: ({ miner, proofType }) => slots.count('window', [proofType], miner),
		onAnswered: tasks.guard('requests/answered', answerPublisher(node.values)),
	});
	const own = new OwnRequests({ ...node, window });
	const vanilla: LocalVanilla = {
		async *generate(request, signal) {
			const supplied = window.supplied(request);
			if (supplied !== undefined) yield supplied;
			else if (storage !== undefined) yield* storage.generate(request, signal);
			else throw new PosterError('no-storage', 'this node has no storage role');
		},
	};
	/** The sectors that no reachable storage node has. */
	const withoutHolder = (miner: ActorId, sectors: Bitfield): Bitfield =>
		core
			.members('storage', miner)
			.filter(({ isReachable }) => isReachable)
			.reduce((rest, { id }) => rest.subtract(core.holdingsOf(id, miner)?.intersect(rest) ?? Bitfield.empty), sectors);
	const start = (winning: Winning | undefined): RequestService => {
		const handBack = new HandBack(core, slots);
		const service = new RequestService({
			...node,
			window,
			winning: winning?.requests,
			slots,
			handBack,
			verifiable: keys.map(({ proofType }) => proofType),
			miners: () => servedMinerIds(roster(), core.self),
			hasStorage: (miner) => core.members('storage', miner).some(({ self }) => !self || storage !== undefined),
			holds: (miner, sectors) => withoutHolder(miner, Bitfield.of(sectors)).size === 0,
		});
		tasks.onChange('request-slots', limits.requestCheckMs, () => slots.advertise(winning?.slot()));
		if (attachedPrograms(config).some(({ choosesWorker }) => choosesWorker)) {
			slots.wantOffers();
			const judge = (): void => handBack.update(service.miners(), window.batchesWithFallback(), node.clock.now());
			tasks.every('hand-back', () => handBack.pauseMs(), judge);
		}
		const check = tasks.guard('requests', () => window.check());
		tasks.onChange('requests/timer', limits.requestCheckMs, check, () => window.hasOpen());
		stack.defer(() => window.close());
		stack.defer(() => own.update({ proofs: [] }));
		stack.defer(hub.subscribe(({ type }) => type === 'result-stored' && check()));
		requestRoutes(node.control, service, winning !== undefined);
		return service;
	};
	return { vanilla, own, start };
}
