/** Probes, lease expiry and split detection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect, EffectOf } from '../../../../src/core/api.ts';
import { leaseTimeoutMs, peerOf } from '../../../../src/core/membership/index.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../support/claim-bench.ts';
import { idleRecord } from '../../../support/core.ts';

const probes = (effects: readonly Effect[]): readonly EffectOf<'probe'>[] =>
	effects.flatMap((effect) => (effect.type === 'probe' ? [effect] : []));

/** A partition leased by p, which is the only silent peer. */
function heldBySilent(): ClaimBench {
	const bench = new ClaimBench({ others: 1 });
	bench.beacon('p', [leaseOf(itemOf(0))]);
	bench.announce(itemOf(0));
	return bench;
}

/** Advances time without records from the provers, and returns the effects. */
function silence(bench: ClaimBench, ms: number): readonly Effect[] {
	const effects: Effect[] = [];
	for (let i = 0; i < ms / limits.tickMs; i++) {
		bench.now += limits.tickMs;
		effects.push(...bench.give({ type: 'tick' }));
	}
	return effects;
}

test('silence alone does not expire a lease: a holder that answers the probe keeps it', () => {
	const bench = heldBySilent();
	const before = silence(bench, limits.leaseMs - limits.probeMs - limits.tickMs);
	assert.deepEqual(probes(before), []);
	assert.deepEqual(
		probes(silence(bench, 2 * limits.tickMs)).map(({ peer }) => peer),
		[bench.id('p')],
	);
	// Nothing is decided while the probe is in flight.
	assert.deepEqual(decided(silence(bench, 5_000), 'takeover'), []);
	const alive = [...bench.give({ type: 'probed', peer: bench.id('p'), alive: true }), ...silence(bench, 9_000)];
	assert.deepEqual(decided(alive, 'takeover'), []);
	assert.equal(probes(silence(bench, 3_000)).length, 1, 'it is probed again when it stays silent');
});

test('a holder that fails all probes is presumed dead, and the next in rank takes over', () => {
	const bench = heldBySilent();
	silence(bench, limits.leaseMs);
	const effects = [...bench.give({ type: 'probed', peer: bench.id('p'), alive: false }), ...silence(bench, 3_000)];
	assert.equal(decided(effects, 'presume-dead')[0]?.reason, 'silent');
	assert.equal(decided(effects, 'takeover').length, 1);
});

test("a record that arrives during a probe outweighs the probe's failure", () => {
	const bench = heldBySilent();
	assert.equal(probes(silence(bench, limits.leaseMs - limits.probeMs + limits.tickMs)).length, 1);
	bench.now += 100;
	bench.beacon('p', [leaseOf(itemOf(0))]);
	bench.now += 200;
	const effects = [...bench.give({ type: 'probed', peer: bench.id('p'), alive: false }), ...silence(bench, 3_000)];
	assert.deepEqual(decided(effects, 'presume-dead'), []);
	assert.deepEqual(decided(effects, 'takeover'), []);
});

test('a connection reset triggers a probe and is reported to peers, which probe too', () => {
	const bench = heldBySilent();
	const seen = bench.give({ type: 'disconnected', peer: bench.id('p'), cause: 'reset' });
	assert.equal(probes([...seen, ...silence(bench, limits.tickMs)]).length, 1);
	assert.ok(bench.state.heartbeat.own?.envelope.body.suspects.includes(bench.id('p')));
	const other = heldBySilent();
	silence(other, 2_000);
	const told = other.receive('a', { kind: 'rec', body: idleRecord({ suspects: [other.id('p')] }) }, 165);
	assert.equal(probes([...told, ...silence(other, limits.tickMs)]).length, 1);
	assert.deepEqual(decided(told, 'takeover'), []);
	const closed = heldBySilent();
	const effects = closed.give({ type: 'disconnected', peer: closed.id('p'), cause: 'closed' });
	assert.deepEqual(probes([...effects, ...silence(closed, limits.tickMs)]), []);
});

test('when many peers go silent together, it counts as a split and their leases stay live', () => {
	for (const [cause, vanished] of [
		['silence', true],
		['reset', false],
	] as const) {
		const bench = new ClaimBench({ others: 8, slots: 4 });
		const items = [0, 1, 2, 3].map((partition) => itemOf(partition));
		const lost = bench.others.slice(0, 4);
		for (const [i, name] of lost.entries()) bench.beacon(name, [leaseOf(items[i] as (typeof items)[0])]);
		for (const item of items) bench.announce(item);
		if (cause === 'reset') {
			for (const name of lost) bench.give({ type: 'disconnected', peer: bench.id(name), cause });
		}
		const effects = [...silence(bench, limits.leaseMs)];
		for (const name of lost) effects.push(...bench.give({ type: 'probed', peer: bench.id(name), alive: false }));
		for (let i = 0; i < 10; i++) {
			for (const name of bench.others.slice(4)) bench.beacon(name);
			effects.push(...silence(bench, 1_000));
		}
		// The first two failures look like individual deaths.
		const taken = decided(effects, 'takeover').length + decided(effects, 'claim').length;
		assert.equal(taken <= 2, vanished, `${cause}: ${taken} taken over`);
	}
});

test('a silent holder triggers probes of idle peers, so that a split is detected early', () => {
	const bench = new ClaimBench({ others: 8, slots: 4 });
	const items = [itemOf(0), itemOf(1)] as const;
	const [first = '', second = '', ...rest] = bench.others;
	const idle = rest.slice(0, 2);
	bench.beacon(first, [leaseOf(items[0])]);
	for (const item of items) bench.announce(item);
	const passing = (ms: number): readonly Effect[] => {
		for (const name of rest.slice(2)) bench.beacon(name);
		return silence(bench, ms);
	};
	const found = (name: string): readonly Effect[] => bench.give({ type: 'probed', peer: bench.id(name), alive: false });
	bench.now += limits.renewMs;
	bench.beacon(second, [leaseOf(items[1])]);
	passing(limits.leaseMs - limits.renewMs);
	const asked = [...found(first), ...passing(limits.tickMs)];
	const names = probes(asked).map(({ peer }) => peer);
	for (const name of idle) assert.ok(names.includes(bench.id(name)), `${name} is asked`);
	for (const name of idle) found(name);
	const later = [...passing(limits.renewMs), ...found(second), ...passing(limits.renewMs), ...passing(limits.renewMs)];
	assert.equal(decided(later, 'presume-dead').length, 1);
	assert.deepEqual(
		decided(later, 'takeover').filter(({ work }) => work === items[1].id),
		[],
	);
});

test('a relayed record is dated by its age at the relay', () => {
	const bench = heldBySilent();
	silence(bench, 9_000);
	const body = idleRecord({ leases: [leaseOf(itemOf(0), { permille: 10 })] });
	const envelope = {
		network: 'corenet',
		from: bench.id('p'),
		incarnation: 1,
		sequence: 500,
		epoch: 165 as never,
		body,
	};
	const relay = { relay: bench.id('a'), ageMs: 8_000, raw: new Uint8Array(1) };
	bench.give({ type: 'statement', envelope: { ...envelope, kind: 'rec' }, ...relay });
	assert.equal(probes(silence(bench, limits.leaseMs - limits.probeMs - 8_000 + limits.tickMs)).length, 1);
});

test('late local ticks lengthen the timeouts for peers', () => {
	const bench = heldBySilent();
	const peer = peerOf(bench.state, bench.id('p'));
	const before = leaseTimeoutMs(bench.state, peer);
	for (let i = 0; i < 4; i++) {
		bench.now += 3_000;
		bench.give({ type: 'tick' });
	}
	assert.equal(leaseTimeoutMs(bench.state, peer), before * 3);
});

test('a member whose leases keep expiring without a result is given less time', () => {
	const bench = heldBySilent();
	for (let i = 0; i < 3; i++) {
		silence(bench, limits.leaseMs);
		bench.give({ type: 'probed', peer: bench.id('p'), alive: false });
		bench.beacon('p', [leaseOf(itemOf(0))]);
	}
	assert.equal(probes(silence(bench, 4_500)).length, 1);
});
