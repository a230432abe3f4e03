/** A deadline fills the prover's time, and a mount with 400 of each partition's 1,000 sectors is gone at its start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MINER, OTHER_MINER } from '../../../../support/core.ts';
import { ProverWorld, SECTORS, type WorldOptions } from '../../../../support/prover-world.ts';

const SECOND = 1 / 30;

function play(options: Partial<WorldOptions>): ProverWorld {
	const miners = [{ miner: MINER, due: { 160: 4 }, near: 600 }];
	const world = new ProverWorld({ miners, far: () => 100, proofMs: 510_000, ...options });
	assert.deepEqual(world.missed(), []);
	return world;
}

const { starts } = play({ mount: () => 'gone' });
const firstEnd = starts[0] + 510 * SECOND;

for (const [when, back] of Object.entries({
	'while the next job waits for the slot': firstEnd - 8,
	'seconds before the slot is free': firstEnd - 3 * SECOND,
})) {
	test(`only the running proof skips the sectors of a mount that returns ${when}`, () => {
		const world = play({ mount: (at) => (at < back ? 'gone' : null) });
		assert.deepEqual(world.leftOut().filter(Boolean), [400]);
	});
}

test('sectors that take most of a proof time to read are read while the slot is busy', () => {
	const world = play({ far: () => 1_000, mount: (at) => (at < firstEnd - 15 ? 'gone' : null) });
	assert.deepEqual(world.leftOut().filter(Boolean), [400]);
});

test('refused sectors are read again before a waiting job skips them', () => {
	const miners = [{ miner: MINER, due: { 160: 4 }, near: SECTORS }];
	assert.deepEqual(play({ miners, refusesUntil: 172 }).leftOut().filter(Boolean), [100]);
});

test('a later deadline does not take the slot while a job asks for the last time', () => {
	const miners = [
		{ miner: MINER, due: { 160: 2 }, near: SECTORS },
		{ miner: OTHER_MINER, due: { 164: 1 }, near: 0 },
	];
	const world = new ProverWorld({ miners, far: () => 0, refusesUntil: 240, proofMs: 190_000 });
	world.runTo(178);
	assert.deepEqual(world.leftOut(), [100, 100, undefined]);
});

const inTurns = (at: number, seconds: number): boolean => Math.floor(at / SECOND / seconds) % 2 === 0;

for (const [what, holder] of Object.entries<Partial<WorldOptions>>({
	'hangs when it is asked again': { mount: (at) => (at < 209 ? 'gone' : 'hung') },
	'delivers a few sectors whenever its mount returns': {
		far: () => 1_000,
		mount: (at) => (inTurns(at, 3) ? 'gone' : null),
	},
	'breaks its stream after each sector': {
		far: () => 1_000,
		breaks: true,
		mount: (at) => (inTurns(at, 60) ? 'gone' : null),
	},
	'keeps reconnecting': { far: (at) => (at % 2 === 0 ? null : 100), mount: () => 'gone' },
})) {
	test(`a holder that ${what} costs none of 8 partitions`, () => {
		play({ miners: [{ miner: MINER, due: { 160: 8 }, near: 600 }], proofMs: 90_000, from: 206, ...holder });
	});
}
