/** API tokens and the Auth methods. As in Lotus, a token is an HS256 JWT with its permissions in `Allow`. */
import { randomBytes } from 'node:crypto';
import { sign } from 'hono/jwt';
import { writeBytes } from '../../codec/json-read.ts';
import { RpcError } from '../rpc-error.ts';
import { type MethodTable, method, PERMISSIONS, type Permission } from './method.ts';
import { string, strings } from './params.ts';

export class Tokens {
	/** Not derived from the chain's seed, which is public. */
	readonly #secret = randomBytes(32).toString('hex');
	/** The permissions of each valid token. */
	readonly #issued = new Map<string, readonly string[]>();
	#revoked = 0;

	/** Creates a token with this permission and all lower ones. */
	upTo(permission: Permission): Promise<string> {
		return this.make(PERMISSIONS.slice(0, PERMISSIONS.indexOf(permission) + 1));
	}

	async make(permissions: readonly string[]): Promise<string> {
		// Equal claims give equal tokens, so the successor of a revoked token needs a claim of its own.
		const serial = this.#revoked === 0 ? {} : { jti: String(this.#revoked) };
		const token = await sign({ Allow: permissions, ...serial }, this.#secret, 'HS256');
		this.#issued.set(token, permissions);
		return token;
	}

	/** Stands in for an expiry or a new secret. Throws `RpcError` if the token is not valid. */
	revoke(token: string): void {
		if (!this.#issued.delete(token)) throw new RpcError('the token is not valid');
		this.#revoked++;
	}

	/** Returns the token's permissions, or undefined if the token is invalid. */
	verify(token: string): readonly string[] | undefined {
		return this.#issued.get(token);
	}
}

export function authMethods(tokens: Tokens): MethodTable {
	return {
		AuthVerify: method('read', [string], ([token]) => {
			const allowed = tokens.verify(token);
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
