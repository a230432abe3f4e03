/**
 * Replaces the tokens in a new config with the weakest ones that its roles need. `init` and a join do this for
 * every new home.
 *
 * Another user's node gets a copy of each token instead of its path, because it can read neither a repo's token nor a
 * file of root.
 */

import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { isStronger, type Permission } from '../../../io/chain/checks/permissions.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { resolveConfig } from '../../base/config/config.ts';
import { isTable, type Table } from '../../base/config/load/normalize.ts';
import { tokenPower, weakTokenSource } from '../../base/config/resolve/powers.ts';
import { requiredPermission } from '../../proving/chain/wallets.ts';
import type { Draft } from '../discovery/draft.ts';
import type { MachineFlags } from '../discovery/machine-flags.ts';
import { askToken, connectFullNode } from '../discovery/probes.ts';
import { tablesIn } from '../discovery/save-config.ts';
import { claimsMoreThan, endsAtRestart, mintToken, tokenOf } from './mint.ts';

/**
 * `isForOtherUser` says that the node cannot read this user's files. Rejects `chain-permission` if a full node needs a
 * token, and only one that can spend was discovered.
 */
export async function withWeakTokens(
	draft: Draft,
	file: string,
	flags: MachineFlags,
	isForOtherUser: boolean,
): Promise<Draft> {
	const { chain, miner_software: records } = draft.layer;
	const layer = { ...draft.layer };
	const notes = [...draft.notes];
	const weakener = new TokenWeakener(notes);
	if (isTable(chain)) {
		const use = {
			needed: requiredPermission(draft.config),
			isChosen: (flags.tokenFile ?? flags.fullNode) !== undefined,
			isForOtherUser,
		};
		const first = await weakener.apply(chain, use);
		const fallback = await Promise.all(tablesIn(chain['fallback']).map((entry) => weakener.apply(entry, use)));
		layer['chain'] = fallback.length > 0 ? { ...first, fallback } : first;
	}
	if (records !== undefined)
		layer['miner_software'] = await Promise.all(tablesIn(records).map((one) => weakener.applyToProbes(one)));
	return { layer, notes: [...new Set(notes)], config: await resolveConfig(layer, file) };
}

interface TokenUse {
	readonly needed: Permission;
	/** The operator passed the token with a flag. It then stays if there is no weaker one. */
	readonly isChosen: boolean;
	readonly isForOtherUser?: boolean;
}

class TokenWeakener {
	readonly #notes: string[];
	/** By address. The miner software often uses the mesh's full node, whose probe then takes the mesh's token. */
	readonly #tokens = new Map<string, Promise<string | undefined>>();

	constructor(notes: string[]) {
		this.#notes = notes;
	}

	/** Returns the entry of a full node with the weakest token in its URL, or without a token. */
	async apply(entry: Table, use: TokenUse): Promise<Table> {
		const { url, token_file: tokenFile, ...rest } = entry;
		// A shared config names this full node, and its token is the operator's choice.
		if (typeof url !== 'string') return entry;
		const found = await tokenOf({ url, tokenFile: tokenFile as string | undefined });
		if (found === undefined) return entry;
		const { href, label } = parseApiInfo(url);
		const canFollowFile = use.isChosen && !use.isForOtherUser && tokenFile !== undefined;
		if (endsAtRestart(found)) {
			// A copy would expire, so this token works only if the node keeps reading the original file.
			if (canFollowFile) return entry;
			const message = `the token for ${label} is Venus's own, and a copy ends at its next start`;
			const advice = `${weakTokenSource('venus', use.needed)} Otherwise run the node as Venus's user: repeat the command as that user, with --token-file ~/.venus/token.`;
			throw new PosterError('chain-permission', message, { advice });
		}
		const token = await this.#tokens.getOrInsertComputed(href, () => this.#weakest(href, found, use));
		// The operator can replace the token in their own file later, and reload.
		if (token === found && canFollowFile) return entry;
		return { url: token === undefined ? href : `${token}:${href}`, ...rest };
	}

	/**
	 * Does the same for the full nodes of a [[miner_software]] entry, whose health the node only probes. That is not
	 * worth a token that can spend, so a full node without a weaker one is left out.
	 */
	async applyToProbes(record: Table): Promise<Table> {
		const kept: Table[] = [];
		for (const entry of tablesIn(record['full_nodes'])) {
			const weak = await this.apply(entry, { needed: 'read', isChosen: false }).catch(expected);
			if (!isPosterError(weak)) kept.push(weak);
			else {
				const { label } = parseApiInfo(String(entry['url']));
				this.#notes.push(`To have ${label} checked, add it to miner_software.full_nodes with a read token.`);
			}
		}
		return { ...record, full_nodes: kept };
	}

	/**
	 * In order of preference: the token itself if it is no stronger than needed, none if the full node lets anyone read,
	 * or a new one that the full node creates. Failing these, a token that can spend stays only if the operator chose it.
	 */
	async #weakest(href: string, token: string, use: TokenUse): Promise<string | undefined> {
		const { needed, isChosen } = use;
		const facts = await askToken({ url: `${token}:${href}` }).catch(expected);
		if (isPosterError(facts)) return this.#judgeByClaims(href, token, use, facts);
		if (!facts.granted.some((held) => isStronger(held, needed))) return token;
		// Lotus lets anyone read (`api/permissioned.go`).
		if (needed === 'read' && !isPosterError(await connectFullNode([{ url: href }]).catch(expected))) return undefined;
		if (facts.granted.includes('admin')) return mintToken(href, token, needed);
		const power = tokenPower(facts);
		if (isChosen || power === undefined) return token;
		throw new PosterError('chain-permission', `this node needs only a ${needed} token, and cannot create one`, {
			advice: `${power} Repeat the command with --token-file FILE and the weakest token that you have. ${weakTokenSource(facts.program, needed)}`,
		});
	}

	/**
	 * The full node is down, or is a hosted one that does not say what its tokens permit. So only the permissions
	 * that the token itself lists can decide whether it is kept. A hosted full node may answer nothing without it.
	 */
	#judgeByClaims(href: string, token: string, use: TokenUse, cause: PosterError): string | undefined {
		if (use.needed === 'read') {
			if (!claimsMoreThan(token, use.isChosen ? 'write' : 'read')) return token;
			this.#notes.push(`${parseApiInfo(href).label} did not say what its token permits, so the token is not saved.`);
			return undefined;
		}
		if (!claimsMoreThan(token, 'sign') || (use.isChosen && !use.isForOtherUser)) return token;
		throw new PosterError(
			'chain-permission',
			`the admin token cannot be exchanged for a weaker one: ${cause.message}`,
			{
				advice: `Start the full node and repeat the command, or pass a ${use.needed} token with --token-file FILE.`,
			},
		);
	}
}
