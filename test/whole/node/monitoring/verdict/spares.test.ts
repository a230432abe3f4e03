/** Faults that a spare member or the miner software covers, and the loss of that spare. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
	CHAIN,
	DUE,
	expectAmong,
	expectNext,
	expectNone,
	inject,
	PROVER,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from '../../../../sim/whole/steps/monitored.ts';
import { LONG } from '../../../../support/sweep.ts';

const RELAY = { name: 'relay', roles: ['bootstrap'], receivers: ['ops'] } as const;
const WATCHER = { name: 'chain', roles: ['chain'] } as const;
const PROVING_STORAGE = { ...storage('s1'), roles: ['storage', 'prover'] } as const;
const minersIn = (...modes) => modes.map((mode, index) => ({ id: 1000 + index, mode, deadlines: { [DUE]: SECTORS } }));

test('a lost key is critical if the other submitter has no full node', async () => {
	const chains = ['a', 'b'].map((name, index) => ({ ...CHAIN, name, fullNodes: [index] }));
	using world = await startHealthy([...chains, PROVING_STORAGE]);
	await inject(world, 'full-node-killed lotus-2');
	await expectNext(world, 'warning chain-lost');
	await inject(world, 'wallet-key-deleted f01000');
	await expectAmong(world, 'critical sender-refused');
});

test('a miner is not at risk if its chain node cannot reach the sectors, but another prover can', async () => {
	using world = await startHealthy([{ ...CHAIN, roles: [...CHAIN.roles, 'prover'] }, PROVING_STORAGE, RELAY], {
		epochMs: 6000,
	});
	await inject(world, 'chain-storage-firewall chain s1');
	await expectNext(world, 'critical storage-unreachable');
	await expectNone(world, 6);
	assert.ok(!(await statesOf(world)).includes('at-risk'));
});

test('a chain node that is cut off does not call a miner at risk that Damocles proves through the others', async () => {
	const machines = [WATCHER, { ...PROVER, hasAdapter: true, receivers: ['ops'] }, storage('s1')];
	using world = await startHealthy(machines, { caller: 'damocles', miners: minersIn('shadow') });
	await inject(world, 'cable-pulled chain');
	await world.epochs(20);
	assert.deepEqual(await statesOf(world), ['unknown']);
});

test('a broken link from the adapter to the prover is critical, even if it endangers only one of two miners', async () => {
	const prover = { ...PROVING_STORAGE, disks: storage('s1', [1000, 1001]).disks };
	const machines = [{ ...CHAIN, hasAdapter: true }, prover, storage('s2', [1000, 1001])];
	const more = { caller: 'lotus', miners: minersIn('watch', 'standby'), hasWinning: true, epochMs: 6000 };
	using world = await startHealthy(machines, more);
	await inject(world, 'chain-prover-firewall chain s1');
	await expectNext(world, 'critical member-unreachable');
});

test('a member that resumes after a freeze does not repeat what the other one has notified', LONG, async () => {
	const spares = ['p1', 'p2'].map((name) => ({ ...PROVER, name }));
	const frozen = { ...storage('s1'), receivers: ['ops'] };
	using world = await startHealthy([CHAIN, frozen, ...spares], { epochMs: 6000 });
	await inject(world, 'params-deleted p1');
	await world.until('the alarm', () => world.logs.some(({ facts }) => facts.alarm === 'params-unusable'));
	await world.epochs(2);
	const resume = await inject(world, 'storage-frozen s1');
	await expectNext(world, 'warning params-unusable');
	await expectNext(world, 'critical member-down');
	await resume();
	await expectNext(world, 'resolved member-down');
});

test('an adapter that cannot reach the prover does not endanger a miner for which the mesh sends', async () => {
	const machines = [{ ...CHAIN, hasAdapter: true }, PROVER, storage('s1')];
	using world = await startHealthy(machines, { caller: 'damocles', miners: minersIn('standby'), epochMs: 6000 });
	await inject(world, 'chain-prover-firewall chain prover');
	await expectNext(world, 'warning member-unreachable');
	assert.deepEqual(await statesOf(world), ['safe']);
});

test(
	'every member turns to the other chain node while a full node delivers heads but answers no call',
	LONG,
	async () => {
		const chains = ['a', 'b'].map((name, index) => ({ ...CHAIN, name, fullNodes: [index] }));
		using world = await startHealthy([...chains, PROVING_STORAGE], { epochMs: 6000 });
		for (const fullNode of ['lotus-1', 'lotus-2']) {
			const repair = await inject(world, `full-node-hangs ${fullNode}`);
			await expectNext(world, 'warning chain-lost');
			await world.epochs(12);
			for (let epoch = 0; epoch < 6; epoch++) {
				await expectNone(world, 1);
				assert.deepEqual(await statesOf(world), ['safe']);
			}
			await repair();
			await expectNext(world, 'resolved chain-lost');
		}
	},
);
