/** The embedded chain as Curio's full node and wallet. File names in comments are Curio's, at commit e0294b0f. */

import { readFile } from 'node:fs/promises';
import type { DevnetClient } from '../../../../../src/cli/demo/devnet-client.ts';
import { keyOf } from '../../../../../src/devnet/keys.ts';
import { type Account, type Addresses, Daemon } from '../../daemon.ts';

/** The default of `MinimumWalletBalance`. */
const MINIMUM_BALANCE = 5n * 10n ** 18n;

export class CurioWallet extends Daemon {
	readonly #chain: DevnetClient;
	readonly #miners: readonly number[];
	readonly #imported = new Set<string>();

	constructor(chain: DevnetClient, miners: readonly number[]) {
		super();
		this.#chain = chain;
		this.#miners = miners;
	}

	/** `lotus wallet import`. The embedded chain does not get the key, so a test fails if Curio tries to send with it. */
	async importKey(file: string): Promise<void> {
		const { Type, PrivateKey } = JSON.parse(Buffer.from(await readFile(file, 'utf8'), 'hex').toString());
		this.#imported.add(keyOf(Type, Buffer.from(PrivateKey, 'base64')).address);
	}

	/** `balanceCheck` in alertmanager/alerts.go checks every control address on chain, whether or not Curio uses it. */
	async alerts(): Promise<string[]> {
		const alerts: string[] = [];
		for (const miner of this.#miners) {
			const { worker, control } = await this.addressesOf(miner);
			for (const key of [worker, ...control]) {
				const { balance } = await this.account(key);
				if (!(await this.holds(key))) alerts.push(`Wallet ${key} was not found in chain node.`);
				// Despite the text, exactly the minimum is too little.
				if (balance <= MINIMUM_BALANCE) alerts.push(`Balance for wallet ${key} is below 5 FIL.`);
			}
		}
		return alerts;
	}

	call(method: string, ...params: readonly unknown[]) {
		return this.#chain.call(`Filecoin.${method}`, params);
	}

	async account(address: string): Promise<Account> {
		const { Nonce, Balance } = await this.call('StateGetActor', address, null);
		return { key: await this.call('StateAccountKey', address, null), nonce: Nonce, balance: BigInt(Balance) };
	}

	async addressesOf(miner: number): Promise<Addresses> {
		const { Owner, Worker, ControlAddresses } = await this.call('StateMinerInfo', `f0${miner}`, null);
		const keys = [Owner, Worker, ...(ControlAddresses ?? [])].map((id) => this.call('StateAccountKey', id, null));
		const [owner, worker, ...control] = await Promise.all(keys);
		return { owner, worker, control };
	}

	async holds(key: string): Promise<boolean> {
		return this.#imported.has(key) || (await this.call('WalletHas', key));
	}
}
