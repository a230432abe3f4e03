import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Announcement } from '../../../../src/codec/mesh/announcement.ts';
import { decodePayload, encodePayload } from '../../../../src/codec/mesh/envelope.ts';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import { ANNOUNCEMENT_SPAN_EPOCHS } from '../../../../src/core/deadlines/announcements.ts';
import { isCancelled, LONE_ANNOUNCER_EPOCHS } from '../../../../src/core/deadlines/quorum.ts';
import { FIRST_SYNC_MS } from '../../../../src/core/membership/identity.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { deadlineIndex, epoch, type Hex32, hex32, partitionIndex } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import type { Challenge, DuePartition } from '../../../../src/domain/work.ts';
import { itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, published } from '../../../support/core.ts';
import { fc } from '../../../support/seeded.ts';
import { showView } from '../events.ts';

const challengeOf = (change: Partial<Challenge> = {}): Challenge => ({ ...DUE_CHALLENGE, ...change });
const dueOf = (partition: number, root: Hex32 = hex32('33'.repeat(32))): DuePartition => ({
	partition: partitionIndex(partition),
	sectorCount: 10,
	sectorRoot: root,
});
const page = (challenge: Challenge, first = 0, count: number = limits.announcementItems): Announcement => ({
	challenge,
	items: Array.from({ length: count }, (_, i) => dueOf(first + i)),
});
const show = (bench: CoreBench, challenge: Challenge, due = [dueOf(0)]) =>
	showView(bench, 165, [{ challenge, due, posted: null }]);

/** Announces two false challenges of 16 pages each: 8,192 partitions. */
function flood(bench: CoreBench, liar: string): void {
	for (let i = 0; i < 2; i++) {
		const challenge = challengeOf({ deadline: deadlineIndex(10 + i), randomness: hex32(`${i}0`.repeat(32)) });
		for (let at = 0; at < 16; at++) {
			bench.receive(liar, { kind: 'ann', body: page(challenge, at * limits.announcementItems) }, 165);
		}
	}
}

test('an announcer cannot exceed its quota, and partitions from the local view are always added', () => {
	const bench = new CoreBench({ self: ['chain'], liar: ['chain'] });
	bench.give({ type: 'head', epoch: epoch(165) });
	flood(bench, 'liar');
	assert.equal(bench.state.partitions.size, limits.announcerWorks);
	assert.ok((bench.state.ignored.get('announcer-quota') ?? 0) > 0);
	show(bench, challengeOf());
	const item = workItem('corenet', challengeOf(), dueOf(0));
	assert.equal(bench.state.partitions.get(item.id)?.localView, 'agrees');
});

test('in a full table, the local view evicts partitions known only from peers', () => {
	const bench = new CoreBench({ self: ['chain'], a: ['chain'], b: ['chain'], c: ['chain'], d: ['chain'] });
	bench.give({ type: 'head', epoch: epoch(165) });
	for (const [i, name] of ['a', 'b', 'c', 'd'].entries()) {
		const challenge = challengeOf({ randomness: hex32(`${i}1`.repeat(32)), deadline: deadlineIndex(20 + i) });
		for (let at = 0; at < 16; at++) {
			bench.receive(name, { kind: 'ann', body: page(challenge, at * limits.announcementItems) }, 165);
		}
	}
	assert.equal(bench.state.partitions.size, limits.works);
	show(bench, challengeOf());
	const item = workItem('corenet', challengeOf(), dueOf(0));
	assert.equal(bench.state.partitions.get(item.id)?.localView, 'agrees');
	assert.equal(bench.state.partitions.size, limits.works);
});

test('a challenge with an excessive window is ignored', () => {
	const bench = new CoreBench({ self: ['prover'], liar: ['chain'] });
	const endless = challengeOf({ close: epoch(160 + ANNOUNCEMENT_SPAN_EPOCHS + 1) });
	bench.receive('liar', { kind: 'ann', body: page(endless, 0, 1) }, 165);
	assert.equal(bench.state.partitions.size, 0);
	assert.equal(bench.state.ignored.get('announcement-not-timely'), 1);
});

test('announcements and tombstones are ignored outside their time window', async () => {
	const near = (at: number) => fc.integer({ min: at - 3, max: at + 3 });
	const drawn = fc.record({
		open: fc.integer({ min: 1_000, max: 3_000 }),
		span: fc.oneof(fc.integer({ min: 21, max: 200 }), near(ANNOUNCEMENT_SPAN_EPOCHS)),
		ahead: fc.oneof(near(limits.announcementAheadEpochs), near(0), fc.integer({ min: -2_000, max: 500 })),
		late: fc.option(near(limits.announcementGraceEpochs)),
		kind: fc.constantFrom('ann', 'tomb'),
		// A dry run's window starts at its open, however old its challenge is.
		dryAge: fc.option(fc.oneof(fc.constant(0), near(2_880))),
	});
	await fc.assert(
		fc.property(drawn, ({ open, span, ahead, late, kind, dryAge }) => {
			const begin = { challenge: epoch(open), open: epoch(open + 20), close: epoch(open + span) };
			const dry = { kind: 'dry', open: epoch(open), challenge: epoch(open - (dryAge ?? 0)) } as const;
			const challenge = challengeOf({ ...begin, ...(dryAge !== null && dry) });
			const now = late === null ? open - ahead : open + span + late;
			const bench = new CoreBench({ self: ['prover'], honest: ['chain'], liar: ['chain'] });
			bench.give({ type: 'head', epoch: epoch(now) });
			const { id } = workItem('corenet', challenge, dueOf(0));
			const isTimely =
				span <= ANNOUNCEMENT_SPAN_EPOCHS &&
				open <= now + limits.announcementAheadEpochs &&
				now <= open + span + limits.announcementGraceEpochs;
			if (kind === 'tomb') bench.receive('liar', { kind, body: { challenge, reason: 'reorg', works: [id] } }, now);
			else bench.receive('liar', { kind: 'ann', body: page(challenge, 0, 1) }, now);
			const refused = [...bench.state.ignored.keys()].filter((reason) => reason.endsWith('-not-timely'));
			assert.deepEqual(refused, isTimely ? [] : [`${kind === 'tomb' ? 'tombstone' : 'announcement'}-not-timely`]);
			assert.equal(bench.state.partitions.has(id), isTimely && kind === 'ann');
		}),
	);
});

test('partitions announced only by a removed member are deleted from memory and the store', () => {
	const bench = new CoreBench({ self: ['prover'], honest: ['chain'], liar: ['chain'] });
	bench.receive('liar', { kind: 'ann', body: page(challengeOf({ deadline: deadlineIndex(9) }), 0, 4) }, 165);
	bench.receive('honest', { kind: 'ann', body: page(challengeOf(), 0, 2) }, 165);
	bench.receive('liar', { kind: 'ann', body: page(challengeOf(), 0, 2) }, 165);
	assert.equal(bench.state.partitions.size, 6);
	const roster = bench.rosterOf({ self: ['prover'], honest: ['chain'] }, 2);
	bench.give({ type: 'roster', roster, hash: hex32('44'.repeat(32)) });
	assert.equal(bench.state.partitions.size, 2);
	assert.deepEqual(
		[...bench.state.partitions.values()].map(({ announcers }) => announcers.keys()),
		[[bench.id('honest')], [bench.id('honest')]],
	);
	assert.equal([...bench.disk.keys()].filter((key) => key.startsWith('a/')).length, 1);
});

test("a reverted fork undoes tombstones: each announcer's latest statement wins, in any order", () => {
	const item = workItem('corenet', challengeOf(), dueOf(0));
	const ann = { kind: 'ann', body: page(challengeOf(), 0, 1) } as const;
	const tomb = { kind: 'tomb', body: { challenge: challengeOf(), reason: 'reorg', works: [item.id] } } as const;
	const orders = [
		[0, 1, 2],
		[0, 2, 1],
		[2, 0, 1],
	];
	for (const order of orders) {
		const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'] });
		for (const name of ['a', 'b']) {
			for (const sequence of order) bench.receiveAs(name, sequence === 1 ? tomb : ann, 165, sequence);
		}
		const work = bench.state.partitions.get(item.id);
		assert.ok(work !== undefined && !isCancelled(bench.state, work), `in the order ${order.join()}`);
		const kept = [...(bench.state.announcements.statements.get(item.key)?.values() ?? [])];
		assert.ok(
			kept.filter(({ envelope }) => envelope.kind === 'ann').every(({ envelope }) => envelope.sequence === 2),
			'the newest is what others are served',
		);
	}
});

test('two members cannot cancel a partition that two others support, and the others announce it', () => {
	const item = workItem('corenet', challengeOf(), dueOf(0));
	const ann = { kind: 'ann', body: page(challengeOf(), 0, 1) } as const;
	const tomb = { kind: 'tomb', body: { challenge: challengeOf(), reason: 'reorg', works: [item.id] } } as const;
	const chain = ['chain'] as const;
	const prover = new CoreBench({ self: ['prover'], a: chain, b: chain, c: chain, d: chain });
	const isOff = (): boolean => {
		const work = prover.state.partitions.get(item.id);
		return work !== undefined && isCancelled(prover.state, work);
	};
	for (const name of ['a', 'b', 'c', 'd']) prover.receive(name, ann, 165);
	for (const name of ['a', 'b']) prover.receive(name, tomb, 165);
	assert.equal(isOff(), false);
	prover.receive('c', tomb, 165);
	assert.equal(isOff(), true, 'a reorg took it away, and one has not seen it yet');

	const honest = new CoreBench({ self: chain, a: chain, b: chain });
	for (const said of [ann, tomb]) for (const name of ['a', 'b']) honest.receive(name, said, 165);
	honest.give({ type: 'head', epoch: epoch(165) });
	const effects = [...show(honest, challengeOf())];
	for (let i = 0; i < 5; i++) effects.push(...honest.second());
	assert.equal(published(effects, 'ann').length, 1);
});

test('a tombstone that arrives before its announcement applies, even after a restart', () => {
	const works = [0, 1].map((partition) => workItem('corenet', challengeOf(), dueOf(partition)).id);
	const tomb = { kind: 'tomb', body: { challenge: challengeOf(), reason: 'reorg', works: [...works].sort() } } as const;
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'] });
	bench.receive('a', { kind: 'ann', body: page(challengeOf(), 0, 1) }, 165);
	bench.receive('a', tomb, 165);
	bench.receive('b', { kind: 'ann', body: page(challengeOf(), 0, 2) }, 165);
	const taken = () => works.map((id) => bench.state.partitions.get(id)?.tombstones.keys());
	assert.deepEqual(taken(), [[bench.id('a')], [bench.id('a')]]);
	bench.restart();
	assert.deepEqual(taken(), [[bench.id('a')], [bench.id('a')]]);
});

test('a retracted partition is announced again when it returns to the local view', () => {
	const bench = new CoreBench({ self: ['chain'], other: ['prover'] });
	const there = challengeOf();
	const here = challengeOf({ randomness: hex32('6c'.repeat(31).concat('1c')) });
	bench.give({ type: 'head', epoch: epoch(165) });
	const told = [there, here, there].map((challenge) => {
		const effects = [...show(bench, challenge), ...bench.second()];
		return [published(effects, 'ann').length, published(effects, 'tomb').length];
	});
	assert.deepEqual(told, [
		[1, 0],
		[1, 1],
		[1, 1],
	]);
	const work = bench.state.partitions.get(workItem('corenet', there, dueOf(0)).id);
	assert.equal(work?.tombstones.size, 0);
});

test('a reorg retracts all partitions of a deadline in a statement that peers can decode', () => {
	const bench = new CoreBench({ self: ['chain'], other: ['prover'] });
	const due = Array.from({ length: 8 }, (_, index) => dueOf(index));
	bench.give({ type: 'head', epoch: epoch(165) });
	const effects = [challengeOf(), challengeOf({ randomness: hex32('1c'.repeat(32)) })].flatMap((challenge) => [
		...show(bench, challenge, due),
		...bench.second(),
	]);
	const [tomb] = published(effects, 'tomb');
	assert.equal(decodePayload(encodePayload(tomb)).body.works.length, due.length);
});

test('a single announcer is accepted after a wait, even if the other chain node keeps reporting lower epochs', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], liar: ['chain'] });
	while (bench.now < FIRST_SYNC_MS) bench.second();
	const record = { kind: 'rec', body: idleRecord({ chain: true }) } as const;
	const item = itemOf(1);
	const { partition, sectorCount, sectorRoot } = item;
	bench.receive('a', record, 165);
	const body = { challenge: DUE_CHALLENGE, items: [{ partition, sectorCount, sectorRoot }] };
	bench.receive('a', { kind: 'ann', body }, 165);
	bench.give({ type: 'manifest-held', root: sectorRoot, sectors: Bitfield.of([0, 1, 2, 3]) });
	const since = bench.now;
	while (!bench.state.jobs.has(item.id) && bench.now - since < 300_000) {
		if (bench.now % 15_000 === 0) {
			bench.receive('a', record, 165 + Math.floor((bench.now - since) / 30_000));
			bench.receive('liar', record, 150 - (Math.floor(bench.now / 15_000) % 2));
		}
		bench.second();
	}
	const waited = bench.now - since;
	assert.ok(waited >= LONE_ANNOUNCER_EPOCHS * 30_000 && waited < 90_000, `after ${waited} ms`);
});
