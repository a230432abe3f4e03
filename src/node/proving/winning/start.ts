/**
 * Builds the parts of WinningPoSt. `WinningRequests` gets a block's proof from the mesh, `WinningServer` answers such
 * requests of peers, and `WinningProver` computes the proofs on a prover.
 */
import { join } from 'node:path';
import type { MemberView } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../../domain/ids.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import { makeFolder } from '../../base/home/files.ts';
import type { Needs } from '../../base/node-base.ts';
import type { WinningTypes } from '../params/proof-keys.ts';
import type { ProofTimes } from '../prover/proof-times.ts';
import type { Storage } from '../storage/start.ts';
import { readsSectorFiles } from '../workers/external-provers.ts';
import type { Workers } from '../workers/workers.ts';
import { EpochBudget } from './epoch-budget.ts';
import type { ObservedSlot } from './observed-slot.ts';
import { type ReadSector, StoredSamples } from './stored-samples.ts';
import type { WindowPause } from './window-pause.ts';
import { WinningProver } from './winning-prover.ts';
import { WinningRequests } from './winning-requests.ts';
import { type LocalSectors, WinningServer } from './winning-server.ts';

/**
 * `winning.per_epoch` limits the requests in one epoch. This is the epoch that we assume until the real one is known.
 * It is long enough for the default limit to stay within a peer's quota of calls.
 */
export const WINNING_UNKNOWN_EPOCH_MS = 2_500;

export interface WinningSlot {
	readonly name: string;
	readonly miners: readonly ActorId[] | null;
	/** The types for which it is fast enough for a block, and the others. */
	readonly proofTypes: readonly PoStProofType[];
	readonly slowTypes: readonly PoStProofType[];
}

export interface Winning {
	readonly requests: WinningRequests;
	/** This node's slot, with the types that it can prove at once. */
	readonly slot: () => WinningSlot | undefined;
	/** The miners whose blocks this node proves. Undefined for all that the roster assigns to it. */
	readonly miners: () => readonly ActorId[] | undefined;
	readonly serve: (fatal: (error: unknown) => void) => void;
}

export interface WinningParts
	extends Needs<
		| 'home'
		| 'config'
		| 'clock'
		| 'random'
		| 'log'
		| 'metrics'
		| 'streams'
		| 'roster'
		| 'core'
		| 'enqueue'
		| 'stack'
		| 'alarms'
	> {
	readonly workers: Omit<Workers, 'winning'> & { readonly winning: ObservedSlot | undefined };
	readonly winningTypes: WinningTypes | undefined;
	readonly proofTimes: ProofTimes;
	readonly needsTest: (slot: string, proofType: PoStProofType) => boolean;
	readonly readSector: ReadSector;
}

/** Undefined without [winning]. `storage` is undefined without the storage role. */
export async function openWinning(
	node: WinningParts,
	storage: Storage | undefined,
	pause: WindowPause,
): Promise<Winning | undefined> {
	const { home, config, clock, log, metrics, streams, roster, core, enqueue, stack, alarms } = node;
	const { workers, winningTypes, proofTimes } = node;
	if (config.winning === undefined || winningTypes === undefined || workers.checker === undefined) return undefined;
	const self = home.identity.id;
	const local: LocalSectors | undefined = storage && {
		generate: (request, signal) => storage.vanilla.generate(request, signal),
		pathOf: ({ miner, sector }) => workers.local?.pathOf(miner, sector.number),
	};
	const folder = join(config.spool.path ?? home.paths.spool, 'winning');
	await makeFolder(folder);
	const { miners, perEpoch, maxProofMs } = config.winning;
	// Without a chain node, a private network's epochs are never measured. A long guess would refuse real blocks.
	const newBudget = (): EpochBudget =>
		new EpochBudget(clock, perEpoch, () => core.shortEpochMs(WINNING_UNKNOWN_EPOCH_MS));
	// A prover that opens the sector files itself can prove only the sectors of this machine.
	const stored = readsSectorFiles(config.winning)
		? new StoredSamples({
				core,
				random: node.random,
				miners: () => servedMinerIds(roster(), self).filter((miner) => miners?.includes(miner) ?? true),
				isLocal: (miner, sector) => workers.local?.pathOf(miner, sector) !== undefined,
				read: node.readSector,
			})
		: undefined;
	const provenMiners = (): readonly ActorId[] | undefined => stored?.miners() ?? miners;
	let prover: WinningProver | undefined;
	if (workers.winning !== undefined && winningTypes.provable.length > 0) {
		const { winning: slot, checker, sample } = workers;
		const ports = { slot, checker, sample, stored, pause, proofTimes, needsTest: node.needsTest, clock, log, alarms };
		prover = new WinningProver(ports, { proofTypes: winningTypes.provable, maxProofMs, folder, enqueue });
		stack.defer(() => prover?.stop());
	}

	const worksFor = (id: NodeId, miner: ActorId): boolean => servedMinerIds(roster(), id).includes(miner);
	const server = new WinningServer({
		local,
		prover,
		budget: newBudget(),
		serves: (peer, miner) =>
			worksFor(peer, miner) && worksFor(self, miner) && (miners === undefined || miners.includes(miner)),
		clock,
		metrics,
	});
	const requests = new WinningRequests({
		self,
		streams,
		checker: workers.checker,
		verifier: workers.verifier,
		local,
		prover,
		budget: newBudget(),
		proofTypes: winningTypes.verifiable,
		holders: ({ miner, sector }) =>
			inAskingOrder(core.members('storage', miner), core.likelyHolders(miner, Bitfield.of([sector.number]))),
		provers: (miner) => [...new Set([...(prover ? [self] : []), ...inAskingOrder(core.members('prover', miner))])],
		folder,
		clock,
		log,
		metrics,
	});
	const serve = (fatal: (error: unknown) => void): void => {
		if (local !== undefined || prover !== undefined) server.serveOn(streams);
		prover?.start(fatal);
	};
	const slot = (): WinningSlot | undefined =>
		prover &&
		workers.winning && {
			name: workers.winning.name,
			miners: provenMiners() ?? null,
			proofTypes: prover.fastTypes(),
			slowTypes: prover.slowTypes(),
		};
	return { requests, slot, miners: provenMiners, serve };
}

/** This node, then the members that are connected or can be dialled. Those in `preferred` come first, even if they look absent. */
function inAskingOrder(members: readonly MemberView[], preferred: readonly NodeId[] = []): readonly NodeId[] {
	const reachable = members.filter(({ isReachable }) => isReachable).map(({ id }) => id);
	const thisNode = members.filter(({ self }) => self).map(({ id }) => id);
	return [...new Set([...thisNode, ...preferred.filter((id) => reachable.includes(id)), ...preferred, ...reachable])];
}
