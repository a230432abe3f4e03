/** Reads vanilla proofs from one peer with backpressure, so a slow checker pauses the sender. */
import { pipe } from 'it-pipe';
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import {
	encodeVanillaRequest,
	VANILLA_PROTOCOL,
	type VanillaRecord,
	VanillaRecordReader,
	vanillaAnswerBytes,
} from '../../../codec/mesh/vanilla-wire.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { Streams } from '../../../ports/streams.ts';
import { framesOf } from '../../base/runtime/frames-of.ts';

/** Groups of records as they arrive. Rejects with the stream's error or `bad-vanilla-stream`. */
export async function* pullVanilla(
	streams: Streams,
	peer: NodeId,
	request: VanillaRequest,
	signal: AbortSignal,
): AsyncGenerator<readonly VanillaRecord[]> {
	const reader = await streams.pull(peer, VANILLA_PROTOCOL, encodeVanillaRequest(request), {
		signal,
		timeoutMs: limits.gatherSilenceMs,
		maxResponseBytes: vanillaAnswerBytes(request),
	});
	const { vanillaBytes } = proofShape(request.proofType);
	let whole = false;
	try {
		yield* pipe(framesOf(reader), (frames) => recordsOf(frames, vanillaBytes));
		whole = true;
	} finally {
		if (!whole) reader.abort(new PosterError('stream-aborted', 'this node cancelled the request'));
	}
}

async function* recordsOf(
	frames: AsyncIterable<Uint8Array>,
	vanillaBytes: number,
): AsyncGenerator<readonly VanillaRecord[]> {
	const records = new VanillaRecordReader(vanillaBytes);
	for await (const frame of frames) yield [...records.push(frame)];
	if (!records.ended) throw new PosterError('bad-vanilla-stream', 'the vanilla proof stream has no end record');
}
