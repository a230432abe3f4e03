/**
 * The mesh cannot look inside the miner software. It sees only two signs that the software is at work: its requests to
 * the mesh for proofs, and its proofs on chain. deadline-watch.ts collects these signs into one `Watched` per miner,
 * from which the other files of this folder decide whether the software has stopped.
 *
 * Invariant: a proof that a standby mesh may have sent is no sign of the software.
 *
 * Example: a deadline closes at epoch 1060, and the mesh stands by from 1040. A proof that is on chain at 1010 shows
 * that the software works. From 1040 on, only a request shows that.
 */
import type { ChainView, ChallengeView } from '../../../../../core/api.ts';
import type { CoreReader } from '../../../../../core/reader.ts';
import { standbySendEpoch } from '../../../../../domain/modes/standby.ts';
import type { WorkItem } from '../../../../../domain/work.ts';
import type { ProvingSoftware } from '../find-software.ts';
import type { Interruption } from './interruptions.ts';
import type { RequestLog } from './request-log.ts';

/** A miner's state on chain, and the software that proves it. */
export interface Watched extends ProvingSoftware {
	readonly view: ChainView;
	/** The last time that the software was unable to prove, as during a restart. */
	readonly interruption: Interruption | undefined;
	/** The close of the latest deadline that the software has requested or landed, or -Infinity. */
	readonly activeClose: number;
	/** The last epoch in which the software was waiting for a proof of the mesh, or 0. */
	readonly busyEpoch: number;
}

type MeshPost = ReturnType<CoreReader['outcomeOf']> & { readonly item: WorkItem };

/** The close of the latest deadline in the view that the software has requested or landed, or -Infinity. */
export function lastActiveClose(
	core: CoreReader,
	requests: RequestLog,
	{ challenges, mode, epoch }: ChainView,
): number {
	const standbyEpochs = mode?.mode === 'standby' ? mode.beforeCloseEpochs : 0;
	const showsActivity = ({ challenge, posted }: ChallengeView): boolean => {
		// A standby mesh usually waits until shortly before the close. While it distrusts the software, it sends first.
		const turn = core.sendsFirst(challenge) ? 'first' : 'usual';
		const hasProofOnChain = (posted?.size ?? 0) > 0;
		const hasLandedItself = hasProofOnChain && epoch < standbySendEpoch(challenge, standbyEpochs, turn);
		return hasLandedItself || requests.of(challenge).length > 0;
	};
	return challenges.findLast(showsActivity)?.challenge.close ?? -Infinity;
}

/** The last epoch with an open request, or 0. For software that serves many miners, any miner's request counts. */
export function lastBusyEpoch(requests: RequestLog, view: ChainView, { program }: ProvingSoftware): number {
	const ofSoftware = requests.list().filter(({ item }) => program.servesMany || item.miner === view.miner);
	return Math.max(0, ...ofSoftware.map(({ epoch }) => epoch));
}

/** What has become of the mesh's own proofs for the miner's recent deadlines. */
export function meshPosts(core: CoreReader, miner: WorkItem['miner']): MeshPost[] {
	const partitions = core.partitions().filter(({ item }) => item.kind === 'post' && item.miner === miner);
	return partitions.map((partition) => ({ item: partition.item, ...core.outcomeOf(partition) }));
}

/** The open deadline, if one of its partitions lacks a proof. */
export function unprovenIn({ challenges }: ChainView): ChallengeView | undefined {
	return challenges.find(({ due, posted }) => due.some(({ partition }) => posted?.has(partition) === false));
}
