/** The routes for operator commands. The control token alone cannot issue one. */
import type { Hono } from 'hono';
import { limits } from '../../../domain/limits.ts';
import type { ControlSource } from './api.ts';
import { readBody } from './body.ts';

export function operatorRoutes(app: Hono, source: ControlSource): void {
	app.get('/operator', (context) => context.json({ version: source.operator.nextVersion() }));
	app.post('/operator', async (context) =>
		context.json(await source.operator.submit(await readBody(context, limits.controlBodyBytes))),
	);
}
