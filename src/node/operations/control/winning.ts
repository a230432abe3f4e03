/**
 * `POST /winning-post` returns a WinningPoSt that the mesh computed and this node verified. The caller signs the block.
 */
import type { Hono } from 'hono';
import { z } from 'zod';
import { actorId, hex32, sectorNumber } from '../../../domain/ids.ts';
import type { ControlSource } from './api.ts';
import { badRequest, readJson } from './body.ts';

const HEX_32 = /^[0-9a-f]{64}$/;
/** Randomness must be a field element, so the two highest bits of its last byte are zero. */
const MASKED = /^[0-9a-f]{62}[0-3][0-9a-f]$/;

const WinningBody = z.strictObject({
	miner: z.int().min(0),
	proofType: z.int().min(0).max(4),
	randomness: z.string().regex(MASKED, 'is not 64 hex digits with the two highest bits of the last byte clear'),
	sector: z.int().min(0),
	commR: z.string().regex(HEX_32, 'is not 64 hex digits'),
});

/** Responds within `limits.winningMs`. A client disconnect cancels the request. */
export function winningRoute(app: Hono, source: ControlSource, ending: AbortSignal): void {
	app.post('/winning-post', async (context) => {
		const body = WinningBody.safeParse(await readJson(context));
		if (!body.success) throw badRequest(z.prettifyError(body.error));
		const { miner, proofType, randomness, sector, commR } = body.data;
		const { proof, prover, ms } = await source.winningPost(
			{
				miner: actorId(miner),
				proofType,
				randomness: hex32(randomness),
				sector: { number: sectorNumber(sector), commR: hex32(commR) },
			},
			AbortSignal.any([ending, context.req.raw.signal]),
		);
		return context.json({ proof: Buffer.from(proof).toString('base64'), prover, ms });
	});
}
