import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workItem } from '../../src/codec/mesh/work-id.ts';
import type { ChainView, Event, EventOf } from '../../src/core/api.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { actorId } from '../../src/domain/ids.ts';
import type { WorkItem } from '../../src/domain/work.ts';
import { CHAIN_MINERS_AT_ONCE, ChainFollower } from '../../src/node/proving/chain/follower.ts';
import { checkMessage } from '../../src/node/proving/chain/message-check.ts';
import { EMPTY_POOL } from '../../src/node/proving/chain/view-reader.ts';
import { startChain } from '../support/chain-bench.ts';
import { BENCH_MINER, FIRST_OPEN, MINER, SHORT_POLICY } from '../support/devnet-bench.ts';
import { tagProof } from '../support/fakes/tag-verifier.ts';
import { until } from '../support/until.ts';

const NETWORK = 'bench';
const OTHER = actorId(1999);

async function setup(t: { after(run: () => Promise<void>): void }) {
	const bench = await startChain(BENCH_MINER, { policy: SHORT_POLICY });
	const { ports, devnet, chain, sender, book } = bench;
	const events: Event[] = [];
	const enqueue = (event: Event): void => void events.push(event);
	const miners = [{ miner: MINER, sender }];
	const follower = new ChainFollower(
		{ ...ports, chain: bench.following },
		{
			views: bench.newReader(enqueue),
			miners: () => miners,
			readsPool: true,
			whyNoneServes: () => bench.chain.whyNoneServes,
			enqueue,
		},
	);
	const submitter = bench.newSubmitter(enqueue);
	t.after(async () => {
		await follower.stop();
		await bench.close();
	});
	const last = <T extends Event['type']>(type: T): EventOf<T> | undefined =>
		events.findLast((event): event is EventOf<T> => event.type === type);
	const viewAt = async (height: number): Promise<ChainView> => {
		while (devnet.node.chain.head.height < height) await devnet.node.mine();
		await until(`a view at ${height}`, () => last('chain-view')?.view.epoch === height);
		return last('chain-view')?.view as ChainView;
	};
	/** The view of a freshly started process. */
	const freshView = async (): Promise<ChainView> =>
		bench
			.newReader(enqueue)
			.read({ miner: MINER, sender, head: await chain.head(), pool: Promise.resolve(EMPTY_POOL) });
	const { verifier } = ports;
	return { devnet, follower, submitter, sender, verifier, enqueue, book, events, last, viewAt, freshView, miners };
}

type Bench = Awaited<ReturnType<typeof setup>>;

async function proofOf({ book }: Bench, work: WorkItem, skipped: Bitfield): Promise<Uint8Array> {
	const sectors = (await book.require(work.sectorRoot)).filter(({ number }) => !skipped.has(number));
	return tagProof({ ...work, sectors });
}

/** Prepares, signs, pushes and mines the message of one partition. */
async function post(bench: Bench, work: WorkItem, skipped: Bitfield): Promise<EventOf<'searched'>> {
	const { submitter, sender, last, devnet } = bench;
	const proof = await proofOf(bench, work, skipped);
	await submitter.prepare({ type: 'prepare', work, proof, skipped, readsPool: true });
	const prepared = last('prepared');
	assert.ok(prepared, JSON.stringify(last('prepare-failed')));
	assert.equal(prepared.randomness, work.randomness);
	assert.equal(prepared.posted, false);
	const { commitEpoch, commitRandomness, gas } = prepared;
	const { deadline, partition, proofType } = work;
	const params = { deadline, partition, skipped, proofType, proof, commitEpoch, commitRandomness };
	await submitter.sign({
		type: 'sign',
		work: work.id,
		miner: work.miner,
		sender,
		call: { kind: 'submit-post', params },
		nonce: 0,
		gas,
	});
	const submission = last('signed')?.submission;
	assert.ok(submission, JSON.stringify(last('sign-failed')));
	await submitter.push({ type: 'push', cid: submission.cid, signed: submission.signed });
	assert.deepEqual(last('pushed'), { type: 'pushed', cid: submission.cid, code: null });
	await submitter.search({ type: 'search', cid: submission.cid, work, message: submission.signed.message });
	assert.equal(last('searched')?.lookup, null, 'a pending message is on no chain');
	await devnet.node.mine();
	await devnet.node.mine();
	await submitter.search({ type: 'search', cid: submission.cid, work, message: submission.signed.message });
	return last('searched') as EventOf<'searched'>;
}

test('a view lists due partitions from the challenge epoch, after their manifests are stored', async (t) => {
	const { follower, viewAt, events } = await setup(t);
	follower.start(assert.ifError);
	assert.deepEqual(
		(await viewAt(FIRST_OPEN - 5)).challenges.flatMap(({ due }) => due),
		[],
	);
	const view = await viewAt(FIRST_OPEN - 4);
	const [challenge] = view.challenges.filter(({ due }) => due.length > 0);
	assert.ok(challenge);
	assert.equal(challenge.challenge.deadline, 0);
	assert.equal(challenge.posted, null, 'the deadline is not open: PostSubmissions belongs to another one');
	assert.deepEqual(
		challenge.due.map(({ partition, sectorCount }) => [partition, sectorCount]),
		[
			[0, 2],
			[1, 2],
		],
	);
	const heldAt = (root: string): number =>
		events.findIndex((event) => event.type === 'manifest-held' && event.root === root);
	const viewedAt = events.findIndex((event) => event.type === 'chain-view' && event.view === view);
	for (const { sectorRoot } of challenge.due) {
		assert.ok(heldAt(sectorRoot) >= 0 && heldAt(sectorRoot) < viewedAt, sectorRoot);
	}
	assert.equal(challenge.challenge.randomness.length, 64);
	assert.ok(Number.parseInt(challenge.challenge.randomness.slice(62), 16) < 0x40, 'byte 31 is masked');
});

test('a posted partition keeps its job after a skip faults a sector, even across a restart', async (t) => {
	const bench = await setup(t);
	bench.follower.start(assert.ifError);
	const open = await bench.viewAt(FIRST_OPEN);
	const challenge = open.challenges[0];
	assert.ok(challenge?.due[0]);
	assert.deepEqual(challenge.posted, Bitfield.empty);
	const work = workItem(NETWORK, challenge.challenge, challenge.due[0]);
	const searched = await post(bench, work, Bitfield.of([1]));
	assert.equal(searched.lookup?.exitCode, 0);
	assert.equal(searched.posted, true);
	const after = await bench.viewAt(FIRST_OPEN + 3);
	assert.deepEqual(after.challenges[0]?.due, challenge.due);
	assert.deepEqual([...(after.challenges[0]?.posted ?? [])], [0]);
	assert.equal(after.sender.nonce, 1);

	const restarted = await bench.freshView();
	assert.deepEqual(restarted.challenges[0]?.due, challenge.due, 'a node that starts after the skip sees the same item');
	assert.deepEqual([...(restarted.challenges[0]?.posted ?? [])], [0]);
});

test("prepare reports the actor's error text and detects a posted partition", async (t) => {
	const bench = await setup(t);
	bench.follower.start(assert.ifError);
	const open = await bench.viewAt(FIRST_OPEN);
	const challenge = open.challenges[0];
	assert.ok(challenge?.due[0] && challenge.due[1]);
	const work = workItem(NETWORK, challenge.challenge, challenge.due[1]);
	const all = await bench.book.require(work.sectorRoot);
	const skipped = Bitfield.of(all.map(({ number }) => number));
	const proof = new Uint8Array(192);
	await bench.submitter.prepare({ type: 'prepare', work, proof, skipped, readsPool: true });
	const refused = bench.last('prepare-failed');
	assert.equal(refused?.refused, true);
	assert.match(refused?.detail ?? '', /no active sectors/);

	const first = workItem(NETWORK, challenge.challenge, challenge.due[0]);
	await post(bench, first, Bitfield.empty);
	await bench.submitter.prepare({
		type: 'prepare',
		work: first,
		proof,
		skipped: Bitfield.empty,
		readsPool: true,
	});
	assert.equal(bench.last('prepared')?.posted, true);
});

test('a pending message appears in the view and in the prepare result', async (t) => {
	const bench = await setup(t);
	bench.follower.start(assert.ifError);
	const open = await bench.viewAt(FIRST_OPEN);
	const challenge = open.challenges[0];
	assert.ok(challenge?.due[0]);
	const work = workItem(NETWORK, challenge.challenge, challenge.due[0]);
	const { submitter, sender, last, devnet } = bench;
	const proof = await proofOf(bench, work, Bitfield.empty);
	await submitter.prepare({ type: 'prepare', work, proof, skipped: Bitfield.empty, readsPool: true });
	const { commitEpoch, commitRandomness, gas } = last('prepared') as EventOf<'prepared'>;
	const { deadline, partition, proofType } = work;
	const params = { deadline, partition, skipped: Bitfield.empty, proofType, proof, commitEpoch, commitRandomness };
	// The nonce gap keeps the message in the mpool.
	await submitter.sign({
		type: 'sign',
		work: work.id,
		miner: MINER,
		sender,
		call: { kind: 'submit-post', params },
		nonce: 1,
		gas,
	});
	const submission = last('signed')?.submission;
	assert.ok(submission);
	await submitter.push({ type: 'push', cid: submission.cid, signed: submission.signed });
	const view = await bench.viewAt(devnet.node.chain.head.height + 1);
	assert.deepEqual(
		view.sender.pool?.map(({ cid, call }) => [cid, call?.kind]),
		[[submission.cid, 'submit-post']],
	);
	await submitter.prepare({ type: 'prepare', work, proof, skipped: Bitfield.empty, readsPool: true });
	assert.deepEqual(last('prepared')?.pool, view.sender.pool);
	await checkMessage(
		bench.verifier,
		{ type: 'check-message', cid: submission.cid, signed: submission.signed },
		bench.enqueue,
	);
	assert.equal(last('message-checked')?.verdict, 'good');
	const forged = { ...submission.signed, message: { ...submission.signed.message, nonce: 7 } };
	await checkMessage(bench.verifier, { type: 'check-message', cid: submission.cid, signed: forged }, bench.enqueue);
	assert.equal(last('message-checked')?.verdict, 'bad');
});

test('an unreadable miner does not affect the others', async (t) => {
	const bench = await setup(t);
	const sender = bench.miners[0]?.sender ?? '';
	for (let i = 0; i <= CHAIN_MINERS_AT_ONCE; i++) bench.miners.unshift({ miner: actorId(OTHER + i), sender });
	bench.follower.start(assert.ifError);
	const view = await bench.viewAt(FIRST_OPEN);
	assert.equal(view.miner, MINER);
	assert.equal(
		bench.events.some((event) => event.type === 'chain-lost'),
		false,
	);
});

test('the core is notified when the full node is lost', async (t) => {
	const bench = await setup(t);
	bench.follower.start(assert.ifError);
	await bench.viewAt(FIRST_OPEN - 5);
	const { devnet, follower } = bench;
	assert.equal(follower.status, 'following');
	await devnet.close();
	await until('it is told', () => bench.last('chain-lost') !== undefined);
	assert.equal(follower.status, 'lost');
});
