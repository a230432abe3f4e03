/** Defines an RPC method: its permission, parameter decoders and handler. */
import type { Decoded, Decoder } from './params.ts';

/** In ascending order. Permissions are checked by name, so a token must list the lower ones too. */
export const PERMISSIONS = ['read', 'write', 'sign', 'admin'] as const;
export type Permission = (typeof PERMISSIONS)[number];

export interface Caller {
	readonly permissions: ReadonlySet<string>;
	/** Aborts when the caller disconnects. */
	readonly signal: AbortSignal;
	/** Opens a head change channel and returns its ID. Undefined over HTTP. */
	readonly openChannel?: () => number;
}

export interface RpcMethod {
	readonly permission: Permission;
	readonly params: readonly Decoder<unknown>[];
	readonly call: (caller: Caller, args: readonly unknown[]) => unknown;
}

export type MethodTable = Readonly<Record<string, RpcMethod>>;

export function method<const D extends readonly Decoder<unknown>[]>(
	permission: Permission,
	params: D,
	call: (args: Decoded<D>, caller: Caller) => unknown,
): RpcMethod {
	// The cast is safe because `decodeParams` used these decoders.
	return { permission, params, call: (caller, args) => call(args as Decoded<D>, caller) };
}
