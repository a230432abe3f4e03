/** Validates what another system sends. */
import { z } from 'zod';
import { PosterError } from '../domain/errors.ts';
import { actorId, sectorNumber } from '../domain/ids.ts';

/** The most that a listener reads of a request before it knows that the caller has permission. */
export const UNCHECKED_REQUEST_BYTES = 4 * 1024;

export const minerField = z.int().min(0).transform(actorId);
export const sectorField = z.int().min(0).transform(sectorNumber);

/** Throws `request-invalid` with the first problem. */
export function parseRequest<T>(schema: z.ZodType<T>, value: unknown): T {
	const parsed = schema.safeParse(value);
	if (parsed.success) return parsed.data;
	const { path = [], message = '' } = parsed.error.issues[0] ?? {};
	throw invalidRequest(path.length === 0 ? message : `${z.core.toDotPath(path)}: ${message}`);
}

export function invalidRequest(message: string): PosterError {
	return new PosterError('request-invalid', message, { advice: 'See docs/adapters.md for the supported requests.' });
}

/** Returns undefined, without destroying the stream, once it exceeds `maxBytes`. */
export function readAll(stream: NodeJS.ReadableStream, maxBytes: number): Promise<Buffer | undefined> {
	return new Promise((resolve, reject) => {
		const chunks: Buffer[] = [];
		let length = 0;
		stream.on('data', (chunk: Buffer) => {
			length += chunk.length;
			if (length <= maxBytes) chunks.push(chunk);
			else {
				chunks.length = 0;
				resolve(undefined);
			}
		});
		stream.once('end', () => resolve(Buffer.concat(chunks.splice(0))));
		stream.once('error', reject);
	});
}
