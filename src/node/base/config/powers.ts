/** Says what the node's tokens permit, in the same words for `init`, `doctor` and `--borrow`. */
import { type FullNodeProgram, tokenCommand } from '../../../domain/setup.ts';
import type { Config } from './config.ts';

export interface TokenFacts {
	/** The full node's URL, without secrets. */
	readonly label: string;
	readonly program: FullNodeProgram | undefined;
	readonly granted: readonly string[];
}

/** Undefined unless the token can sign. WalletSign needs sign, and WalletExport needs admin (lotus `api/api_full.go`). */
export function signingPower({ label, program, granted }: TokenFacts, needed: string): string | undefined {
	const held = ['admin', 'sign'].find((permission) => granted.includes(permission));
	if (held === undefined) return undefined;
	const power = `The token for ${label} can sign with${held === 'admin' ? ', and export,' : ''} every key in that full node's wallet.`;
	// Venus has no command that creates a token.
	if (held === needed || program === 'venus') return power;
	const expiry = program === 'forest' ? ' It expires after two months, unless you add --expire-in.' : '';
	return `${power} A ${needed} token suffices: \`${tokenCommand(program, needed)}\` prints one.${expiry} To switch, see docs/setup.md#tokens.`;
}

/** Undefined unless an option needs the admin token of the miner software. */
export function minerPower({ lotusWorker, storage }: Config): string | undefined {
	const options = Object.entries({
		'lotus_worker.api_info': lotusWorker,
		'storage.proxy': storage?.proxy?.length,
		'storage.lotus_miner': storage?.lotusMiner,
	}).flatMap(([option, value]) => (value ? option : []));
	if (options.length === 0) return undefined;
	return `This node holds an admin token of your miner software, because no weaker one works for ${options.join(' and ')}. That token gives full control, including the removal of sectors.`;
}
