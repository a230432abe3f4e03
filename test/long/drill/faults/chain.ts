/** Full nodes, tokens and wallets that fail. */
import { readFile, writeFile } from 'node:fs/promises';
import { LEAN, MINER } from '../layouts.ts';
import type { Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';

const FIL = 10n ** 18n;
const tokenOf = (rig: Rig): string => rig.machine('chain-1').tokenFile;

function badToken(spoil: (rig: Rig) => Promise<void>): Fault {
	return {
		layout: LEAN,
		codes: ['chain-permission'],
		names: (rig) => ['chain-1', tokenOf(rig)],
		async inject(rig) {
			await spoil(rig);
			return (operator) => operator.told(/create-token --perm sign/, () => rig.installToken('chain-1', 'sign'));
		},
	};
}

const SENDER = { layout: LEAN, codes: ['sender-refused'], names: ({ sender }) => [sender] };

function balance(attoFil: bigint): Fault['inject'] {
	return async ({ chain, sender }) => {
		const set = (amount: bigint) => chain.call('Devnet.SetBalance', [sender, String(amount)]);
		await set(attoFil);
		return (operator) => operator.told(new RegExp(`lotus send .*${sender}`), () => set(10_000n * FIL));
	};
}

export const CHAIN_FAULTS: Record<string, Fault> = {
	'full-node-stalled': {
		layout: LEAN,
		codes: ['chain-stalled'],
		names: ({ fullNodeHost }) => [fullNodeHost],
		async inject({ chain }) {
			await chain.call('Devnet.Pause');
			return (operator) => operator.told(/sync|restart/i, () => chain.call('Devnet.Resume'));
		},
	},
	'token-read-only': badToken((rig) => rig.installToken('chain-1', 'read')),
	'token-invalid': badToken(async (rig) => {
		const [header, claims, signature] = (await readFile(tokenOf(rig), 'utf8')).trim().split('.');
		await writeFile(tokenOf(rig), [header, claims, [...signature].reverse().join('')].join('.'));
	}),
	'token-emptied': badToken((rig) => writeFile(tokenOf(rig), '')),
	'sender-dismissed': {
		...SENDER,
		async inject({ chain, sender }) {
			const control = (addresses) => chain.call('Devnet.SetAddresses', [`f0${MINER}`, chain.started.faucet, addresses]);
			await control([]);
			return (operator) => operator.told(new RegExp(`actor control set .*${sender}`), () => control([sender]));
		},
	},
	'sender-empty': { ...SENDER, inject: balance(0n) },
	'wallet-key-deleted': {
		...SENDER,
		async inject({ chain, sender }) {
			await chain.call('Devnet.SetKeyHeld', [sender, false]);
			return (operator) => operator.told(/import/i, () => chain.call('Devnet.SetKeyHeld', [sender, true]));
		},
	},
};
