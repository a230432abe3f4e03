/** Asks a running full node or lotus-miner, and looks at sector files. Nothing here writes. */

import { minerAddress } from '../../../codec/chain/address.ts';
import { minerInfoFromJson } from '../../../codec/chain/lotus-json-state.ts';
import { readString } from '../../../codec/json-read.ts';
import { assert, expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { canonicalNetwork } from '../../../domain/network.ts';
import { SECTOR_SIZES, type SectorSizeName } from '../../../domain/parameters.ts';
import { parseMiner, parseSectorSize, parseSize } from '../../../input/values.ts';
import { BulkDecoder } from '../../../io/chain/bulk-decoder.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { isUnreachable } from '../../../io/chain/errors.ts';
import { SOCKETS } from '../../../io/chain/lotus-chain.ts';
import { permissionsOf } from '../../../io/chain/permissions.ts';
import { programOf, RpcEndpoint } from '../../../io/chain/rpc-endpoint.ts';
import { existingPaths, probeStorage } from '../../../io/native/storage/probe-storage.ts';
import { createClock } from '../../../io/observe/clock.ts';
import { createMetrics } from '../../../io/observe/metrics.ts';
import type { TokenFacts } from '../../base/config/powers.ts';
import { readToken } from '../../base/config/token-file.ts';
import type { Endpoint, Findings, Source } from '../../programs/common/findings.ts';

/** Sealed files per storage path that `init` lists to find sector sizes and further miners. */
const DISCOVERY_SECTORS = 10_000;
/** Time to list a whole storage path, if only the sector files name the miners. */
const DISCOVERY_LISTING_MS = 90_000;
export const SECTOR_FILES = 'the sector files';

export type Call = <T>(method: string, params: readonly unknown[], read: (result: unknown) => T) => Promise<T>;

async function open({ url, tokenFile }: Endpoint, version: 'v0' | 'v1'): Promise<RpcEndpoint> {
	const token = tokenFile && (await readToken(tokenFile));
	const components = { clock: createClock(), metrics: createMetrics(), http: SOCKETS, reader: new BulkDecoder() };
	return new RpcEndpoint(components, { url, version, ...(token && { token }) }, limits.discoveryMs);
}

async function connect(to: Endpoint, version: 'v0' | 'v1'): Promise<Call> {
	const endpoint = await open(to, version);
	return (method, params, read) => endpoint.call({ method, params, read }, new AbortController().signal);
}

/** Uses the first full node that answers. Rejects with `chain-…`. */
export async function connectFullNode([first, ...others]: readonly Endpoint[]): Promise<{
	call: Call;
	network: string;
}> {
	assert(first !== undefined, 'the caller has a full node');
	try {
		const call = await connect(first, 'v1');
		const name = await call('StateNetworkName', [], (result) => readString(result, 'network name'));
		return { call, network: canonicalNetwork(name) };
	} catch (error) {
		if (others.length === 0 || !isPosterError(error, 'chain-unreachable', 'chain-timeout')) throw error;
		return connectFullNode(others);
	}
}

/** Rejects with `chain-…`, or `config-miner` for a miner that is not on chain. */
export async function askFullNode(endpoints: readonly Endpoint[], miners: readonly ActorId[]): Promise<Source> {
	const origin = 'the full node';
	if (endpoints.length === 0) return { origin };
	const { call, network } = await connectFullNode(endpoints);
	const sizes = new Set<SectorSizeName>();
	for (const miner of miners) sizes.add(await sectorSize(call, minerAddress(miner), network));
	return { origin, network, sectorSizes: [...sizes] };
}

/** The full nodes whose token cannot push a message. One that is down is not among them. */
export async function readOnlyEndpoints(endpoints: readonly Endpoint[]): Promise<(Endpoint & { label: string })[]> {
	const readOnly = await Promise.all(
		endpoints.map(async (endpoint) => {
			const granted = await permissionsOf(await open(endpoint, 'v1'), 'write', new AbortController().signal).catch(
				expected,
			);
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
	if (granted.includes('write'))
		await rpc.call({ method: 'Version', params: [], read: programOf }, signal).catch(expected);
	return { label: parseApiInfo(endpoint.url).label, program: rpc.program, granted };
}

async function sectorSize(call: Call, miner: string, network: string): Promise<SectorSizeName> {
	try {
		return parseSectorSize(String((await call('StateMinerInfo', [miner, []], minerInfoFromJson)).sectorSize));
	} catch (error) {
		if (!isPosterError(error, 'chain-rpc')) throw error;
		throw new PosterError('config-miner', `the full node on ${network} does not know ${miner}: ${error.message}`, {
			advice: 'Nothing was changed. Correct or remove that miner, or check that the full node is in sync.',
		});
	}
}

/** The client's errors call every server a full node. */
async function connectMiner(endpoint: Endpoint): Promise<Call> {
	const call = await connect(endpoint, 'v0');
	return (method, params, read) =>
		call(method, params, read).catch((error: unknown) => {
			if (!isPosterError(error)) throw error;
			throw new PosterError(error.code, error.message.replace('the full node', 'lotus-miner'), { cause: error });
		});
}

/** Makes a call that needs an admin token. A miner that does not answer becomes a note. */
export function refusesAdminToken(endpoint: Endpoint, findings: Findings): Promise<boolean | undefined> {
	return findings.optional('the check of the admin token', async () => {
		const call = await connectMiner(endpoint);
		return call('StorageLocal', [], () => false).catch((error: unknown) => {
			if (isPosterError(error, 'chain-permission')) return true;
			throw error;
		});
	});
}

/** Rejects with `chain-…`. */
export async function askMinerId(endpoint: Endpoint): Promise<ActorId> {
	const call = await connectMiner(endpoint);
	return parseMiner(await call('ActorAddress', [], (result) => readString(result, 'miner address')));
}

/** The methods are those of lotus `api/api_storage.go`. Only StorageLocal needs an admin token. */
export async function askMiner(endpoint: Endpoint, findings: Findings, needsPaths: boolean): Promise<Source> {
	const call = await connectMiner(endpoint);
	const address = await call('ActorAddress', [], (result) => readString(result, 'miner address'));
	const size = await call('ActorSectorSize', [address], String);
	const source = { origin: 'lotus-miner', miners: [parseMiner(address)], sectorSizes: [parseSectorSize(size)] };
	if (!needsPaths) return source;
	const listed = await findings.optional("lotus-miner's storage paths", () =>
		call('StorageLocal', [], (result) => Object.values(result ?? {}).map(String)),
	);
	const present = await existingPaths(listed ?? []);
	const { here: paths, away } = Object.groupBy(listed ?? [], (path) => (present.includes(path) ? 'here' : 'away'));
	if (away !== undefined) findings.notes.push(`These paths of lotus-miner are not on this machine: ${away.join(', ')}`);
	const api = { url: endpoint.url, ...(endpoint.tokenFile && { token_file: endpoint.tokenFile }) };
	return { ...source, storage: paths && { section: { paths, lotus_miner: api }, paths } };
}

/** Lists the paths in full, so that a miner with few sectors is found too. */
export function listSectorMiners(paths: readonly string[], findings: Findings): Promise<Source> {
	return readSectorFiles(paths, findings, Number.MAX_SAFE_INTEGER, DISCOVERY_LISTING_MS);
}

/** A sealed file is named after its miner and is as long as its sector. A path that cannot be read becomes a note. */
export async function readSectorFiles(
	paths: readonly string[],
	findings: Findings,
	entries: number = DISCOVERY_SECTORS,
	timeoutMs?: number,
): Promise<Source> {
	const samples = await probeStorage('sample', [paths, entries], timeoutMs);
	for (const [i, sample] of samples.entries()) {
		const problem = sample === null ? 'it does not answer' : sample.failure?.message;
		if (problem !== undefined) findings.notes.push(`Skipped the sector files of ${paths[i]}: ${problem}`);
	}
	const files = samples.flatMap((sample) => sample?.sizes ?? []);
	const sectorSizes = SECTOR_SIZES.filter((name) => files.some(({ size }) => size === parseSize(name)));
	const miners = [...new Set(files.map(({ miner }) => parseMiner(miner)))].sort((a, b) => a - b);
	return { origin: SECTOR_FILES, miners, sectorSizes };
}
