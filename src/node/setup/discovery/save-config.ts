/** Writes the config of a new home. */
import { dirname, join } from 'node:path';
import { parseApiInfo } from '../../../adapters/chain/endpoint-url.ts';
import { isTable, type Table } from '../../base/config/normalize.ts';
import { configText } from '../../base/config/template.ts';
import { writeFileAtomic } from '../../base/home/files.ts';

/** A hosted endpoint's URL or an external prover's environment can hold a secret. */
const MODE = 0o600;

/** Moves each token into a file of its own, which the node reloads when the token is replaced. */
export async function saveConfig(file: string, { chain, ...others }: Table): Promise<void> {
	const { storage } = others;
	const miner = isTable(storage) ? storage['lotus_miner'] : undefined;
	const layer: Table = {
		...others,
		chain: isTable(chain) ? await extractTokens(chain, dirname(file), 'chain-token') : chain,
		...(isTable(storage) &&
			isTable(miner) && {
				storage: { ...storage, lotus_miner: await extractTokens(miner, dirname(file), 'miner-token', 'v0') },
			}),
	};
	await writeFileAtomic(file, configText(layer), MODE);
}

async function extractTokens(section: Table, folder: string, name: string, version?: 'v0'): Promise<Table> {
	const { url, fallback } = section;
	if (typeof url !== 'string') return section;
	const { href, token } = parseApiInfo(url, version);
	const isInline = token !== undefined && section['token_file'] === undefined;
	if (isInline) await writeFileAtomic(join(folder, name), `${token}\n`, MODE);
	const others =
		Array.isArray(fallback) &&
		(await Promise.all(fallback.map((entry, index) => extractTokens(entry, folder, `${name}-${index + 2}`))));
	return { ...section, url: href, ...(isInline && { token_file: name }), ...(others && { fallback: others }) };
}
