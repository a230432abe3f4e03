/**
 * Holds the tokens and the wallet that `--borrow` adds, and gives them back once the roster names no borrowed key.
 *
 * A token that can sign can spend from every key of the full node, so the node should have it only during the rescue.
 * The loan file records what was added, and outlasts a restart. At each roster change, and once a minute, `#check`
 * tries to end the loan: it removes the wallet from the config, returns to the config's own tokens, and deletes the
 * lent ones. If a remaining sender still needs one of these, it stops there, and tries again later.
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { parseApiInfo } from '../../../io/chain/endpoint-url.ts';
import { LotusChain, type LotusChainComponents } from '../../../io/chain/lotus-chain.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Config } from '../../base/config/config.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { Needs } from '../../base/node-base.ts';
import { readText } from '../../programs/common/foreign-file.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { LOAN_TOKEN_PREFIX, type LoanFile, type LoanTerms } from '../../proving/chain/loan-file.ts';
import { endpointOptions, type FullNodeEntry } from '../../proving/chain/open-full-node.ts';
import { requiredPermission, type Wallets } from '../../proving/chain/wallets.ts';
import { editConfig, withoutFullNodeWallet, withoutTokenFile } from '../senders/submitter-config.ts';

const TASK = 'return-token';
/** The command enters a key into the roster after this node has offered it. After this time, the command has failed. */
const OFFER_MS = 600_000;
const RETRY_MS = 60_000;

/** Releases before 0.11 saved a lent token under this name, and wrote that into the config. */
const OLD_TOKEN = 'chain-token-sign';

/** A full node that signs with a borrowed key. `lentToken` is undefined if the token in use can do that. */
export interface Lender {
	readonly label: string;
	readonly lentToken: string | undefined;
}

export interface LoanParts extends LotusChainComponents, Needs<'home' | 'settings' | 'roster' | 'tasks'> {
	readonly wallet: Wallets | undefined;
	readonly loanFile: LoanFile;
	readonly keeper: { onChange(listener: () => void): unknown };
	readonly reloader: { settings(): { readonly file: string }; reload(cause: 'command'): Promise<unknown> };
}

export class Loan {
	readonly #parts: LoanParts;
	readonly #turns = new Semaphore(1);
	/**
	 * The offered keys that the roster has not named yet. Undefined after a restart, when every key counts as offered.
	 */
	#offered: readonly string[] | undefined;
	#offeredAtMs: number;
	#isWatching = false;

	constructor(parts: LoanParts) {
		this.#parts = parts;
		this.#offeredAtMs = parts.clock.now();
		parts.keeper.onChange(() => {
			if (this.#isWatching) void parts.tasks.run(TASK, this.#check);
		});
		if (existsSync(parts.loanFile.path)) this.#watch();
	}

	/** A token must not go back while another key is being borrowed with it. */
	async inTurn<T>(step: () => Promise<T>): Promise<T> {
		const release = await this.#turns.acquire(this.#parts.tasks.signal);
		return step().finally(release);
	}

	/** Adds to a running loan, and then runs `apply`, which must reload the node. If that fails, the loan stays as it was. */
	async extend(
		{ keys, addedWallet }: Pick<LoanTerms, 'keys' | 'addedWallet'>,
		lenders: readonly Lender[],
		apply: () => Promise<void>,
	): Promise<void> {
		const { loanFile, home, clock } = this.#parts;
		const before = loanFile.terms;
		const tokenFiles = new Map(before?.fullNodes?.map(({ label, tokenFile }) => [label, tokenFile]));
		try {
			for (const { label, lentToken } of lenders) {
				const name = LOAN_TOKEN_PREFIX + hash('sha256', label).slice(0, 8);
				if (lentToken !== undefined) await writeFileAtomic(join(home.paths.root, name), `${lentToken}\n`, 0o600);
				tokenFiles.set(label, lentToken === undefined ? tokenFiles.get(label) : name);
			}
			await loanFile.save({
				...before,
				keys: [...new Set([...(before?.keys ?? []), ...keys])],
				addedWallet: addedWallet || before?.addedWallet === true,
				fullNodes: [...tokenFiles].map(([label, tokenFile]) => ({ label, tokenFile })),
			});
			await apply();
		} catch (error) {
			await loanFile.save(before);
			await this.#deleteUnusedTokens();
			// The node may have switched to the lent tokens already.
			await this.reload().catch(expected);
			throw error;
		}
		this.#offered = keys;
		this.#offeredAtMs = clock.now();
		this.#watch();
	}

	/** The full nodes whose token goes back with the keys. */
	get lentAt(): readonly string[] {
		return this.#parts.loanFile.terms?.fullNodes?.flatMap(({ label, tokenFile }) => (tokenFile ? label : [])) ?? [];
	}

	/** Runs `undo` if the node refuses the edited config. */
	async reload(undo?: () => Promise<void>): Promise<void> {
		try {
			await this.#parts.reloader.reload('command');
		} catch (error) {
			await undo?.();
			throw error;
		}
	}

	#watch(): void {
		if (!this.#isWatching) this.#parts.tasks.every(TASK, RETRY_MS, this.#check);
		this.#isWatching = true;
	}

	readonly #check = (): Promise<void> =>
		this.inTurn(async () => {
			const { loanFile } = this.#parts;
			const terms = await loanFile.read();
			if (terms === undefined || this.#isInUse(terms)) return;
			if (terms.addedWallet) {
				if (await this.#signsInFullNode()) return;
				await this.#edit(withoutFullNodeWallet, () => true);
			}
			if (!(await this.#restoreTokenFile(terms)) || !(await this.#useOwnTokens(terms))) return;
			await this.#deleteUnusedTokens();
			await loanFile.save(undefined);
			this.#parts.log.info({}, 'gave back the access to the full node that came with the borrowed key');
		});

	/** True while the roster names a borrowed key, or the command may still be about to enter one. */
	#isInUse({ keys }: LoanTerms): boolean {
		const { roster, clock } = this.#parts;
		const named = keys.filter((key) => roster().miners.some(({ sender }) => sender === key));
		this.#offered = (this.#offered ?? keys).filter((key) => !named.includes(key));
		return named.length > 0 || (this.#offered.length > 0 && clock.now() - this.#offeredAtMs < OFFER_MS);
	}

	/** The operator may have replaced the borrowed key with another one in the full node's wallet. */
	async #signsInFullNode(): Promise<boolean> {
		const { wallet } = this.#parts;
		if (wallet === undefined) return false;
		for (const miner of wallet.miners()) await wallet.checkKey(miner).catch(expected);
		return wallet.miners().length > wallet.sendersInFiles().length;
	}

	/** Returns to the tokens of the config. False if one of them does not suffice. */
	async #useOwnTokens(terms: LoanTerms): Promise<boolean> {
		const { settings, loanFile } = this.#parts;
		if (this.lentAt.length === 0) return true;
		const replaced = fullNodesOf(settings.current).filter(({ url }) => this.lentAt.includes(parseApiInfo(url).label));
		for (const entry of replaced) if (!(await this.#suffices(entry, settings.current))) return false;
		await loanFile.save({ ...terms, fullNodes: [] });
		await this.reload(() => loanFile.save(terms));
		return true;
	}

	/** Does the same for the loan of a release before 0.11, which has edited chain.token_file. */
	async #restoreTokenFile({ tokenFile }: LoanTerms): Promise<boolean> {
		if (tokenFile === undefined) return true;
		const isRestored = await this.#edit(
			(text) => withoutTokenFile(text, tokenFile),
			(next) => next.chain === undefined || this.#suffices(next.chain, next),
		);
		const { reloader, home } = this.#parts;
		const isNamed = (await readText(reloader.settings().file))?.includes(OLD_TOKEN);
		if (!isNamed) await rm(join(home.paths.root, OLD_TOKEN), { force: true });
		return isRestored;
	}

	/** The earlier token may have expired, or be too weak for a sender that was added since. */
	async #suffices(entry: FullNodeEntry, config: Config): Promise<boolean> {
		const endpoints = [await endpointOptions(entry)];
		const trial = new LotusChain(this.#parts, { endpoints, network: this.#parts.roster().network });
		const granted = await trial.permissions().catch(expected);
		await trial.close();
		return !isPosterError(granted) && granted.includes(requiredPermission(config));
	}

	/** False if `accepts` refuses the edited config. */
	async #edit(
		change: (text: string) => string,
		accepts: (next: Config) => boolean | Promise<boolean>,
	): Promise<boolean> {
		const { file } = this.#parts.reloader.settings();
		const text = (await readText(file)) ?? '';
		if (change(text) === text) return true;
		const undo = await editConfig(file, change, accepts);
		if (undo !== undefined) await this.reload(undo);
		return undo !== undefined;
	}

	async #deleteUnusedTokens(): Promise<void> {
		const { home, loanFile } = this.#parts;
		const used = loanFile.terms?.fullNodes?.map(({ tokenFile }) => tokenFile) ?? [];
		for (const name of await readdir(home.paths.root)) {
			if (name.startsWith(LOAN_TOKEN_PREFIX) && !used.includes(name))
				await rm(join(home.paths.root, name), { force: true });
		}
	}
}
