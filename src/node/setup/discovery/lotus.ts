/** Reads the repo of a Lotus daemon, miner or worker (lotus `node/repo/fsrepo.go`). */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { lotusPaths } from '../../../compat/storage/store-paths.ts';
import { apiInfo } from '../../base/config/fields.ts';
import { type Findings, readForeignToml, readText, type Source } from './findings.ts';

const LotusConfig = z.object({
	api: z.object({ listenaddress: apiInfo.optional() }).optional(),
	fees: z.object({ maxwindowpostgasfee: z.string().optional() }).optional(),
	chainstore: z.unknown().optional(),
	sealing: z.unknown().optional(),
	proving: z.unknown().optional(),
});

/** Returns undefined if the directory is not a repo. */
export async function readLotusRepo(
	repo: string,
	findings: Findings,
	configFile = join(repo, 'config.toml'),
): Promise<Source | undefined> {
	const config = await readForeignToml(configFile, LotusConfig);
	const [tokenFile, storageFile] = [join(repo, 'token'), join(repo, 'storage.json')];
	// Lotus removes `api` when it stops.
	const url = apiInfo.safeParse(await readText(join(repo, 'api'))).data?.trim() ?? config.api?.listenaddress;
	const endpoint = url === undefined ? undefined : { url, ...(existsSync(tokenFile) && { tokenFile }) };
	const hasStorage = existsSync(storageFile);
	if (hasStorage || config.sealing !== undefined || config.proving !== undefined) {
		const paths = hasStorage
			? await findings.storageFile('the storage paths', () => lotusPaths(storageFile))
			: undefined;
		const storage = paths && { section: { lotus_storage: [storageFile] }, paths };
		return { origin: repo, minerApi: endpoint, storage, maxFee: config.fees?.maxwindowpostgasfee };
	}
	if (endpoint !== undefined) return { origin: repo, fullNodes: [endpoint] };
	if (config.api === undefined && config.chainstore === undefined) return undefined;
	findings.notes.push(`The Lotus daemon of ${repo} is not running. Start it, or pass --full-node.`);
	return { origin: repo };
}
