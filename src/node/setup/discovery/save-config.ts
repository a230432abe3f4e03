/**
 * Writes the config of a new home. The draft has its tokens inside its URLs, and each moves into a file of its own.
 *
 * Example: `url = "TOKEN:http://host:1234/rpc/v1"` under [chain] becomes the plain URL and `token_file =
 * "chain-token"`. The token of a second full node goes into `chain-token-2`.
 */
import { dirname, join } from 'node:path';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { isTable, type Table } from '../../base/config/load/normalize.ts';
import { configText } from '../../base/config/show/template.ts';
import { writeFileAtomic } from '../../base/home/files.ts';

/** A hosted endpoint's URL or an external prover's environment can hold a secret. */
const MODE = 0o600;

/** `layer` has the options as config.toml spells them. The node reloads a token file when its token is replaced. */
export async function saveConfig(file: string, layer: Table): Promise<void> {
	const { chain, storage, lotus_worker: worker, miner_software: software } = layer;
	const tokens = new TokenFiles();
	const moveChainToken = (entry: Table): Table => tokens.extract(entry, 'chain-token', 'v1');
	const moveMinerTokens = (option: unknown): unknown => {
		if (Array.isArray(option)) return option.map((url: unknown) => moveMinerTokens({ url }));
		return isTable(option) ? tokens.extract(option, 'miner-token', 'v0') : option;
	};
	const moveSoftwareTokens = (record: Table): Table => ({
		...record,
		api: tablesIn(record['api']).map((entry) => tokens.extract(entry, 'miner-read-token', 'v0')),
		full_nodes: tablesIn(record['full_nodes']).map(moveChainToken),
	});
	const [first, ...fallback] = (isTable(chain) ? [chain, ...tablesIn(chain['fallback'])] : []).map(moveChainToken);
	const text = configText({
		...layer,
		...(first && { chain: { ...first, ...(fallback.length > 0 && { fallback }) } }),
		...(isTable(worker) && { lotus_worker: { ...worker, api_info: moveMinerTokens(worker['api_info']) } }),
		...(isTable(storage) && { storage: { ...storage, proxy: moveMinerTokens(storage['proxy']) } }),
		miner_software: tablesIn(software).map(moveSoftwareTokens),
	});
	for (const [name, token] of tokens.byName) await writeFileAtomic(join(dirname(file), name), `${token}\n`, MODE);
	await writeFileAtomic(file, text, MODE);
}

export function tablesIn(list: unknown): Table[] {
	return [list].flat().filter(isTable);
}

type TokenKind = 'chain-token' | 'miner-token' | 'miner-read-token';

/** Several options can name one server. They share one file, so that its token is renewed in one place. */
class TokenFiles {
	readonly byName = new Map<string, string>();
	/** The servers of each kind, in the order of their files' numbers. */
	readonly #servers = new Map<TokenKind, Set<string>>();

	/** Returns the entry with a token file in place of the token in its URL. */
	extract(entry: Table, kind: TokenKind, version: 'v0' | 'v1'): Table {
		if (typeof entry['url'] !== 'string') return entry;
		const { href, token } = parseApiInfo(entry['url'], version);
		// All machines of a Curio cluster take the same read token.
		const name = this.#nameOf(kind, kind === 'miner-read-token' ? 'cluster' : href);
		if (token === undefined || entry['token_file'] !== undefined) return { ...entry, url: href };
		// The mesh's own token for a full node comes first, and the miner software's must not replace it.
		if (!this.byName.has(name)) this.byName.set(name, token);
		return { ...entry, url: href, token_file: name };
	}

	#nameOf(kind: TokenKind, server: string): string {
		const servers = this.#servers.getOrInsert(kind, new Set()).add(server);
		const index = [...servers].indexOf(server);
		return index === 0 ? kind : `${kind}-${index + 1}`;
	}
}
