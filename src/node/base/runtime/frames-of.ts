import type { BulkReader } from '../../../ports/streams.ts';

/** Yields frames until the stream ends. */
export async function* framesOf(reader: BulkReader): AsyncGenerator<Uint8Array> {
	for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) yield frame;
}
