/**
 * Keeps one bad input from crashing a node again and again. An input is an event with outside data: a peer's statement
 * or sync request, or a view of the chain. When the core throws, the process exits, because its state is no longer
 * reliable. Before that, `blame` records the crash in a file. An input that has caused two crashes is dropped.
 *
 * The core runs its rules on ticks, so a crash may follow several inputs, and then none is blamed. After any crash, the
 * next start uses safe mode: it runs the rules after every input (loop.ts), and tests the stored entries first
 * (stored-entries.ts). `survived` ends safe mode.
 */
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { sha256Hex, textHash } from '../../../codec/mesh/work-id.ts';
import type { Event } from '../../../core/api.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { readSmallFile, writeFileAtomic } from '../home/files.ts';

/** Maximum quarantined inputs, which are inputs that crashed the core. */
export const MAX_QUARANTINED = 64;
/** Maximum size of the quarantine file, at 80 characters per input. */
const QUARANTINE_FILE_BYTES = 8 * 1024;

const Content = z.object({
	failures: z.record(z.string(), z.int().positive()),
	crashes: z.int().nonnegative(),
	unexplained: z.int().nonnegative().default(0),
	epoch: z.int().nonnegative().nullable(),
});
type Content = z.infer<typeof Content>;

const NO_CRASHES: Content = { failures: {}, crashes: 0, unexplained: 0, epoch: null };
const CRASHES_TO_QUARANTINE = 2;
/** An input's kind and hash. */
const INPUT_NAME = /^(statement|questions|view)\/[0-9a-f]{64}$/;
const STATEMENT = 'statement/';

export class Quarantine {
	readonly #path: string;
	/** How many crashes each input has caused, by its `inputName`. */
	readonly #crashesByInput: Map<string, number>;
	#crashes: number;
	#unexplained: number;
	#epoch: number | null;

	private constructor(path: string, { failures, crashes, unexplained, epoch }: Content) {
		this.#path = path;
		// Ignore names in the format of older versions.
		this.#crashesByInput = new Map(Object.entries(failures).filter(([name]) => INPUT_NAME.test(name)));
		this.#crashes = crashes;
		this.#unexplained = unexplained;
		this.#epoch = epoch;
	}

	/** A damaged file counts as empty. */
	static async load(path: string): Promise<Quarantine> {
		const bytes = await readSmallFile(path, QUARANTINE_FILE_BYTES);
		const content = Content.safeParse(bytes === undefined ? NO_CRASHES : parseJson(bytes.toString('utf8')));
		return new Quarantine(path, content.success ? content.data : NO_CRASHES);
	}

	/** Crashes of the core since the node last ran long enough to call `survived` (compose/start-node.ts). */
	get crashes(): number {
		return this.#crashes;
	}

	/** The crashes that were not attributed to an input. A stored entry may be their cause. */
	get unexplained(): number {
		return this.#unexplained;
	}

	/** The chain height at the last crash, or null if it was unknown. */
	get epoch(): number | null {
		return this.#epoch;
	}

	/** Whether the input is quarantined. Hashing every statement is costly, and most nodes have never crashed. */
	holds(event: Event): boolean {
		if (this.#crashesByInput.size === 0) return false;
		const name = inputName(event);
		return name !== undefined && (this.#crashesByInput.get(name) ?? 0) >= CRASHES_TO_QUARANTINE;
	}

	/** Records a crash. Blames an input only if it is the sole suspect. `epoch` is -1 if unknown. */
	async blame(suspects: readonly Event[], epoch: number): Promise<void> {
		const [only, ...others] = suspects;
		const name = only === undefined || others.length > 0 ? undefined : inputName(only);
		if (name === undefined) this.#unexplained++;
		else setBounded(this.#crashesByInput, name, (this.#crashesByInput.get(name) ?? 0) + 1, MAX_QUARANTINED);
		this.#crashes++;
		this.#epoch = epoch < 0 ? null : epoch;
		await this.#save();
	}

	/** Quarantines stored statements that crashed the core, so that peers cannot deliver them again. */
	async condemn(hashes: readonly string[]): Promise<void> {
		for (const hash of hashes)
			setBounded(this.#crashesByInput, STATEMENT + hash, CRASHES_TO_QUARANTINE, MAX_QUARANTINED);
		if (hashes.length > 0) await this.#save();
	}

	/**
	 * Ends safe mode. Also releases sync requests and chain views: the crash depended on the state at that time, and a
	 * peer or miner must not stay blocked.
	 */
	async survived(): Promise<void> {
		const temporary = [...this.#crashesByInput.keys()].filter((name) => !name.startsWith(STATEMENT));
		if (this.#crashes === 0 && temporary.length === 0) return;
		for (const name of temporary) this.#crashesByInput.delete(name);
		this.#crashes = 0;
		this.#unexplained = 0;
		await this.#save();
	}

	async #save(): Promise<void> {
		const content: Content = {
			failures: Object.fromEntries(this.#crashesByInput),
			crashes: this.#crashes,
			unexplained: this.#unexplained,
			epoch: this.#epoch,
		};
		await writeFileAtomic(this.#path, JSON.stringify(content), 0o600);
	}
}

/** Whether the event carries data from a peer or from the chain. */
export function isInput({ type }: Event): boolean {
	return type === 'statement' || type === 'chain-view' || type === 'sync-asked' || type === 'pull-asked';
}

/**
 * Identifies an input across restarts. Sync requests and chain views change constantly, so all requests of a peer share
 * one name, and so do all views of a miner's current deadlines.
 */
function inputName(event: Event): string | undefined {
	switch (event.type) {
		case 'statement':
			return STATEMENT + sha256Hex(event.raw);
		case 'sync-asked':
		case 'pull-asked':
			return `questions/${textHash(event.peer)}`;
		case 'chain-view': {
			const { miner, challenges } = event.view;
			return `view/${textHash(`${miner}/${challenges.map(({ challenge }) => challenge.challenge).join()}`)}`;
		}
		default:
			return undefined;
	}
}
