/**
 * Tests each quota at its real rate. A peer at the rate is never banned, and one that is 1 % over is banned when its
 * burst runs out. The flood tests in test/integration cover only the bursts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Membership } from '../../../../../src/io/libp2p/connections/membership.ts';
import {
	MAX_STRIKES,
	PeerQuotas,
	type Quota,
	STRIKE_FORGIVE_MS,
} from '../../../../../src/io/libp2p/limits/peer-quotas.ts';
import { Violations } from '../../../../../src/io/libp2p/limits/violations.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { silentLog } from '../../../../support/silent-log.ts';

const member = nodeId('a');
const other = nodeId('b');
const SECOND_MS = 1_000;
const DAY_SECONDS = 86_400;
const quotas = Object.entries(limits.quotas) as [Quota, { readonly perSecond: number; readonly burst: number }][];

function bench() {
	const clock = new ManualClock();
	const metrics = memoryMetrics();
	const membership = new Membership(clock, metrics);
	membership.replace([member, other]);
	const dropped: string[] = [];
	const components = { membership, quotas: new PeerQuotas(clock, membership), metrics, log: silentLog };
	const violations = new Violations(components, (peer) => void dropped.push(peer));
	return { clock, metrics, membership, violations, dropped };
}

for (const [quota, { perSecond, burst }] of quotas) {
	test(`${quota}: a full burst followed by ${perSecond} per second is allowed`, () => {
		const { clock, violations, dropped } = bench();
		assert.ok(violations.spend(member, 'test', quota, burst));
		for (let second = 1; second <= DAY_SECONDS; second++) {
			clock.advance(SECOND_MS);
			assert.ok(violations.spend(member, 'test', quota, perSecond), `after ${second} s`);
		}
		assert.deepEqual(dropped, []);
	});

	test(`${quota}: exceeding ${perSecond} per second or the burst of ${burst} leads to a ban`, () => {
		const more = Math.ceil(perSecond / 100);
		const each = perSecond + more;
		// A full bucket does not refill, so the first step costs its whole amount and each later step costs `more`.
		const covered = 1 + Math.floor((burst - each) / more);
		const { clock, metrics, membership, violations, dropped } = bench();
		for (let act = 1; act <= covered; act++) {
			assert.ok(violations.spend(member, 'test', quota, each), `act ${act} of ${covered}`);
			clock.advance(SECOND_MS);
		}
		assert.deepEqual(dropped, []);
		assert.equal(violations.spend(member, 'test', quota, each), false);
		assert.deepEqual(dropped, [member]);
		assert.deepEqual(membership.bans(), [{ peer: member, reason: `flood-${quota}`, leftMs: limits.banMs, times: 1 }]);
		assert.equal(metrics.total('poster_mesh_bans_total', { reason: `flood-${quota}` }), 1);

		assert.ok(violations.spend(other, 'test', quota, burst), 'it is nobody else who pays');
		assert.equal(violations.spend(other, 'test', quota, 1), false);
		assert.deepEqual(dropped, [member, other]);
	});
}

test('one violation per ten seconds is tolerated, and the ninth above that rate leads to a ban', () => {
	const { clock, violations, dropped } = bench();
	for (let piece = 0; piece < MAX_STRIKES; piece++) violations.garbage(member, 'test', 'unparsable');
	for (let piece = 0; piece < DAY_SECONDS / 10; piece++) {
		clock.advance(STRIKE_FORGIVE_MS);
		violations.garbage(member, 'test', 'unparsable');
	}
	assert.deepEqual(dropped, []);
	// At twice the rate, every second violation uses up a strike.
	const after: number[] = [];
	for (let piece = 1; dropped.length === 0; piece++) {
		clock.advance(STRIKE_FORGIVE_MS / 2);
		violations.garbage(other, 'test', 'unparsable');
		after.push(piece);
	}
	assert.deepEqual(dropped, [other]);
	assert.equal(after.length, 2 * MAX_STRIKES);
});
