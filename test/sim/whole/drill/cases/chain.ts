/** Full nodes, tokens and wallets that fail. */
import assert from 'node:assert/strict';
import { minerOf } from '../../faults/fault.ts';
import { FAULTS } from '../../faults/index.ts';
import type { World } from '../../world.ts';
import { type Fault, simulated } from '../case.ts';
import { DUE_SOON, LEAN, MINER, SECOND_MINER, TWO_MINERS } from '../layouts.ts';
import { command } from '../operator.ts';
import { DISK_FAULTS } from './disks.ts';
import { NETWORK_FAULTS } from './network.ts';

export const badToken = (kind: string, layout = LEAN): Fault => ({
	layout,
	codes: ['chain-permission'],
	names: (world) => ['chain-1', world.machine('chain-1').tokenFile],
	inject: simulated(kind, 'chain-1', new RegExp(`create-token --perm ${layout.caller ? 'read' : 'sign'}`)),
});

const senderOf = ({ chain }: World, miner: string): string => chain.senderOf(minerOf(miner));

const refusedSender = (miner: string) => ({
	miner,
	codes: ['sender-refused'],
	names: (world: World) => [senderOf(world, miner)],
});

export const emptySender = (miner: string, wallet = 'lotus'): Fault => ({
	...refusedSender(miner),
	async inject(world) {
		await FAULTS['sender-empty'].inject(world, miner);
		const sender = senderOf(world, miner);
		return (operator) =>
			operator.told(new RegExp(`${wallet} send ${sender} ([\\d.]+)`), ([, fil]) =>
				world.chain.call('Devnet.SetBalance', sender, `${BigInt(Math.round(Number(fil) * 1e18))}`),
			);
	},
});

/** Another control address takes the sender's place, and the printed command must keep it. */
export const dismissedSender = (tool: string): Fault => ({
	...refusedSender(MINER),
	async inject(world) {
		const { chain } = world;
		const control = (list) => chain.call('Devnet.SetAddresses', MINER, chain.workerOf(minerOf(MINER)), list);
		const other = senderOf(world, SECOND_MINER);
		const kept = new RegExp(`${other}|${await chain.call('Filecoin.StateLookupID', other, null)}`);
		await control([other]);
		return (operator) =>
			operator.told(new RegExp(`${tool} actor control set --really-do-it ([^\`]+)`), ([, list]) => {
				assert.match(list, kept, 'the printed command removes another control address');
				return control(list.split(' '));
			});
	},
});

/** Only a record lets the mesh print the commands of lotus-miner. */
const BESIDE_LOTUS = {
	...LEAN,
	caller: 'lotus',
	machines: LEAN.machines.with(0, { ...LEAN.machines[0], hasRecord: true }),
} as const;

export const CHAIN_FAULTS: Record<string, Fault> = {
	'miner-daemon-killed': {
		layout: { ...BESIDE_LOTUS, miners: [{ ...LEAN.miners[0], mode: 'standby' }] },
		codes: ['miner-software-down'],
		names: [MINER, /cannot use its full node/],
		inject: simulated('caller-daemon-killed', MINER, /Start or repair the daemon/),
	},
	'full-node-stalled': {
		codes: ['chain-stalled'],
		names: ['chain-1'],
		inject: simulated('full-node-stalled', 'lotus-1', /sync|restart/i),
	},
	'fallback-is-gateway': {
		codes: ['full-node-unusable'],
		names: ({ chain }) => ['chain-1', chain.fullNodes[1].host, /gateway/],
		isHarmless: true,
		async inject(world) {
			const machine = world.machine('chain-1');
			const { server, url } = world.chain.fullNodes[1];
			server.isGateway = true;
			machine.editConfig(({ chain }) => chain.fallback.push({ url, token_file: machine.tokenFile }));
			// A reload would refuse it.
			await machine.restart();
			return async (operator) => {
				await operator.told(/\[chain\]/, () => machine.editConfig(({ chain }) => delete chain.fallback));
				await operator.runs('reload', machine.name);
			};
		},
	},
	'miss-during-outage': {
		...NETWORK_FAULTS['full-node-unreachable'],
		layout: DUE_SOON,
		async inject(world) {
			const repair = await NETWORK_FAULTS['full-node-unreachable'].inject(world);
			return async (operator) => {
				const { chain } = world;
				// The node reads the miss from the tipsets after the close, so these must not be null rounds.
				await chain.call('Devnet.Mine', chain.deadline(minerOf(MINER), 1).close + 10 - chain.height, 0);
				await repair(operator);
			};
		},
		loss: {
			codes: ['deadline-missed'],
			names: [`${MINER} deadline 1`],
			async check(world) {
				const { rows } = JSON.parse(await command(world, 'prover-1', 'history', '--json'));
				assert.deepEqual(
					rows.map(({ deadline, outcome }) => [deadline, outcome]),
					[[1, 'missed']],
				);
			},
		},
	},
	'second-miner-fault': { ...DISK_FAULTS['sector-deleted'], layout: TWO_MINERS, meanwhile: emptySender(SECOND_MINER) },
	'token-revoked': badToken('token-revoked'),
	// The node keeps its old token until it restarts.
	'token-read-only': { ...badToken('token-read-only'), isHarmless: true },
	'token-emptied': { ...badToken('token-emptied'), isHarmless: true },
	'sender-dismissed': { ...dismissedSender(`lotus-miner --actor ${MINER}`), layout: BESIDE_LOTUS },
	'sender-empty': emptySender(MINER),
	'wallet-key-deleted': { ...refusedSender(MINER), inject: simulated('wallet-key-deleted', MINER, /import/i) },
};
