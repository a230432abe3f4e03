/**
 * `/poster/vanilla/1`. The request gives the challenge and the sectors with their commitments. It is self-contained, so
 * a storage node can serve a deadline that it does not know. The response has one record per sector, in any order, and
 * records may span bulk frames. To resume, request the missing sectors again.
 *
 * Record: kind u8 ‖ sector u64 LE ‖ length u32 LE ‖ content.
 * - Kind 0 ends the stream. Its sector and length are 0.
 * - Kind 1 is a vanilla proof, whose size the proof type fixes.
 * - Kind 2 is a failure: one byte that indexes `SECTOR_FAILURES`.
 */
import { PosterError } from '../../domain/errors.ts';
import { type SectorNumber, sectorNumber } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { proofShape } from '../../domain/proofs/proof.ts';
import { SECTOR_FAILURES, type SectorFailure, VANILLA_REQUEST, type VanillaRequest } from './vanilla.ts';
import { message, U53_MAX } from './wire.ts';

export const VANILLA_PROTOCOL = '/poster/vanilla/1';

export type VanillaRecord =
	| { readonly sector: SectorNumber; readonly proof: Uint8Array }
	| { readonly sector: SectorNumber; readonly failure: SectorFailure };

const HEAD_BYTES = 13;
const END = 0;
const PROOF = 1;
const FAILURE = 2;

/** Both throw `bad-cbor`. */
export const { encode: encodeVanillaRequest, decode: decodeVanillaRequest } = message(
	'vanilla request',
	limits.vanillaRequestBytes,
	VANILLA_REQUEST,
);

/** The maximum size of the response. */
export function vanillaAnswerBytes(request: VanillaRequest): number {
	return (
		(request.sectors.length + 1) * HEAD_BYTES + request.sectors.length * proofShape(request.proofType).vanillaBytes
	);
}

/** Returns header and content separately, so that the proof is copied only once, into the frame. */
export function encodeVanillaRecord(record: VanillaRecord): readonly Uint8Array[] {
	if ('proof' in record) return [head(PROOF, record.sector, record.proof.length), record.proof];
	return [head(FAILURE, record.sector, 1), Uint8Array.of(SECTOR_FAILURES.indexOf(record.failure))];
}

export function encodeVanillaEnd(): Uint8Array {
	return head(END, 0, 0);
}

function head(kind: number, sector: number, length: number): Uint8Array {
	const bytes = new Uint8Array(HEAD_BYTES);
	const view = new DataView(bytes.buffer);
	view.setUint8(0, kind);
	view.setBigUint64(1, BigInt(sector), true);
	view.setUint32(9, length, true);
	return bytes;
}

/**
 * Splits response frames into records. It buffers at most one vanilla proof and returns a view for a proof within one
 * frame. Throws `bad-vanilla-stream` for malformed input.
 */
export class VanillaRecordReader {
	readonly #vanillaBytes: number;
	/** The length of the next header or content. */
	#expectedBytes = HEAD_BYTES;
	/** The bytes of it that arrived in earlier frames. */
	#partial: Uint8Array | undefined;
	#filled = 0;
	#head: { readonly kind: number; readonly sector: SectorNumber } | undefined;
	#ended = false;

	constructor(vanillaBytes: number) {
		this.#vanillaBytes = vanillaBytes;
	}

	/** True after the end record. */
	get ended(): boolean {
		return this.#ended;
	}

	*push(frame: Uint8Array): Generator<VanillaRecord> {
		let at = 0;
		while (at < frame.length) {
			if (this.#ended) throw badStream('bytes after the end');
			const piece = frame.subarray(at, at + this.#expectedBytes - this.#filled);
			at += piece.length;
			const bytes = this.#assemble(piece);
			if (bytes === undefined) return;
			if (this.#head === undefined) this.#readHead(bytes);
			else yield this.#readContent(this.#head, bytes);
		}
	}

	/** Adds a piece and returns the header or content once it is complete. */
	#assemble(piece: Uint8Array): Uint8Array | undefined {
		if (this.#partial === undefined && piece.length === this.#expectedBytes) return piece;
		this.#partial ??= new Uint8Array(this.#expectedBytes);
		this.#partial.set(piece, this.#filled);
		this.#filled += piece.length;
		if (this.#filled < this.#expectedBytes) return undefined;
		const whole = this.#partial;
		this.#partial = undefined;
		this.#filled = 0;
		return whole;
	}

	#readHead(bytes: Uint8Array): void {
		const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
		const kind = view.getUint8(0);
		const sector = view.getBigUint64(1, true);
		const length = view.getUint32(9, true);
		if (kind > FAILURE || sector >= BigInt(U53_MAX)) throw badStream(`a record of kind ${kind} for sector ${sector}`);
		if (length !== this.#lengthOf(kind)) throw badStream(`a record of kind ${kind} with ${length} bytes`);
		if (kind === END) {
			if (sector !== 0n) throw badStream('an end record with a sector number');
			this.#ended = true;
			return;
		}
		this.#head = { kind, sector: sectorNumber(Number(sector)) };
		this.#expectedBytes = length;
	}

	#lengthOf(kind: number): number {
		if (kind === PROOF) return this.#vanillaBytes;
		return kind === FAILURE ? 1 : 0;
	}

	#readContent({ kind, sector }: { kind: number; sector: SectorNumber }, content: Uint8Array): VanillaRecord {
		this.#head = undefined;
		this.#expectedBytes = HEAD_BYTES;
		if (kind === PROOF) return { sector, proof: content };
		const failure = SECTOR_FAILURES[content[0] as number];
		if (failure === undefined) throw badStream(`unknown failure code ${content[0]}`);
		return { sector, failure };
	}
}

function badStream(what: string): PosterError {
	return new PosterError('bad-vanilla-stream', `malformed vanilla proof stream: ${what}`);
}
