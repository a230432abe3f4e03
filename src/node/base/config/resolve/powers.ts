/**
 * An API token on a node can often do more than proving needs, such as spend funds or remove sectors. This file words
 * the warnings about that, and the way to a weaker token, for `init`, `doctor` and `--borrow`.
 *
 * "Power" here means what a token permits. It has nothing to do with storage power.
 */

import { type FullNodeProgram, tokenCommand } from '../../../../domain/monitoring/setup.ts';
import { isStronger, type Permission } from '../../../../io/chain/checks/permissions.ts';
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
	const warning = tokenPower(facts);
	if (warning === undefined || !facts.granted.some((held) => isStronger(held, needed))) return warning;
	const { program, tokenFile } = facts;
	const remedy =
		needed === 'read' && program !== 'venus'
			? "This node needs no token: remove that full node's token or token_file from the config"
			: `A ${needed} token suffices. ${weakTokenSource(program, needed)} Save it in a new file with mode 0600, name that as the full node's token_file`;
	const cleanup = tokenFile === undefined ? '' : ` If ${tokenFile} is only a copy, delete it afterwards.`;
	return `${warning} ${remedy}, and run \`poster-node reload\`.${cleanup}`;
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
	const warning = `This node holds an admin token of your miner software, because no weaker one works for ${options.join(' and ')}. That token gives full control, including the removal of sectors.`;
	if (lotusWorker !== undefined) return warning;
	const replacements = [
		storage?.proxy?.length ? 'run a storage node on each machine that has sectors' : [],
		storage?.lotusMiner ? "list this machine's directories in storage.paths" : [],
	].flat();
	return `${warning} To get rid of it, ${replacements.join(', and ')}. Then remove ${options.join(' and ')} from the config, restart the node, and delete the miner-token files in its home (docs/guides/watch.md#remove-the-proxy).`;
}
