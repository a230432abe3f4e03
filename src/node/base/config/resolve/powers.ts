/** Says what the node's tokens permit, in the same words for `init`, `doctor` and `--borrow`. */

import { type FullNodeProgram, tokenCommand } from '../../../../domain/setup.ts';
import { isStronger, type Permission } from '../../../../io/chain/permissions.ts';
import type { Config } from '../config.ts';

export interface TokenFacts {
	/** The full node's URL, without secrets. */
	readonly label: string;
	readonly tokenFile?: string | undefined;
	readonly program?: FullNodeProgram | undefined;
	readonly granted: readonly string[];
}

/**
 * Undefined unless the token can spend. WalletSign needs sign, and WalletExport needs admin (lotus `api/api_full.go`).
 * All Sophon services take the same token, and sophon-messager signs and sends for one that has write permission.
 */
export function tokenPower({ label, program, granted }: TokenFacts): string | undefined {
	if (granted.includes('admin'))
		return `The token for ${label} can sign with, and export, every key in that full node's wallet.`;
	if (granted.includes('sign')) return `The token for ${label} can sign with every key in that full node's wallet.`;
	if (program === 'venus' && granted.includes('write'))
		return `The token for ${label} can spend from its user's addresses, if sophon-messager accepts it too.`;
	return undefined;
}

/**
 * The sentence of `tokenPower`. If the token has more than the `needed` permission, it adds how to get a weaker one.
 */
export function signingPower(facts: TokenFacts, needed: Permission): string | undefined {
	const power = tokenPower(facts);
	if (power === undefined || !facts.granted.some((held) => isStronger(held, needed))) return power;
	const { program, tokenFile } = facts;
	const step =
		needed === 'read' && program !== 'venus'
			? "This node needs no token: remove that full node's token or token_file from the config"
			: `A ${needed} token suffices. ${weakTokenSource(program, needed)} Save it in a new file with mode 0600, name that as the full node's token_file`;
	const copy = tokenFile === undefined ? '' : ` If ${tokenFile} is only a copy, delete it afterwards.`;
	return `${power} ${step}, and run \`poster-node reload\`.${copy}`;
}

/** Venus itself has only an admin token. Weaker ones come from sophon-auth. */
export function weakTokenSource(program: FullNodeProgram | undefined, needed: Permission): string {
	if (program === 'venus') return `If you run Sophon, \`sophon-auth token gen --perm ${needed} USER\` prints one.`;
	const expiry = program === 'forest' ? ' It expires after two months, unless you add --expire-in.' : '';
	return `\`${tokenCommand(program, needed)}\` prints one.${expiry}`;
}

/** Warns that the node holds an admin token of the miner software. Undefined if no option needs one. */
export function minerPower({ lotusWorker, storage }: Config): string | undefined {
	const options = Object.entries({
		'lotus_worker.api_info': lotusWorker,
		'storage.proxy': storage?.proxy?.length,
		'storage.lotus_miner': storage?.lotusMiner,
	}).flatMap(([option, value]) => (value ? option : []));
	if (options.length === 0) return undefined;
	const power = `This node holds an admin token of your miner software, because no weaker one works for ${options.join(' and ')}. That token gives full control, including the removal of sectors.`;
	if (lotusWorker !== undefined) return power;
	const replacements = [
		storage?.proxy?.length ? 'run a storage node on each machine that has sectors' : [],
		storage?.lotusMiner ? "list this machine's directories in storage.paths" : [],
	].flat();
	return `${power} To get rid of it, ${replacements.join(', and ')}. Then remove ${options.join(' and ')} from the config, restart the node, and delete the miner-token files in its home (docs/guides/watch.md#remove-the-proxy).`;
}
