/**
 * To rescue a miner that has no usable sender, the operator can let the mesh sign with a key of the miner software,
 * which stays in the full node's wallet (`--borrow`, docs/miners.md#borrow-a-key). We call that a loan, and the full
 * nodes with the key its lenders. `loan.json` records the loan, and overrides the tokens of the config while it lasts.
 *
 * Example: the config names two full nodes without tokens, and the second has the miner's keys. During the loan, the
 * second gets the lent token and must permit `sign`. The first still needs only `read`.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJson } from '../../../codec/json-read.ts';
import { expected, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import type { Config } from '../../base/config/config.ts';
import { walletsOf } from '../../base/config/served-miners.ts';
import { readSmallFile, writeFileAtomic } from '../../base/home/files.ts';
import { IN_FULL_NODE, requiredPermission } from './wallets.ts';

/** Starts the name of each file in the home that holds a lent token. */
export const LOAN_TOKEN_PREFIX = 'loan-token-';

const LoanTerms = z.object({
	/** The addresses of the borrowed keys. */
	keys: z.array(z.string()),
	/** True if the loan has added "node" to submitter.wallets. */
	addedWallet: z.boolean(),
	/** The full nodes that sign with these keys. A lent token is in a file of the home. */
	fullNodes: z.array(z.object({ label: z.string(), tokenFile: z.string().optional() })).optional(),
	/** Replaces `fullNodes` in a loan that has edited the config (setup/borrow/config-loan.ts). */
	tokenFile: z.string().optional(),
});
export type LoanTerms = z.infer<typeof LoanTerms>;

export interface FullNodeAccess {
	readonly url: string;
	/** The URL without secrets. */
	readonly label: string;
	readonly tokenFile: string | undefined;
	/** What the token must permit. */
	readonly permission: 'read' | 'write' | 'sign';
}

export class LoanFile {
	readonly path: string;
	readonly #home: string;
	#terms: LoanTerms | undefined;

	private constructor(home: string) {
		this.#home = home;
		this.path = join(home, 'loan.json');
	}

	/** A damaged record must block neither a start nor a rescue, so it counts as no loan. */
	static async open(home: string): Promise<LoanFile> {
		const file = new LoanFile(home);
		await file.read().catch(expected);
		return file;
	}

	get terms(): LoanTerms | undefined {
		return this.#terms;
	}

	/** Rejects `file-io` if the record is damaged. */
	async read(): Promise<LoanTerms | undefined> {
		const bytes = await readSmallFile(this.path, limits.configFileBytes);
		const parsed = bytes && LoanTerms.safeParse(parseJson(bytes.toString()));
		if (parsed?.success === false) {
			throw new PosterError('file-io', `${this.path} is damaged`, {
				advice: 'After the rescue, delete it and the loan-token files beside it, and restore submitter.wallets.',
			});
		}
		this.#terms = parsed?.data;
		return this.#terms;
	}

	/** Undefined ends the loan. Other tokens take effect at the next reload. */
	async save(terms: LoanTerms | undefined): Promise<void> {
		if (terms === undefined) await rm(this.path, { force: true });
		else await writeFileAtomic(this.path, JSON.stringify(terms), 0o600);
		this.#terms = terms;
	}

	/** The full nodes that sign with a borrowed key. Undefined for any other key, which every full node must have. */
	readonly lendersOf = (address: string): readonly string[] | undefined =>
		this.#terms?.keys.includes(address) ? this.#terms.fullNodes?.map(({ label }) => label) : undefined;

	/** The full nodes in order of preference. */
	accessOf(config: Config): readonly FullNodeAccess[] {
		const { chain, submitter } = config;
		const { fullNodes: lenders, addedWallet = false } = this.#terms ?? {};
		const permissionWithoutLoan = walletsOf(submitter).some((wallet) => wallet !== IN_FULL_NODE) ? 'write' : 'read';
		return (chain === undefined ? [] : [chain, ...chain.fallback]).map(({ url, tokenFile }) => {
			const { label } = parseApiInfo(url);
			const lender = lenders?.find((one) => one.label === label);
			// If only the loan has added the wallet "node", a full node that lends no key need not sign.
			const isOutsideLoan = addedWallet && lenders !== undefined && lender === undefined;
			return {
				url,
				label,
				tokenFile: lender?.tokenFile === undefined ? tokenFile : join(this.#home, lender.tokenFile),
				permission: isOutsideLoan ? permissionWithoutLoan : requiredPermission(config),
			};
		});
	}
}
