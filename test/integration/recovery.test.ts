/** Recoveries and fee caps, with real cores and chain clients on the embedded chain. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMinerCall } from '../../src/codec/chain/miner-params.ts';
import { recoveryItem } from '../../src/codec/mesh/recovery.ts';
import { view } from '../../src/core/poster.ts';
import { setAddresses, setBalance } from '../../src/devnet/actor/amend.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { MINER } from '../support/core.ts';
import { CLOSE, FAULTY, OPEN, SubmitWorld } from '../support/submit-world.ts';

const FIL = 10n ** 18n;
/** A proof costs 0.02 FIL, and its estimated fee cap reserves 0.26. */
const HIGH_BASE_FEE = 10n ** 9n;
const CUTOFF = CLOSE - 10;

const faulty = (count: number) => Bitfield.ofBounds([FAULTY.number, FAULTY.number + count]);
const chainOf = (world) => world.chain.devnet.node.chain;

function offer(world, count, nodes = world.nodes) {
	const work = recoveryItem(MINER, FAULTY.deadline, CUTOFF);
	for (const node of nodes) node.enqueue({ type: 'recoverable', work, good: faulty(count), bad: Bitfield.empty });
	return world.pass(1);
}

function assertDeclared(world, sectors, messages) {
	const { head } = chainOf(world);
	const { partitions } = head.after.miners.get(MINER).deadlines[FAULTY.deadline];
	assert.equal(
		partitions.reduce((sum, { recoveries }) => sum + recoveries.size, 0),
		sectors,
	);
	assert.deepEqual(world.chain.devnet.node.statistics.report(head).recoveries, {
		declared: messages,
		repeated: 0,
		failed: 0,
	});
}

/** Sends a call from another control address, as lotus-miner would. */
async function otherSoftware(world) {
	const { sender, devnet } = world.chain;
	chainOf(world).amend(setAddresses(`f0${MINER}`, sender, [devnet.faucet]));
	await world.reach(world.height + 2);
	const gas = { gasLimit: 30_000_000, gasPremium: 500_000n, gasFeeCap: 600_000n };
	return (call) => world.send(devnet.faucet, { to: `f0${MINER}`, ...gas, ...encodeMinerCall(call) });
}

test("100,000 faulty sectors are declared once, within the actor's limits, while proofs land", async (t) => {
	const world = await SubmitWorld.start(t, { submitters: 2, faulty: 100_000, partitionSectors: 2349 });
	await world.prove();
	await offer(world, 100_000);
	await world.reach(OPEN + 5);
	world.assertLanded('the proof lands in its first epoch');
	await world.reach(OPEN + 20);
	assertDeclared(world, 100_000, 4);
	for (const { core } of world.nodes) assert.deepEqual(core.state.alarms.keys(), []);
});

test('a batch that runs out of gas in estimation is split', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 4 });
	const { mock } = t.mock.method(world.chain.chain, 'estimateGas');
	mock.mockImplementationOnce(() => Promise.reject(new PosterError('chain-rpc', 'call ran out of gas')));
	await offer(world, 4);
	await world.reach(OPEN + 5);
	assertDeclared(world, 4, 2);
});

for (const fate of ['dies', 'restarts']) {
	test(`a recovery that reached no mpool lands unchanged after its signer ${fate}`, async (t) => {
		const world = await SubmitWorld.start(t, { submitters: fate === 'dies' ? 2 : 1, faulty: 2 });
		await offer(world, 2);
		const { node: name, facts } = world.decisions.find((decision) => decision.name === 'push');
		assert.ok(world.chain.devnet.node.pool.drop(facts.cid));
		const signer = world.nodes.findIndex((node) => node.name === name);
		if (fate === 'dies') world.nodes.splice(signer, 1);
		else world.restart(world.nodes[signer]);
		await world.reach(OPEN + 10);
		assertDeclared(world, 2, 1);
		assert.deepEqual([world.count('sign'), world.count('done')], [1, 1]);
	});
}

test('submitters that do not reach each other do not declare twice', async (t) => {
	const world = await SubmitWorld.start(t, { submitters: 2, faulty: 2 });
	world.deliversExtensions = false;
	// The second one's turn comes while the first one's message is in the head tipset, where no read shows it.
	const { mock } = t.mock.method(world.chain.chain, 'push');
	mock.mockImplementationOnce(() => Promise.reject(new PosterError('chain-timeout', 'no answer')));
	await offer(world, 2);
	await world.reach(OPEN + 8);
	assertDeclared(world, 2, 1);
});

test('sectors in a pending declaration of other software are skipped', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2 });
	const send = await otherSoftware(world);
	await send({
		kind: 'declare-recovered',
		declarations: [{ deadline: FAULTY.deadline, partition: 0, sectors: faulty(1) }],
	});
	await offer(world, 2);
	await world.reach(OPEN + 8);
	assertDeclared(world, 2, 2);
});

test('a proof takes the nonce of an underpriced recovery at once', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2, at: OPEN + 5 });
	await offer(world, 2);
	chainOf(world).pinBaseFee(HIGH_BASE_FEE);
	await world.reach(OPEN + 6);
	await world.prove();
	await world.reach(OPEN + 7);
	world.assertLanded();
	await world.reach(OPEN + 14);
	assertDeclared(world, 2, 1);
});

test('proofs behind a stuck recovery leave the funds to take its nonce', async (t) => {
	const world = await SubmitWorld.start(t, { submitters: 2, partitions: 2, faulty: 2, at: OPEN + 5 });
	await offer(world, 2);
	await world.pass(10);
	await world.prove();
	await world.pass(5);
	chainOf(world).pinBaseFee(HIGH_BASE_FEE);
	chainOf(world).amend(setBalance(world.chain.sender, (8n * FIL) / 100n));
	await world.reach(OPEN + 25);
	world.assertLanded('filling the nonce may pay for one partition twice', 1);
});

test('a recovery that misses its cutoff in full blocks gives its nonce to the proof behind it', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2, at: CUTOFF - 3 });
	await offer(world, 2);
	await world.prove();
	// Each block pays more than the mesh has bid by then.
	for (let times = 100; world.height < CUTOFF + 2; times *= 8) {
		await world.crowd(times);
		await world.reach(world.height + 1);
	}
	assert.equal(world.count('replace', 'fills-gap'), 1);
});

test('a recovery waits until the sender can pay for the verified proof', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2 });
	chainOf(world).pinBaseFee(HIGH_BASE_FEE);
	chainOf(world).amend(setBalance(world.chain.sender, (15n * FIL) / 100n));
	await world.reach(OPEN + 2);
	await offer(world, 2);
	await world.reach(OPEN + 4);
	assertDeclared(world, 0, 0);
	assert.match(world.nodes[0].core.state.alarms.keys().join(), /submission-refused/);
	chainOf(world).amend(setBalance(world.chain.sender, FIL));
	await world.reach(OPEN + 8);
	assertDeclared(world, 2, 1);
	assert.equal(world.decisions.find(({ name }) => name === 'included').facts['declarations'], 1);
});

test('a submitter that sees no extension statements loses no proof to a recovery', async (t) => {
	for (const declarer of [0, 1]) {
		const world = await SubmitWorld.start(t, { submitters: 2, partitions: 2, faulty: 2, at: OPEN + 5 });
		world.deliversExtensions = false;
		await offer(world, 2, [world.nodes[declarer]]);
		while (world.count('sign') === 0) await world.reach(world.height + 1);
		// The recovery is stuck, and its signer is gone.
		chainOf(world).pinBaseFee(HIGH_BASE_FEE);
		world.nodes.splice(declarer, 1);
		await world.prove();
		await world.reach(CLOSE);
		world.assertLanded('filling the nonce pays for one partition twice', 1);
	}
});

test('sectors that were checked before a switch to shadow mode are not declared', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2 });
	world.nodes[0].core.state.chain.views.get(MINER).mode = { mode: 'shadow' };
	await offer(world, 2);
	assert.equal(world.count('sign'), 0);
});

test('a recovery queues behind the messages of a sender that is never idle', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2, partitions: 16, at: OPEN + 4 });
	for (let partition = 0; partition < 16; partition++) {
		await world.prove(partition);
		await (partition === 0 ? offer(world, 2) : world.pass(1));
		await world.reach(world.height + 1);
	}
	world.assertLanded();
	assertDeclared(world, 2, 1);
});

test('no recovery is signed while an unproven partition is near its close', async (t) => {
	const world = await SubmitWorld.start(t, { faulty: 2, at: CLOSE - 12 });
	await offer(world, 2);
	assert.equal(world.count('sign'), 0);
});

for (const partitions of [1, 3]) {
	test(`0.08 FIL pays for ${partitions} proofs of 0.02 FIL`, async (t) => {
		const world = await SubmitWorld.start(t, { partitions });
		chainOf(world).pinBaseFee(HIGH_BASE_FEE);
		chainOf(world).amend(setBalance(world.chain.sender, (8n * FIL) / 100n));
		await world.prove();
		await world.reach(OPEN + 7);
		world.assertLanded();
		assert.equal(world.count('submission-refused'), 0);
	});
}

test('a pending fee cap is lowered after a withdrawal', async (t) => {
	const world = await SubmitWorld.start(t);
	chainOf(world).pinBaseFee(HIGH_BASE_FEE);
	await world.reach(OPEN + 3);
	chainOf(world).amend(setBalance(world.chain.sender, (3n * FIL) / 100n));
	await world.prove();
	await world.reach(OPEN + 12);
	world.assertLanded();
	assert.equal(world.count('replace', 'exceeds-balance'), 1);
});

test('a sender without funds gets an alarm, and its proof lands once it is funded', async (t) => {
	const world = await SubmitWorld.start(t);
	chainOf(world).amend(setBalance(world.chain.sender, 1n));
	await world.prove();
	await world.reach(OPEN + 6);
	const codes = () => world.nodes[0].core.state.alarms.values().map(({ alarm }) => alarm.code);
	assert.deepEqual(codes(), ['sender-refused', 'submission-refused']);
	chainOf(world).amend(setBalance(world.chain.sender, FIL));
	await world.reach(OPEN + 9);
	world.assertLanded();
	assert.deepEqual(codes(), []);
});

test("a partition is not shown as dead when other software's proof lands first", async (t) => {
	const world = await SubmitWorld.start(t, { at: OPEN + 3 });
	const send = await otherSoftware(world);
	await world.prove();
	const { core } = world.nodes[0];
	await send(core.state.messages.values()[0].submission.call);
	await world.reach(OPEN + 9);
	assert.equal(world.count('submission-refused', 'exit-16'), 1);
	const [{ posted, submission }] = view(core.state, core.now).items;
	assert.deepEqual([posted, submission.phase, submission.reason], [true, 'waiting', 'posted']);
});
