/** The control API's routes for requested proofs. The mesh submits none of them. A client disconnect cancels one. */
import { z } from 'zod';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { hex32 } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { minerField, sectorField } from '../../../miner-protocols/input.ts';
import { badRequest, serve, withBody } from '../../base/control/routes.ts';
import type { ControlServer } from '../../base/control/server.ts';
import { proveBatch } from '../../programs/damocles/adapter/partitions.ts';
import type { RequestService } from './request-service.ts';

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
const WinningBody = z.strictObject({
	miner: minerField,
	proofType: z.int().min(0).max(4),
	// Randomness must be a field element.
	randomness: hash.refine((hex) => /[0-3].$/.test(hex), 'does not have the two highest bits of the last byte clear'),
	sector: sectorField,
	commR: hash,
});

/** The codes that `POST /winning-post` has for the refusals of the service. */
const WINNING_CODES: Readonly<Record<string, string>> = {
	'request-invalid': 'winning-no-holder',
	'request-no-storage': 'winning-no-holder',
	'request-unknown-miner': 'winning-no-holder',
	'request-too-many': 'winning-too-many',
	'request-unsupported': 'winning-no-key',
};

export function requestRoutes(control: ControlServer, service: RequestService, hasWinning: boolean) {
	control.setStatuses({ 'winning-timeout': 503, 'winning-too-many': 503 });
	return serve(control, {
		'POST /window-post': withBody(
			WindowBody,
			async (batch, context) => {
				const { signal } = context.req.raw;
				const { proof, skipped } = await proveBatch(service, batch, signal).catch((error: unknown) => {
					throw signal.aborted ? badRequest('the client disconnected') : error;
				});
				return { proof: proof?.toBase64() ?? null, skipped };
			},
			limits.adapterMessageBytes,
		),
		'POST /winning-post': withBody(WinningBody, async ({ sector, commR, ...challenge }, context) => {
			if (!hasWinning) {
				throw new PosterError('winning-off', 'WinningPoSt is not enabled on this node', {
					advice: 'Add a [winning] section to config.toml and restart the node (docs/proving.md#winningpost).',
				});
			}
			const request = { ...challenge, source: 'control', sectors: [{ number: sector, commR, updated: false }] };
			const signal = AbortSignal.any([control.closing, context.req.raw.signal]);
			const { proof, prover, ms } = await service.winningProof(request, signal).catch((error: unknown) => {
				if (signal.aborted) throw badRequest('the client disconnected');
				if (!isPosterError(error)) throw error;
				throw new PosterError(WINNING_CODES[error.code] ?? error.code, error.message, { advice: error.advice });
			});
			return { proof: proof.toBase64(), prover, ms };
		}),
	});
}
