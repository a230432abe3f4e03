/** An operator changes settings, miners and keys, and restores a node, while the mesh proves four deadlines. */
import assert from 'node:assert/strict';
import { rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { keys, readNumbers } from '../../../src/core/runtime/index.ts';
import { openStore } from '../../../src/io/level/store.ts';
import { openHome } from '../../../src/node/base/home/home.ts';
import {
	claimsOf,
	epochsOf,
	pendingMessages,
	TIMING,
	untilLanded,
	untilProven,
	wasRaised,
} from '../../sim/whole/steps/deadline-steps.ts';
import { json } from '../../sim/whole/steps/operator-steps.ts';
import { World } from '../../sim/whole/world.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';
import { LONG } from '../../support/sweep.ts';

const FIRST = 1100;
const SECOND = 1101;
const UNUSED = 1102;
const HIGH_BASE_FEE = 20_000_000_000n;

test('years in service', LONG, async (t) => {
	const stored = { '/old': { [FIRST]: [0] }, '/new': { [FIRST]: [0, 1, 2, 3], [SECOND]: [0, 1, 2] } };
	using world = await World.start({
		...TIMING,
		machines: [
			{
				name: 'op',
				roles: ['chain', 'submitter'],
				config: { submitter: { miners: [], wallets: ['node'], max_fee_fil: '0.1' } },
			},
			{ name: 'disks', roles: ['storage'], disks: stored, config: { storage: { paths: ['/old'] } } },
			{ name: 'prover', roles: ['prover'] },
		],
		miners: [
			{ id: FIRST, deadlines: { 1: [0], 2: [1], 3: [2], 4: [3] } },
			{ id: SECOND, deadlines: { 2: [0], 3: [1], 4: [2] }, isUnlisted: true },
			// It only lends its sender.
			{ id: UNUSED, deadlines: { 40: [0] }, isUnlisted: true },
		],
	});
	const { chain, machines } = world;
	const [op, disks, prover] = machines;
	const [backup, spare] = ['op.backup', 'spare.key'].map((name) => join(world.folder, name));
	const refusal = async (line: string) => JSON.parse((await op.cli(...line.split(' '), '--json')).stdout).error?.code;
	const usesNewKey = async ({ home }) => (await openHome(home.paths.root)).keyGeneration === 1;
	const incarnation = async () => readNumbers(await op.store.get(keys.incarnation))[0];
	/** Leaves the chain paused with the deadline's messages pending. */
	const sent = async (deadline: number, count: number) => {
		await untilProven(world, op, deadline, count);
		await chain.call('Devnet.Pause');
		for (const epochs of [3, 4]) await world.skipTo(epochsOf(deadline).open + epochs);
		await world.until('the messages', async () => (await pendingMessages(world)).length === count, 3);
	};
	const whileProving = async (deadline: number, act: () => Promise<void>) => {
		await world.skipTo(epochsOf(deadline).challenge);
		const isRunning = (row) => row.deadline === deadline && row.holders.some(({ phase }) => phase === 'prove');
		prover.hardware.proofs = 'endless';
		await world.until('a running proof', async () => (await claimsOf(prover)).some(isRunning), 10);
		await act();
		prover.hardware.proofs = 'valid';
	};
	await world.epochs(1);

	await t.test('a reload applies storage paths during a proof, and a fee limit to a stuck message', async () => {
		await whileProving(1, async () => {
			disks.editConfig(({ storage }) => Object.assign(storage, { paths: ['/new'] }));
			disks.hangUp();
			await world.until('the new disk', async () => (await disks.get('/status')).sectors === 4, 10);
			disks.disks[0].outage = 'unmounted';
		});
		await sent(1, 1);
		// The mesh signs no message that cannot pay, so the base fee rises while the chain is paused.
		await chain.call('Devnet.SetBaseFee', String(HIGH_BASE_FEE));
		await world.skipTo(epochsOf(1).open + 10);
		const isStuck = async () =>
			(await pendingMessages(world)).some(({ GasFeeCap }) => BigInt(GasFeeCap) < HIGH_BASE_FEE);
		assert.equal(await isStuck(), true);
		op.editConfig(({ submitter }) => Object.assign(submitter, { max_fee_fil: '5' }));
		assert.deepEqual((await json(op, 'reload')).applied, ['submitter.max_fee_fil']);
		await world.until('the replacement', async () => !(await isStuck()), 3);
		// The backup is made while that message is pending, so its nonce is long used when the backup is restored.
		await json(op, `backup ${backup}`);
		assert.equal(statSync(backup).mode & 0o777, 0o600);
		await chain.call('Devnet.Resume');
		await untilLanded(world, [FIRST], 1);
		await chain.call('Devnet.SetBaseFee', '100');
	});

	await t.test("a second miner is one command, and a new sender waits for the old one's message", async () => {
		await json(op, `roster miner add f0${SECOND} --sender ${chain.senderOf(SECOND)} --mode active`);
		await world.epochs(2);
		assert.deepEqual((await json(op, `roster miner show f0${SECOND}`)).missingRoles, []);
		const [old, lent] = [FIRST, UNUSED].map((miner) => chain.senderOf(miner));
		await chain.call('Devnet.SetAddresses', `f0${FIRST}`, chain.workerOf(FIRST), [old, lent]);
		await sent(2, 2);
		await json(op, `roster miner sender f0${FIRST} ${lent}`);
		const waits = ({ submission }) => submission?.reason === 'old-sender';
		await world.until('the wait', async () => (await claimsOf(op)).some(waits), 3);
		await chain.call('Devnet.Resume');
		await untilLanded(world, [FIRST, SECOND], 2);
	});

	await t.test('a spare key replaces a lost operator key, and the modes stay', async () => {
		await world.setMode(SECOND, 'shadow');
		await json(op, `roster operator add spare --out ${spare}`);
		rmSync(op.home.paths.operatorKey);
		await json(disks, `roster operator add second --operator-key ${spare}`);
		await json(disks, 'roster operator remove first');
		const { operators } = await json(prover, 'roster operator list');
		assert.deepEqual(operators.map(({ name }) => name).sort(), ['second', 'spare']);
		for (const machine of machines) assert.equal((await machine.get('/modes')).miners[1].mode, 'shadow', machine.name);
		await json(disks, `mode f0${SECOND} active`);
	});

	await t.test('a rotation of the mesh key completes although its node is killed halfway', async () => {
		await whileProving(3, async () => {
			op.kill();
			const { lack } = await json(disks, 'roster rotate-key --grace 1h');
			assert.ok(lack.includes('op'));
			await world.until('the prover has the key', () => usesNewKey(prover), 10);
			disks.kill();
			assert.equal(await usesNewKey(op), false);
			await op.start();
			await disks.start();
		});
		await sent(3, 2);
		await chain.call('Devnet.Resume');
		await untilLanded(world, [FIRST, SECOND], 3);
		for (const machine of machines) await world.until(`${machine.name} has the key`, () => usesNewKey(machine), 10);
	});

	await t.test('the old backup replaces a submitter that died with pending messages', async () => {
		await sent(4, 2);
		const before = await pendingMessages(world);
		op.kill();
		const lastIncarnation = await incarnation();
		assert.equal(await refusal(`restore ${backup}`), 'home-exists');
		rmSync(op.home.paths.root, { recursive: true });
		await json(op, `restore ${backup}`);
		assert.equal(await refusal('roster set prover --slots 2'), 'home-restored');
		const restored = await openStore(op.home.paths.store, op.id);
		op.store = new MemoryStore({}, new Map(await Array.fromAsync(restored.entries(''))));
		await restored.close();
		await op.installToken();
		await op.start();
		await world.until('the new key', () => usesNewKey(op), 20);
		await untilProven(world, op, 4, 2);
		assert.deepEqual(await pendingMessages(world), before);
		await chain.call('Devnet.Resume');
		await untilLanded(world, [FIRST, SECOND], 4);
		await world.skipTo(epochsOf(4).close + 2);
		await world.until('the whole history', async () => (await op.get('/history')).rows.length === 7, 60);
		// The backup has brought back the removed key.
		assert.match(await refusal('roster set prover --slots 2'), /^(key|operator)-/);
		assert.ok((await incarnation()) > lastIncarnation);
	});

	await t.test('nothing was missed or paid twice', async () => {
		const { acceptedPartitions, missedPartitions, paidTwice } = await chain.call('Devnet.Stats');
		assert.deepEqual([acceptedPartitions, missedPartitions, paidTwice], [7, 0, 0]);
		for (const code of ['key-cloned', 'double-submission', 'foreign-message', 'deadline-missed'])
			assert.equal(wasRaised(world, code), false, code);
	});
});
