/** Serves `POST /remote/vanilla/single` from local storage, as Lotus and Curio machines do. */

import { z } from 'zod';
import { parseJson } from '../../codec/json-read.ts';
import type { CommittedSector } from '../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../codec/mesh/vanilla.ts';
import { type ActorId, hex32 } from '../../domain/ids.ts';
import { permissionsOf, type VerifyToken } from '../auth.ts';
import { type Handler, NOT_FOUND, type Reply } from '../http.ts';
import { invalidRequest, minerField, parseRequest, readAll, UNCHECKED_REQUEST_BYTES } from '../input.ts';
import { challengedSector, challengeShape } from './wire.ts';

export interface VanillaRouteOptions {
	/** Goes through the node's read queue, so that the route shares the disks with the mesh's own reads. */
	readonly read: (
		challenge: SectorChallenge & { readonly challenges: readonly number[] },
		sector: CommittedSector,
	) => Promise<{ readonly proof: Uint8Array } | { readonly failure: string; readonly detail: string }>;
	readonly verifiers: readonly VerifyToken[];
	readonly miners: () => readonly ActorId[];
}

const PARAMS = z.object({ Miner: minerField, Sector: challengedSector, ProofType: z.int() });
/** The caller names the challenged leaves itself, so the worker does not derive them from randomness. */
const UNUSED_RANDOMNESS = hex32('0'.repeat(64));
/** Lotus's texts. It says "write" although it requires admin. */
const UNAUTHORIZED: Reply = { status: 401, json: { Error: 'unauthorized: missing write permission' } };
const MISSING = 'fsstat: path not found';

/** The request's miner verifies the token. Like Lotus, the route answers other failures with status 500 and a text. */
export function vanillaRoute({ read, verifiers, miners }: VanillaRouteOptions): Handler {
	return async (request, signal) => {
		if (request.method !== 'POST' || request.url !== '/remote/vanilla/single') return NOT_FOUND;
		if (request.headers.authorization === undefined) return UNAUTHORIZED;
		// The body names the miner that checks the token. The largest one, for a WinningPoSt, takes 1 kB.
		const body = await readAll(request, UNCHECKED_REQUEST_BYTES);
		if (body === undefined) throw invalidRequest(`the request exceeds ${UNCHECKED_REQUEST_BYTES} bytes`);
		const { Miner: miner, Sector, ProofType: proofType } = parseRequest(PARAMS, parseJson(body.toString()));
		const { sector, challenges } = Sector;
		const { count, leaves } = challengeShape(proofType);
		if (challenges.length !== count || challenges.some((leaf) => leaf >= leaves)) {
			throw invalidRequest(`Sector.Challenge: expected ${count} leaves below ${leaves}`);
		}
		if (!miners().includes(miner)) return { status: 500, text: `${MISSING}: this node does not serve f0${miner}` };
		if (!(await permissionsOf(request, verifiers, signal, miner))?.includes('admin')) return UNAUTHORIZED;
		const result = await read({ proofType, miner, randomness: UNUSED_RANDOMNESS, challenges }, sector);
		if ('proof' in result) return { status: 200, bytes: result.proof };
		return { status: 500, text: result.failure === 'missing' ? MISSING : `${result.failure}: ${result.detail}` };
	};
}
