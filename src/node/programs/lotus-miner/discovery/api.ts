/** Asks a running lotus-miner. Nothing here writes. */

import { readString } from '../../../../codec/json-read.ts';
import { isPosterError, PosterError } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { parseMiner, parseSectorSize } from '../../../../input/values.ts';
import { existingPaths } from '../../../../io/native/storage/probe-storage.ts';
import { type Call, connect } from '../../common/connect.ts';
import type { Endpoint, Findings, Source } from '../../common/findings.ts';

const FIXED_PATHS =
	"Following your miner software's storage paths through its API needs its admin token, so the node does not. Add later paths to storage.paths.";

/** Like `connect`, but its errors say "lotus-miner" where the shared client says "the full node". */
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
	if (paths !== undefined) findings.notes.push(FIXED_PATHS);
	return { ...source, storage: paths && { section: { paths }, paths } };
}
