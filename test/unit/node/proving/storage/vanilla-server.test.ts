import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Manifest } from '../../../../../src/codec/mesh/manifest.ts';
import type { VanillaRequest } from '../../../../../src/codec/mesh/vanilla.ts';
import {
	encodeVanillaRequest,
	VANILLA_PROTOCOL,
	type VanillaRecord,
} from '../../../../../src/codec/mesh/vanilla-wire.ts';
import type { Effect, EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { hex32, nodeId, type SectorNumber, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { proofShape } from '../../../../../src/domain/proofs/proof.ts';
import {
	serveVanilla,
	VANILLA_STALL_MS,
	VanillaServer,
} from '../../../../../src/node/proving/storage/vanilla-server.ts';
import { CoreBench, MINER } from '../../../../support/core.ts';
import { fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeVanillaSource } from '../../../../support/fakes/fake-vanilla.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest, type WorkOptions, workOf } from '../../../../support/work-items.ts';

const V = proofShape(10).vanillaBytes;
const never = new AbortController().signal;

function setUp(t: TestContext, manifest: Manifest, cacheSectors = 1000, clock = systemClock) {
	const source = new FakeVanillaSource(MINER, manifest);
	const log = memoryLog();
	const events: EventOf<'opened'>[] = [];
	const server = new VanillaServer(
		{ source, clock, log, metrics: memoryMetrics() },
		{ cacheBytes: cacheSectors * V, emit: (event) => events.push(event) },
	);
	t.after(() => server.stop());
	return { manifest, source, server, events, log };
}

const ahead = (manifest: Manifest, options: WorkOptions = {}) => ({
	work: workOf(manifest, options),
	manifest,
	sectors: Bitfield.of(manifest.map(({ number }) => number)),
});

/** The same partition in the core's form. */
function announcementOf(manifest: Manifest) {
	const { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType, ...rest } =
		workOf(manifest);
	const { partition, sectorCount, sectorRoot } = rest;
	return {
		challenge: { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType },
		due: { partition, sectorCount, sectorRoot },
	};
}

function requestFor(sectors: Manifest): VanillaRequest {
	const { proofType, miner, randomness } = workOf(sectors);
	return { proofType, miner, randomness, sectors };
}

async function collect(server: VanillaServer, request: VanillaRequest, signal = never): Promise<VanillaRecord[]> {
	const all: VanillaRecord[] = [];
	for await (const records of server.generate(request, signal)) all.push(...records);
	return all.sort((a, b) => a.sector - b.sector);
}

const sectorsOf = (records: readonly VanillaRecord[]): number[] => records.map(({ sector }) => sector);
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const firstSectors = (count: number): Manifest => fakeManifest(...range(0, count));

test('reads of named leaves share the read queue, but only equal leaves share a read', async (t) => {
	const manifest = fakeManifest(1);
	const { source, server } = setUp(t, manifest);
	const generate = t.mock.method(source, 'generate');
	const read = (challenges) => server.readLeaves({ ...requestFor(manifest), challenges }, manifest[0]);
	await Promise.all([read([1, 2]), read([1, 2]), read([3, 4])]);
	assert.deepEqual(
		generate.mock.calls.map(({ arguments: [request] }) => request.challenges.join()),
		['1,2', '3,4'],
	);
});

test('each requested sector gets one proof or one failure', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(100));
	source.failures.set(sectorNumber(7), 'unreadable');
	const request = requestFor(manifest);
	const records = await collect(server, request);
	assert.deepEqual(sectorsOf(records), range(0, 100));
	for (const [i, record] of records.entries()) {
		if (i === 7) assert.deepEqual(record, { sector: 7, failure: 'unreadable' });
		else assert.deepEqual(record, { sector: i, proof: fakeVanilla(request, manifest[i] as (typeof manifest)[0]) });
	}
});

test('a bounded number of failed sectors is logged, each once with its reason', async (t) => {
	const { manifest, source, server, log } = setUp(t, firstSectors(20));
	for (const { number } of manifest) source.failures.set(number, 'short');
	server.prefetch([ahead(manifest)]);
	await until('all were tried', () => source.attempts.length === 20);
	server.epochPassed();
	await until('all were tried again', () => source.attempts.length === 40);
	await server.stop();
	const { miner, deadline, partition } = workOf(manifest);
	const named = log.entries.filter(({ message }) => message === 'cannot generate a vanilla proof');
	const sectors = new Set(named.map(({ facts }) => Object(facts).sector));
	assert.deepEqual([named.length, sectors.size], [limits.sectorsNamed, limits.sectorsNamed]);
	const [sector] = sectors;
	const about = { miner, deadline, partition, sector, reason: 'short', detail: 'as the test asked' };
	assert.deepEqual(named[0], { level: 'warn', message: 'cannot generate a vanilla proof', facts: about });
});

test('a prefetched proof is served without another read', async (t) => {
	const { manifest, source, server, events } = setUp(t, firstSectors(40));
	server.prefetch([ahead(manifest)]);
	await until('all opened ahead', () => source.attempts.length === 40 && events.length > 0);
	assert.deepEqual(sectorsOf(await collect(server, requestFor(manifest))), range(0, 40));
	assert.equal(source.attempts.length, 40);
});

const WAYS_TO_READ = {
	prefetch: (server, manifest) => server.prefetch([ahead(manifest)]),
	request: (server, manifest) => collect(server, requestFor(manifest)),
};

test('concurrent reads are spread over the whole partition', async (t) => {
	const manifest = firstSectors(320);
	for (const [way, read] of Object.entries(WAYS_TO_READ)) {
		const { source, server } = setUp(t, manifest);
		read(server, manifest);
		await until('all were read', () => source.attempts.length === 320);
		assert.ok(Math.max(...source.attempts.slice(0, 32)) >= 240, way);
	}
});

test('a hung disk does not delay the sectors of other disks', async (t) => {
	const manifest = firstSectors(320);
	for (const read of Object.values(WAYS_TO_READ)) {
		const { source, server } = setUp(t, manifest);
		for (const sector of range(0, 320).filter((number) => number % 3 > 0)) {
			source.folders.set(sectorNumber(sector), 1);
			source.hung.add(sectorNumber(sector));
		}
		read(server, manifest);
		await until('all others were read', () => source.attempts.filter((sector) => sector % 3 === 0).length === 107);
	}
});

test('partitions are prefetched in list order, and every outcome reaches the core', async (t) => {
	const first = fakeManifest(...range(50, 70));
	const second = fakeManifest(...range(0, 20));
	const { source, server, events } = setUp(t, [...first, ...second]);
	server.prefetch([
		ahead(first, { partition: 1 }),
		ahead(second, { partition: 2, randomness: hex32('11'.repeat(32)) }),
	]);
	await until('all opened', () => source.attempts.length === 40);
	const opened = (partition: number): number =>
		events.filter(({ work }) => work === workOf([], { partition }).id).reduce((sum, { ok }) => sum + ok.size, 0);
	await until('all told', () => opened(1) === 20 && opened(2) === 20);
	assert.ok(source.attempts.slice(0, 4).every((sector) => sector >= 50));
	assert.deepEqual(
		[...source.attempts].sort((a, b) => a - b),
		[...range(0, 20), ...range(50, 70)],
	);
});

test('a full cache pauses prefetching, and only served proofs are evicted', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(30), 10);
	server.prefetch([ahead(manifest)]);
	await until('the cache is full', () => source.attempts.length === 10);
	const taken = source.attempts.slice(0, 4).sort((a, b) => a - b) as SectorNumber[];
	const asked = manifest.filter(({ number }) => taken.includes(number));
	assert.deepEqual(sectorsOf(await collect(server, requestFor(asked))), taken);
	await until('four more were opened', () => source.attempts.length === 14);
	const unread = new Set(source.attempts.slice(4));
	const before = source.attempts.length;
	const rest = manifest.filter(({ number }) => unread.has(number));
	assert.equal((await collect(server, requestFor(rest.slice(0, 6)))).length, 6);
	assert.deepEqual(
		source.attempts.slice(before).filter((sector) => unread.has(sector)),
		[],
	);
});

test('a requested sector is read even when the cache is full', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(30), 10);
	server.prefetch([ahead(manifest)]);
	await until('the cache is full', () => source.attempts.length === 10);
	assert.deepEqual(sectorsOf(await collect(server, requestFor(manifest.slice(25)))), range(25, 30));
});

test('with the real core, prefetched proofs stay cached until the partition has a result', async () => {
	const manifest = firstSectors(300);
	const sectors = Bitfield.of(range(0, 300));
	const source = new FakeVanillaSource(MINER, manifest);
	const bench = new CoreBench({ store: ['storage', 'prover'], a: ['chain'], b: ['chain'] });
	const take = (effects: readonly Effect[]): void => {
		for (const effect of effects) {
			if (effect.type !== 'prefetch') continue;
			server.prefetch(effect.works.map((entry) => ({ ...entry, manifest })));
		}
	};
	let told = 0;
	const server: VanillaServer = new VanillaServer(
		{ source, clock: systemClock, log: memoryLog(), metrics: memoryMetrics() },
		{
			cacheBytes: 1000 * V,
			emit: (event) => {
				told += event.ok.size + event.failed.length;
				take(bench.give(event));
			},
		},
	);
	source.failures.set(sectorNumber(7), 'missing');
	const { challenge, due } = announcementOf(manifest);
	for (const name of ['a', 'b']) bench.receive(name, { kind: 'ann', body: { challenge, items: [due] } }, 165);
	take(bench.give({ type: 'holdings', miner: MINER, sectors }));
	take(bench.give({ type: 'manifest-held', root: due.sectorRoot, sectors }));
	await until('all were tried and told', () => told === 300);
	take(bench.second());
	const before = source.attempts.length;
	const asked = manifest.filter(({ number }) => number !== 7);
	const { proofType, miner, randomness } = challenge;
	assert.equal((await collect(server, { proofType, miner, randomness, sectors: asked })).length, 299);
	assert.equal(source.attempts.length, before, 'nothing is read twice');
	await server.stop();
});

test('only a relisted sector is read again', async (t) => {
	const { manifest, source, server, events } = setUp(t, firstSectors(20));
	const whole = ahead(manifest);
	server.prefetch([whole]);
	await until('all opened', () => events.reduce((sum, { ok }) => sum + ok.size, 0) === 20);
	server.prefetch([{ ...whole, sectors: whole.sectors.subtract(Bitfield.of([3])) }]);
	server.prefetch([whole]);
	await until('it was opened again', () => source.attempts.length === 21);
	assert.equal(source.attempts[20], 3);
	await collect(server, requestFor(manifest));
	assert.equal(source.attempts.length, 21);
});

test('requested sectors are served before prefetches', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(200));
	source.hold();
	server.prefetch([ahead(manifest)]);
	const asked = collect(server, requestFor(manifest.slice(190)));
	source.release();
	await asked;
	// Reads that had already started finish first.
	const last = Math.max(...range(190, 200).map((sector) => source.attempts.indexOf(sector as SectorNumber)));
	assert.ok(last < limits.vanillaWindow + 10, `it was the ${last}th`);
});

test('a failed sector is reported and not retried before the next epoch', async (t) => {
	const manifest = fakeManifest(1, 2, 3);
	const { source, server, events } = setUp(t, manifest);
	source.failures.set(sectorNumber(2), 'missing');
	const work = ahead(manifest);
	const told = (code: string): number =>
		events.flatMap(({ failed }) => failed).filter((fault) => fault.sector === 2 && fault.code === code).length;
	server.prefetch([work]);
	await until('told once', () => told('missing') === 1);
	// The same list again, followed by a less urgent partition.
	const later = ahead(fakeManifest(9), { partition: 1 });
	assert.deepEqual(await collect(server, requestFor(manifest.slice(1, 2))), [{ sector: 2, failure: 'missing' }]);
	server.prefetch([work, later]);
	await until('the later one was tried', () => source.attempts.includes(sectorNumber(9)));
	assert.deepEqual([told('missing'), source.attempts.length], [1, 4]);
	server.epochPassed();
	await until('told twice', () => told('missing') === 2);
	assert.equal(source.attempts.filter((sector) => sector === 2).length, 2);
	source.failures.clear();
	server.epochPassed();
	await until('opened', () => events.some(({ ok }) => ok.has(2)));
});

test('a request with a wrong commitment does not affect the right one', async (t) => {
	const manifest = fakeManifest(1, 2);
	const { server } = setUp(t, manifest);
	const wrong = manifest.map((sector) => ({ ...sector, commR: hex32('00'.repeat(32)) }));
	const [bad, good] = await Promise.all([collect(server, requestFor(wrong)), collect(server, requestFor(manifest))]);
	assert.deepEqual(
		bad.map((record) => 'failure' in record && record.failure),
		['mismatch', 'mismatch'],
	);
	assert.ok(good.every((record) => 'proof' in record));
});

test('a sector that crashes the worker fails alone and is not retried before the next epoch', async (t) => {
	const { manifest, source, server, events } = setUp(t, firstSectors(100));
	source.fatal.add(sectorNumber(4));
	const records = await collect(server, requestFor(manifest));
	assert.deepEqual(
		records.map((record) => ('failure' in record ? record.failure : 'proof')),
		range(0, 100).map((sector) => (sector === 4 ? 'unavailable' : 'proof')),
	);
	const tries = (): number => source.attempts.filter((sector) => sector === 4).length;
	assert.equal(tries(), 3);
	await collect(server, requestFor(manifest));
	assert.equal(tries(), 3);
	server.epochPassed();
	source.fatal.clear();
	assert.ok((await collect(server, requestFor(manifest))).every((record) => 'proof' in record));
	assert.deepEqual(events, [], 'a dead worker says nothing about a sector');
});

test('the server reads at most one window ahead of a stalled consumer', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(500));
	const reading = server.generate(requestFor(manifest), never);
	await reading.next();
	await until('the window is full', () => source.attempts.length >= limits.vanillaWindow);
	await new Promise((resolve) => setImmediate(resolve));
	assert.ok(source.attempts.length <= 3 * limits.vanillaWindow, `${source.attempts.length} were read`);
	await reading.return(undefined);
});

test('a stream resets on a malformed request, completes a valid one and stops on abort', async (t) => {
	const { manifest, server, source } = setUp(t, firstSectors(50));
	const server0 = new MemoryStreams(nodeId('s'), () => undefined);
	const client = new MemoryStreams(nodeId('c'), () => server0);
	serveVanilla(server0, server);
	const options = { timeoutMs: 60_000, maxResponseBytes: 10_000_000 };
	const garbage = await client.pull(nodeId('s'), VANILLA_PROTOCOL, Uint8Array.of(1, 2, 3), options);
	await assert.rejects(garbage.read(), { code: 'stream-reset' });
	const reader = await client.pull(nodeId('s'), VANILLA_PROTOCOL, encodeVanillaRequest(requestFor(manifest)), options);
	let bytes = 0;
	for (let frame = await reader.read(); frame !== undefined; frame = await reader.read()) {
		assert.ok(frame.length <= limits.bulkFrameBytes);
		bytes += frame.length;
	}
	assert.equal(bytes, 51 * 13 + 50 * V);
	source.hold();
	const cut = await client.pull(nodeId('s'), VANILLA_PROTOCOL, encodeVanillaRequest(requestFor(manifest)), options);
	cut.abort(new Error('enough'));
	await until('the stream is gone', () => client.open.size === 0);
	source.release();
});

test('a proof that arrives after its requester has left serves the next request', async (t) => {
	const { manifest, source, server } = setUp(t, firstSectors(100));
	source.hold();
	server.prefetch([ahead(manifest)]);
	const left = new AbortController();
	const asked = collect(server, requestFor(manifest), left.signal);
	const one = collect(server, requestFor(manifest.slice(99)), left.signal);
	await new Promise(setImmediate);
	left.abort(new Error('too late'));
	for (const request of [asked, one]) await assert.rejects(request, /too late/);
	source.release();
	await until('all were read', () => source.attempts.length >= 100);
	assert.ok((await collect(server, requestFor(manifest))).every((record) => 'proof' in record));
	assert.equal(source.attempts.length, 100);
});

test('responses that wait for a slow path free their streams, and the late proofs still count', async (t) => {
	const manifest = fakeManifest(1, 2, 3);
	const clock = new ManualClock();
	const { source, server } = setUp(t, manifest, 1000, clock);
	const stall = async () => {
		await new Promise(setImmediate);
		clock.advance(VANILLA_STALL_MS);
		await new Promise(setImmediate);
	};
	source.hold();
	server.prefetch([ahead(manifest.slice(0, 2))]);
	const answers = [];
	const ask = (index: number) => collect(server, requestFor([manifest[index]])).then((all) => answers.push(...all));
	const first = ask(0);
	await stall();
	assert.deepEqual(answers, [], 'one response blocks nobody');
	const unlisted = ask(2);
	await stall();
	await first;
	assert.deepEqual(answers, [{ sector: 1, failure: 'unavailable' }]);
	source.release();
	await unlisted;
	await ask(0);
	assert.deepEqual([sectorsOf(answers.filter((one) => 'proof' in one)), source.attempts.length], [[3, 1], 3]);
});
