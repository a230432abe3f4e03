/**
 * The node's copies of `p_aux`, without which a sector's cache cannot be rebuilt. A page is a range of `PAGE_SECTORS`
 * sector numbers. The file `<miner>/<page>` has one slot of 64 bytes for each of them, and zeros mean no copy. A slot
 * never crosses a disk block, so a crash leaves it either old or new.
 */
import { constants, type FileHandle, open, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { minerAddress } from '../../../codec/chain/address.ts';
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { fileError, makeFolder, unlessMissing } from '../../base/home/files.ts';
import { pageOf } from '../../proving/storage/pages.ts';

/** comm_c, then comm_r_last. */
export const P_AUX_BYTES = 64;
const EMPTY = Buffer.alloc(P_AUX_BYTES);
/** Neighbors within this many slots share one read and one write. */
const GROUP_SLOTS = 1024;

/** A `verified` copy matches a CommR and replaces any other. An `unverified` one only fills an empty slot. */
export type Trust = 'verified' | 'unverified';

/** All methods reject with `file-io`. */
export class PAuxStore {
	readonly #folder: string;
	/** By file: the sectors that have a copy. */
	readonly #kept = new Map<string, Bitfield>();
	#queue: Promise<unknown> = Promise.resolve();

	constructor(folder: string) {
		this.#folder = folder;
	}

	async get(miner: ActorId, sector: number): Promise<Buffer | undefined> {
		const path = this.#path(miner, pageOf(sector));
		await using file = await unlessMissing(open(path, 'r'), path);
		const slot = file && (await unlessMissing(readSlots(file, sector, 1), path));
		return slot?.equals(EMPTY) ? undefined : slot;
	}

	/** The sectors of one page that have a copy. */
	kept(miner: ActorId, page: number): Promise<Bitfield> {
		const path = this.#path(miner, page);
		return this.#inTurn(path, async () => {
			const kept = this.#kept.get(path) ?? filledSlots(page, (await unlessMissing(readFile(path), path)) ?? EMPTY);
			this.#kept.set(path, kept);
			return kept;
		});
	}

	async put(miner: ActorId, copies: ReadonlyMap<number, Uint8Array>, trust: Trust): Promise<void> {
		for (const [page, entries] of Map.groupBy(copies, ([sector]) => pageOf(sector))) {
			const path = this.#path(miner, page);
			await this.#inTurn(path, async () => {
				await writeSlots(path, entries, trust);
				const kept = this.#kept.get(path)?.union(Bitfield.of(entries.map(([sector]) => sector)));
				if (kept !== undefined) this.#kept.set(path, kept);
			});
		}
	}

	#path(miner: ActorId, page: number): string {
		return join(this.#folder, minerAddress(miner), String(page));
	}

	/** One operation at a time, so that an unverified copy cannot overtake a verified one. */
	#inTurn<T>(path: string, operation: () => Promise<T>): Promise<T> {
		const result = this.#queue.then(operation).catch((error: unknown) => {
			throw fileError(path, error);
		});
		this.#queue = result.catch(() => undefined);
		return result;
	}
}

async function writeSlots(path: string, entries: readonly [number, Uint8Array][], trust: Trust): Promise<void> {
	await makeFolder(dirname(path));
	await using file = await open(path, constants.O_RDWR | constants.O_CREAT, 0o600);
	let isChanged = false;
	for (const group of Map.groupBy(entries, ([sector]) => Math.floor(sector / GROUP_SLOTS)).values()) {
		const sectors = group.map(([sector]) => sector);
		const first = Math.min(...sectors);
		const old = await readSlots(file, first, Math.max(...sectors) - first + 1);
		const slots = Buffer.from(old);
		for (const [sector, copy] of group) {
			const slot = slots.subarray((sector - first) * P_AUX_BYTES).subarray(0, P_AUX_BYTES);
			if (trust === 'verified' || slot.equals(EMPTY)) slot.set(copy);
		}
		if (slots.equals(old)) continue;
		// A full disk cuts one write short, and fails the next.
		for (let at = 0; at < slots.length;) {
			at += (await file.write(slots, at, slots.length - at, offsetOf(first) + at)).bytesWritten;
		}
		isChanged = true;
	}
	if (isChanged) await file.datasync();
}

async function readSlots(file: FileHandle, first: number, count: number): Promise<Buffer> {
	const slots = Buffer.alloc(count * P_AUX_BYTES);
	await file.read(slots, 0, slots.length, offsetOf(first));
	return slots;
}

function offsetOf(sector: number): number {
	return (sector % PAGE_SECTORS) * P_AUX_BYTES;
}

function filledSlots(page: number, bytes: Buffer): Bitfield {
	const sectors: number[] = [];
	for (let at = 0; at + P_AUX_BYTES <= bytes.length; at += P_AUX_BYTES) {
		let byte = 0;
		while (byte < P_AUX_BYTES && bytes[at + byte] === 0) byte++;
		if (byte < P_AUX_BYTES) sectors.push(page * PAGE_SECTORS + at / P_AUX_BYTES);
	}
	return Bitfield.of(sectors);
}
