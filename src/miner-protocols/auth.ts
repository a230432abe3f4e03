import type { IncomingMessage } from 'node:http';
import { sign, verify } from 'hono/jwt';
import { z } from 'zod';
import { isPosterError } from '../domain/errors.ts';
import type { ActorId } from '../domain/ids.ts';
import type { RpcClient } from './rpc-client.ts';

/** Returns a token's permissions, or undefined if the token is invalid, or is not for `miner` if that is given. */
export type VerifyToken = (
	token: string,
	signal: AbortSignal,
	miner?: ActorId,
) => Promise<readonly string[] | undefined>;

const PERMISSIONS = z.array(z.string());
const CLAIMS = z.object({ Allow: PERMISSIONS });

/** The first verifier that knows the token decides. Rejects if none does and one could not be reached. */
export async function permissionsOf(
	request: IncomingMessage,
	verifiers: readonly VerifyToken[],
	signal: AbortSignal,
	miner?: ActorId,
): Promise<readonly string[] | undefined> {
	const token = /^Bearer (\S+)$/.exec(request.headers.authorization ?? '')?.[1];
	if (token === undefined) return undefined;
	const failures: unknown[] = [];
	for (const verifier of verifiers) {
		const permissions = await verifier(token, signal, miner).catch((error: unknown) => void failures.push(error));
		if (permissions !== undefined) return permissions;
	}
	if (failures.length > 0) throw failures[0];
	return undefined;
}

/** Asks the miner on every request, as lotus-worker does. A request for another miner does not reach it. */
export function minerVerifier(rpc: RpcClient): VerifyToken {
	let address: string | undefined;
	return async (token, signal, miner) => {
		if (miner !== undefined) {
			address ??= await rpc.call('ActorAddress', [], z.string(), signal);
			if (address.slice(1) !== `0${miner}`) return undefined;
		}
		return rpc.call('AuthVerify', [token], PERMISSIONS, signal).catch((error: unknown) => {
			if (isPosterError(error, 'adapter-rpc')) return undefined;
			throw error;
		});
	};
}

/** Curio has no `AuthVerify`. Its machines share the HS256 key `StorageRPCSecret`. */
export function secretVerifier(secret: Uint8Array): VerifyToken {
	return async (token) => {
		const claims = await verify(token, keyOf(secret), 'HS256').catch(() => undefined);
		return CLAIMS.safeParse(claims).data?.Allow;
	};
}

/** Signs a token as `StorageAuth` in Curio's deps package does. No permission includes another. */
export function clusterToken(secret: Uint8Array, permission: 'read' | 'admin' = 'admin'): Promise<string> {
	return sign({ Allow: [permission] }, keyOf(secret), 'HS256');
}

/** The secret is binary, so it must be passed as a JSON web key. */
function keyOf(secret: Uint8Array): { kty: string; k: string } {
	return { kty: 'oct', k: Buffer.from(secret).toString('base64url') };
}
