/**
 * `/poster/params/1` transfers published parameter files between members. Files are sent in segments, so vanilla proofs
 * never wait long behind one.
 * The request is [name, offset]. The response is a frame with [file size, or null if absent], followed by at most one
 * segment. The server does not validate the file, because the client checks its digest.
 */

import { join } from 'node:path';
import { cborInteger, cborText, cborTuple, decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { U53_MAX } from '../../../codec/mesh/wire.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { PUBLISHED_PARAMETERS } from '../../../domain/proofs/parameters.ts';
import { mounts } from '../../../mounts/index.ts';
import type { BulkWriter, Streams } from '../../../ports/streams.ts';
import { unlessMissing } from '../../base/home/files.ts';
import { asRequest } from '../../base/runtime/as-request.ts';
import { framesOf } from '../../base/runtime/frames-of.ts';

/** Segment size for transfers between peers. At 100 Mbit/s, a segment delays vanilla proofs by about a second. */
export const PARAMS_SEGMENT_BYTES = 16 * 1024 * 1024;
export const PARAMS_PROTOCOL = '/poster/params/1';
const REQUEST_BYTES = 256;
const NAME_CHARS = 200;
const ANSWER_BYTES = 16;

/** Serves the published files of a folder. */
export function serveParams(streams: Streams, folder: string): void {
	streams.onPull(PARAMS_PROTOCOL, REQUEST_BYTES, async (_peer, request, writer, signal) => {
		const { name, offset } = asRequest(() => readRequest(request));
		const path = join(folder, name);
		const isPublished = PUBLISHED_PARAMETERS.some((known) => known.name === name);
		const file = isPublished ? await unlessMissing(mounts.read(path, 0, 0), path) : undefined;
		if (file === undefined) {
			await writer.write(encodeCbor([null]));
			return;
		}
		const { size } = file.info;
		await writer.write(encodeCbor([size]));
		await sendSegment(path, { from: offset, to: Math.min(size, offset + PARAMS_SEGMENT_BYTES) }, writer, signal);
	});
}

export interface PeerFile {
	/** The file size that the member reported. */
	readonly total: number;
	/** The rest of the file from the offset. Rejects with `stream-…`. */
	readonly chunks: AsyncIterable<Uint8Array>;
}

/** Returns undefined if the member does not have the file. Rejects with `stream-…` or `bad-cbor`. */
export async function pullParams(
	streams: Streams,
	peer: NodeId,
	name: string,
	offset: number,
	signal: AbortSignal,
): Promise<PeerFile | undefined> {
	const first = await pullSegment(streams, peer, name, offset, signal);
	if (first === undefined) return undefined;
	const { total } = first;
	if (offset >= total) first.release();
	const chunks = async function* (): AsyncGenerator<Uint8Array> {
		let at = offset;
		let segment: Segment | undefined = first;
		try {
			while (at < total && segment?.total === total) {
				const before = at;
				for await (const frame of segment.frames) {
					at += frame.length;
					yield frame;
				}
				// An empty segment means that the member has no more data.
				if (at === before) break;
				if (at < total) segment = await pullSegment(streams, peer, name, at, signal);
			}
		} finally {
			segment?.release();
		}
		if (at < total) throw new PosterError('stream-truncated', 'the member stopped sending before the end of the file');
	};
	return { total, chunks: chunks() };
}

interface Segment {
	readonly total: number;
	readonly frames: AsyncIterable<Uint8Array>;
	/** Releases a stream that was not read to its end. */
	readonly release: () => void;
}

async function pullSegment(
	streams: Streams,
	peer: NodeId,
	name: string,
	offset: number,
	signal: AbortSignal,
): Promise<Segment | undefined> {
	const reader = await streams.pull(peer, PARAMS_PROTOCOL, encodeCbor([name, offset]), {
		signal,
		timeoutMs: limits.paramsSilenceMs,
		maxResponseBytes: PARAMS_SEGMENT_BYTES + ANSWER_BYTES,
	});
	const release = (): void => reader.abort(new PosterError('stream-aborted', 'the rest of the file is not wanted'));
	let total: number | undefined;
	try {
		const head = await reader.read();
		const [size] = cborTuple(decodeCbor(head ?? new Uint8Array(), ANSWER_BYTES, 'params'), 1, 'params');
		if (size !== null) total = cborInteger(size, 0, limits.paramsFileBytes, 'file bytes');
	} finally {
		if (total === undefined) release();
	}
	return total === undefined ? undefined : { total, frames: framesOf(reader), release };
}

async function sendSegment(
	path: string,
	{ from, to }: { readonly from: number; readonly to: number },
	writer: BulkWriter,
	signal: AbortSignal,
): Promise<void> {
	for (let at = from; at < to;) {
		signal.throwIfAborted();
		const { bytes } = await mounts.read(path, at, Math.min(limits.paramsChunkBytes, to - at));
		if (bytes.length === 0) return;
		for (let sent = 0; sent < bytes.length; sent += limits.bulkFrameBytes) {
			await writer.write(bytes.subarray(sent, sent + limits.bulkFrameBytes));
		}
		at += bytes.length;
	}
}

function readRequest(bytes: Uint8Array): { readonly name: string; readonly offset: number } {
	const [name, offset] = cborTuple(decodeCbor(bytes, REQUEST_BYTES, 'request'), 2, 'request');
	return { name: cborText(name, NAME_CHARS, 'name'), offset: cborInteger(offset, 0, U53_MAX, 'offset') };
}
