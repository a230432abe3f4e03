/**
 * How lotus-miner b835fab70 calls its PoSt workers. The caller supplies the connection, so that the simulator and the
 * tests with real sockets share these rules.
 */
import assert from 'node:assert/strict';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { encodeSector } from '../../../../src/miner-protocols/storage/wire.ts';
import type { PostStatement } from '../../../../src/ports/verifier.ts';

/** `HeartbeatInterval` in storage/paths/index.go. A check of a worker may take half of it. */
export const HEARTBEAT_MS = 10_000;

/** The parameters of `GenerateWindowPoSt`, or those of `GenerateWinningPoSt`, which has no partition. */
export function proofParams(wanted: PostStatement, partition = 0): unknown[] {
	const head = [wanted.proofType, wanted.miner, wanted.sectors.map((sector) => encodeSector(wanted, sector))];
	const randomness = Buffer.from(wanted.randomness, 'hex').toString('base64');
	return proofShape(wanted.proofType).kind === 'window' ? [...head, partition, randomness] : [...head, randomness];
}

/** storage/sealer/manager_post.go. Resolves with a proof, or with the sectors that the worker could not read. */
export async function requestProof(
	call: (method: string, params: unknown[]) => Promise<unknown>,
	wanted: PostStatement,
	partition = 0,
): Promise<{ proof: Uint8Array | null; skipped: number[] }> {
	const params = proofParams(wanted, partition);
	if (proofShape(wanted.proofType).kind === 'winning') {
		const [{ ProofBytes }] = await call('GenerateWinningPoSt', params);
		return { proof: Buffer.from(ProofBytes, 'base64'), skipped: [] };
	}
	const { PoStProofs, Skipped } = await call('GenerateWindowPoSt', params);
	const proof = PoStProofs.ProofBytes && Buffer.from(PoStProofs.ProofBytes, 'base64');
	return { proof, skipped: (Skipped ?? []).map((sector) => sector.Number) };
}

export class ConnectionError extends Error {}

/** Returns the function that calls a worker. `send` resolves with the response's body, and gets the call's `limit`. */
export function workerClient<Limit>(token: string, send: (url: string, request, limit?: Limit) => Promise<string>) {
	return async (url: string, method: string, params: unknown[] = [], limit?: Limit) => {
		const body = Buffer.from(JSON.stringify({ jsonrpc: '2.0', id: 7, method: `Filecoin.${method}`, params }));
		const request = { method: 'POST', headers: { authorization: `Bearer ${token}` }, body };
		const text = await send(url, request, limit).catch((cause: Error) => {
			throw new ConnectionError(cause.message, { cause });
		});
		const { id, result, error } = JSON.parse(text);
		assert.equal(id, 7);
		if (error) throw new Error(error.message);
		return result;
	};
}
