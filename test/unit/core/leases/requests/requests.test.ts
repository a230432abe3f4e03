import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeCbor, encodeCbor } from '../../../../../src/codec/cbor.ts';
import {
	decodeUnreadable,
	encodeOpenRequests,
	encodeTimeLeft,
	encodeUnreadable,
	requestItem,
	UNREADABLE_KEY,
} from '../../../../../src/codec/mesh/requests.ts';
import { resultHash } from '../../../../../src/codec/mesh/work-id.ts';
import { REQUEST_KEPT_MS } from '../../../../../src/core/deadlines/requests.ts';
import { REQUEST_HOLDER_MS } from '../../../../../src/core/leases/requests/request-reports.ts';
import { FIRST_SYNC_MS } from '../../../../../src/core/membership/identity.ts';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { GATHER_RETRY_MS } from '../../../../../src/core/sectors/attempts.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { withoutSender } from '../../../../../src/domain/roster.ts';
import { PROGRAMS } from '../../../../../src/node/programs/index.ts';
import { ClaimBench, decided, itemOf, leaseOf } from '../../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, MINER, published } from '../../../../support/core.ts';
import { of } from '../../../../support/submit-bench.ts';

const sectors = Bitfield.of([1, 2]);
const { randomness } = DUE_CHALLENGE;
const REQUEST = {
	proofType: 10,
	miner: MINER,
	randomness,
	sectorCount: 2,
	sectorRoot: '44'.repeat(32),
	supplied: false,
};
const SUPPLIED = { ...REQUEST, supplied: true };
const work = requestItem('corenet', REQUEST).id;

function list(bench, from, requests) {
	bench.receive(from, { kind: 'rec', body: idleRecord({ slots: 0 }) }, -1);
	for (const { sectorRoot: root } of requests) bench.give({ type: 'manifest-held', root, sectors });
	return [...bench.receive(from, { kind: 'ext', body: encodeOpenRequests(requests) }, -1), ...bench.second()];
}

/** A prover in a mesh that knows no epoch. `a` and `b` request proofs, and `disk` stores the sectors. */
function chainless(rolesOfB = []) {
	const bench = new CoreBench({ self: ['prover'], a: [], b: rolesOfB, disk: ['storage'], p: ['prover'], c: ['chain'] });
	for (const name of ['a', 'b', 'disk']) bench.give({ type: 'connected', peer: bench.id(name) });
	bench.receive('disk', { kind: 'hold', body: { miner: MINER, sectors } }, -1);
	wait(bench, FIRST_SYNC_MS);
	return bench;
}

/** Keeps `a` alive. */
function wait(bench, ms) {
	return Array.from({ length: ms / 1000 }, () => [
		...bench.receive('a', { kind: 'rec', body: idleRecord({ slots: 0 }) }, -1),
		...bench.second(),
	]).flat();
}

function deliver(bench, from, failed = []) {
	const peer = bench.id(from);
	const ok = sectors.subtract(Bitfield.of(failed.map(({ sector }) => sector)));
	return [
		...bench.give({ type: 'gathered', work, peer, ok, failed }),
		...bench.give({ type: 'gather-ended', work, peer, code: null }),
	];
}

const timeLeft = (bench, ms, id = work) =>
	bench.receive('a', { kind: 'ext', body: encodeTimeLeft([{ work: id, ms }]) }, -1);
const reader = (bench) => new CoreReader(bench.state, () => bench.now);
const refuse = (bench, numbers) =>
	bench.receive('disk', { kind: 'ref', body: { work, sectors: Bitfield.of(numbers), first: 0 } }, -1);

function reported(bench) {
	const body = bench.state.extensions.get(bench.id('self'))?.get(UNREADABLE_KEY)?.envelope.body;
	return decodeUnreadable(body).flatMap((report) => [...report.sectors]);
}

test('a request is proven without an epoch, and its proof is kept for a retry and then deleted', () => {
	const bench = chainless();
	assert.equal(of(list(bench, 'a', [REQUEST]), 'gather')[0].shares[0].peer, bench.id('disk'));
	assert.ok(of(deliver(bench, 'disk'), 'prove')[0].spareMs > 30 * 60_000, 'there is time to restart a hung proof');
	const proof = new Uint8Array(192);
	bench.give({ type: 'proved', work, slot: 'slot0', proof, proveMs: 1 });
	const verified = bench.give({ type: 'verified', work, hash: resultHash(proof, Bitfield.empty), verdict: 'good' });
	assert.equal(published(verified, 'res').length, 1);
	list(bench, 'a', []);
	assert.deepEqual(decided(list(bench, 'a', [REQUEST]), 'claim'), []);
	list(bench, 'a', []);
	const later = wait(bench, REQUEST_KEPT_MS + limits.namelessManifestMs + 2000);
	assert.equal(of(later, 'forget-manifest').length, 1);
	assert.deepEqual(
		[...bench.disk.keys()].filter((key) => key.includes(work)),
		[],
	);
});

test('equal requests share one proof, which is cancelled when the last requester leaves', () => {
	const bench = chainless();
	const effects = [...list(bench, 'a', [REQUEST]), ...list(bench, 'b', [REQUEST]), ...deliver(bench, 'disk')];
	assert.equal(of(effects, 'prove').length, 1);
	assert.equal(of(list(bench, 'a', []), 'prove-cancel').length, 0);
	assert.equal(of(list(bench, 'b', []), 'prove-cancel').length, 1);
	assert.equal(bench.state.partitions.size, 0);
});

test('the requests of a silent member lapse', () => {
	const bench = chainless();
	list(bench, 'b', [REQUEST]);
	deliver(bench, 'disk');
	assert.equal(of(wait(bench, limits.rankMs - 5000), 'prove-cancel').length, 0);
	assert.equal(of(wait(bench, 6000), 'prove-cancel').length, 1);
});

test("a watched miner's gathered request outlasts the silence of its requester", () => {
	const bench = chainless();
	bench.give({ type: 'shadow-miners', miners: [], watched: [MINER] });
	list(bench, 'b', [REQUEST]);
	deliver(bench, 'disk');
	list(bench, 'b', [REQUEST, { ...REQUEST, sectorRoot: 'ff'.repeat(32) }]);
	wait(bench, limits.rankMs - 5000);
	assert.equal(bench.state.partitions.size, 2);
	assert.deepEqual(of(wait(bench, 6000), 'prove-cancel'), []);
	assert.deepEqual([...bench.state.partitions.keys()], [work]);
});

test('a running request survives a roster change and the first known epoch', () => {
	const bench = chainless();
	list(bench, 'a', [REQUEST]);
	deliver(bench, 'disk');
	bench.grow('p', 2);
	bench.receive('c', { kind: 'rec', body: idleRecord({ chain: true }) }, 5_000_000);
	wait(bench, 3000);
	assert.equal(bench.state.jobs.get(work).phase, 'prove');
	assert.equal(bench.state.partitions.get(work).item.close, 5_000_079);
});

test('a request is taken over from a dead prover', () => {
	const bench = chainless();
	const peer = bench.id('p');
	bench.receive('p', { kind: 'rec', body: idleRecord({ leases: [leaseOf({ id: work })] }) }, -1);
	assert.deepEqual(of(list(bench, 'a', [SUPPLIED]), 'gather'), []);
	bench.give({ type: 'disconnected', peer, cause: 'reset' });
	const effects = [...bench.give({ type: 'probed', peer, alive: false }), ...bench.second()];
	assert.equal(decided(effects, 'takeover').length, 1);
	assert.deepEqual(of(effects, 'gather')[0].shares, [{ peer: bench.id('a'), found: 'request', sectors }]);
});

test('a request displaces a dry run', () => {
	const bench = new ClaimBench();
	bench.announce(itemOf(0, { kind: 'dry', nonce: 1 }));
	assert.equal(bench.state.jobs.size, 1);
	list(bench, 'a', [REQUEST]);
	assert.deepEqual(bench.state.jobs.keys(), [work]);
});

test('a request goes before an earlier deadline only if the mesh cannot send that proof', () => {
	const bench = new ClaimBench();
	bench.announce(itemOf(0));
	list(bench, 'a', [REQUEST]);
	assert.ok(bench.state.jobs.has(itemOf(0).id));
	const roster = { ...bench.state.roster.roster, version: 2, miners: [withoutSender(MINER)] };
	bench.give({ type: 'roster', roster, hash: '12'.repeat(32) });
	bench.second();
	assert.deepEqual(bench.state.jobs.keys(), [work]);
});

test('a sector that its holder refuses is reported without a proof, and the report ends with the request', () => {
	const bench = chainless();
	const failed = [{ sector: 2, code: 'unreadable' }];
	list(bench, 'a', [REQUEST]);
	deliver(bench, 'disk', failed);
	wait(bench, 31_000);
	assert.deepEqual(reported(bench), []);
	assert.deepEqual(of([...deliver(bench, 'disk', failed), ...wait(bench, 1000)], 'prove'), []);
	assert.deepEqual(reported(bench), []);
	refuse(bench, [2]);
	assert.deepEqual(reported(bench), [2]);
	list(bench, 'a', []);
	assert.deepEqual(reported(bench), []);
	assert.equal(decided(list(bench, 'a', [REQUEST]), 'claim').length, 1);
});

test('the sectors of an offline holder are reported only after a long wait', () => {
	const bench = chainless();
	bench.give({ type: 'disconnected', peer: bench.id('disk'), cause: 'closed' });
	list(bench, 'a', [REQUEST]);
	wait(bench, REQUEST_HOLDER_MS - 5000);
	assert.deepEqual(reported(bench), []);
	wait(bench, 40_000);
	assert.deepEqual(reported(bench), [1, 2]);
});

test('the wait for a holder starts at the first failed gather, not when the request arrives', () => {
	const bench = chainless();
	bench.give({ type: 'slots', slots: [] });
	list(bench, 'a', [REQUEST]);
	wait(bench, REQUEST_HOLDER_MS);
	bench.give({ type: 'disconnected', peer: bench.id('disk'), cause: 'closed' });
	bench.give({ type: 'slots', slots: ['slot0'] });
	wait(bench, REQUEST_HOLDER_MS - 5000);
	assert.deepEqual(reported(bench), []);
});

test('the wait for a holder ends at the latest start', () => {
	const bench = chainless();
	bench.give({ type: 'disconnected', peer: bench.id('disk'), cause: 'closed' });
	bench.give({ type: 'measured', proofType: 10, sectors: 2, ms: 10_000 });
	timeLeft(bench, 480_000);
	list(bench, 'a', [REQUEST]);
	wait(bench, 60_000);
	assert.deepEqual(reported(bench), []);
	wait(bench, 220_000);
	assert.deepEqual(reported(bench), [1, 2]);
});

test('a sector that nobody lists is reported in seconds, unless a storage node cannot tell', () => {
	for (const [code, expected] of [
		['missing', [2]],
		['unavailable', []],
	]) {
		const bench = chainless(['storage']);
		bench.receive('disk', { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of([1]) } }, -1);
		list(bench, 'a', [REQUEST]);
		for (let i = 0; i < 8; i++) {
			deliver(bench, 'disk', [{ sector: 2, code }]);
			deliver(bench, 'b', [{ sector: 2, code: 'missing' }]);
			wait(bench, 1000);
		}
		assert.deepEqual(reported(bench), expected);
	}
});

test("a requester accepts a prover's early report only with the holder's refusal", () => {
	const bench = chainless();
	bench.give({ type: 'slots', slots: [] });
	list(bench, 'a', [REQUEST]);
	bench.receive('p', { kind: 'rec', body: idleRecord() }, -1);
	bench.receive('p', { kind: 'ext', body: encodeUnreadable([{ work, sectors: Bitfield.of([2]) }]) }, -1);
	assert.equal(reader(bench).requestOutcome(work), null);
	refuse(bench, [2]);
	assert.deepEqual([...reader(bench).requestOutcome(work).unreadable], [2]);
});

test('a holder refuses a sector after two failed reads in a mesh that knows no epoch', () => {
	const bench = new CoreBench({ self: ['storage'], a: [] });
	list(bench, 'a', [REQUEST]);
	const opened = { type: 'opened', work, ok: Bitfield.empty, failed: [{ sector: 2, code: 'missing' }] };
	assert.deepEqual(published([...bench.give(opened), ...bench.give(opened)], 'ref'), []);
	wait(bench, 30_000);
	assert.equal(published(bench.give(opened), 'ref').length, 1);
});

test('a request is stalled within seconds of a dead, failing or hung holder, and gathered once it delivers', () => {
	const unavailable = [1, 2].map((sector) => ({ sector, code: 'unavailable' }));
	for (const fault of [
		(bench, peer) => {
			bench.give({ type: 'disconnected', peer, cause: 'reset' });
			bench.give({ type: 'gather-ended', work, peer, code: 'stream-reset' });
		},
		(bench) => deliver(bench, 'disk', unavailable),
		(bench) => wait(bench, limits.gatherStallMs),
	]) {
		const bench = chainless();
		list(bench, 'a', [REQUEST]);
		assert.equal(reader(bench).requestProgress(work), null);
		fault(bench, bench.id('disk'));
		assert.equal(reader(bench).requestProgress(work), 'stalled');
		assert.equal(reader(bench).requestOutcome(work), null);
		deliver(bench, 'disk');
		assert.equal(reader(bench).requestProgress(work), 'gathered');
	}
});

test('sectors resumed from the spool do not delay the retry of an unavailable one', () => {
	const bench = chainless();
	const peer = bench.id('disk');
	list(bench, 'a', [REQUEST]);
	bench.give({ type: 'gathered', work, peer: bench.id('self'), ok: Bitfield.of([1]), failed: [] });
	bench.give({ type: 'gathered', work, peer, ok: Bitfield.empty, failed: [{ sector: 2, code: 'unavailable' }] });
	bench.give({ type: 'gather-ended', work, peer, code: null });
	assert.equal(of(wait(bench, GATHER_RETRY_MS + 1000), 'gather').length, 1);
});

test('supplied vanilla proofs are fetched at once after storage has hung or failed', () => {
	for (const fault of [() => {}, (bench) => deliver(bench, 'disk', [{ sector: 2, code: 'missing' }])]) {
		const bench = chainless();
		list(bench, 'a', [REQUEST]);
		fault(bench);
		assert.equal(of(list(bench, 'a', [SUPPLIED]), 'gather')[0].shares[0].peer, bench.id('a'));
		assert.deepEqual(reported(bench), []);
	}
});

test('requests are proven in the order of the time that their callers have left', () => {
	const requests = [REQUEST, { ...REQUEST, sectorRoot: '55'.repeat(32) }];
	for (const { id } of requests.map((request) => requestItem('corenet', request))) {
		const bench = chainless();
		timeLeft(bench, PROGRAMS.curio.adapter.times.budgetMs, id);
		assert.equal(decided(list(bench, 'a', requests), 'claim')[0].work, id);
	}
});

test('a request goes before the proofs of a miner in shadow mode that has a sender', () => {
	const bench = new ClaimBench();
	bench.announce(itemOf(0));
	list(bench, 'a', [REQUEST]);
	bench.give({ type: 'shadow-miners', miners: [MINER] });
	assert.deepEqual(bench.state.jobs.keys(), [work]);
	bench.give({ type: 'shadow-miners', miners: [] });
	bench.second();
	assert.ok(bench.state.jobs.has(itemOf(0).id));
});

test('an invalid supplied vanilla proof is reported at once', () => {
	const bench = chainless();
	list(bench, 'a', [SUPPLIED]);
	deliver(bench, 'a', [{ sector: 1, code: 'merkle' }]);
	assert.deepEqual(reported(bench), [1]);
});

test('a malformed list and a request for an unknown miner add nothing', () => {
	const bench = chainless();
	list(bench, 'a', [{ ...REQUEST, miner: 7 }]);
	const valid = encodeOpenRequests([REQUEST]);
	const [[, ...afterProofType]] = decodeCbor(valid.data, limits.extensionBytes, valid.key);
	bench.receive('b', { kind: 'ext', body: { ...valid, data: encodeCbor([[99, ...afterProofType]]) } }, -1);
	bench.second();
	assert.equal(bench.state.partitions.size, 0);
});

test('a requested deadline needs its open requests, and the readable partitions behind them', () => {
	const bench = chainless();
	bench.give({ type: 'shadow-miners', miners: [], watched: [MINER] });
	bench.receive('disk', { kind: 'hold', body: { miner: MINER, sectors: Bitfield.of([0, 1, 2, 4, 6]) } }, -1);
	// The partitions have the sectors 0, 1 to 3, 4, 5 and 6. The request is for 1 and 2.
	const partitions = [[0], [1, 2, 3], [4], [5], [6]];
	const items = partitions.map(({ length }, partition) => ({
		partition,
		sectorCount: length,
		sectorRoot: `a${partition}`.repeat(32),
	}));
	bench.receive('c', { kind: 'ann', body: { challenge: DUE_CHALLENGE, items } }, 165);
	for (const { partition, sectorRoot: root } of items)
		bench.give({ type: 'manifest-held', root, sectors: Bitfield.of(partitions[partition]) });
	const needed = (lastRequested = -1) =>
		reader(bench)
			.requestedDeadline({ miner: MINER, randomness, lastRequested })
			.proofs.map(({ items: [{ kind, partition }], isLater }) => (isLater ? partition : kind))
			.sort((a, b) => String(a).localeCompare(String(b)));
	assert.equal(reader(bench).currentRandomness(MINER), randomness);
	assert.deepEqual(needed(), [0, 1, 2, 4]);
	list(bench, 'a', [REQUEST]);
	assert.deepEqual(needed(), [2, 4, 'request']);
	assert.deepEqual(needed(2), [4, 'request'], 'the request for partition 2 was answered long ago');
});
