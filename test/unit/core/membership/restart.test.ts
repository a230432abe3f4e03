import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Effect } from '../../../../src/core/api.ts';
import { createState, step } from '../../../../src/core/poster.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { ClaimBench, itemOf } from '../../../support/claim-bench.ts';
import { CoreBench, published } from '../../../support/core.ts';

const LIVES = 25;
const BLOCK_AND_MORE = 1_200;

test('a restarted node never repeats an incarnation and sequence', () => {
	const bench = new CoreBench({ self: ['prover'], a: ['chain'], b: ['chain'] });
	const said = new Set<string>();
	for (let life = 0; life < LIVES; life++) {
		const effects = [...bench.restart()];
		// Each slot change publishes a record. Publish a few, or more than one reserved block.
		const changes = life % 5 === 0 ? BLOCK_AND_MORE : life;
		for (let i = 0; i < changes; i++) {
			bench.now += limits.recordPauseMs;
			effects.push(...bench.give({ type: 'slots', slots: i % 2 === 0 ? [] : ['slot0'] }));
		}
		const records = published(effects, 'rec');
		assert.ok(records.length > changes / 2);
		for (const { incarnation, sequence } of records) {
			const place = `${incarnation}/${sequence}`;
			assert.ok(!said.has(place), `life ${life} said ${place} again`);
			said.add(place);
		}
	}
});

test('a node killed with a lease publishes its release within a second of reconnecting', () => {
	const bench = new ClaimBench();
	bench.announce(itemOf(0));
	for (let i = 0; i < 4; i++) bench.second();
	assert.equal(bench.state.heartbeat.own?.envelope.body.leases.length, 1);
	const state = createState(bench.state.config, bench.disk);
	const told: Effect[] = [];
	const SECOND_MS = 1_000;
	const ALONE_MS = 10_000;
	for (let now = 0; now <= ALONE_MS + SECOND_MS; now += limits.tickMs) {
		const { after } = step(state, { type: 'tick' }, now);
		if (now > ALONE_MS) told.push(...after);
		if (now === ALONE_MS) told.push(...step(state, { type: 'connected', peer: bench.id('a') }, now).after);
	}
	const [record] = published(told, 'rec');
	assert.deepEqual(record?.kind === 'rec' && record.body.leases, []);
});
