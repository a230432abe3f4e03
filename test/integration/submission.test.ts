/** Real cores submit messages to an embedded chain. See `submit-world.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { view } from '../../src/core/poster.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { PosterError } from '../../src/domain/errors.ts';
import { attoFil } from '../../src/domain/ids.ts';
import { Random } from '../sim/common/random.ts';
import { CLOSE, OPEN, SubmitWorld } from '../support/submit-world.ts';

/** By this epoch the chain has recorded any missed partition. */
const AFTER = CLOSE + 2;

test('an external message from the sender in every epoch causes no miss and no refusal', async (t) => {
	const world = await SubmitWorld.start(t, { partitions: 2 });
	await world.prove();
	while (world.height < AFTER) {
		await world.mine();
		await world.pass(20);
		await world.sendAlongside();
		await world.pass(10);
	}
	world.assertLanded();
	assert.equal(world.count('submission-refused'), 0);
});

test("a late proof that the head includes is not replaced while Lotus's mpool still lists it", async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 7, partitions: 2 });
	await world.prove();
	await world.pass(20);
	const { chain, sender } = world.chain;
	const before = await chain.pending([sender]);
	assert.equal(before.length, 2);
	const lagging = t.mock.method(chain, 'pending', async () => before);
	await world.mine();
	await world.pass(30);
	lagging.mock.restore();
	await world.reach(AFTER);
	world.assertLanded();
	assert.deepEqual([world.count('replace'), world.count('submission-refused')], [0, 0]);
});

test('an external message just before a proof lands, and so does the proof', async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 7 });
	await world.mine();
	await world.pass(5);
	const cid = await world.sendAlongside();
	await world.pass(15);
	await world.prove();
	await world.pass(10);
	await world.reach(AFTER);
	world.assertLanded();
	const { chain } = world.chain;
	const lookup = await chain.searchMessage(cid, (await chain.head()).key, CLOSE);
	assert.equal(lookup?.message, cid, 'it was not displaced');
});

for (const { what, stuck = 1, partitions = 2, provenAt = OPEN, readsPool = (): boolean => true } of [
	{ what: 'in a pool that is read in every other epoch only', readsPool: (at: number) => at % 2 === 0 },
	{ what: 'in a pool that cannot be read any more near the close', readsPool: (at: number) => at < CLOSE - 10 },
	{ what: 'one for each partition', stuck: 4, partitions: 4 },
	{ what: 'with proofs that come four epochs before the close', stuck: 2, provenAt: CLOSE - 4 },
]) {
	test(`stuck external messages cause no miss: ${what}`, async (t) => {
		const world = await SubmitWorld.start(t, { partitions, submitters: 2 });
		await world.leaveStuck(stuck);
		while (world.height < AFTER) {
			if (world.height === provenAt) await world.prove();
			await world.mine({ readsPool: readsPool(world.height) });
			await world.pass(30);
		}
		world.assertLanded('each partition lands', stuck);
	});
}

test('proofs replace only underpriced external messages', async (t) => {
	const world = await SubmitWorld.start(t, { partitions: 3 });
	await world.leaveStuck(1);
	const others = [await world.sendAlongside(attoFil(90_000_000n)), await world.sendAlongside(attoFil(90_000_000n))];
	await world.prove();
	await world.reach(AFTER);
	world.assertLanded('each partition lands', 1);
	const { chain } = world.chain;
	for (const cid of others) {
		assert.equal((await chain.searchMessage(cid, (await chain.head()).key, CLOSE))?.message, cid);
	}
});

test('a landed message is not pushed again or reported as refused', async (t) => {
	const world = await SubmitWorld.start(t, { submitters: 2 });
	await world.prove();
	while (world.count('push') === 0) await world.reach(world.height + 1);
	await world.mine({ nulls: 1 });
	await world.pass(30);
	await world.reach(AFTER);
	world.assertLanded();
	assert.deepEqual([world.count('push'), world.count('submission-refused')], [1, 0]);
});

for (const { every, outbids } of [
	{ every: 4, outbids: true },
	{ every: 2, outbids: false },
]) {
	const what = outbids ? 'too slow for its last message pays more' : 'fast enough is left at its premium';
	test(`a queue that is ${what}, and lands whole`, async (t) => {
		const world = await SubmitWorld.start(t, { partitions: 20 });
		await world.prove();
		while (world.height < AFTER) {
			await world.crowd(2, world.height % every === 0);
			await world.reach(world.height + 1);
		}
		world.assertLanded();
		assert.equal(world.count('replace', 'outbid') > 0, outbids);
	});
}

test('outbid messages land even when the mpool is unreadable', async (t) => {
	const world = await SubmitWorld.start(t, { partitions: 2, at: CLOSE - 20 });
	await world.prove();
	while (world.height < AFTER) {
		await world.crowd(4);
		await world.mine({ readsPool: world.height < CLOSE - 17 });
		await world.pass(30);
	}
	world.assertLanded();
});

test('a message dropped from the mpool three epochs before the close is pushed again in time', async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 3 });
	await world.prove();
	await world.pass(30);
	const { pool } = world.chain.devnet.node;
	const [lost, ...others] = pool.pending(world.chain.sender);
	assert.ok(lost !== undefined && others.length === 0);
	pool.drop(lost.cid);
	await world.reach(AFTER);
	world.assertLanded();
});

for (const before of [3, 4, 5]) {
	test(`a proof that comes ${before} epochs before the close lands although others pay three times as much`, async (t) => {
		const world = await SubmitWorld.start(t, { at: CLOSE - before - 1 });
		while (world.height < AFTER) {
			await world.crowd(3);
			await world.mine();
			if (world.height === CLOSE - before) await world.prove();
			await world.pass(30);
		}
		world.assertLanded();
	});
}

test('a nonce just used by an external message is skipped even when the mpool is unreadable', async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 5 });
	await world.sendAlongside();
	await world.mine({ readsPool: false });
	await world.prove();
	while (world.height < AFTER) {
		await world.pass(30);
		await world.mine({ readsPool: false });
	}
	world.assertLanded();
	assert.equal(world.count('sign'), 1);
});

test('nothing is signed that cannot land before the close', async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 1 });
	await world.prove();
	await world.reach(AFTER);
	assert.equal(world.count('sign'), 0);
});

test('a message in the last tipset before the close is shown as done', async (t) => {
	const world = await SubmitWorld.start(t, { at: CLOSE - 2 });
	await world.prove();
	await world.reach(CLOSE + 10);
	world.assertLanded();
	const [node] = world.nodes;
	assert.ok(node);
	const shown = view(node.core.state, node.core.now).items[0]?.submission;
	assert.deepEqual([shown?.includedAt, shown?.phase], [CLOSE, 'done']);
});

for (const seed of [1, 2, 3, 4, 5, 6]) {
	test(`reorgs, null rounds, lost messages, restarts and external messages cause no miss: seed ${seed}`, async (t) => {
		const random = new Random(seed);
		const world = await SubmitWorld.start(t, { partitions: random.between(1, 5), submitters: random.between(1, 3) });
		const { node } = world.chain.devnet;
		const provenAt = Array.from({ length: world.partitions }, () => random.between(OPEN + 1, CLOSE - 12));
		while (world.height < AFTER) {
			const { height } = world;
			// A later reorg could revert a message that landed in time.
			if (height <= CLOSE - 6 && random.chance(40)) {
				const depth = random.between(1, 4);
				await node.reorg(depth, depth);
			}
			for (const { cid, signed } of node.pool.pending(world.chain.sender)) {
				// The mesh never pushes an external message again.
				if (signed.message.method !== 0 && random.chance(100)) node.pool.drop(cid);
			}
			if (random.chance(20)) world.restart(random.pick(world.nodes));
			await world.mine({ nulls: random.chance(60) ? random.between(1, 2) : 0 });
			await world.pass(random.between(1, 29));
			if (random.chance(600)) await world.sendAlongside();
			const proven = provenAt.flatMap((at, partition) => (at > height && at <= world.height ? [partition] : []));
			if (proven.length > 0) await world.prove(...proven);
			await world.pass(10);
		}
		world.assertLanded(`seed ${seed}`);
	});
}

for (const seed of [1, 2, 3, 4, 5, 6]) {
	test(`late proofs land in full blocks despite external messages and an unreadable mpool: seed ${seed}`, async (t) => {
		const random = new Random(seed);
		const world = await SubmitWorld.start(t, { partitions: 5, at: CLOSE - 12 });
		const provenAt = Array.from({ length: world.partitions }, () => random.between(CLOSE - 8, CLOSE - 3));
		while (world.height < AFTER) {
			const { node, faucet } = world.chain.devnet;
			const isCrowded = node.pool.pending(faucet).length > 0;
			if (!isCrowded && random.chance(700)) await world.crowd(random.between(1, 6), random.chance(300));
			await world.mine({ readsPool: random.chance(500) });
			await world.pass(10);
			if (random.chance(200)) await world.sendAlongside();
			const proven = provenAt.flatMap((at, partition) => (at === world.height ? [partition] : []));
			if (proven.length > 0) await world.prove(...proven);
			await world.pass(20);
		}
		// An external message that never lands may waste one of ours.
		world.assertLanded(`seed ${seed}`, 1);
	});
}

test('if every gas estimate times out after a lost disk, the proof lands at the first try', async (t) => {
	const world = await SubmitWorld.start(t, { due: 2_349, partitionSectors: 2_349, expiryDays: 300, at: CLOSE - 14 });
	t.mock.method(world.chain.chain, 'estimateGas', () => Promise.reject(new PosterError('chain-timeout', 'no answer')));
	world.lost = Bitfield.ofBounds([0, 1_000]);
	await world.prove();
	await world.reach(AFTER);
	world.assertLanded();
	const included = world.decisions.filter(({ name }) => name === 'included');
	assert.equal(world.count('sign'), 1);
	assert.ok(included[0].facts['gasUsed'] > 9e8);
});

test('a submitter reads the price of full blocks from the head, where the estimate does not show it', async (t) => {
	const world = await SubmitWorld.start(t);
	t.mock.method(world.chain.chain, 'marketPremium', () => Promise.resolve(200_000n));
	await world.prove();
	while (world.height < OPEN + 12) {
		await world.crowd(10_000);
		await world.reach(world.height + 1);
	}
	assert.equal(world.count('included'), 1);
});
