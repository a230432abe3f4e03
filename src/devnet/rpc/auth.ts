/** API tokens and the Auth methods. As in Lotus, a token is an HS256 JWT with its permissions in `Allow`. */
import { randomBytes } from 'node:crypto';
import { sign, verify } from 'hono/jwt';
import { writeBytes } from '../../codec/json-read.ts';
import { RpcError } from '../rpc-error.ts';
import { type MethodTable, method, PERMISSIONS, type Permission } from './method.ts';
import { string, strings } from './params.ts';

export class Tokens {
	/** Not derived from the chain's seed, which is public. */
	readonly #secret = randomBytes(32).toString('hex');
	readonly #revoked = new Set<string>();

	/** Creates a token with this permission and all lower ones. */
	upTo(permission: Permission): Promise<string> {
		return this.make(PERMISSIONS.slice(0, PERMISSIONS.indexOf(permission) + 1));
	}

	make(permissions: readonly string[]): Promise<string> {
		// Equal claims give equal tokens, so the successor of a revoked token needs a claim of its own.
		const serial = this.#revoked.size === 0 ? {} : { jti: String(this.#revoked.size) };
		return sign({ Allow: permissions, ...serial }, this.#secret, 'HS256');
	}

	/** Stands in for an expiry or a new secret. Throws `RpcError` if the token is not valid. */
	async revoke(token: string): Promise<void> {
		if ((await this.verify(token)) === undefined) throw new RpcError('the token is not valid');
		this.#revoked.add(token);
	}

	/** Returns the token's permissions, or undefined if the token is invalid. */
	async verify(token: string): Promise<readonly string[] | undefined> {
		if (this.#revoked.has(token)) return undefined;
		const payload = await verify(token, this.#secret, 'HS256').catch(() => undefined);
		return payload?.['Allow'] as readonly string[] | undefined;
	}
}

export function authMethods(tokens: Tokens): MethodTable {
	return {
		AuthVerify: method('read', [string], async ([token]) => {
			const allowed = await tokens.verify(token);
			if (allowed === undefined) throw new RpcError('JWT Verification failed: jwt: verification failed');
			return allowed;
		}),
		AuthNew: method('admin', [strings], async ([permissions]) => {
			const unknown = permissions.find((name) => !PERMISSIONS.some((known) => known === name));
			if (unknown !== undefined) throw new RpcError(`unknown permission ${JSON.stringify(unknown)}`);
			return writeBytes(Buffer.from(await tokens.make(permissions)));
		}),
	};
}
