/** The questions that setup commands ask a full node directly: its network, its miners, and what a token permits. */

import { minerAddress } from '../../../codec/chain/address.ts';
import { minerInfoFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { readString } from '../../../codec/json-read.ts';
import { canonicalNetwork } from '../../../domain/chain/network.ts';
import { assert, expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { SectorSizeName } from '../../../domain/proofs/parameters.ts';
import { parseSectorSize } from '../../../input/values.ts';
import { ask } from '../../../io/chain/calls/ask.ts';
import { programOf } from '../../../io/chain/calls/rpc-endpoint.ts';
import { permissionsOf } from '../../../io/chain/checks/permissions.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { isMissingMethod, isUnreachable } from '../../../io/chain/rpc/errors.ts';
import type { Method } from '../../../io/chain/rpc/methods.ts';
import type { TokenFacts } from '../../base/config/resolve/powers.ts';
import { type Call, open } from '../../programs/common/connect.ts';
import type { Endpoint, Source } from '../../programs/common/findings.ts';

/** Uses the first full node that answers. `signal` ends a wait for a rate limit. Rejects with `chain-…`. */
export async function connectFullNode(
	[first, ...others]: readonly Endpoint[],
	signal = new AbortController().signal,
): Promise<{ call: Call; network: string }> {
	assert(first !== undefined, 'the caller has a full node');
	try {
		const endpoint = await open(first, 'v1');
		endpoint.isForCommand = true;
		endpoint.hasAlternative = () => others.length > 0;
		const call: Call = (method, params, read) => ask(endpoint, { method: method as Method, params, read }, signal);
		const name = await call('StateNetworkName', [], (result) => readString(result, 'network name'));
		return { call, network: canonicalNetwork(name) };
	} catch (error) {
		if (others.length === 0 || !isPosterError(error, 'chain-unreachable', 'chain-timeout')) throw error;
		return connectFullNode(others, signal);
	}
}

/** Rejects with `chain-…`, or `config-miner` for a miner that is not on chain. */
export async function askFullNode(
	endpoints: readonly Endpoint[],
	miners: readonly ActorId[],
	signal?: AbortSignal,
): Promise<Source> {
	const origin = 'the full node';
	if (endpoints.length === 0) return { origin };
	const { call, network } = await connectFullNode(endpoints, signal);
	const sizes = new Set<SectorSizeName>();
	for (const miner of miners) sizes.add(await sectorSize(call, minerAddress(miner), network));
	return { origin, network, sectorSizes: [...sizes] };
}

/** The full nodes whose token cannot push a message. One that is down is not among them. */
export async function readOnlyEndpoints(endpoints: readonly Endpoint[]): Promise<(Endpoint & { label: string })[]> {
	const readOnly = await Promise.all(
		endpoints.map(async (endpoint) => {
			const rpc = await open(endpoint, 'v1');
			const granted = await permissionsOf(rpc, 'write', new AbortController().signal).catch(expected);
			const canPush = granted instanceof Error ? isUnreachable(granted) : granted.includes('write');
			return canPush ? [] : [{ ...endpoint, label: parseApiInfo(endpoint.url).label }];
		}),
	);
	return readOnly.flat();
}

/** Rejects with `chain-…`. */
export async function askToken(endpoint: Endpoint): Promise<TokenFacts> {
	const rpc = await open(endpoint, 'v1');
	const { signal } = new AbortController();
	const granted = await permissionsOf(rpc, 'sign', signal);
	// This call sets `rpc.program`.
	if (granted.includes('write'))
		await rpc.call({ method: 'Version', params: [], read: programOf }, signal).catch(expected);
	return { label: parseApiInfo(endpoint.url).label, program: rpc.program, granted };
}

async function sectorSize(call: Call, miner: string, network: string): Promise<SectorSizeName> {
	try {
		return parseSectorSize(String((await call('StateMinerInfo', [miner, []], minerInfoFromJson)).sectorSize));
	} catch (error) {
		if (!isPosterError(error, 'chain-rpc') || isMissingMethod(error)) throw error;
		throw new PosterError('config-miner', `the full node on ${network} does not know ${miner}: ${error.message}`, {
			advice: 'Nothing was changed. Correct or remove that miner, or check that the full node is in sync.',
		});
	}
}
