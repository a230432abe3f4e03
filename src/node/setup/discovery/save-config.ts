/** Writes the config of a new home. */
import { dirname, join } from 'node:path';
import { parseApiInfo } from '../../../adapters/chain/endpoint-url.ts';
import { isTable, type Table } from '../../base/config/normalize.ts';
import { configText } from '../../base/config/template.ts';
import { writeFileAtomic } from '../../base/home/files.ts';

/** A hosted endpoint's URL or an external prover's environment can hold a secret. */
const MODE = 0o600;

/** Moves each token into a file of its own, which the node reloads when the token is replaced. */
export async function saveConfig(file: string, layer: Table): Promise<void> {
	const { chain, storage, lotus_worker: worker } = layer;
	const tokens = new Map<string, string>();
	const extract = (entry: Table, name: string, version?: 'v0'): Table => {
		if (typeof entry['url'] !== 'string') return entry;
		const { href, token } = parseApiInfo(entry['url'], version);
		if (token === undefined || entry['token_file'] !== undefined) return { ...entry, url: href };
		tokens.set(name, token);
		return { ...entry, url: href, token_file: name };
	};
	// Several options can name one lotus-miner, whose token is then renewed in one file.
	const miners = new Set<string>();
	const ofMiner = (given: unknown): unknown => {
		if (Array.isArray(given)) return given.map((url: unknown) => ofMiner({ url }));
		if (!isTable(given)) return given;
		const { href } = parseApiInfo(String(given['url']), 'v0');
		return extract(given, numbered('miner-token', [...miners.add(href)].indexOf(href)), 'v0');
	};
	const [first, ...fallback] = (isTable(chain) ? [chain, chain['fallback']] : [])
		.flat()
		.filter(isTable)
		.map((entry, index) => extract(entry, numbered('chain-token', index)));
	const text = configText({
		...layer,
		...(first && { chain: { ...first, ...(fallback.length > 0 && { fallback }) } }),
		...(isTable(worker) && { lotus_worker: { ...worker, api_info: ofMiner(worker['api_info']) } }),
		...(isTable(storage) && {
			storage: { ...storage, lotus_miner: ofMiner(storage['lotus_miner']), proxy: ofMiner(storage['proxy']) },
		}),
	});
	for (const [name, token] of tokens) await writeFileAtomic(join(dirname(file), name), `${token}\n`, MODE);
	await writeFileAtomic(file, text, MODE);
}

function numbered(name: string, index: number): string {
	return index === 0 ? name : `${name}-${index + 1}`;
}
