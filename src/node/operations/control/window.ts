/** `POST /window-post` returns a WindowPoSt over one or more partitions. The mesh does not submit it. */
import type { Hono } from 'hono';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { minerField, sectorField } from '../../../compat/input.ts';
import { hex32 } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { ControlSource } from './api.ts';
import { badRequest, readBody } from './body.ts';

const hash = z
	.string()
	.regex(/^[0-9a-f]{64}$/, 'is not 64 hex digits')
	.transform(hex32);
const WindowBody = z.strictObject({
	miner: minerField,
	proofType: z.int(),
	randomness: hash,
	sectors: z.array(z.strictObject({ number: sectorField, commR: hash, updated: z.boolean().default(false) })),
});

/** A client disconnect cancels the request. */
export function windowRoute(app: Hono, source: ControlSource): void {
	app.post('/window-post', async (context) => {
		const body = WindowBody.safeParse(parseJson((await readBody(context, limits.compatMessageBytes)).toString()));
		if (!body.success) throw badRequest(z.prettifyError(body.error).slice(0, limits.errorChars));
		const { signal } = context.req.raw;
		try {
			const { proof, skipped } = await source.windowPost(body.data, signal);
			return context.json({ proof: proof && Buffer.from(proof).toString('base64'), skipped });
		} catch (error) {
			throw signal.aborted ? badRequest('the client disconnected') : error;
		}
	});
}
