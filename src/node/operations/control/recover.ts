/** `POST /recover` starts a recovery, or reports the progress of the one with the same id. */
import type { Hono } from 'hono';
import { z } from 'zod';
import { type RecoverReport, RecoverRequest } from '../recovery/report.ts';
import { badRequest, readJson } from './body.ts';

const RecoverBody = RecoverRequest.partial({ miner: true }).strict();

export type Recover = (request: z.output<typeof RecoverBody>) => Promise<RecoverReport>;

export function recoverRoute(app: Hono, recover: Recover): void {
	app.post('/recover', async (context) => {
		const body = RecoverBody.safeParse(await readJson(context));
		if (!body.success) throw badRequest(z.prettifyError(body.error));
		return context.json(await recover(body.data));
	});
}
