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
import { setBounded } from '../../../../domain/bounded-map.ts';
import type { NodeId, WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { ControlEvent } from '../../../base/runtime/event-hub.ts';
import type { StepMs } from '../../../base/runtime/step-times.ts';
import type { History } from './history.ts';
import { type HistoryRow, rowKey } from './row.ts';

/** Facts that the core reports once and does not keep. */
interface Notes {
	/** What our message cost. It is set each time that the core reports an inclusion. */
	receipt?: { readonly cid: string; readonly gasUsed: number; readonly fee: string | null };
	/** When this node first stored a new proof of the partition, by `Clock.now`. */
	provenAt?: number;
	/** About when a proof was included, by `Clock.now`. Set only if this node saw the partition go from due to posted. */
	landedAt?: number;
	/**
	 * The epoch since which the local full node shows the partition as posted. Null while it shows it as due, and
	 * undefined until it has shown either.
	 */
	postedEpoch?: number | null;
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
			if (partition.posted) {
				if (notes.postedEpoch === null) notes.landedAt = head.at - this.#core.longEpochMs();
				notes.postedEpoch ??= head.epoch;
			} else if (partition.localView === 'agrees') notes.postedEpoch = null;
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

	#rowOf(partition: PartitionView): HistoryRow | null {
		const core = this.#core;
		const { item } = partition;
		const epoch = core.epoch();
		// Just after a start, the epoch is unknown. An old partition from the store would then get today's date, so wait.
		if (item.kind === 'post' && epoch < 0) return null;
		const epochMs = core.longEpochMs();
		const current = core.outcomeOf(partition);
		const notes = this.#notesOf(partition);
		const postedEpochs = epoch - (notes.postedEpoch ?? epoch);
		const outcome = settledOutcome(current, epoch - item.close, postedEpochs);
		if (outcome === null) return null;
		const { result } = current;
		const confirmedMessage = outcome === 'landed' ? current.message : null;
		// A missed partition shows the message that did not land, if we sent one.
		const message = outcome === 'missed' ? current.message : confirmedMessage;
		const receipt = notes.receipt?.cid === confirmedMessage?.cid ? notes.receipt : undefined;
		const isSoftwareProof = outcome === 'posted' && current.isUnsent;
		const includedAt = isSoftwareProof ? seenIncludedAt(notes, item.close) : (confirmedMessage?.includedAt ?? null);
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
			message: message?.cid ?? null,
			includedAt,
			gasUsed: receipt?.gasUsed ?? null,
			fee: receipt?.fee ?? null,
			...marginOf(item.close, includedAt, epochMs),
			leadMs: isSoftwareProof ? leadOf(notes) : null,
		};
	}
}

/** The latest epoch at which the miner software's proof can have landed. Null unless this node saw it appear. */
function seenIncludedAt({ landedAt, postedEpoch }: Notes, close: number): number | null {
	return landedAt === undefined || postedEpoch == null ? null : Math.min(postedEpoch, close) - 1;
}

/** How long the mesh's proof had been ready when the miner software's proof landed. Negative if the mesh was later. */
function leadOf({ provenAt, landedAt }: Notes): number | null {
	return provenAt === undefined || landedAt === undefined ? null : landedAt - provenAt;
}

function marginOf(close: number, at: number | null, epochMs: number): Pick<HistoryRow, 'marginEpochs' | 'marginMs'> {
	if (at === null) return { marginEpochs: null, marginMs: null };
	return { marginEpochs: close - at, marginMs: (close - at) * epochMs };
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
