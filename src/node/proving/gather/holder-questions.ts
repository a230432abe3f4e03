/**
 * A prover's result may skip sectors that a storage node, their holder, says it has. A skip costs power, so a submitter
 * can test the holder by asking it for some of them. Their vanilla proofs are fetched and checked as for proving, into
 * a temporary spool.
 */
import type { EffectOf, EventOf } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { SpoolFolder } from './spool-folder.ts';
import { type GatherPorts, WorkGather } from './work-gather.ts';

/** Room for 4 questions at once, each about 16 sectors with a vanilla proof of 25,520 bytes. */
const QUESTION_SPOOL_BYTES = 2 * 1024 * 1024;

export interface HolderQuestionsPorts extends Omit<GatherPorts, 'local' | 'spools'> {
	readonly manifestStore: ManifestStore;
}

export interface HolderQuestionsOptions {
	readonly self: NodeId;
	/** A dedicated spool directory, which is emptied at startup. */
	readonly folder: string;
	readonly enqueue: (event: EventOf<'holder-answered'>) => void;
}

export class HolderQuestions {
	readonly #ports: HolderQuestionsPorts;
	readonly #options: HolderQuestionsOptions;
	readonly #spools: SpoolFolder;
	readonly #streams = new Semaphore(limits.questions);
	/** Requests in progress. */
	readonly #open = new Map<WorkId, { readonly cancel: () => void; readonly ended: Promise<void> }>();

	private constructor(ports: HolderQuestionsPorts, options: HolderQuestionsOptions, spools: SpoolFolder) {
		this.#ports = ports;
		this.#options = options;
		this.#spools = spools;
	}

	/** Rejects `spool-io`. */
	static async create(ports: HolderQuestionsPorts, options: HolderQuestionsOptions): Promise<HolderQuestions> {
		// Spools of a previous run do not record which holder sent them.
		const spools = await SpoolFolder.open(options.folder, QUESTION_SPOOL_BYTES, { empty: true });
		return new HolderQuestions(ports, options, spools);
	}

	/** Effect `ask-holder`. Emits `holder-answered` with the sectors received within `limits.questionMs`. */
	async ask({ work, peer, sectors }: EffectOf<'ask-holder'>): Promise<void> {
		const { manifestStore, clock } = this.#ports;
		// True if the holder has answered or timed out. False if this node failed or stopped, which says nothing about it.
		const over = Promise.withResolvers<boolean>();
		let ok = Bitfield.empty;
		const gather = new WorkGather(
			{ ...this.#ports, spools: this.#spools, local: undefined },
			{
				work,
				manifest: manifestStore.require(work.sectorRoot).then((all) => all.filter(({ number }) => sectors.has(number))),
				before: this.#open.get(work.id)?.ended,
				self: this.#options.self,
				streams: this.#streams,
				emit: (event) => {
					// Count only sectors that this holder sent.
					if (event.type !== 'gathered') over.resolve(event.type === 'gather-ended');
					else if (event.peer === peer) ok = ok.union(event.ok);
				},
			},
		);
		const cancelTimeout = clock.after(limits.questionMs, () => over.resolve(true));
		const question = { cancel: () => over.resolve(false), ended: over.promise.then(() => gather.stop(false)) };
		this.#open.set(work.id, question);
		gather.add([{ peer, sectors }]);
		const asked = await over.promise;
		cancelTimeout();
		await question.ended;
		if (this.#open.get(work.id) === question) this.#open.delete(work.id);
		this.#options.enqueue({ type: 'holder-answered', work: work.id, peer, ok, asked });
	}

	/** Cancels all requests and deletes their spools. */
	async close(): Promise<void> {
		const open = [...this.#open.values()];
		for (const { cancel } of open) cancel();
		await Promise.all(open.map(({ ended }) => ended));
	}
}
