/**
 * Keeps each `device` number on its card. When a card vanishes, the driver renumbers the rest, and a slot would move to the
 * card of another slot or of a sealer. So the node records the UUID of every number, and gives that to the worker.
 *
 * Example: the cards A, B and C are devices 0, 1 and 2. B vanishes, and the driver now calls C device 1. The slot for
 * device 2 stays on C, and the slot for device 1 reports that its card is missing.
 */
import { z } from 'zod';
import type { Card, CardReader } from '../../../io/native/gpu/cards.ts';
import type { CardStatus } from '../../../io/native/gpu/gpu-watch.ts';
import type { Log } from '../../../ports/log.ts';
import type { Config } from '../../base/config/config.ts';
import { readSmallFile, writeFileAtomic } from '../../base/home/files.ts';

/** In the node's home. */
export const CARDS_FILE = 'gpus.json';
/** 64 cards take 4 KB. */
const CARDS_FILE_BYTES = 65_536;

/**
 * `uuids` is by device number, and `devices` are the numbers that the config had. If the operator changes those, we
 * discard the record, because the new numbers are the ones that nvidia-smi shows now.
 */
const Stored = z.object({ devices: z.array(z.int()), uuids: z.record(z.string(), z.string()) });
type Uuids = z.infer<typeof Stored>['uuids'];

export class CardNumbers {
	readonly #reader: CardReader;
	readonly #file: string | undefined;
	readonly #log: Log;
	readonly #devices: readonly number[];
	#uuids: Uuids = {};
	#loaded: Promise<void> | undefined;
	#listed: Promise<unknown> | undefined;

	/** Without a file, the numbers hold until the process ends. */
	constructor({ prover }: Pick<Config, 'prover'>, reader: CardReader, file: string | undefined, log: Log) {
		this.#devices = (prover?.slots ?? []).flatMap(({ device }) => device ?? []).sort((a, b) => a - b);
		this.#reader = reader;
		this.#file = file;
		this.#log = log;
	}

	/** The value for CUDA_VISIBLE_DEVICES. Only the first call waits for nvidia-smi. */
	async idOf(device: number): Promise<string> {
		this.#listed ??= this.status(device);
		await this.#listed;
		return this.#uuids[device] ?? String(device);
	}

	/** A string is a current index or a UUID, as in CUDA_VISIBLE_DEVICES. */
	async status(device: number | string): Promise<CardStatus> {
		this.#loaded ??= this.#load();
		await this.#loaded;
		const { state, cards, error } = await this.#reader.read();
		await this.#record(cards);
		const id = typeof device === 'string' ? device : (this.#uuids[device] ?? String(device));
		const card = cards.find(({ index, uuid }) => String(index) === id || uuid.startsWith(id));
		if (card !== undefined) return { card };
		if (state !== 'answered') return { error };
		if (error === undefined) {
			const isShifted = cards.some(({ index }) => index === device);
			const remedy = `. GPU ${device} is now another card; to use that one, delete ${CARDS_FILE} in the home and restart the node`;
			return { error: `the card ${id} is not listed${isShifted ? remedy : ''}` };
		}
		// nvidia-smi reported an error, which may concern another card. So ask for this one alone.
		const [alone] = (await this.#reader.read(id)).cards;
		return alone === undefined ? { error } : { card: alone };
	}

	async #load(): Promise<void> {
		if (this.#file === undefined) return;
		// The current numbers replace a missing or damaged file.
		const stored = await readSmallFile(this.#file, CARDS_FILE_BYTES)
			.then((bytes) => bytes && Stored.parse(JSON.parse(bytes.toString())))
			.catch(() => undefined);
		if (stored?.devices.join() === this.#devices.join()) this.#uuids = stored.uuids;
	}

	async #record(cards: readonly Card[]): Promise<void> {
		const added = cards.filter(({ uuid }) => !Object.values(this.#uuids).includes(uuid));
		if (added.length === 0) return;
		for (const card of added) this.#uuids[numberFor(card, cards, this.#uuids)] = card.uuid;
		if (this.#file === undefined) return;
		const text = JSON.stringify({ devices: this.#devices, uuids: this.#uuids });
		await writeFileAtomic(this.#file, `${text}\n`, 0o600).catch((error: unknown) =>
			this.#log.warn({ error }, 'cannot record the numbers of the GPUs'),
		);
	}
}

/** A new card gets its index, or else the lowest number without a card. So it replaces a card that has vanished. */
function numberFor({ index }: Card, cards: readonly Card[], uuids: Uuids): number {
	const isFree = (number: number): boolean => !cards.some(({ uuid }) => uuid === uuids[number]);
	return [index, ...cards.keys()].find(isFree) ?? index;
}
