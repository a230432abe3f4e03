/** Finds out what a full node's token permits. */
import { readList, readString } from '../../../codec/json-read.ts';
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import { ask } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { isMissingMethod } from '../rpc/errors.ts';

/** From the weakest to the strongest. A token lists its own and all weaker ones (lotus `cli/auth.go`). */
export const PERMISSIONS = ['read', 'write', 'sign', 'admin'] as const;
export type Permission = (typeof PERMISSIONS)[number];

export function isStronger(permission: string, than: Permission): boolean {
	return PERMISSIONS.indexOf(permission as Permission) > PERMISSIONS.indexOf(than);
}

/** Harmless Venus calls that need each permission (venus `venus-shared/api/chain/v1/wallet.go`). f00 has no key. */
const PERMISSION_PROBES = [
	{ permission: 'write', method: 'WalletHas', params: ['f00'] },
	{ permission: 'sign', method: 'WalletSign', params: ['f00', '', {}] },
] as const;

/** With Venus, the result leaves out permissions above `needed`. */
export async function permissionsOf(
	endpoint: RpcEndpoint,
	needed: string,
	signal: AbortSignal,
): Promise<readonly string[]> {
	// Never send one full node's token to another.
	const { token } = endpoint;
	if (token === undefined) return ['read'];
	const read = (result: unknown): readonly string[] =>
		readList(result, 'permissions').map((permission) => readString(permission, 'permission'));
	try {
		return await ask(endpoint, { method: 'AuthVerify', params: [token], read }, signal);
	} catch (error) {
		if (!isMissingMethod(error)) throw error;
	}
	// Venus has no AuthVerify. It checks the permission before it runs a call, so a call that fails later has passed.
	const isAnswer = (error: PosterError): boolean => error.code === 'chain-rpc';
	const granted = ['read'];
	for (const { permission, ...probe } of PERMISSION_PROBES) {
		try {
			await ask(endpoint, { ...probe, read: () => undefined, isAnswer }, signal);
		} catch (error) {
			if (isPosterError(error, 'chain-permission')) break;
			// The codes of the protocol, such as that of a missing method, are negative. Such a call never reached the check.
			if (!isPosterError(error, 'chain-rpc') || Number(error.meta['rpcCode']) < 0) throw error;
		}
		granted.push(permission);
		if (permission === needed) break;
	}
	return granted;
}
