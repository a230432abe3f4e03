/** Full nodes, tokens and wallets that fail. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { epochsOf } from '../../../support/mesh-bench.ts';
import { DUE_SOON, type Layout, LEAN, MINER, SECOND_MINER } from '../layouts.ts';
import { command } from '../operator.ts';
import { FULL_NODE, type Rig } from '../rig.ts';
import type { Fault } from '../trial.ts';
import { DISK_FAULTS } from './disks.ts';
import { NETWORK_FAULTS } from './network.ts';

const tokenOf = (rig: Rig): string => rig.machine('chain-1').tokenFile;

function badToken(spoil: (rig: Rig) => Promise<void>, layout = LEAN): Fault {
	const permission = layout.caller ? 'read' : 'sign';
	return {
		layout,
		codes: ['chain-permission'],
		names: (rig) => ['chain-1', tokenOf(rig)],
		async inject(rig) {
			await spoil(rig);
			return (operator) =>
				operator.told(new RegExp(`create-token --perm ${permission}`), () => rig.installToken('chain-1', permission));
		},
	};
}

export function revokedToken(layout: Layout): Fault {
	return badToken(async (rig) => {
		await rig.chain.call('Devnet.RevokeToken', [await readFile(tokenOf(rig), 'utf8')]);
		rig.links.cut('chain-1', FULL_NODE);
	}, layout);
}

function emptySender(miner: number): Fault {
	const senderOf = ({ chain }: Rig): string => chain.started.miners.find((one) => one.miner === `f0${miner}`).sender;
	return {
		...SENDER,
		miner,
		names: (rig) => [senderOf(rig)],
		async inject(rig) {
			const sender = senderOf(rig);
			const hold = (fil: number) =>
				rig.chain.call('Devnet.SetBalance', [sender, String(BigInt(Math.round(fil * 1e18)))]);
			await hold(0);
			return (operator) => operator.told(new RegExp(`lotus send ${sender} ([\\d.]+)`), ([, fil]) => hold(Number(fil)));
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
	'fallback-is-gateway': {
		layout: { ...LEAN, fullNodes: 2 },
		codes: ['full-node-unusable'],
		names: ({ chain }) => ['chain-1', new URL(chain.started.urls[1]).host, /gateway/],
		isHarmless: true,
		async inject(rig) {
			await rig.chain.call('Devnet.SetGateway', [1, true]);
			const fallback = [{ url: rig.chain.started.urls[1], token_file: tokenOf(rig) }];
			await rig.editConfig('chain-1', ({ chain }) => Object.assign(chain, { fallback }));
			// A reload would refuse it.
			await rig.restart('chain-1');
			return async (operator) => {
				await operator.told(/\[chain\]/, () => rig.editConfig('chain-1', ({ chain }) => delete chain.fallback));
				await operator.runs('reload', 'chain-1');
			};
		},
	},
	'miss-during-outage': {
		...NETWORK_FAULTS['full-node-unreachable'],
		layout: { ...DUE_SOON },
		async inject(rig) {
			const repair = await NETWORK_FAULTS['full-node-unreachable'].inject(rig);
			return async (operator) => {
				await rig.bench.mineTo(epochsOf(1).close + 10);
				await repair(operator);
			};
		},
		loss: {
			codes: ['deadline-missed'],
			names: () => [`f0${MINER} deadline 1`],
			async check(rig) {
				const { rows } = JSON.parse(await command(rig, 'prover-1', 'history', '--json'));
				assert.deepEqual(
					rows.map(({ deadline, outcome }) => [deadline, outcome]),
					[[1, 'missed']],
				);
			},
		},
	},
	'second-miner-fault': {
		...DISK_FAULTS['sector-deleted'],
		layout: { ...LEAN, hasSecondMiner: true },
		meanwhile: emptySender(SECOND_MINER),
	},
	'token-revoked': revokedToken(LEAN),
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
	'sender-empty': emptySender(MINER),
	'wallet-key-deleted': {
		...SENDER,
		async inject({ chain, sender }) {
			await chain.call('Devnet.SetKeyHeld', [sender, false]);
			return (operator) => operator.told(/import/i, () => chain.call('Devnet.SetKeyHeld', [sender, true]));
		},
	},
};
