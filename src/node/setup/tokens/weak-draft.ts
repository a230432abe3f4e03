/**
 * Leaves a new config only the tokens that its roles need. Each one is copied, because the service's user can read
 * neither a repo's token nor a file of root.
 */
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { isStronger, type Permission } from '../../../io/chain/permissions.ts';
import { resolveConfig } from '../../base/config/config.ts';
import { isTable, type Table } from '../../base/config/normalize.ts';
import { tokenPower, weakTokenSource } from '../../base/config/powers.ts';
import { requiredPermission } from '../../proving/chain/wallets.ts';
import type { Draft } from '../discovery/draft.ts';
import type { MachineFlags } from '../discovery/machine-flags.ts';
import { askToken, connectFullNode } from '../discovery/probes.ts';
import { mintToken, tokenOf } from './mint.ts';

const FIXED_PATHS =
	"Following your miner software's storage paths through its API needs its admin token, so the node does not. Add later paths to storage.paths.";

/** Rejects `chain-permission` if a full node needs a token, and only one that can spend was discovered. */
export async function withWeakTokens(draft: Draft, file: string, flags: MachineFlags): Promise<Draft> {
	const { chain, storage, miner_software: records } = draft.layer;
	const layer = { ...draft.layer };
	const notes = [...draft.notes];
	const isChosen = (flags.tokenFile ?? flags.fullNode) !== undefined;
	/** By address. The miner software often uses the same full node, whose probe then takes the mesh's token. */
	const tokens = new Map<string, string | undefined>();

	const weakenAll = async (entries: unknown, needed: Permission): Promise<Table[]> => {
		const weakened: Table[] = [];
		for (const entry of [entries].flat().filter(isTable)) weakened.push(await weaken(entry, needed));
		return weakened;
	};
	const weaken = async (entry: Table, needed: Permission): Promise<Table> => {
		const { url, token_file: tokenFile, ...rest } = entry;
		// A shared config names this full node, and its token is the operator's choice.
		if (typeof url !== 'string') return entry;
		const { href } = parseApiInfo(url);
		const found = await tokenOf({ url, tokenFile: tokenFile as string | undefined });
		if (found === undefined) return entry;
		if (!tokens.has(href)) tokens.set(href, await weakest({ href, token: found, isChosen }, needed, notes));
		const token = tokens.get(href);
		return { url: token === undefined ? href : `${token}:${href}`, ...rest };
	};

	if (isTable(chain)) {
		const needed = requiredPermission(draft.config);
		const first = await weaken(chain, needed);
		layer['chain'] = 'fallback' in chain ? { ...first, fallback: await weakenAll(chain['fallback'], needed) } : first;
	}
	if (Array.isArray(records)) {
		const weakened: Table[] = [];
		for (const record of records.filter(isTable))
			weakened.push({ ...record, full_nodes: await weakenAll(record['full_nodes'], 'read') });
		layer['miner_software'] = weakened;
	}
	if (isTable(storage) && storage['lotus_miner'] !== undefined) {
		const { lotus_miner: _api, ...paths } = storage;
		layer['storage'] = paths;
		notes.push(FIXED_PATHS);
	}
	return { layer, notes, config: await resolveConfig(layer, file) };
}

interface Found {
	readonly href: string;
	readonly token: string;
	/** The operator passed the token with a flag. It then stays if there is no weaker one. */
	readonly isChosen: boolean;
}

/** Undefined if the node goes without a token. */
async function weakest(
	{ href, token, isChosen }: Found,
	needed: Permission,
	notes: string[],
): Promise<string | undefined> {
	const facts = await askToken({ url: `${token}:${href}` }).catch(expected);
	if (isPosterError(facts)) {
		if (isChosen || needed !== 'read') return token;
		notes.push(`${parseApiInfo(href).label} did not say what its token permits, so the token is not saved.`);
		return undefined;
	}
	if (!facts.granted.some((held) => isStronger(held, needed))) return token;
	// Lotus lets anyone read (`api/permissioned.go`).
	if (needed === 'read' && !isPosterError(await connectFullNode([{ url: href }]).catch(expected))) return undefined;
	if (facts.granted.includes('admin')) return mintToken(href, token, needed);
	const power = tokenPower(facts);
	if (isChosen || power === undefined) return token;
	throw new PosterError('chain-permission', `this node needs only a ${needed} token, and cannot create one. ${power}`, {
		advice: `Nothing was changed. Repeat the command with --token-file FILE and the weakest token that you have. ${weakTokenSource(facts.program, needed)}`,
	});
}
