import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { BAN_FORGET_MS, Membership } from '../../../../../src/io/libp2p/connections/membership.ts';
import { MAX_STRIKES, PeerQuotas, STRIKE_FORGIVE_MS } from '../../../../../src/io/libp2p/limits/peer-quotas.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';

const a = nodeId('a');
const b = nodeId('b');

function atTime() {
	const clock = new ManualClock();
	const membership = new Membership(clock, memoryMetrics());
	membership.replace([a, b]);
	return { membership, quotas: new PeerQuotas(clock, membership), clock };
}

test('a ban expires, and is dropped when the member is removed', () => {
	const { membership, clock } = atTime();
	assert.equal(membership.refusal(a), undefined);
	membership.ban(a, 'garbage');
	assert.equal(membership.refusal(a), 'banned');
	assert.equal(membership.refusal(b), undefined);
	clock.advance(limits.banMs - 1);
	assert.deepEqual(membership.bans(), [{ peer: a, reason: 'garbage', leftMs: 1, times: 1 }]);
	clock.advance(1);
	assert.equal(membership.refusal(a), undefined);
	assert.deepEqual(membership.bans(), []);
	membership.ban(a, 'garbage');
	membership.replace([]);
	assert.equal(membership.refusal(a), 'not-member');
	membership.replace([a]);
	assert.equal(membership.refusal(a), undefined);
});

test('consecutive bans double up to a limit, and the length resets after a quiet period', () => {
	const { membership, clock } = atTime();
	for (const expected of [limits.banMs, 2 * limits.banMs, 4 * limits.banMs]) {
		assert.equal(membership.ban(a, 'garbage'), expected);
		clock.advance(expected);
	}
	for (let more = 0; more < 10; more += 1) clock.advance(membership.ban(a, 'garbage'));
	assert.equal(membership.ban(a, 'garbage'), limits.banMostMs);
	clock.advance(limits.banMostMs + BAN_FORGET_MS);
	assert.equal(membership.ban(a, 'garbage'), limits.banMs);
});

test('lifting a ban also clears its history', () => {
	const { membership } = atTime();
	assert.equal(membership.pardon(a), false);
	membership.ban(a, 'garbage');
	assert.equal(membership.pardon(a), true);
	assert.equal(membership.refusal(a), undefined);
	assert.equal(membership.ban(a, 'garbage'), limits.banMs);
});

test('a few strikes are forgiven, and more with time', () => {
	const { quotas, clock } = atTime();
	for (let strike = 0; strike < MAX_STRIKES; strike += 1) assert.equal(quotas.strike(a), false);
	assert.equal(quotas.strike(a), true);
	assert.equal(quotas.strike(b), false);
	clock.advance(STRIKE_FORGIVE_MS);
	assert.equal(quotas.strike(a), false);
	assert.equal(quotas.strike(a), true);
});

test('quotas are per member and reset when the member is added again', () => {
	const { membership, quotas, clock } = atTime();
	const { burst, perSecond } = limits.quotas.streams;
	assert.equal(quotas.take(a, 'streams', burst), true);
	assert.equal(quotas.take(a, 'streams', 1), false);
	assert.equal(quotas.take(a, 'connections', 1), true);
	assert.equal(quotas.take(b, 'streams', burst), true);
	clock.advance(1000);
	assert.equal(quotas.take(a, 'streams', perSecond), true);
	assert.equal(quotas.take(a, 'streams', 1), false);
	membership.replace([b]);
	membership.replace([a, b]);
	assert.equal(quotas.take(a, 'streams', 1), false, 'not by leaving for a moment');
});
