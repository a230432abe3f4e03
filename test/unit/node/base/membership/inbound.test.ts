import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Envelope, sealEnvelope } from '../../../../../src/codec/mesh/envelope.ts';
import type { EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { actorId, epoch, monoMs, workIdOf } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { Ed25519Identity } from '../../../../../src/io/identity/ed25519.ts';
import { RELAYED_MESSAGES } from '../../../../../src/io/libp2p/gossip/gossip.ts';
import {
	AUTHOR_STATEMENTS,
	Inbound,
	RELAY_STATEMENTS,
	STATEMENT_RUNS,
} from '../../../../../src/node/base/membership/inbound.ts';
import type { Identity } from '../../../../../src/ports/identity.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';

const author = Ed25519Identity.generate();
const stranger = Ed25519Identity.generate();
const NETWORK = 'testing';

const rosterOf = (...members: readonly Ed25519Identity[]) => ({ peers: members.map(({ id }) => ({ id })) });

function statement(by: Ed25519Identity, change: Partial<Envelope> = {}): Uint8Array {
	const envelope = {
		network: NETWORK,
		from: by.id,
		incarnation: 1,
		sequence: 1,
		epoch: epoch(1),
		kind: 'hold',
		body: { miner: actorId(1000), sectors: Bitfield.of([1, 2]) },
		...change,
	} as Envelope;
	return sealEnvelope(envelope, (bytes) => by.sign(bytes));
}

function setup(roster = rosterOf(author), quarantined = new Set<Uint8Array>(), identity: Identity = author) {
	const events: EventOf<'statement'>[] = [];
	const metrics = memoryMetrics();
	// The clock is frozen, so quotas do not refill.
	const clock = { ...systemClock, now: () => monoMs(0) };
	const inbound = new Inbound(
		{ identity, clock, metrics },
		{ network: NETWORK, quarantined: ({ raw }) => quarantined.has(raw), enqueue: (event) => events.push(event) },
		roster,
	);
	const take = (raw: Uint8Array, relay = author.id) => inbound.take(relay, raw);
	return { inbound, take, events, metrics };
}

test('a signed statement of a member passes', () => {
	const { take, events } = setup();
	assert.equal(take(statement(author)), 'accept');
	assert.equal(events[0]?.envelope.from, author.id);
});

test('a malformed statement is rejected', () => {
	const { take, events } = setup();
	const good = statement(author);
	for (const bytes of [
		new Uint8Array(0),
		Uint8Array.of(0xff),
		good.subarray(0, good.length - 1),
		new Uint8Array(70_000),
	]) {
		assert.equal(take(bytes), 'reject', `${bytes.length} bytes`);
	}
	assert.equal(events.length, 0);
});

test('a changed byte anywhere never passes', () => {
	const { take, events } = setup();
	const good = statement(author);
	for (let at = 0; at < good.length; at++) {
		const bad = Uint8Array.from(good);
		bad[at] = (bad[at] ?? 0) ^ 1;
		assert.notEqual(take(bad), 'accept', `byte ${at}`);
	}
	assert.equal(events.length, 0);
});

test('a statement signed by a different member is rejected', () => {
	const { take } = setup(rosterOf(author, stranger));
	assert.equal(take(statement(stranger, { from: author.id })), 'reject');
});

test('a statement of a non-member is ignored until the roster adds it', () => {
	const { inbound, take } = setup();
	assert.equal(take(statement(stranger)), 'ignore');
	inbound.setRoster(rosterOf(author, stranger));
	assert.equal(take(statement(stranger)), 'accept');
	inbound.setRoster(rosterOf(author));
	assert.equal(take(statement(stranger, { sequence: 2 })), 'ignore');
});

test('a statement of another network is rejected', () => {
	const { take } = setup();
	assert.equal(take(statement(author, { network: 'mainnet' })), 'reject');
});

const { burst } = AUTHOR_STATEMENTS;
/** Some thousand real signatures would take seconds. */
const believing = { id: author.id, sign: () => new Uint8Array(64), verify: () => true };
const quota = () => setup(rosterOf(author, stranger), undefined, believing);

test('an author over its quota is reported as flooding, and others are unaffected', () => {
	const { take, metrics } = quota();
	const raw = statement(author);
	for (let i = 0; i < burst; i++) assert.equal(take(raw), 'accept');
	assert.equal(take(raw), 'flood');
	assert.equal(metrics.total('poster_statements_refused_total', { reason: 'quota' }), 1);
	assert.equal(take(statement(stranger)), 'accept');
});

test("replayed statements neither get another peer banned nor use the author's direct quota", () => {
	const { take } = quota();
	const raw = statement(author);
	const relays = RELAY_STATEMENTS.burst;
	for (let i = 0; i < relays; i++) assert.equal(take(raw, stranger.id), i < burst ? 'accept' : 'ignore');
	assert.equal(take(raw, stranger.id), 'flood');
	assert.equal(take(raw), 'accept');
	assert.equal(take(statement(stranger)), 'accept', 'what it says itself is counted apart');
});

test('the relay rate stays within the quota of the receiving peers', () => {
	const stalledSeconds = (limits.pingIntervalMs + limits.pingTimeoutMs) / 1000;
	assert.ok(RELAY_STATEMENTS.perSecond >= RELAYED_MESSAGES.perSecond);
	assert.ok(RELAY_STATEMENTS.burst >= RELAYED_MESSAGES.burst + RELAYED_MESSAGES.perSecond * stalledSeconds);
});

test('a relay that stays within its number of messages is not banned, however scattered their sectors', () => {
	const { take } = quota();
	const sectors = Bitfield.of(Array.from({ length: 4 * STATEMENT_RUNS }, (_, i) => 2 * i));
	const raw = statement(author, { body: { miner: actorId(1000), sectors } });
	for (let i = 0; i < RELAYED_MESSAGES.burst; i++) assert.notEqual(take(raw, stranger.id), 'flood');
});

test("enclosed refusals are charged to the result's author and not to the holders", () => {
	const { take, events } = quota();
	const refusal = statement(stranger, {
		kind: 'ref',
		body: { work: workIdOf('ab'.repeat(32)), sectors: Bitfield.of([1]), first: epoch(1) },
	} as never);
	const proof = new Uint8Array(192);
	const refusals = [refusal, refusal, refusal];
	const body = { work: workIdOf('ab'.repeat(32)), proof, skipped: Bitfield.of([1]), refusals, proveMs: 1 };
	const raw = statement(author, { kind: 'res', body } as never);
	// The holder relays the result itself. Its enclosed refusals must not count as sent directly.
	const results = burst / (1 + refusals.length);
	for (let i = 0; i < results; i++) assert.equal(take(raw, stranger.id), 'accept');
	assert.equal(events.length, burst);
	assert.equal(take(raw, stranger.id), 'ignore');
	const own = statement(stranger);
	for (let i = 0; i < burst; i++) assert.equal(take(own, stranger.id), 'accept');
});

test('a statement with large bitfields costs more quota', () => {
	const { take } = quota();
	const runs = 64 * STATEMENT_RUNS;
	const scattered = Bitfield.ofRuns(Array.from({ length: runs }, (_, i) => ({ start: 2 * i, end: 2 * i + 1 })));
	const large = statement(author, { body: { miner: actorId(1000), sectors: scattered } } as never);
	let taken = 0;
	while (take(large) === 'accept') taken++;
	assert.equal(taken, Math.floor(burst / 65));
});

test('forged statements are not charged to their claimed author', () => {
	let isValid = false;
	const { take } = setup(rosterOf(author), undefined, { ...believing, verify: () => isValid });
	const raw = statement(author);
	for (let i = 0; i <= burst; i++) assert.equal(take(raw), 'reject');
	isValid = true;
	assert.equal(take(raw), 'accept');
});

test('pulled statements are exempt from quotas', () => {
	const { inbound } = quota();
	const raw = statement(author);
	for (let i = 0; i <= burst; i++) assert.equal(inbound.takePulled(author.id, raw, 5), 'accept');
});

test('a quarantined statement is ignored', () => {
	const raw = statement(author);
	const { take, events } = setup(rosterOf(author), new Set([raw]));
	assert.equal(take(raw), 'ignore');
	assert.equal(events.length, 0);
});
