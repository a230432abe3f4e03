/** How Curio uses the wallet of its full node. File names in comments are Curio's, at commit e0294b0f. */
import { readFile } from 'node:fs/promises';
import type { DevnetClient } from '../../../../../src/cli/demo/devnet-client.ts';
import { keyOf } from '../../../../../src/devnet/keys.ts';

/** The default of `MinimumWalletBalance`. */
const MINIMUM_BALANCE = 5n * 10n ** 18n;

interface Account {
	readonly key: string;
	readonly balance: bigint;
	readonly isHeld: boolean;
}

export class CurioWallet {
	/** The key addresses that a layer lists for other messages, as in `TerminateControl`. They send no proof. */
	readonly reserved = new Set<string>();
	readonly #chain: DevnetClient;
	readonly #miners: readonly number[];
	readonly #imported = new Set<string>();

	constructor(chain: DevnetClient, miners: readonly number[]) {
		this.#chain = chain;
		this.#miners = miners;
	}

	/** `lotus wallet import`. The embedded chain does not get the key, so a test fails if Curio tries to send with it. */
	async importKey(file: string): Promise<void> {
		const { Type, PrivateKey } = JSON.parse(Buffer.from(await readFile(file, 'utf8'), 'hex').toString());
		this.#imported.add(keyOf(Type, Buffer.from(PrivateKey, 'base64')).address);
	}

	/** A funded control address comes before the worker, if the wallet has its key (lib/multictladdr). */
	async pickSender(miner: number): Promise<string> {
		const [worker, ...control] = await this.#accountsOf(miner);
		const usable = control.find(({ key, balance, isHeld }) => isHeld && balance > 0n && !this.reserved.has(key));
		return (usable ?? worker).key;
	}

	/** `balanceCheck` in alertmanager/alerts.go checks every control address on chain, whether or not Curio uses it. */
	async alerts(): Promise<string[]> {
		const alerts: string[] = [];
		for (const miner of this.#miners) {
			for (const { key, balance, isHeld } of await this.#accountsOf(miner)) {
				if (!isHeld) alerts.push(`Wallet ${key} was not found in chain node.`);
				// Despite the text, exactly the minimum is too little.
				if (balance <= MINIMUM_BALANCE) alerts.push(`Balance for wallet ${key} is below 5 FIL.`);
			}
		}
		return alerts;
	}

	/** The worker, and then the control addresses. */
	async #accountsOf(miner: number): Promise<Account[]> {
		const chain = this.#chain;
		const info = await chain.call('Filecoin.StateMinerInfo', [`f0${miner}`, null]);
		const accounts: Account[] = [];
		for (const address of [info.Worker, ...(info.ControlAddresses ?? [])]) {
			const key = await chain.call<string>('Filecoin.StateAccountKey', [address, null]);
			const balance = BigInt(await chain.call<string>('Filecoin.WalletBalance', [address]));
			const isHeld = this.#imported.has(key) || (await chain.call<boolean>('Filecoin.WalletHas', [key]));
			accounts.push({ key, balance, isHeld });
		}
		return accounts;
	}
}
