/**
 * The segment file format: 8 magic bytes, then big-endian frames of [length u32, CRC-32 u32, kind u8, content]. A JSON
 * `header` frame comes first, then `snapshot` frames with the core's state, then `steps` frames with whole steps. A
 * crash may truncate the last frame, and readers stop there.
 */
import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';

export const MAGIC = Buffer.from('PNREC/1\n', 'latin1');
export const SEGMENT_SUFFIX = '.rec';
/** Length and checksum. */
export const FRAME_HEAD_BYTES = 8;

export const FRAME = { header: 1, snapshot: 2, steps: 3 } as const;
export type FrameKind = keyof typeof FRAME;

export interface Frame {
	readonly kind: FrameKind;
	readonly content: Uint8Array;
}

const SegmentHeader = z.object({
	/** SHA-256 over the sources of the core. */
	core: z.string().regex(/^[0-9a-f]{64}$/),
	/** The program version, for display. */
	program: z.string().max(64),
	node: z.string().max(limits.peerIdChars),
	name: z.string().max(limits.rosterNameChars),
	network: z.string().max(limits.networkNameChars),
	/** Wall clock and the core's clock when the segment began. */
	wallMs: z.int(),
	now: z.int(),
	/** Number of the first step, counted from the start of the process. */
	step: z.int().nonnegative(),
});
export type SegmentHeader = z.infer<typeof SegmentHeader>;

export function encodeFrame(kind: FrameKind, content: Uint8Array): Uint8Array {
	if (content.length >= limits.recorderFrameBytes) {
		throw new PosterError('recorder-frame', `a recording frame of ${content.length} bytes exceeds the limit`, {
			meta: { kind, bytes: content.length },
		});
	}
	const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + 1 + content.length);
	frame[FRAME_HEAD_BYTES] = FRAME[kind];
	frame.set(content, FRAME_HEAD_BYTES + 1);
	const payload = frame.subarray(FRAME_HEAD_BYTES);
	frame.writeUInt32BE(payload.length, 0);
	frame.writeUInt32BE(crc32(payload), 4);
	return frame;
}

/** Returns undefined for a wrong checksum or an unknown kind. */
export function decodeFrame(payload: Uint8Array, checksum: number): Frame | undefined {
	if (crc32(payload) !== checksum) return undefined;
	const kind = (Object.keys(FRAME) as FrameKind[]).find((name) => FRAME[name] === payload[0]);
	return kind && { kind, content: payload.subarray(1) };
}

export function encodeHeader(header: SegmentHeader): Uint8Array {
	return encodeFrame('header', Buffer.from(JSON.stringify(header)));
}

/** Returns undefined if the frame is not a valid header. */
export function decodeHeader({ kind, content }: Frame): SegmentHeader | undefined {
	if (kind !== 'header') return undefined;
	return SegmentHeader.safeParse(parseJson(Buffer.from(content).toString('utf8'))).data;
}
