/** Reads and validates the input of a control API request. */

import type { Context } from 'hono';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';

/**
 * Stops reading and rejects `control-body` after `maxBytes`. Hono's `bodyLimit` fails on a chunked body unless the
 * listener replaces the global `Request`.
 */
export async function readBody(context: Context, maxBytes: number): Promise<Buffer> {
	const chunks: Uint8Array[] = [];
	let length = 0;
	for await (const chunk of context.req.raw.body ?? []) {
		length += chunk.length;
		if (length > maxBytes)
			throw new PosterError('control-body', `the request body exceeds ${maxBytes} bytes`, {
				advice: 'See docs/control.md for the shape of the request.',
			});
		chunks.push(chunk);
	}
	return Buffer.concat(chunks);
}

/** Rejects `control-body`, `control-request`. */
export async function readJson<T>(
	context: Context,
	schema: z.ZodType<T>,
	maxBytes: number = limits.controlBodyBytes,
): Promise<T> {
	const json = parseJson((await readBody(context, maxBytes)).toString());
	if (json === undefined) throw badRequest('the body is not valid JSON');
	return validated(schema, json);
}

/** Throws `control-request`. */
export function readQuery<T>(context: Context, schema: z.ZodType<T>): T {
	return validated(schema, context.req.query());
}

/** A query parameter that is true if it is present without a value. */
export const queryFlag = z
	.enum(['', '1', 'true', '0', 'false'])
	.default('0')
	.transform((text) => text !== '0' && text !== 'false');
export const queryAmount = z.coerce.number().min(0);
export const queryMiner = z.string().regex(/^f0\d+$/, 'expected a miner address such as f01000');

function validated<T>(schema: z.ZodType<T>, value: unknown): T {
	const { success, data, error } = schema.safeParse(value);
	if (!success) throw badRequest(z.prettifyError(error).slice(0, limits.errorChars));
	return data;
}

export function badRequest(message: string): PosterError {
	return new PosterError('control-request', message, { advice: 'See docs/control.md for the shape of the request.' });
}
