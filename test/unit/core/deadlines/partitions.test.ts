import assert from 'node:assert/strict';
import { test } from 'node:test';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { MANIFEST_FETCHES } from '../../../../src/core/deadlines/manifests.ts';
import { addPartition } from '../../../../src/core/deadlines/partitions.ts';
import { LONE_ANNOUNCER_EPOCHS } from '../../../../src/core/deadlines/quorum.ts';
import { RETIRED_PER_SECOND } from '../../../../src/core/deadlines/retention.ts';
import { currentLoad } from '../../../../src/core/leases/index.ts';
import { neededMs } from '../../../../src/core/leases/planning/load.ts';
import { deadlineIndex, epoch, hex32, type NodeId, partitionIndex } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import type { DuePartition } from '../../../../src/domain/work.ts';
import { ClaimBench, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord } from '../../../support/core.ts';
import { of } from '../../../support/submit-bench.ts';
import { fakeManifest, workOf } from '../../../support/work-items.ts';
import { receiveResult, resultOf, showChain } from '../events.ts';

/** The default estimate for a small proof. */
const PROOF_MS = 10_000;

function announcementOf(partition: number) {
	const { sectorCount, sectorRoot } = workOf(fakeManifest(1, 2));
	return { challenge: DUE_CHALLENGE, items: [{ partition, sectorCount, sectorRoot }] };
}

/** More partitions than can be fetched at once, each with a manifest of its own. */
const MANY = Array.from({ length: 2 * MANIFEST_FETCHES }, (_, i) => ({
	partition: partitionIndex(i),
	sectorCount: 2,
	sectorRoot: hex32(String(i).padStart(64, '0')),
}));
const askedFor = (effects: readonly Effect[]): readonly NodeId[] =>
	of(effects, 'fetch-manifest').flatMap(({ from }) => from);
const roots = (effects: readonly Effect[]) => of(effects, 'fetch-manifest').map(({ root }) => root);

test('a manifest is requested first from the peers most likely to have it', () => {
	const provers = Object.fromEntries([...'defgh'].map((name) => [name, ['prover'] as const]));
	const bench = new CoreBench({ a: ['prover'], ...provers, store: ['storage'], other: ['chain'], chain: ['chain'] });
	const peers = [...'defgh', 'store', 'other', 'chain'].map((name) => bench.id(name));
	for (const peer of peers) bench.give({ type: 'connected', peer });
	const body = announcementOf(0);
	const first = askedFor(bench.receive('chain', { kind: 'ann', body }, 165));
	assert.equal(first[0], bench.id('chain'));
	assert.deepEqual(new Set(first.slice(1, 3)), new Set([bench.id('store'), bench.id('other')]));
	assert.equal(first.length, limits.gatherPeers);
});

test('manifest retries rotate through all peers', () => {
	const provers = Object.fromEntries([...'defghijk'].map((name) => [name, ['prover'] as const]));
	const bench = new CoreBench({ a: ['prover'], ...provers, chain: ['chain'] });
	for (const name of [...'defghijk', 'chain']) bench.give({ type: 'connected', peer: bench.id(name) });
	const body = announcementOf(0);
	const [{ sectorRoot: root }] = body.items as [(typeof body.items)[0]];
	const first = askedFor(bench.receive('chain', { kind: 'ann', body }, 165));
	bench.give({ type: 'manifest-failed', root });
	const second = Array.from({ length: 3 }, () => askedFor(bench.second())).flat();
	assert.equal(new Set([...first, ...second]).size, 9);
});

test('partitions that nobody will prove add no load', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'] });
	for (const name of ['a', 'b']) {
		for (const partition of [0, 1]) bench.receive(name, { kind: 'ann', body: announcementOf(partition) }, 165);
	}
	const rounds = (): number =>
		Math.max(...bench.state.partitions.values().map((work) => neededMs(bench.state, work, currentLoad(bench.state)))) /
		PROOF_MS;
	assert.equal(rounds(), 2);
	const [id] = bench.state.partitions.keys();
	const body = { challenge: DUE_CHALLENGE, reason: 'superseded', works: [id] } as const;
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'tomb', body }, 165);
	assert.equal(rounds(), 1);
});

test('manifest requests are bounded, omit closed deadlines and back off', () => {
	const bench = new CoreBench({ a: ['prover'], chain: ['chain'] });
	bench.give({ type: 'connected', peer: bench.id('chain') });
	const { challenge } = announcementOf(0);
	const body = { challenge, items: MANY };
	const open = roots([...bench.receive('chain', { kind: 'ann', body }, 165), ...bench.second()]);
	assert.equal(open.length, MANIFEST_FETCHES);
	const [first] = open;
	assert.ok(first !== undefined);
	const asked = new Map(open.map((root) => [root, 1]));
	let flying = open;
	for (let i = 0; i < 100; i++) {
		const failed = flying.flatMap((root) => bench.give({ type: 'manifest-failed', root }));
		flying = roots([...failed, ...bench.second()]);
		for (const root of flying) asked.set(root, (asked.get(root) ?? 0) + 1);
	}
	assert.equal(asked.size, MANY.length, 'each has its turn');
	assert.ok((asked.get(first) ?? 0) <= 8, `${asked.get(first)} times in 100 seconds`);
	bench.receive('chain', { kind: 'rec', body: idleRecord({ chain: true }) }, challenge.close);
	for (const root of flying) bench.give({ type: 'manifest-failed', root });
	assert.deepEqual(roots(Array.from({ length: 60 }, () => bench.second()).flat()), []);
});

test('manifests of confirmed partitions are fetched before those of unconfirmed ones', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'], liar: ['chain'] });
	bench.give({ type: 'connected', peer: bench.id('a') });
	const { challenge, items } = announcementOf(0);
	const unconfirmed = { challenge: { ...challenge, close: epoch(challenge.close - 1) }, items: MANY };
	const asked = [...bench.receive('liar', { kind: 'ann', body: unconfirmed }, 165), ...bench.second()];
	for (let i = 0; i < 10; i++) bench.second();
	bench.give({ type: 'head', epoch: epoch(165 + LONE_ANNOUNCER_EPOCHS) });
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'ann', body: { challenge, items } }, 167);
	const [first] = roots(asked);
	assert.ok(first !== undefined);
	const next = [...bench.give({ type: 'manifest-failed', root: first }), ...bench.second()];
	assert.deepEqual(roots(next), [items[0]?.sectorRoot]);
});

test("an announcer that floods the table loses its own entries and evicts nobody else's", () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'], liar: ['chain'] });
	const { challenge, items } = announcementOf(0);
	const [due] = items as [DuePartition];
	const said = { incarnation: 1, sequence: 1 };
	for (let i = 0; i < limits.works; i++) {
		const item = workItem(
			'corenet',
			{ ...challenge, deadline: deadlineIndex(9) },
			{ ...due, partition: partitionIndex(i) },
		);
		addPartition(bench.state, item, bench.id('liar'))?.announcers.set(bench.id('liar'), said);
	}
	const known = (): readonly number[] =>
		bench.state.partitions.values().flatMap(({ item: { deadline } }) => (deadline === 9 ? [] : [deadline]));
	const say = (name: string, deadline: number): void => {
		const body = { challenge: { ...challenge, deadline: deadlineIndex(deadline) }, items };
		bench.receive(name, { kind: 'ann', body }, 165);
	};
	say('a', 4);
	say('b', 4);
	say('b', 5);
	say('liar', 6);
	assert.deepEqual(new Set(known()), new Set([4, 5]));
	assert.equal(bench.state.partitions.size, limits.works);
});

test('housekeeping runs even if ticks are late', () => {
	const bench = new CoreBench({ self: ['chain'] });
	bench.receive('self', { kind: 'rec', body: idleRecord() }, 165);
	const { challenge, items } = announcementOf(0);
	bench.give({ type: 'head', epoch: challenge.challenge });
	bench.give({ type: 'dry-run', challenge: { ...challenge, kind: 'dry', nonce: 1 }, due: items });
	assert.equal(bench.state.partitions.size, 1);
	bench.give({ type: 'head', epoch: epoch(challenge.close + limits.announcementGraceEpochs + 1) });
	bench.now = Math.ceil(bench.now / 1_000) * 1_000 + 500;
	for (let i = 0; i < 3; i++, bench.now += 1_000) bench.give({ type: 'tick' });
	assert.equal(bench.state.partitions.size, 0);
});

test('a proven partition is kept even if chain nodes report a much earlier epoch', () => {
	const bench = new ClaimBench({ others: 1 });
	bench.give({ type: 'slots', slots: [] });
	const proven = itemOf(0);
	const open = itemOf(1);
	for (const item of [proven, open]) bench.announce(item);
	receiveResult(bench, 'p', resultOf(proven.id), 165);
	bench.state.clock.latest = bench.state.clock.others = {
		epoch: proven.challenge - limits.announcementAheadEpochs - 5,
		at: bench.now,
	};
	for (let i = 0; i < 3; i++) bench.second();
	assert.deepEqual(bench.state.partitions.keys(), [proven.id]);
	assert.ok(bench.disk.has(`r/${proven.id}`));
});

test('a far-future partition is retired once the epoch is known', () => {
	for (const [early, kept] of [
		[0, 1],
		[1, 0],
	] as const) {
		const bench = new CoreBench({ self: ['prover'], a: ['chain'] });
		const body = announcementOf(0);
		bench.receive('a', { kind: 'ann', body }, -1);
		const record = { kind: 'rec', body: idleRecord({ chain: true }) } as const;
		bench.receive('a', record, body.challenge.challenge - limits.announcementAheadEpochs - early);
		bench.second();
		assert.equal(bench.state.partitions.size, kept, `${early} epochs too early`);
	}
});

test('an expired deadline is retired in batches until it is gone', () => {
	const bench = new CoreBench({ self: ['chain'] });
	const due = Array.from({ length: 3 * RETIRED_PER_SECOND }, (_, i) => announcementOf(i).items[0] as never);
	const { challenge } = announcementOf(0);
	showChain(bench, challenge.challenge, [{ challenge, due, posted: null }]);
	bench.now += 80 * 30_000;
	bench.give({ type: 'head', epoch: epoch(challenge.close + limits.retentionEpochs + 1) });
	const left = [0, 1, 2, 3, 4].map(() => {
		bench.second();
		return bench.state.partitions.size;
	});
	assert.ok(
		left.every((size, i) => (left[i - 1] ?? due.length) - size <= RETIRED_PER_SECOND),
		left.join(),
	);
	assert.equal(left.at(-1), 0);
	assert.ok(![...bench.disk.keys()].some((key) => key.startsWith('a/')));
});

test('one false epoch report does not retire a recent partition', () => {
	const bench = new CoreBench({ self: ['prover'], liar: ['chain'] });
	const { challenge, items } = announcementOf(0);
	bench.receive('liar', { kind: 'ann', body: { challenge, items } }, challenge.open);
	const { size } = bench.state.partitions;
	assert.ok(size > 0);
	const record = { kind: 'rec', body: idleRecord({ chain: true }) } as const;
	bench.receive('liar', record, challenge.close + limits.retentionEpochs + 1);
	for (let i = 0; i < 3; i++) bench.second();
	assert.equal(bench.state.partitions.size, size);
	bench.now += 80 * 30_000;
	bench.receive('liar', record, challenge.close + 2 * limits.retentionEpochs);
	for (let i = 0; i < 3; i++) bench.second();
	assert.equal(bench.state.partitions.size, 0);
});
