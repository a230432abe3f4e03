/** Full nodes, tokens and wallets that fail. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { LEAN, MINER } from '../layouts.ts';
import { FULL_NODE, type Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';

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

export const CHAIN_FAULTS: Record<string, Fault> = {
	'full-node-stalled': {
		layout: LEAN,
		codes: ['chain-stalled'],
		names: () => ['chain-1'],
		async inject({ chain }) {
			await chain.call('Devnet.Pause');
			return (operator) => operator.told(/sync|restart/i, () => chain.call('Devnet.Resume'));
		},
	},
	'token-revoked': badToken(async (rig) => {
		await rig.chain.call('Devnet.RevokeToken', [await readFile(tokenOf(rig), 'utf8')]);
		rig.links.cut('chain-1', FULL_NODE);
	}),
	// The node keeps its old token until it restarts.
	'token-read-only': { ...badToken((rig) => rig.installToken('chain-1', 'read')), isHarmless: true },
	'token-emptied': { ...badToken((rig) => writeFile(tokenOf(rig), '')), isHarmless: true },
	'sender-dismissed': {
		...SENDER,
		async inject({ chain }) {
			const control = (addresses) => chain.call('Devnet.SetAddresses', [`f0${MINER}`, chain.started.faucet, addresses]);
			const other = chain.started.miners[1].sender;
			const kept = new RegExp(`${other}|${await chain.call<string>('Filecoin.StateLookupID', [other, null])}`);
			await control([other]);
			// The command replaces the whole list.
			return (operator) =>
				operator.told(/actor control set --really-do-it ([^`]+)`/, ([, list]) => {
					assert.match(list, kept, 'the printed command removes another control address');
					return control(list.split(' '));
				});
		},
	},
	'sender-empty': {
		...SENDER,
		async inject({ chain, sender }) {
			const hold = (fil: number) => chain.call('Devnet.SetBalance', [sender, String(BigInt(Math.round(fil * 1e18)))]);
			await hold(0);
			return (operator) => operator.told(new RegExp(`lotus send ${sender} ([\\d.]+)`), ([, fil]) => hold(Number(fil)));
		},
	},
	'wallet-key-deleted': {
		...SENDER,
		async inject({ chain, sender }) {
			await chain.call('Devnet.SetKeyHeld', [sender, false]);
			return (operator) => operator.told(/import/i, () => chain.call('Devnet.SetKeyHeld', [sender, true]));
		},
	},
};
