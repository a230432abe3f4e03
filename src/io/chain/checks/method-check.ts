/**
 * Tests whether a full node could serve a deadline by itself. A Lotus gateway or a lite node follows the chain, but
 * cannot. health-check.ts runs this for each full node.
 *
 * Each check makes one real read of challenge randomness. The other methods of methods.ts are only probed for their
 * existence, and one that was found is not probed again for `METHOD_CHECK_MS`.
 */
import { hex32FromJson, tipSetKeyToJson } from '../../../codec/chain/lotus-json.ts';
import { tipSetFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { ask } from '../calls/ask.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import { isMissingMethod, isRateLimited, missingMethods, missingWanted, unusableState } from '../rpc/errors.ts';
import { INVALID_PARAMS } from '../rpc/json-rpc.ts';
import { type Method, methodsFor, NEEDED, WANTED } from '../rpc/methods.ts';

/** Interval at which a full node is asked for each method that a deadline needs. Lotus logs an error for each probe. */
const METHOD_CHECK_MS = 6 * 3_600_000;
/** When each full node last showed that it has each method. */
const foundMethods = new WeakMap<RpcEndpoint, Map<Method, number>>();
/** Domain separation tag of randomness (go-state-types `crypto/randomness.go`). */
export const WINDOWED_POST_CHALLENGE_SEED = 4;

/** Rejects `chain-rpc` with `meta.methods` if methods are missing or fail, or with the reason why a call got no answer. */
export async function checkNeededMethods(
	endpoint: RpcEndpoint,
	permission: string,
	signal: AbortSignal,
): Promise<void> {
	const found = foundMethods.get(endpoint) ?? new Map<Method, number>();
	// If this check gets no answer, the next one starts over, because another server may then have the address.
	foundMethods.delete(endpoint);
	const challengeError = await drawChallenge(endpoint, signal);
	// A method that has just gone missing means that all earlier answers may be outdated.
	if (isMissingMethod(challengeError) && found.has('StateGetRandomnessFromBeacon')) found.clear();
	const required = methodsFor(permission, NEEDED);
	const missing = await findMissing(endpoint, found, required, (method) => hasMethod(endpoint, method, signal));
	foundMethods.set(endpoint, found);
	if (missing.length > 0) throw missingMethods(endpoint.url, missing);
	if (challengeError !== undefined) throw unusableState(endpoint.url, 'StateGetRandomnessFromBeacon', challengeError);
}

/** Rejects `chain-rpc` with `meta.methods` and `meta.optional` if wanted methods are missing. */
export async function checkWantedMethods(
	endpoint: RpcEndpoint,
	permission: string,
	signal: AbortSignal,
): Promise<void> {
	const found = foundMethods.getOrInsert(endpoint, new Map());
	const missing = await findMissing(endpoint, found, methodsFor(permission, WANTED), (method) =>
		hasMethod(endpoint, method, signal).catch((error: unknown) => {
			// A method that is refused or hangs is as useless as one that is missing.
			if (isPosterError(error) && !isRateLimited(error)) return false;
			throw error;
		}),
	);
	if (missing.length > 0) throw missingWanted(endpoint.url, missing);
}

/** Tests the methods that were not found recently. */
async function findMissing(
	{ clock }: RpcEndpoint,
	found: Map<Method, number>,
	methods: readonly Method[],
	has: (method: Method) => Promise<boolean>,
): Promise<readonly string[]> {
	const now = clock.now();
	const missing: string[] = [];
	for (const method of methods) {
		if (now - (found.get(method) ?? Number.NEGATIVE_INFINITY) < METHOD_CHECK_MS) continue;
		if (await has(method)) found.set(method, now);
		else missing.push(method);
	}
	return missing;
}

/**
 * Draws challenge randomness, which is the first step of every deadline. The call is cheap, but needs the full node's
 * own copy of the chain. Returns the full node's error if it fails there, and rejects if there is no answer.
 */
async function drawChallenge(endpoint: RpcEndpoint, signal: AbortSignal): Promise<Error | undefined> {
	const { height, key } = await ask(endpoint, { method: 'ChainHead', params: [], read: tipSetFromJson }, signal);
	const params = [WINDOWED_POST_CHALLENGE_SEED, height, null, tipSetKeyToJson(key)];
	const read = (result: unknown): undefined => void hex32FromJson(result, 'randomness');
	return ask(endpoint, { method: 'StateGetRandomnessFromBeacon', params, read }, signal).catch((error: unknown) => {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		return error;
	});
}

/** Lotus, Forest and Venus look a method up before they count its parameters, so a call without any runs nothing. */
async function hasMethod(endpoint: RpcEndpoint, method: Method, signal: AbortSignal): Promise<boolean> {
	try {
		await ask(endpoint, { method, params: [], read: () => undefined, isMeantToFail: true }, signal);
	} catch (error) {
		if (isMissingMethod(error)) return false;
		if (!isPosterError(error, 'chain-rpc')) throw error;
		if (error.meta['rpcCode'] !== INVALID_PARAMS) throw unusableState(endpoint.url, method, error);
	}
	return true;
}
