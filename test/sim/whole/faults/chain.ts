/** Full nodes, tokens, wallets and the chain itself. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Random } from '../../common/random.ts';
import type { FullNodeHost } from '../chain.ts';
import { keyFileOf } from '../config.ts';
import { type Layout, serves, submits } from '../layout.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import {
	always,
	type FaultKind,
	type FaultKinds,
	isAttached,
	minerOf,
	type Repair,
	set,
	sharing,
	withRole,
} from './fault.ts';

const FIL = 10n ** 18n;

const fullNodesOf = ({ machines }: Layout): string[] => [
	...new Set(
		machines
			.filter(({ roles }) => roles.includes('chain'))
			.flatMap(({ fullNodes = [0] }) => fullNodes.map((index) => `lotus-${index + 1}`)),
	),
];

const onFullNode = (inject: (fullNode: FullNodeHost, how?: string) => Repair | Promise<Repair>): FaultKind => ({
	places: fullNodesOf,
	codes: ['chain-lost', 'chain-stalled', 'full-node-unusable'],
	blinds: isAttached,
	passes: always,
	inject: ({ chain }, name, how) =>
		inject(
			chain.fullNodes.find(({ host }) => host.startsWith(`${name}.`)),
			how,
		),
});

const RPC_ERROR = { jsonrpc: '2.0', id: 1, error: { code: 1, message: 'loading state: the block was not found' } };
/** How a sick daemon, and a load balancer in front of a dead one, fail a call. */
export const FAILURES = {
	'JSON-RPC': { status: 200, body: JSON.stringify(RPC_ERROR) },
	HTTP: { status: 502, body: 'Bad Gateway' },
};

/** Fails this many calls in a thousand, with one of the `failures`, after up to `afterMs`. */
export function failAtRandom(
	fullNode: FullNodeHost,
	permille: number,
	failures = Object.values(FAILURES),
	afterMs = 0,
): Repair {
	const random = Random.of(fullNode.index, 'flaky');
	return set(fullNode, 'around', async (_, serve) => {
		if (!random.chance(permille)) return serve();
		if (afterMs > 0) await fullNode.clock.sleep(random.between(afterMs / 2, afterMs));
		return random.pick(failures);
	});
}

/** Refuses the calls above `perMinute` in the last minute, and counts the refused ones too. */
function limitRate(fullNode: FullNodeHost, perMinute: number, headers = {}): Repair {
	let times: number[] = [];
	return set(fullNode, 'around', async (_, serve) => {
		const now = fullNode.clock.now();
		times = [...times.filter((time) => time > now - 60_000), now];
		return times.length > perMinute ? { status: 429, headers, body: 'Too Many Requests' } : serve();
	});
}

/** A full node with one of these still takes proofs. All but `flaky` need mainnet's epochs. */
export const SICKNESSES: Record<string, (fullNode: FullNodeHost) => Repair> = {
	flaky: (fullNode) => failAtRandom(fullNode, 500),
	'fails-slowly': (fullNode) => failAtRandom(fullNode, 500, undefined, 10_000),
	'answers-slowly': (fullNode) => set(fullNode, 'around', (_, serve) => fullNode.clock.sleep(10_000).then(serve)),
	'limits-rate': (fullNode) => limitRate(fullNode, 100),
	'limits-rate-with-retry-after': (fullNode) => limitRate(fullNode, 100, { 'retry-after': '60' }),
};

/** Its place names a full node and a sickness. The warning ends half an hour after the repair. */
export const FLAKY_FULL_NODE: FaultKind = {
	...onFullNode((fullNode, sickness = 'flaky') => SICKNESSES[sickness](fullNode)),
	places: (layout) => fullNodesOf(layout).flatMap((name) => Object.keys(SICKNESSES).map((one) => `${name} ${one}`)),
	blinds: undefined,
	lingers: true,
	needsRealEpochs: (_name, sickness) => sickness !== 'flaky',
};

const needsSigning = ({ roles, hasKeyFiles }: Machine['layout']): boolean =>
	roles.includes('submitter') && !hasKeyFiles;

const badToken = (spoil: (machine: Machine, world: World) => unknown): FaultKind => ({
	places: withRole('chain'),
	codes: ['chain-permission'],
	blinds: isAttached,
	async inject(world, name) {
		const machine = world.machine(name);
		await spoil(machine, world);
		return () => machine.installToken();
	},
});

const senders = ({ miners }: Layout): string[] => miners.filter(submits).map(({ id }) => `f0${id}`);

/** The repair sends 1,000 FIL. */
export async function empty({ chain }: World, address: string): Promise<Repair> {
	await chain.call('Devnet.SetBalance', address, '0');
	return () => chain.call('Devnet.SetBalance', address, `${1000n * FIL}`);
}

const TRAITS: Partial<FaultKind> = { codes: ['sender-refused', 'submitter-fails', 'low-balance', 'low-fee-limit'] };

export const CHAIN_FAULTS: FaultKinds = sharing(TRAITS, {
	'full-node-killed': onFullNode((fullNode) => {
		fullNode.kill();
		return () => fullNode.start();
	}),
	'full-node-hangs': onFullNode(({ clock }) => clock.suspend()),
	'full-node-stalled': onFullNode((fullNode) => fullNode.stall()),
	'token-revoked': badToken(({ tokenFile }, { chain }) => chain.parts.tokens.revoke(readFileSync(tokenFile, 'utf8'))),
	// A node keeps its token until it restarts.
	'token-emptied': { ...badToken(({ tokenFile }) => writeFileSync(tokenFile, '')), isLatent: true },
	'token-read-only': {
		...badToken((machine) => machine.installToken('read')),
		places: ({ machines }) => machines.filter(needsSigning).map(({ name }) => name),
		isLatent: true,
	},
	'sender-empty': { places: senders, inject: (world, miner) => empty(world, world.chain.senderOf(minerOf(miner))) },
	'sender-dismissed': {
		places: senders,
		async inject({ chain }, address) {
			const miner = minerOf(address);
			const control = (list: string[]) => chain.call('Devnet.SetAddresses', address, chain.workerOf(miner), list);
			await control([]);
			return () => control([chain.senderOf(miner)]);
		},
	},
	'wallet-key-deleted': {
		places: (layout) => (layout.machines.some(needsSigning) ? senders(layout) : []),
		async inject({ chain }, address) {
			const hold = (isHeld: boolean) => chain.call('Devnet.SetKeyHeld', chain.senderOf(minerOf(address)), isHeld);
			await hold(false);
			return () => hold(true);
		},
	},
	'key-file-deleted': {
		places: (layout) =>
			layout.machines.flatMap((machine) =>
				senders(layout)
					.filter(
						(miner) => machine.hasKeyFiles && machine.roles.includes('submitter') && serves(machine, minerOf(miner)),
					)
					.map((miner) => `${machine.name} ${miner}`),
			),
		isLatent: true,
		inject(world, name, address) {
			const file = keyFileOf(world.machine(name), minerOf(address));
			rmSync(file);
			return () => writeFileSync(file, world.chain.exportSender(minerOf(address)), { mode: 0o600 });
		},
	},
	// The limit of 5 FIL pays for no proof at this price.
	'base-fee-spike': {
		places: (layout) => (senders(layout).length > 0 ? ['chain'] : []),
		async inject({ chain }) {
			await chain.call('Devnet.SetBaseFee', `${FIL / 1_000_000n}`);
			return () => chain.call('Devnet.SetBaseFee', '100');
		},
	},
	// It stops blocks and recoveries.
	'fee-debt': {
		codes: ['fee-debt'],
		places: (layout) => (withRole('chain')(layout).length > 0 ? layout.miners.map(({ id }) => `f0${id}`) : []),
		isLatent: true,
		async inject({ chain }, miner) {
			const { balance } = chain.miner(minerOf(miner));
			await chain.call('Devnet.SetBalance', miner, '0');
			await chain.call('Devnet.SetFeeDebt', miner, `${FIL}`);
			return async () => {
				await chain.call('Devnet.SetBalance', miner, `${balance}`);
				await chain.call('Devnet.SetFeeDebt', miner, '0');
			};
		},
	},
	reorg: {
		places: () => ['chain'],
		isRoutine: true,
		async inject({ chain }) {
			await chain.call('Devnet.Reorg', 3, 3);
			return () => undefined;
		},
	},
});
