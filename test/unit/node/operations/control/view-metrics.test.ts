import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { View } from '../../../../../src/core/api.ts';
import { actorId } from '../../../../../src/domain/ids.ts';
import { createMetrics } from '../../../../../src/io/observe/metrics.ts';
import { openPosts, ViewMetrics } from '../../../../../src/node/operations/control/view-metrics.ts';
import { holder, item, result, submission, view, viewOf } from '../../../../support/views.ts';

const whole = { p50Ms: 100, p95Ms: 2_500, p99Ms: 3_000, proofs: 9 };
const proofTimes = [{ slot: 'cpu-0', proof: 'window 2KiB', device: 'cpu', engine: null, whole, phases: {} }];
const facts = { chain: 'lost', storeStalledMs: 1_500, proofTimes, sectors: 12 } as const;

async function scrape(...views: readonly View[]): Promise<readonly string[]> {
	const metrics = createMetrics();
	const seen = new ViewMetrics(metrics, (miner) => miner === item().miner);
	for (const one of views) seen.update(viewOf(one)(openPosts), facts, 4);
	return (await metrics.text()).split('\n').filter((line) => line.startsWith('poster_'));
}

test('gauges count due partitions by phase and show the time left for unproven ones', async () => {
	const lines = await scrape(
		view([
			item({ epochsLeft: 40, holders: [holder()] }),
			item({ epochsLeft: 20 }),
			item({ epochsLeft: 5, result }),
			item({ epochsLeft: 4, result, submission: submission('done') }),
			item({ epochsLeft: 3, posted: true }),
			item({ epochsLeft: -1 }),
			item({ epochsLeft: 1, kind: 'dry' }),
		]),
	);
	for (const line of [
		'poster_partitions{phase="gather"} 1',
		'poster_partitions{phase="open"} 1',
		'poster_partitions{phase="proven"} 1',
		'poster_partitions{phase="done"} 1',
		'poster_partitions{phase="posted"} 1',
		'poster_unproven_left_seconds 600',
		'poster_slots{state="idle"} 1',
		'poster_slots{state="out"} 0',
		'poster_proof_usual_seconds{slot="cpu-0",proof="window 2KiB",percentile="95"} 2.5',
		'poster_members 1',
		'poster_roster_version 4',
		'poster_chain_following 0',
		'poster_sectors_held 12',
		'poster_store_stalled_seconds 1.5',
	]) {
		assert.ok(lines.includes(line), `${line} is not among\n${lines.join('\n')}`);
	}
	assert.ok(!lines.some((line) => /missed/.test(line)), 'a closed deadline is not due any more');
});

test('a label that disappears drops to 0', async () => {
	const alarm = { code: 'infeasible', subject: 'capacity', facts: {} } as const;
	const lines = await scrape(view([item()], { alarms: [alarm] }), view([]));
	assert.ok(lines.includes('poster_partitions{phase="open"} 0'), lines.join('\n'));
	assert.ok(lines.includes('poster_alarms{code="infeasible"} 0'));
	assert.ok(lines.includes('poster_unproven_left_seconds +Inf'));
});

test('a proof counts down to its close until the chain shows it, on nodes that follow its miner', async () => {
	const left = async (changes: Parameters<typeof item>[0]) =>
		(await scrape(view([item({ epochsLeft: 5, result, ...changes })])))
			.find((line) => line.startsWith('poster_unposted_left_seconds'))
			?.split(' ')[1];
	assert.equal(await left({ result: null }), '150');
	assert.equal(await left({}), '150');
	assert.equal(await left({ submission: submission('pending') }), '150');
	assert.equal(await left({ posted: true }), '+Inf');
	assert.equal(await left({ miner: actorId(9) }), '+Inf');
});

test('each miner has its own series, which reset when nothing is due', async () => {
	const due = view([item({ epochsLeft: 20 }), item({ miner: actorId(2000) }), item({ miner: actorId(2000) })]);
	const ofMiners = (lines) => lines.filter((line) => line.startsWith('poster_miner_'));
	assert.deepEqual(ofMiners(await scrape(due)), [
		'poster_miner_partitions{miner="f01000",phase="open"} 1',
		'poster_miner_partitions{miner="f02000",phase="open"} 2',
		'poster_miner_unposted_left_seconds{miner="f01000"} 600',
		'poster_miner_unposted_left_seconds{miner="f02000"} +Inf',
	]);
	assert.deepEqual(
		ofMiners(await scrape(due, view([]))).map((line) => line.split(' ')[1]),
		['0', '0', '+Inf', '+Inf'],
	);
});
