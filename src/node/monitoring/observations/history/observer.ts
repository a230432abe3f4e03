/**
 * Turns what this node's core knows about partitions into the rows of `poster-node history`. The core does not keep
 * fees or times, so `onEvent` and `watchChain` note them as they occur. `record` regularly builds the rows from the
 * core's state and those notes. `addTimes` then asks each prover how long its steps took.
 *
 * Invariant: a row never goes back to an earlier outcome (see row.ts). So an outcome that depends on the chain is
 * recorded only when it is too deep for an ordinary reorg.
 *
 * Example: the mesh proves a partition, and its row says `proven`. It says `landed` once our message is confirmed. If
 * the miner software's proof shows on chain at epoch 100 instead, the row says `posted` from epoch 110.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { CoreReader, Outcome, PartitionView } from '../../../../core/reader.ts';
import { setBounded } from '../../../../domain/collections/bounded-map.ts';
import type { NodeId, WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { ControlEvent } from '../../../base/runtime/event-hub.ts';
import type { StepMs } from '../../../base/runtime/step-times.ts';
import type { History } from './history.ts';
import { type HistoryRow, marginOf, rowKey } from './row.ts';

/** Facts that the core reports once and does not keep. */
interface Notes {
	/** What our message cost. It is set each time that the core reports an inclusion. */
	receipt?: { readonly cid: string; readonly gasUsed: number; readonly fee: string | null };
	/** When this node first stored a new proof of the partition, by `Clock.now`. */
	provenAt?: number;
	/** The last epoch in which the local full node showed the partition as due. */
	dueEpoch?: number;
	/** Since when it shows the partition as posted, as an epoch and by `Clock.now`. */
	posted?: { readonly epoch: number; readonly at: number } | undefined;
}

export class OutcomeObserver {
	readonly #core: CoreReader;
	readonly #clock: Clock;
	readonly #history: History;
	/** A partition's notes last for as long as the core keeps the partition. */
	readonly #notes = new WeakMap<PartitionView, Notes>();
	/**
	 * New proofs whose step times have not been fetched, by work id. `onEvent` adds them, and `addTimes` takes them all.
	 */
	readonly #awaitingTimes = new Map<string, { readonly row: HistoryRow; readonly prover: NodeId }>();
	readonly #nameOf: (id: NodeId) => string;

	constructor(core: CoreReader, clock: Clock, history: History, nameOf = (id: NodeId): string => core.nameOf(id)) {
		this.#nameOf = nameOf;
		this.#core = core;
		this.#clock = clock;
		this.#history = history;
	}

	onEvent({ type, facts }: ControlEvent): void {
		const { work, cid, gasUsed, fee, reason } = facts;
		const partition = typeof work === 'string' ? this.#core.partition(work as WorkId) : undefined;
		if (partition === undefined || partition.item.kind === 'dry') return;
		if (type === 'included' && typeof cid === 'string' && typeof gasUsed === 'number') {
			this.#notesOf(partition).receipt = { cid, gasUsed, fee: typeof fee === 'string' ? fee : null };
		}
		// A `recovered` result was loaded from the store at a start, so it is not a new proof.
		if (type !== 'result-stored' || reason === 'recovered') return;
		this.#notesOf(partition).provenAt ??= this.#clock.now();
		// Build the row now, because the core drops a request of the miner software soon after its proof.
		const row = this.#rowOf(partition);
		if (row !== null) setBounded(this.#awaitingTimes, row.work, { row, prover: facts['peer'] as NodeId }, limits.works);
	}

	/** Notes when proofs appear on chain. A message shows in the state one epoch after its inclusion. */
	watchChain(): void {
		const { own: head } = this.#core.epochMarks();
		if (head === null) return;
		for (const partition of this.#core.partitions()) {
			const notes = this.#notesOf(partition);
			const epoch = this.#core.chainView(partition.item.miner)?.epoch ?? head.epoch;
			if (partition.posted) notes.posted ??= { epoch, at: head.at };
			else if (partition.localView === 'agrees' && epoch < partition.item.close)
				Object.assign(notes, { dueEpoch: epoch, posted: undefined });
		}
	}

	/** Records every partition whose row can still change. */
	record(): void {
		for (const { row } of this.#awaitingTimes.values()) this.#history.add(row);
		for (const partition of this.#core.partitions()) {
			const { outcome, leadMs } = this.#storedRow(partition) ?? {};
			const isFinal = outcome === 'landed' || (outcome === 'posted' && leadMs !== null);
			if (isFinal || partition.item.kind === 'dry') continue;
			const row = this.#rowOf(partition);
			if (row !== null) this.#history.add(row);
		}
	}

	/** Adds the step times of new proofs. Only their provers know them. */
	async addTimes(ask: (prover: NodeId, work: WorkId) => Promise<StepMs>): Promise<void> {
		const byProver = Map.groupBy(this.#awaitingTimes.values(), ({ prover }) => prover);
		for (const { row } of this.#awaitingTimes.values()) this.#history.add(row);
		this.#awaitingTimes.clear();
		await Promise.all(
			byProver.values().map(async (proofs) => {
				for (const { row, prover } of proofs) {
					const stepMs = await ask(prover, row.work as WorkId);
					if (stepMs.prove !== undefined) this.#history.add({ ...row, stepMs: { ...stepMs } });
				}
			}),
		);
	}

	#storedRow({ item: { id, kind, miner, close, partition } }: PartitionView): HistoryRow | undefined {
		return this.#history.get(rowKey({ work: id, kind, miner: minerAddress(miner), close, partition }));
	}

	#notesOf(partition: PartitionView): Notes {
		return this.#notes.getOrInsert(partition, {});
	}

	/**
	 * A full node may find no receipt for our message. The proof is still ours if it showed together with the use of our
	 * nonce, unless the miner software is meant to send too, or has the same key.
	 */
	#isOwnProof(partition: PartitionView, { message, isUnsent }: Outcome): boolean {
		const { mode = { mode: 'active' } } = this.#core.chainView(partition.item.miner) ?? {};
		if (isUnsent || mode.mode !== 'active' || ('borrowed' in mode && mode.borrowed)) return false;
		// A nonce shows as used one epoch before the state shows the proof.
		return Math.abs((message?.passedEpoch ?? Infinity) - (this.#notesOf(partition).posted?.epoch ?? 0)) <= 1;
	}

	#rowOf(partition: PartitionView): HistoryRow | null {
		const core = this.#core;
		const { item } = partition;
		const epoch = core.epoch();
		// Just after a start, the epoch is unknown. An old partition from the store would then get today's date, so wait.
		if (item.kind === 'post' && epoch < 0) return null;
		const epochMs = core.longEpochMs();
		const current = core.outcomeOf(partition);
		const notes = this.#notesOf(partition);
		const postedEpochs = epoch - (notes.posted?.epoch ?? epoch);
		const settled = settledOutcome(current, epoch - item.close, postedEpochs);
		const outcome = settled === 'posted' && this.#isOwnProof(partition, current) ? 'landed' : settled;
		if (outcome === null) return null;
		const { result } = current;
		const confirmedMessage = outcome === 'landed' ? current.message : null;
		// A missed partition shows the message that did not land, if we sent one.
		const message = outcome === 'missed' ? current.message : confirmedMessage;
		const receipt = notes.receipt?.cid === confirmedMessage?.cid ? notes.receipt : undefined;
		const isSoftwareProof = outcome === 'posted' && current.isUnsent && notes.dueEpoch !== undefined;
		// The margin of a `posted` row shows that the miner software sends, so a proof that may be ours gets none.
		const isSenderKnown = isSoftwareProof || (outcome === 'landed' && settled === 'posted');
		const includedAt = confirmedMessage?.includedAt ?? (isSenderKnown ? seenIncludedAt(notes) : null);
		const stored = this.#storedRow(partition);
		return {
			work: item.id,
			kind: item.kind,
			miner: minerAddress(item.miner),
			deadline: item.deadline,
			partition: item.partition,
			close: item.close,
			// A row keeps its first date. If the deadline has already closed, a new row is dated back to the close.
			wallMs: stored?.wallMs ?? Math.max(0, this.#clock.wallMs() - Math.max(0, epoch - item.close) * epochMs),
			outcome,
			sectors: item.sectorCount,
			skipped: (confirmedMessage ?? result)?.skipped ?? null,
			prover: result && this.#nameOf(result.prover),
			signer: message?.signer ? this.#nameOf(message.signer) : null,
			proveMs: result && Math.round(result.proveMs),
			stepMs: null,
			// Without a receipt, it is unknown which version of a replaced message has landed.
			message: outcome === 'landed' && !message?.confirmed ? null : (message?.cid ?? null),
			gasUsed: receipt?.gasUsed ?? null,
			fee: receipt?.fee ?? null,
			...(isSoftwareProof && { isUnsent: true }),
			...marginOf(item.close, includedAt, epochMs),
			leadMs: isSoftwareProof ? leadOf(notes, includedAt ?? stored?.includedAt ?? null, epochMs) : null,
		};
	}
}

/** Null unless this node saw the proof appear from one epoch to the next. skips/posted-skips.ts then asks the chain. */
function seenIncludedAt({ dueEpoch, posted }: Notes): number | null {
	return dueEpoch !== undefined && posted?.epoch === dueEpoch + 1 ? dueEpoch : null;
}

/** How long the mesh's proof had been ready when the miner software's proof landed. Negative if the mesh was later. */
function leadOf({ provenAt, posted }: Notes, includedAt: number | null, epochMs: number): number | null {
	if (provenAt === undefined || posted === undefined || includedAt === null) return null;
	return posted.at - (posted.epoch - includedAt) * epochMs - provenAt;
}

/**
 * The outcome that is safe to record, or null if there is none yet. `closedEpochs` have passed since the close, and
 * `postedEpochs` since a proof showed on chain.
 */
function settledOutcome(current: Outcome, closedEpochs: number, postedEpochs: number): HistoryRow['outcome'] | null {
	if (current.message?.confirmed === true) return 'landed';
	// The proof on chain may be our own. Wait twice as long as a confirmation takes, so that its submitter can report
	// it.
	if (current.posted && postedEpochs >= 2 * limits.confirmationEpochs) return 'posted';
	if (current.rejected) return null;
	if (current.missed && closedEpochs > limits.confirmationEpochs) return 'missed';
	return current.result === null ? null : 'proven';
}
