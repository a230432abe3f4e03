/**
 * Starts and ends a loan on a chain node. In a rescue with `--borrow`, the mesh sends proofs with a key of the miner
 * software, which stays in the full node's wallet. For that, the node may need two things that its config lacks: a
 * token that can sign (the lent token), and "node" in submitter.wallets. loan.json records what was added.
 *
 * Such a token can spend from every key of the full node, so the node should have it only during the rescue.
 *
 * Example: a node with a read token rescues f01000.
 * 1. lend.ts chooses a key and calls `extend`, which saves the lent token. The key is now offered to the command.
 * 2. The command enters the key into the roster, as the sender of f01000.
 * 3. After the rescue, the operator takes that sender out of the roster.
 * 4. `#endIfUnused` removes the wallet from the config, returns to the read token, and deletes the lent one.
 */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expected, isPosterError } from '../../../domain/errors.ts';
import { LotusChain, type LotusChainComponents } from '../../../io/chain/lotus-chain.ts';
import { parseApiInfo } from '../../../io/chain/rpc/endpoint-url.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Config } from '../../base/config/config.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { Needs } from '../../base/node-base.ts';
import { readText } from '../../programs/common/foreign-file.ts';
import { fullNodesOf } from '../../proving/chain/chain-settings.ts';
import { LOAN_TOKEN_PREFIX, type LoanFile, type LoanTerms } from '../../proving/chain/loan-file.ts';
import { endpointOptions, type FullNodeEntry } from '../../proving/chain/open-full-node.ts';
import { requiredPermission, type Wallets } from '../../proving/chain/wallets.ts';
import { editConfig, withoutFullNodeWallet } from '../senders/submitter-config.ts';
import { CONFIG_LOAN_TOKEN, withoutTokenFile } from './config-loan.ts';

const TASK = 'return-token';
/** The command enters a key into the roster after this node has offered it. After this time, the command has failed. */
const OFFER_TIMEOUT_MS = 600_000;
const RETRY_MS = 60_000;

/** A full node that signs with a borrowed key. `lentToken` is undefined if the token in use can do that. */
export interface Lender {
	/** Its URL without secrets. */
	readonly label: string;
	readonly lentToken: string | undefined;
}

export interface LoanParts extends LotusChainComponents, Needs<'home' | 'settings' | 'roster' | 'tasks'> {
	readonly wallet: Wallets | undefined;
	readonly loanFile: LoanFile;
	/** Reports each change of the roster. */
	readonly keeper: { onChange(listener: () => void): unknown };
	readonly reloader: { settings(): { readonly file: string }; reload(cause: 'command'): Promise<unknown> };
}

export class Loan {
	readonly #parts: LoanParts;
	readonly #lock = new Semaphore(1);
	/**
	 * The offered keys that the roster has not named yet. Undefined after a restart, when every key counts as offered.
	 */
	#offeredKeys: readonly string[] | undefined;
	#offeredAtMs: number;
	#isWatching = false;

	constructor(parts: LoanParts) {
		this.#parts = parts;
		this.#offeredAtMs = parts.clock.now();
		parts.keeper.onChange(() => {
			if (this.#isWatching) void parts.tasks.run(TASK, this.#endIfUnused);
		});
		if (existsSync(parts.loanFile.path)) this.#watch();
	}

	/**
	 * Runs one change of the loan at a time, so that a token is not deleted while another key is being borrowed with it.
	 */
	async inTurn<T>(step: () => Promise<T>): Promise<T> {
		const release = await this.#lock.acquire(this.#parts.tasks.signal);
		return step().finally(release);
	}

	/**
	 * Starts a loan, or adds to the running one. It saves the lent tokens and the record, and then runs `apply`, which
	 * must reload the node. If a step fails, the previous record is restored.
	 */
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
		this.#offeredKeys = keys;
		this.#offeredAtMs = clock.now();
		this.#watch();
	}

	/** The full nodes at which this node uses a lent token instead of the one in its config. */
	get labelsWithLentToken(): readonly string[] {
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
		if (!this.#isWatching) this.#parts.tasks.every(TASK, RETRY_MS, this.#endIfUnused);
		this.#isWatching = true;
	}

	/**
	 * Runs at each roster change, and once a minute. If another sender still needs the wallet or a lent token, it stops
	 * at that step, and a later run continues.
	 */
	readonly #endIfUnused = (): Promise<void> =>
		this.inTurn(async () => {
			const { loanFile } = this.#parts;
			const terms = await loanFile.read();
			if (terms === undefined || this.#isInUse(terms)) return;
			if (terms.addedWallet) {
				if (await this.#needsFullNodeWallet()) return;
				await this.#editAndReload(withoutFullNodeWallet, () => true);
			}
			if (!(await this.#undoConfigLoan(terms))) return;
			if (!(await this.#restoreConfigTokens(terms))) return;
			await this.#deleteUnusedTokens();
			await loanFile.save(undefined);
			this.#parts.log.info({}, 'gave back the access to the full node that came with the borrowed key');
		});

	/** True while the roster names a borrowed key, or the command may still be about to enter one. */
	#isInUse({ keys }: LoanTerms): boolean {
		const { roster, clock } = this.#parts;
		const inRoster = keys.filter((key) => roster().miners.some(({ sender }) => sender === key));
		this.#offeredKeys = (this.#offeredKeys ?? keys).filter((key) => !inRoster.includes(key));
		if (inRoster.length > 0) return true;
		return this.#offeredKeys.length > 0 && clock.now() - this.#offeredAtMs < OFFER_TIMEOUT_MS;
	}

	/** The operator may have replaced the borrowed key with another one in the full node's wallet. */
	async #needsFullNodeWallet(): Promise<boolean> {
		const { wallet } = this.#parts;
		if (wallet === undefined) return false;
		for (const miner of wallet.miners()) await wallet.checkKey(miner).catch(expected);
		// Each miner that this node signs for has its key either in a file or in the full node.
		return wallet.miners().length > wallet.sendersInFiles().length;
	}

	/** Returns to the tokens of the config. False if one of them does not suffice. */
	async #restoreConfigTokens(terms: LoanTerms): Promise<boolean> {
		const { settings, loanFile } = this.#parts;
		const labels = this.labelsWithLentToken;
		if (labels.length === 0) return true;
		const replaced = fullNodesOf(settings.current).filter(({ url }) => labels.includes(parseApiInfo(url).label));
		for (const entry of replaced) if (!(await this.#hasSufficientToken(entry, settings.current))) return false;
		await loanFile.save({ ...terms, fullNodes: [] });
		await this.reload(() => loanFile.save(terms));
		return true;
	}

	/** See config-loan.ts. Returns false if the config's earlier token does not suffice. */
	async #undoConfigLoan({ tokenFile }: LoanTerms): Promise<boolean> {
		if (tokenFile === undefined) return true;
		const isRestored = await this.#editAndReload(
			(text) => withoutTokenFile(text, tokenFile),
			(next) => next.chain === undefined || this.#hasSufficientToken(next.chain, next),
		);
		const { reloader, home } = this.#parts;
		const isStillInConfig = (await readText(reloader.settings().file))?.includes(CONFIG_LOAN_TOKEN);
		if (!isStillInConfig) await rm(join(home.paths.root, CONFIG_LOAN_TOKEN), { force: true });
		return isRestored;
	}

	/** The earlier token may have expired, or be too weak for a sender that was added since. */
	async #hasSufficientToken(entry: FullNodeEntry, config: Config): Promise<boolean> {
		const endpoints = [await endpointOptions(entry)];
		const trial = new LotusChain(this.#parts, { endpoints, network: this.#parts.roster().network });
		const granted = await trial.permissions().catch(expected);
		await trial.close();
		return !isPosterError(granted) && granted.includes(requiredPermission(config));
	}

	/**
	 * Applies `change` to the text of config.toml. Returns false, and changes nothing, if `accepts` refuses the result.
	 */
	async #editAndReload(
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
