import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isNeighbour } from '../../../../src/core/membership/index.ts';
import { CoreReader } from '../../../../src/core/reader.ts';
import { CoreBench, idleRecord, published } from '../../../support/core.ts';

const OTHERS = Array.from({ length: 33 }, (_, index) => `s${index}`);
const ADDRESSES = { kind: 'ext', body: { key: 'addresses/', expires: 100_000, data: Uint8Array.of(0x80) } } as const;

/** A storage node among 33 others, which have all started two minutes ago. */
function largeMesh() {
	const bench = new CoreBench(Object.fromEntries(['self', ...OTHERS].map((name) => [name, ['storage']])));
	const beat = (name: string, ...suspects: string[]) =>
		bench.receive(name, { kind: 'rec', body: idleRecord({ suspects: suspects.map((one) => bench.id(one)) }) }, 0);
	const seconds = (count: number) => Array.from({ length: count }, () => bench.second()).flat();
	for (const name of OTHERS) beat(name);
	for (const name of OTHERS) bench.receive(name, ADDRESSES, 0);
	seconds(120);
	const down = () =>
		new CoreReader(bench.state, () => bench.now).members().flatMap(({ name, isUp }) => (isUp ? [] : name));
	/** Lets time pass, and fails every probe. */
	const unanswered = (count: number) => {
		for (const { type, peer } of seconds(count))
			if (type === 'probe') bench.give({ type: 'probed', peer, alive: false });
	};
	return { bench, beat, seconds, down, unanswered };
}

test('a storage node sends fewer heartbeats', () => {
	assert.ok(published(largeMesh().seconds(140), 'rec').length <= 2);
});

test('quiet members stay up between their heartbeats, but not for ever', () => {
	const { seconds, down } = largeMesh();
	assert.deepEqual(down(), []);
	seconds(300);
	assert.deepEqual(down(), OTHERS);
});

test("a quiet member runs no rules for a prover's slots, or for a connection that a request opens and closes", () => {
	const { bench, seconds } = largeMesh();
	const peer = OTHERS.map((name) => bench.id(name)).find((id) => !isNeighbour(bench.state, id));
	const runsRules = (event: () => unknown): boolean => {
		seconds(2);
		const before = bench.state.decidedAt;
		event();
		seconds(1);
		return bench.state.decidedAt !== before;
	};
	const connect = () => bench.give({ type: 'connected', peer });
	const close = (cause) => () => bench.give({ type: 'disconnected', peer, cause });
	const takeSlot = () => bench.receive('s1', { kind: 'rec', body: idleRecord({ slots: 9, idle: 8 }) }, 0);
	bench.give({ type: 'connected', peer: OTHERS.map((name) => bench.id(name)).find((id) => id !== peer) });
	assert.deepEqual([takeSlot, connect, close('closed'), close('reset')].map(runsRules), [false, false, false, true]);
});

test('a suspect answers at once, and is then not probed', () => {
	const { beat, seconds, down, unanswered } = largeMesh();
	assert.equal(published([...beat('s1', 'self', 's2'), ...seconds(1)], 'rec').length, 1);
	beat('s2');
	unanswered(20);
	assert.deepEqual(down(), []);
});

test('a node that finds a lost member repeats its heartbeat, because gossip starts after the connection', () => {
	const { bench, seconds } = largeMesh();
	seconds(300);
	bench.give({ type: 'connected', peer: bench.id('s0') });
	seconds(1);
	assert.ok(published(seconds(2), 'rec').length > 0);
});

test('a roll call finds a member that nobody has named, and one whose last heartbeat arrived late', () => {
	const { beat, down, unanswered } = largeMesh();
	beat('s2', 's0');
	beat('s0');
	unanswered(10);
	for (const name of OTHERS.slice(2)) beat(name);
	unanswered(35);
	assert.deepEqual(down(), ['s0', 's1']);
});

test('an overloaded node starts one exchange for all the statements that precede its late tick', () => {
	const { bench, beat, seconds } = largeMesh();
	bench.give({ type: 'connected', peer: bench.id('s1') });
	seconds(1);
	bench.now += 20_000;
	const effects = OTHERS.flatMap((name) => beat(name));
	assert.equal(effects.filter(({ type }) => type === 'sync').length, 1);
});

/** Each tick comes two seconds late. */
function overloaded(bench: CoreBench, seconds: number, beforeTick = () => []) {
	return Array.from({ length: seconds / 2 }, () => {
		bench.now += 2_000;
		return [...beforeTick(), ...bench.give({ type: 'tick' })];
	}).flat();
}

test('an overloaded storage node sends no more than its usual heartbeats, however often it is suspected', () => {
	const { bench, beat } = largeMesh();
	overloaded(bench, 20);
	const accusers = [...OTHERS];
	const effects = overloaded(bench, 60, () => beat(accusers.pop(), 'self'));
	assert.equal(published(effects, 'rec').length, 2);
});

test('an overloaded storage node still reports a lost peer, but not one that is back', () => {
	const { bench, beat } = largeMesh();
	overloaded(bench, 40);
	beat('s9', 'self');
	for (const name of ['s1', 's2']) bench.give({ type: 'disconnected', peer: bench.id(name), cause: 'reset' });
	bench.give({ type: 'connected', peer: bench.id('s2') });
	const [next] = published(overloaded(bench, 30), 'rec');
	assert.deepEqual(next.body.suspects, [bench.id('s1')]);
});
