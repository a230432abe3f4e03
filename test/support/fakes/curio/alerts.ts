/** Curio's own wallet alert, after `balanceCheck` in alertmanager/alerts.go at commit e0294b0f. */
import type { DevnetClient } from '../../../../src/cli/demo/devnet-client.ts';

/** The default of `MinimumWalletBalance`. */
const MINIMUM_BALANCE = 5n * 10n ** 18n;

/** Curio checks the worker and every control address on chain, whether or not it uses them (`GetAddressesFromConfig`). */
export async function walletAlerts(chain: DevnetClient, miners: readonly number[]): Promise<string[]> {
	const addresses = new Set<string>();
	for (const miner of miners) {
		const info = await chain.call('Filecoin.StateMinerInfo', [`f0${miner}`, null]);
		for (const address of [info.Worker, ...(info.ControlAddresses ?? [])]) addresses.add(address);
	}
	const alerts: string[] = [];
	for (const address of addresses) {
		const key = await chain.call<string>('Filecoin.StateAccountKey', [address, null]);
		if (!(await chain.call('Filecoin.WalletHas', [key]))) alerts.push(`Wallet ${key} was not found in chain node.`);
		const balance = BigInt(await chain.call<string>('Filecoin.WalletBalance', [address]));
		// Despite the text, exactly the minimum is too little.
		if (balance <= MINIMUM_BALANCE) alerts.push(`Balance for wallet ${address} (${key}) is below 5 FIL.`);
	}
	return alerts;
}
