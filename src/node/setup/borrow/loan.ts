/** Gives the token and the wallet that `--borrow` added back, once the roster names no borrowed key. */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import { LotusChain, type LotusChainComponents } from '../../../io/chain/lotus-chain.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { Config } from '../../base/config/config.ts';
import { writeFileAtomic } from '../../base/home/files.ts';
import type { Needs } from '../../base/node-base.ts';
import { readText } from '../../programs/common/foreign-file.ts';
import { endpointOptions } from '../../proving/chain/open-full-node.ts';
import { requiredPermission, type Wallets } from '../../proving/chain/wallets.ts';
import { editConfig, withoutFullNodeWallet, withoutTokenFile } from '../senders/submitter-config.ts';

const TASK = 'return-token';
/** The command enters a key into the roster after this node has offered it. After this time, the command has failed. */
const OFFER_MS = 600_000;
const RETRY_MS = 60_000;

/** `tokenFile` is spelled as in the config. */
const Terms = z.object({ keys: z.array(z.string()), tokenFile: z.string().optional(), addedWallet: z.boolean() });
type Terms = z.infer<typeof Terms>;

export interface LoanParts extends LotusChainComponents, Needs<'home' | 'settings' | 'roster' | 'tasks'> {
	readonly wallet: Wallets | undefined;
	readonly keeper: { onChange(listener: () => void): unknown };
	readonly reloader: { settings(): { readonly file: string }; reload(cause: 'command'): Promise<unknown> };
}

export class Loan {
	/** Holds a borrowed token that has no file of its own. */
	readonly savedToken: string;
	readonly #parts: LoanParts;
	readonly #file: string;
	readonly #turns = new Semaphore(1);
	/** The keys that the roster has not named yet. After a restart they are unknown. */
	#offered: readonly string[] | undefined;
	#offeredAtMs: number;
	#isWatching = false;

	constructor(parts: LoanParts) {
		this.#parts = parts;
		this.#file = join(parts.home.paths.root, 'loan.json');
		this.savedToken = join(parts.home.paths.root, 'chain-token-sign');
		this.#offeredAtMs = parts.clock.now();
		parts.keeper.onChange(() => {
			if (this.#isWatching) void parts.tasks.run(TASK, this.#check);
		});
		if (existsSync(this.#file)) this.#watch();
	}

	/** A token must not go back while another key is being borrowed with it. */
	async inTurn<T>(step: () => Promise<T>): Promise<T> {
		const release = await this.#turns.acquire(this.#parts.tasks.signal);
		return step().finally(release);
	}

	/** Adds to a running loan. Returns whether a token is borrowed. */
	async record({ keys, tokenFile, addedWallet }: Terms): Promise<boolean> {
		// A damaged record must not block a rescue.
		const before = await this.#read().catch(() => undefined);
		const terms: Terms = {
			keys: [...new Set([...(before?.keys ?? []), ...keys])],
			tokenFile: tokenFile ?? before?.tokenFile,
			addedWallet: addedWallet || before?.addedWallet === true,
		};
		if (terms.tokenFile === undefined && !terms.addedWallet) return false;
		await writeFileAtomic(this.#file, JSON.stringify(terms), 0o600);
		this.#offered = keys;
		this.#offeredAtMs = this.#parts.clock.now();
		this.#watch();
		return terms.tokenFile !== undefined;
	}

	/** Runs `undo` if the node refuses the edited config. Deletes the saved token unless the config names it. */
	async reload(undo: (() => Promise<void>) | undefined): Promise<void> {
		try {
			await this.#parts.reloader.reload('command');
		} catch (error) {
			await undo?.();
			throw error;
		} finally {
			await this.#dropSavedToken();
		}
	}

	#watch(): void {
		if (!this.#isWatching) this.#parts.tasks.every(TASK, RETRY_MS, this.#check);
		this.#isWatching = true;
	}

	readonly #check = (): Promise<void> =>
		this.inTurn(async () => {
			const terms = await this.#read();
			if (terms === undefined || this.#isInUse(terms) || (await this.#signsInFullNode())) return;
			if (terms.addedWallet) await this.#edit(withoutFullNodeWallet, () => true);
			const { tokenFile } = terms;
			if (
				tokenFile &&
				!(await this.#edit(
					(text) => withoutTokenFile(text, tokenFile),
					(next) => this.#suffices(next),
				))
			)
				return;
			await this.#dropSavedToken();
			await rm(this.#file, { force: true });
			this.#parts.log.info({}, 'gave back the access to the full node that came with the borrowed key');
		});

	#isInUse({ keys }: Terms): boolean {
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

	/** The earlier token may have expired, or be too weak for a sender that was added since. */
	async #suffices(config: Config): Promise<boolean> {
		if (config.chain === undefined) return true;
		const endpoints = [await endpointOptions(config.chain)];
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

	async #dropSavedToken(): Promise<void> {
		const { reloader } = this.#parts;
		const isNamed = (await readText(reloader.settings().file))?.includes(basename(this.savedToken));
		if (!isNamed) await rm(this.savedToken, { force: true });
	}

	async #read(): Promise<Terms | undefined> {
		const text = await readText(this.#file);
		try {
			return text === undefined ? undefined : Terms.parse(JSON.parse(text));
		} catch (cause) {
			throw new PosterError('file-io', `${this.#file} is damaged`, {
				cause,
				advice: 'Delete it. After the rescue, restore chain.token_file and submitter.wallets in the config.',
			});
		}
	}
}
