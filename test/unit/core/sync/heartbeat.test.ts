import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePayload, encodePayload } from '../../../../src/codec/mesh/envelope.ts';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import { view } from '../../../../src/core/poster.ts';
import { HEADS_LONG } from '../../../../src/core/runtime/epoch-clock.ts';
import { currentEpoch, longEpochMs } from '../../../../src/core/runtime/index.ts';
import { buildRecord, RECORD_HAVES_BYTES } from '../../../../src/core/sync/heartbeat.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { epoch, hex32, partitionIndex, workIdOf } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { challengeKeyOf } from '../../../../src/domain/work.ts';
import {
	CoreBench,
	DUE_CHALLENGE as challenge,
	MINER,
	published,
	idleRecord as record,
} from '../../../support/core.ts';
import { fc } from '../../../support/seeded.ts';

const due = { partition: partitionIndex(0), sectorCount: 4, sectorRoot: hex32('33'.repeat(32)) };
const item = workItem('corenet', challenge, due);
const TOP = 2 ** 32 - 1;

test('taking over a lease with the maximum term still gives a valid record', () => {
	const bench = new CoreBench({ self: ['prover', 'storage'], liar: ['prover'], a: ['chain'], b: ['chain'] });
	for (let i = 0; i < 6; i++) bench.second();
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'ann', body: { challenge, items: [due] } }, 165);
	bench.give({ type: 'holdings', miner: MINER, sectors: Bitfield.of([1]) });
	bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors: Bitfield.of([1]) });
	const lease = { work: item.id, backup: false, phase: 'prove', permille: 0, workSeconds: 0, replaces: null } as const;
	bench.receive('liar', { kind: 'rec', body: record({ leases: [{ ...lease, term: TOP }] }) }, 165);
	bench.second();
	bench.receive('liar', { kind: 'rec', body: record() }, 165);
	const records = Array.from({ length: 20 }, () => published(bench.second(), 'rec')).flat();
	const leases = records.flatMap((envelope) => {
		const read = decodePayload(encodePayload(envelope));
		return read.kind === 'rec' ? read.body.leases : [];
	});
	assert.ok(leases.length > 0, 'it was claimed');
});

test('the newest record wins, and replaying an older one is not a sign of life', async () => {
	await fc.assert(
		fc.property(fc.array(fc.nat({ max: 9 }), { minLength: 1, maxLength: 20 }), (sequences) => {
			const bench = new CoreBench({ self: ['prover'], other: ['prover'] });
			let newest = -1;
			let aliveAt = 0;
			for (const sequence of sequences) {
				bench.now += 1_000;
				bench.receiveAs('other', { kind: 'rec', body: record({ slots: sequence }) }, 1, sequence);
				if (sequence > newest) aliveAt = bench.now;
				newest = Math.max(newest, sequence);
				const peer = bench.state.peers.get(bench.id('other'));
				assert.equal(peer?.record?.envelope.sequence, newest);
				assert.equal(peer.record.envelope.body.slots, newest);
				assert.equal(peer.recordAt, aliveAt);
			}
		}),
	);
});

test('two rosters with one version raise an alarm on every node', () => {
	const bench = new CoreBench({ self: ['prover'], other: ['prover'] });
	const effects = bench.receive('other', { kind: 'rec', body: record({ rosterHash: hex32('99'.repeat(32)) }) }, 1);
	assert.deepEqual(
		effects.flatMap((effect) => (effect.type === 'alarm' ? [effect.alarm.code] : [])),
		['roster-conflict'],
	);
	const other = new CoreBench({ self: ['prover'], other: ['prover'] });
	const newer = record({ rosterVersion: 2, rosterHash: hex32('99'.repeat(32)) });
	assert.ok(other.receive('other', { kind: 'rec', body: newer }, 1).every(({ type }) => type !== 'alarm'));
});

test('the idle count stays non-negative when busy slots go out of service', () => {
	const bench = new CoreBench({ self: ['prover'], other: ['prover'] });
	bench.state.slots.busy.set('slot0', item.id);
	bench.give({ type: 'slots', slots: [] });
	const told = [...bench.second(), ...bench.second()];
	const [envelope] = published(told, 'rec').slice(-1);
	assert.ok(envelope?.kind === 'rec' && envelope.body.idle === 0);
	decodePayload(encodePayload(envelope));
});

test('every set of partitions of a deadline fits a record', () => {
	const worst = Bitfield.of(Array.from({ length: 1500 }, (_, i) => (i >> 1) * 4 + (i & 1)));
	const random = Bitfield.of(
		Array.from({ length: 3000 }, (_, i) => i).filter((i) => (i * 2654435761) % 2 ** 32 < 2 ** 31),
	);
	for (const partitions of [worst, random]) {
		const envelope = { network: 'n', from: item.id as never, incarnation: 1, sequence: 1, epoch: epoch(1) };
		const body = record({ have: [{ key: item.key, partitions }] });
		const bytes = encodePayload({ ...envelope, from: new CoreBench({ a: [] }).id('a'), kind: 'rec', body });
		const read = decodePayload(bytes);
		assert.ok(read.kind === 'rec' && read.body.have[0]?.partitions.equals(partitions));
	}
});

test("a node without a full node learns the epoch duration from eight epochs of one chain node's records", () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'] });
	Object.assign(bench.state.clock, { fixedMs: null, guessMs: 30_000 });
	const lengths = [];
	for (let at = 100; at <= 109; at++) {
		bench.receive('a', { kind: 'rec', body: record({ chain: true }) }, at);
		lengths.push(longEpochMs(bench.state.clock));
		for (let i = 0; i < 4; i++) bench.second();
	}
	assert.deepEqual(lengths, [...Array<number>(8).fill(30_000), 4_000, 4_000]);
});

test('dead or relayed chain nodes do not prevent learning the epoch duration', () => {
	for (const relayed of [false, true]) {
		const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'], c: ['chain'] });
		Object.assign(bench.state.clock, { fixedMs: null, guessMs: 30_000 });
		const said = { kind: 'rec', body: record({ chain: true }) } as const;
		for (let at = 100; at < 140; at++) {
			bench.receive('a', said, at);
			for (const name of ['b', 'c']) {
				if (relayed) bench.receiveBy('a', name, said, at);
				else if (at === 100) bench.receive(name, said, at);
			}
			for (let i = 0; i < 4; i++) bench.second();
		}
		assert.equal(longEpochMs(bench.state.clock), 4_000);
	}
});

test('a node publishes no estimates until all its proof types are measured', () => {
	const bench = new CoreBench({ self: ['prover'] }, { proofTypes: [13, 10] });
	const told = (): readonly number[] => buildRecord(bench.state).estimates.map(({ proofType }) => proofType);
	bench.give({ type: 'measured', proofType: 13, sectors: 2, ms: 1_000 });
	assert.deepEqual(told(), []);
	bench.give({ type: 'measured', proofType: 10, sectors: 2, ms: 1_000 });
	assert.deepEqual(new Set(told()), new Set([13, 10]));
});

test('after a failed measurement, a node publishes the estimates that it has', () => {
	const bench = new CoreBench({ self: ['prover'] }, { proofTypes: [13, 10] });
	bench.give({ type: 'measured', proofType: 13, sectors: 2, ms: 1_000 });
	bench.give({ type: 'slot-state', slot: 'slot0', state: 'failing' });
	bench.give({ type: 'slot-state', slot: 'slot0', state: 'healthy' });
	assert.partialDeepStrictEqual(buildRecord(bench.state).estimates, [{ proofType: 13, p95Ms: 1_000 }]);
});

test('a record shows neither a reserve slot nor its times, so no release leaves work to it', () => {
	const bench = new CoreBench({ self: ['prover'] }, { proofTypes: [13], slots: ['gpu', 'cpu'], reserveSlots: ['cpu'] });
	const timed = (slot, ms) =>
		bench.give({ type: 'slot-time', slot, estimate: { proofType: 13, device: slot, p50Ms: ms, p95Ms: ms, p99Ms: ms } });
	const told = () => {
		const { slots, idle, estimates } = buildRecord(bench.state);
		return [slots, idle, estimates.map(({ device }) => device)];
	};
	timed('gpu', 1_000);
	timed('cpu', 9_000);
	assert.deepEqual(told(), [1, 1, ['gpu']]);
	bench.give({ type: 'slots', slots: ['cpu'] });
	assert.deepEqual(told(), [0, 0, ['gpu']]);
});

test('old statements do not affect the epoch duration', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], liar: ['storage'] });
	Object.assign(bench.state.clock, { fixedMs: null, guessMs: 30_000 });
	for (const at of [0, 8, 40]) bench.receiveBy('liar', 'a', { kind: 'rec', body: record({ chain: true }) }, at);
	// A pulled announcement may have been stored for a long time.
	bench.receive('a', { kind: 'ann', body: { challenge, items: [due] } }, 60);
	bench.receive('a', { kind: 'rec', body: record({ chain: true }) }, 100);
	assert.equal(longEpochMs(bench.state.clock), 30_000);
	assert.equal(currentEpoch(bench.state.clock, bench.now), 100);
	for (let i = 0; i < 32; i++) bench.second();
	bench.receive('a', { kind: 'rec', body: record({ chain: true }) }, 108);
	assert.equal(longEpochMs(bench.state.clock), 4_000);
});

test('a relayed statement or one from a previous run does not move the epoch back', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], c: ['chain', 'storage'], q: ['storage'] });
	const hold = { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of([1]) } } as const;
	const NOW = 300;
	bench.receive('a', { kind: 'rec', body: record({ chain: true }) }, NOW);
	bench.receiveBy('q', 'c', hold, NOW - 120);
	assert.equal(currentEpoch(bench.state.clock, bench.now), NOW);
	// The node is back, but its full node is not.
	const from = bench.id('c');
	const said = { network: 'corenet', from, sequence: 0 };
	const back = { ...said, incarnation: 2, epoch: epoch(-1), kind: 'rec', body: record() } as const;
	const kept = { ...said, incarnation: 1, epoch: epoch(NOW - 60), ...hold } as const;
	const raw = new Uint8Array(1);
	for (const envelope of [back, kept]) bench.give({ type: 'statement', envelope, raw, relay: from, ageMs: 0 });
	assert.equal(currentEpoch(bench.state.clock, bench.now), NOW);
	// Its reports count again once it has a head. The lower of two epochs wins.
	const envelope = { ...back, sequence: 1, epoch: epoch(NOW - 1), body: record({ chain: true }) };
	bench.give({ type: 'statement', envelope, raw, relay: from, ageMs: 0 });
	assert.equal(currentEpoch(bench.state.clock, bench.now), NOW - 1);
});

test("a chain node's next record corrects a false epoch, and a node without a head does not count", () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], liar: ['chain'] });
	const tell = (name: string, at: number, chain = true): number => {
		bench.receive(name, { kind: 'rec', body: record({ chain }) }, at);
		return currentEpoch(bench.state.clock, bench.now);
	};
	tell('liar', 600);
	assert.equal(tell('a', 100), 100);
	assert.equal(tell('a', 600, false), 100, 'its full node stands still');
	assert.equal(tell('a', 600), 600);
	assert.equal(tell('a', 101), 101);
});

test("a relay cannot move the epoch by overstating a record's age", () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], liar: ['storage'] });
	const said = { network: 'corenet', from: bench.id('a'), incarnation: 1, sequence: 1 };
	const envelope = { ...said, epoch: epoch(165), kind: 'rec', body: record({ chain: true }) } as const;
	const relayed = { type: 'statement', envelope, raw: new Uint8Array(1), relay: bench.id('liar') } as const;
	bench.give({ ...relayed, ageMs: 1e12 });
	assert.equal(currentEpoch(bench.state.clock, bench.now), -1);
	bench.receiveAs('a', { kind: 'rec', body: record({ chain: true }) }, 165, 2);
	assert.equal(currentEpoch(bench.state.clock, bench.now), 165);
});

test("this node's record is served with its age", () => {
	const bench = new CoreBench({ self: ['chain'], a: ['prover'] });
	for (let i = 0; i < 3; i++) bench.second();
	const pull = { roster: false, records: [bench.id('self')], holdings: null, challenges: [], extensions: [] };
	const [answer] = bench.give({ type: 'pull-asked', request: 1, peer: bench.id('a'), pull });
	assert.ok(answer?.type === 'answer-pull');
	assert.deepEqual(
		answer.statements.map(({ ageMs }) => ageMs),
		[bench.now - bench.state.heartbeat.sentAt],
	);
	assert.ok(bench.now > bench.state.heartbeat.sentAt);
});

test('one fast chain node cannot change the epoch duration, even if it reports first', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'], liar: ['chain'] });
	Object.assign(bench.state.clock, { fixedMs: null, guessMs: 30_000 });
	let lie = 1_000;
	for (let at = 100; at < 300; at++) {
		for (const name of ['a', 'b']) bench.receive(name, { kind: 'rec', body: record({ chain: true }) }, at);
		for (let i = 0; i < 4; i++) {
			lie += 20;
			bench.receive('liar', { kind: 'rec', body: record({ chain: true }) }, lie);
		}
		assert.equal(longEpochMs(bench.state.clock), at < 108 ? 30_000 : 4_000);
		for (let i = 0; i < 4; i++) bench.second();
	}
	assert.ok(bench.state.clock.intervals.length <= HEADS_LONG);
});

test('a record with many large deadlines fits one message by listing the latest closes', () => {
	const bench = new CoreBench({ self: ['prover'] });
	const keys = 48;
	// The costliest set of 3,000 partitions: every second pair.
	const partitions = Array.from({ length: 1_500 }, (_, i) => (i >> 1) * 4 + (i & 1));
	for (let i = 0; i < keys; i++) {
		const key = challengeKeyOf(i.toString(16).padStart(32, '0'));
		for (const partition of partitions) {
			const id = `${key}/${partition}` as never;
			bench.state.partitions.set(id, { item: { id, key, partition, close: 1_000 + i } } as never);
			bench.state.results.set(id, { best: {} } as never);
		}
	}
	const body = buildRecord(bench.state);
	const told = body.have.map(({ key }) => Number.parseInt(key, 16));
	assert.ok(told.length > 30, `${told.length} of them`);
	assert.deepEqual(
		told,
		told.map((_, i) => keys - told.length + i),
	);
	const head = { network: 'n', from: bench.id('self'), incarnation: 1, sequence: 1, epoch: epoch(1) };
	const bytes = encodePayload({ ...head, kind: 'rec', body }).length;
	assert.ok(bytes <= RECORD_HAVES_BYTES + 1_024, `${bytes} bytes`);
	assert.ok(RECORD_HAVES_BYTES + 20 * 1_024 < limits.gossipBytes);
});

test("the view shows a peer's most recent release", () => {
	const bench = new CoreBench({ self: ['prover'], p: ['prover'] });
	const first = { work: workIdOf('11'.repeat(32)), reason: 'failed' as const };
	const second = { work: workIdOf('22'.repeat(32)), reason: 'lost' as const };
	const shown = (): unknown =>
		view(bench.state, bench.now).peers.find(({ node }) => node === bench.id('p'))?.lastRelease;
	for (const ended of [[first], [first, second], [first, second]]) {
		bench.receive('p', { kind: 'rec', body: record({ ended }) }, 165);
	}
	assert.equal(shown(), 'lost');
});
