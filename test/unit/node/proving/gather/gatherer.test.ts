import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Manifest } from '../../../../../src/codec/mesh/manifest.ts';
import {
	encodeVanillaEnd,
	encodeVanillaRecord,
	VANILLA_PROTOCOL,
	type VanillaRecord,
} from '../../../../../src/codec/mesh/vanilla-wire.ts';
import type { GatherShare } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { type NodeId, nodeId, type SectorNumber, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { proofShape } from '../../../../../src/domain/proofs/proof.ts';
import { StepTimes } from '../../../../../src/node/base/runtime/step-times.ts';
import { ManifestStore } from '../../../../../src/node/proving/chain/manifest-store.ts';
import { Gatherer } from '../../../../../src/node/proving/gather/gatherer.ts';
import { SpoolFolder } from '../../../../../src/node/proving/gather/spool-folder.ts';
import type { GatherEvent } from '../../../../../src/node/proving/gather/work-gather.ts';
import { GATHER_CHECKS, GATHER_FORGED } from '../../../../../src/node/proving/gather/work-gather.ts';
import { VanillaServer } from '../../../../../src/node/proving/storage/vanilla-server.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import type { BulkWriter } from '../../../../../src/ports/streams.ts';
import { MINER } from '../../../../support/core.ts';
import { fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot } from '../../../../support/fakes/fake-prover.ts';
import { FakeChecker, FakeVanillaSource } from '../../../../support/fakes/fake-vanilla.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

const root = temporaryFolder('poster-gather-');
const self = nodeId('prover');
/** 32 GiB: partitions of more than two sectors. The fakes make its proofs in microseconds. */
const TYPE = 13;
const V = proofShape(TYPE).vanillaBytes;
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

let folders = 0;

/** A node that gathers partitions of the first `sectors` sectors, and peers that it reaches. */
async function setUp(
	t: TestContext,
	sectors: number,
	{ maxBytes = 1e9, local = false, folder = join(root, `${folders++}`), clock = systemClock as Clock } = {},
) {
	const manifest = fakeManifest(...range(0, sectors));
	const peers = new Map<NodeId, MemoryStreams>();
	const streams = new MemoryStreams(self, (peer) => peers.get(peer));
	const log = memoryLog();
	const metrics = memoryMetrics();
	const checker = new FakeChecker();
	const manifestStore = new ManifestStore(new MemoryStore());
	await manifestStore.put(manifest);
	const base = { clock, log, metrics };
	const serverOf = (source, clock) =>
		new VanillaServer({ ...base, clock, source }, { cacheBytes: 0, emit: () => undefined });
	const spools = await SpoolFolder.open(folder, maxBytes);
	const events: GatherEvent[] = [];
	const bugs: unknown[] = [];
	const gatherer = new Gatherer(
		{
			hub: { emit: () => undefined },
			...base,
			checker,
			streams,
			local: local ? serverOf(new FakeVanillaSource(MINER, manifest), clock) : undefined,
			spools,
			manifestStore,
			times: new StepTimes(),
			fatal: (error) => void bugs.push(error),
		},
		{ self, enqueue: (event) => events.push(event) },
	);
	t.after(() => gatherer.close());
	const work = (partition = 0) => workOf(manifest, { proofType: TYPE, partition });
	const gather = (shares: readonly GatherShare[], partition = 0) =>
		gatherer.gather({ type: 'gather', work: work(partition), shares });
	const ended = (count: number) =>
		until(`${count} shares have ended`, () => events.filter(({ type }) => type === 'gather-ended').length === count);
	const peer = (name: string): MemoryStreams => {
		const made = new MemoryStreams(nodeId(name), () => streams);
		peers.set(nodeId(name), made);
		return made;
	};
	/** A peer that runs the real vanilla server. */
	const honest = (name: string): FakeVanillaSource => {
		const source = new FakeVanillaSource(MINER, manifest);
		serverOf(source, systemClock).serveOn(peer(name));
		return source;
	};
	/** A peer that answers as `answer` says. */
	const crooked = (name: string, answer: (writer: BulkWriter, streams: MemoryStreams) => Promise<void>): void => {
		const streams = peer(name);
		streams.onPull(VANILLA_PROTOCOL, limits.vanillaRequestBytes, (_peer, _request, writer) => answer(writer, streams));
	};
	return {
		gatherer,
		manifest,
		work,
		gather,
		ended,
		checker,
		events,
		bugs,
		honest,
		crooked,
		metrics,
		folder,
		streams,
		spools,
	};
}

const share = (peer: string, numbers: readonly number[]): GatherShare => ({
	peer: nodeId(peer),
	sectors: Bitfield.of(numbers),
});

/** Sums up the events for one peer. */
function summary(events: readonly GatherEvent[], peer: string) {
	const own = events.filter((event) => event.type !== 'gather-lost' && event.peer === nodeId(peer));
	const gathered = own.flatMap((event) => (event.type === 'gathered' ? [event] : []));
	const ended = own.flatMap((event) => (event.type === 'gather-ended' ? [event.code] : []));
	return {
		ok: [...gathered.reduce((sum, { ok }) => sum.union(ok), Bitfield.empty)],
		failed: gathered.flatMap(({ failed }) => failed.map(({ sector, code }) => [sector, code] as const)),
		ended,
	};
}

async function send(writer: BulkWriter, ...records: readonly VanillaRecord[]): Promise<void> {
	for (const record of records) {
		const bytes = Buffer.concat(encodeVanillaRecord(record));
		for (let at = 0; at < bytes.length; at += limits.bulkFrameBytes) {
			await writer.write(bytes.subarray(at, at + limits.bulkFrameBytes));
		}
	}
}

async function sendAll(writer: BulkWriter, ...records: readonly VanillaRecord[]): Promise<void> {
	await send(writer, ...records);
	await writer.write(encodeVanillaEnd());
}

const good = (manifest: Manifest, number: number): VanillaRecord => {
	const sector = manifest.find((candidate) => candidate.number === number);
	assert.ok(sector !== undefined);
	return { sector: sector.number, proof: fakeVanilla(workOf(manifest, { proofType: TYPE }), sector) };
};
const forged = (number: number): VanillaRecord => ({ sector: sectorNumber(number), proof: new Uint8Array(V).fill(1) });
const idOf = (partition = 0) => workOf([], { partition }).id;
const stop = (keep: boolean, partition = 0) => ({ type: 'gather-stop', work: idOf(partition), keep }) as const;

const never = new AbortController().signal;

test('sectors from several peers and local storage form one provable spool', async (t) => {
	const { gatherer, manifest, work, gather, ended, events, honest } = await setUp(t, 300, { local: true });
	honest('a');
	honest('b');
	gather([share('a', range(0, 120)), share('b', range(120, 240)), share(self, range(240, 300))]);
	await ended(3);
	assert.deepEqual(summary(events, 'a'), { ok: range(0, 120), failed: [], ended: [null] });
	assert.deepEqual(summary(events, 'b'), { ok: range(120, 240), failed: [], ended: [null] });
	assert.deepEqual(summary(events, self), { ok: range(240, 300), failed: [], ended: [null] });
	const gatheredEvents = events.filter(({ type }) => type === 'gathered').length;
	assert.ok(
		gatheredEvents < 300 / 4,
		`${gatheredEvents} events for 300 sectors: they are told in batches, more of them on a slow machine`,
	);
	const spool = await gatherer.spool(work(), never);
	const statement = { ...work(), sectors: manifest };
	await new FakeProverSlot('x').prove({ statement, spool }, () => undefined, new AbortController().signal);
	await gatherer.stop(stop(false));
	assert.equal(existsSync(spool.path), false);
});

test('invalid vanilla proofs are rejected, and repeated ones end the share', async (t) => {
	const { manifest, gather, ended, events, honest, crooked, metrics } = await setUp(t, 100);
	honest('honest');
	crooked('forger', (writer) => sendAll(writer, good(manifest, 0), ...range(1, 100).map(forged)));
	gather([share('forger', range(0, 100))]);
	await ended(1);
	const bad = summary(events, 'forger');
	assert.deepEqual(bad.ok, [0]);
	assert.deepEqual(bad.ended, ['vanilla-forged']);
	assert.ok(bad.failed.length >= GATHER_FORGED && bad.failed.length < GATHER_FORGED + GATHER_CHECKS);
	assert.ok(bad.failed.every(([, code]) => code === 'merkle'));
	assert.equal(metrics.total('poster_gather_sectors_total', { outcome: 'merkle' }), bad.failed.length);
	gather([share('honest', range(0, 100))]);
	await ended(2);
	assert.deepEqual(summary(events, 'honest').ok, range(1, 100));
});

test('sectors received before a peer fails are kept', async (t) => {
	const { manifest, gather, ended, events, honest, crooked } = await setUp(t, 60);
	honest('b');
	crooked('dying', async (writer, streams) => {
		await send(writer, ...range(0, 20).map((number) => good(manifest, number)));
		await until('the prover read them', () => summary(events, 'dying').ok.length === 20);
		streams.cut(self);
	});
	gather([share('dying', range(0, 60))]);
	await ended(1);
	assert.deepEqual(summary(events, 'dying'), { ok: range(0, 20), failed: [], ended: ['stream-reset'] });
	gather([share('b', range(20, 60))]);
	await ended(2);
	assert.deepEqual(summary(events, 'b').ok, range(20, 60));
});

for (const [what, answer, code] of [
	['garbage', (writer) => writer.write(new Uint8Array(1000).fill(0xff)), 'bad-vanilla-stream'],
	['a sector that was not asked for', (writer) => sendAll(writer, forged(99)), 'bad-vanilla-stream'],
	['a sector that comes twice', (writer) => sendAll(writer, forged(1), forged(1)), 'bad-vanilla-stream'],
	[
		'a stream without an end',
		(writer) => send(writer, { sector: sectorNumber(0), failure: 'missing' }),
		'bad-vanilla-stream',
	],
	['a reset', () => Promise.reject(new Error('broken')), 'stream-reset'],
] as const satisfies readonly (readonly [string, (writer: BulkWriter) => Promise<void>, string])[]) {
	test(`${what} from a peer ends its share with ${code}, and nothing else`, async (t) => {
		const { gather, ended, events, honest, crooked } = await setUp(t, 10);
		crooked('bad', answer);
		honest('good');
		gather([share('bad', range(0, 5)), share('good', range(5, 10))]);
		await ended(2);
		assert.deepEqual(summary(events, 'bad').ended, [code]);
		assert.deepEqual(summary(events, 'good'), { ok: range(5, 10), failed: [], ended: [null] });
	});
}

test("an unreadable sector is reported with the holder's reason", async (t) => {
	const { gather, ended, events, honest } = await setUp(t, 10);
	honest('a').failures.set(sectorNumber(3), 'unreadable');
	gather([share('a', range(0, 10))]);
	await ended(1);
	assert.deepEqual(summary(events, 'a').failed, [[3, 'unreadable']]);
});

test('the share of an offline peer ends at once', async (t) => {
	const { gather, ended, events } = await setUp(t, 1);
	gather([share('nobody', [0]), share(self, [0])]);
	await ended(2);
	assert.deepEqual(summary(events, 'nobody').ended, ['stream-not-connected']);
	assert.deepEqual(summary(events, self).ended, ['no-storage']);
});

test('a kept spool is resumed, also after a restart', async (t) => {
	const first = await setUp(t, 20);
	first.honest('a');
	first.gather([share('a', range(0, 12))]);
	await first.ended(1);
	await first.gatherer.stop(stop(true));
	const second = await setUp(t, 20, { folder: first.folder });
	const source = second.honest('b');
	second.gather([share('b', range(0, 20))]);
	await second.ended(1);
	assert.deepEqual(summary(second.events, self).ok, range(0, 12));
	assert.deepEqual(summary(second.events, 'b').ok, range(12, 20));
	assert.deepEqual(
		[...source.attempts].sort((a, b) => a - b),
		range(12, 20) as SectorNumber[],
	);
});

test('no event follows a stop, and a stop without keep leaves no file', async (t) => {
	const { gatherer, work, gather, events, honest, folder } = await setUp(t, 50);
	const source = honest('a');
	source.hold();
	gather([share('a', range(0, 50))]);
	await until('the spool is there', async () => (await readdir(folder)).length === 1);
	const stopped = gatherer.stop(stop(false));
	const before = events.length;
	source.release();
	await stopped;
	assert.equal(events.length, before);
	assert.deepEqual(await readdir(folder), []);
	await assert.rejects(gatherer.spool(work(), never), { code: 'spool-missing' });
});

test('gathering again right after a stop finds the spool closed and whole', async (t) => {
	const { gatherer, gather, ended, events, honest } = await setUp(t, 10);
	honest('a');
	gather([share('a', range(0, 5))]);
	await ended(1);
	void gatherer.stop(stop(true));
	gather([share('a', range(5, 10))]);
	await ended(2);
	assert.deepEqual(summary(events, self).ok, range(0, 5));
	assert.deepEqual(summary(events, 'a').ok, range(0, 10));
});

for (const [code, keeps] of [
	['spool-io', false],
	['check-unavailable', true],
] as const) {
	test(`${code} while checking: the gather is lost once, the file is ${keeps ? 'kept' : 'removed'}, the next one works`, async (t) => {
		const { gather, ended, events, honest, checker, folder } = await setUp(t, 20);
		honest('a');
		honest('b');
		checker.failNext.push(new PosterError(code, 'as the test asked'));
		gather([share('a', range(0, 10)), share('b', range(10, 20))]);
		await until('lost', () => events.some(({ type }) => type === 'gather-lost'));
		await until('the spool is closed', () => checker.sessions.size === 0);
		assert.deepEqual(
			events.filter(({ type }) => type === 'gather-lost'),
			[{ type: 'gather-lost', work: idOf(), code }],
		);
		if (keeps) assert.equal((await readdir(folder)).length, 1);
		else await until('removed', async () => (await readdir(folder)).length === 0);
		events.length = 0;
		gather([share('a', range(0, 20))]);
		await ended(1);
		assert.deepEqual(
			[...summary(events, 'a').ok, ...summary(events, self).ok].sort((a, b) => a - b),
			range(0, 20),
		);
	});
}

test('an unexpected error is fatal and is not reported as a stream failure', async (t) => {
	const { gather, events, bugs, honest, checker } = await setUp(t, 1);
	honest('a');
	const bug = new TypeError('as the test asked');
	checker.failNext.push(bug);
	gather([share('a', [0])]);
	await until('it is told', () => bugs.length > 0);
	assert.deepEqual([bugs, events], [[bug], []]);
});

test('a full spool directory evicts unused spools before it fails the gather', async (t) => {
	const { gatherer, gather, ended, events, honest, folder } = await setUp(t, 10, { maxBytes: 25 * V });
	honest('a');
	const shares = [share('a', range(0, 10))];
	for (const partition of [1, 2]) {
		gather(shares, partition);
		await ended(partition);
	}
	gather(shares, 3);
	await until('lost', () => events.some((event) => event.type === 'gather-lost' && event.code === 'spool-full'));
	await gatherer.stop(stop(true, 1));
	gather(shares, 4);
	await ended(3);
	const names = await readdir(folder);
	assert.deepEqual(names.sort(), [2, 4].map((partition) => `${idOf(partition)}.vanilla`).sort());
});

test('a spool that awaits its proof is not evicted', async (t) => {
	const { gatherer, work, gather, ended, events, honest, folder } = await setUp(t, 10, { maxBytes: 15 * V });
	honest('a');
	const shares = [share('a', range(0, 10))];
	gather(shares, 1);
	await ended(1);
	await gatherer.stop({ ...stop(true, 1), ready: true });
	gather(shares, 2);
	await until('lost', () => events.some((event) => event.type === 'gather-lost' && event.code === 'spool-full'));
	const { path } = await gatherer.spool(work(1), never);
	assert.ok(existsSync(path));
	await gatherer.stop(stop(true, 1));
	gather(shares, 3);
	await ended(2);
	assert.deepEqual(await readdir(folder), [`${idOf(3)}.vanilla`]);
});

test('a failed eviction is reported as a local fault and not as a peer failure', async (t) => {
	const folder = join(root, 'stuck');
	// A directory makes the deletion fail.
	await mkdir(join(folder, `${idOf(1)}.vanilla`), { recursive: true });
	const { gather, events, honest } = await setUp(t, 10, { maxBytes: 10 * V, folder });
	honest('a');
	gather([share('a', range(0, 10))], 2);
	await until('an end', () => events.length > 0);
	assert.deepEqual(events, [{ type: 'gather-lost', work: idOf(2), code: 'spool-io' }]);
});

test('other files in the spool directory are kept, and an unusable directory is reported', async () => {
	const folder = join(root, 'foreign');
	await SpoolFolder.open(folder, 1000);
	await writeFile(join(folder, 'notes.txt'), 'mine');
	await SpoolFolder.open(folder, 1000);
	assert.deepEqual(await readdir(folder), ['notes.txt']);
	await assert.rejects(SpoolFolder.open(join(folder, 'notes.txt', 'below'), 1000), { code: 'spool-io' });
});

test('a slow checker applies backpressure to peers', async (t) => {
	const { gather, ended, honest, checker } = await setUp(t, 400);
	const sources = [honest('a'), honest('b')];
	checker.hold();
	gather([share('a', range(0, 200)), share('b', range(200, 400))]);
	await until('both wait', () => checker.checking === 2 * GATHER_CHECKS);
	const read = sources.reduce((sum, { attempts }) => sum + attempts.length, 0);
	assert.ok(read < 400, 'the peers were read to the end');
	checker.release();
	await ended(2);
	assert.ok(checker.mostChecking <= 2 * GATHER_CHECKS);
});

test('the stream limit applies across all partitions', async (t) => {
	const { gather, ended, honest, streams } = await setUp(t, 4);
	const names = range(0, limits.gatherStreams + 3).map((i) => `peer-${i}`);
	const sources = names.map(honest);
	for (const source of sources) source.hold();
	for (const [partition, name] of names.entries()) {
		gather([share(name, [0, 1, 2, 3])], partition);
	}
	await until('as many as may', () => streams.open.size === limits.gatherStreams);
	for (const source of sources) source.release();
	await ended(names.length);
});

test('a slow stream releases its permit and keeps running', async (t) => {
	const clock = new ManualClock();
	const { gather, ended, events, honest, streams } = await setUp(t, 4, { clock });
	const slow = range(0, limits.gatherStreams).map((i) => `slow-${i}`);
	const sources = slow.map(honest);
	for (const source of sources) source.hold();
	for (const [partition, name] of slow.entries()) {
		gather([share(name, [0, 1, 2, 3])], partition);
	}
	await until('every place is taken', () => streams.open.size === limits.gatherStreams);
	honest('good');
	gather([share('good', [0, 1, 2, 3])], 9);
	clock.advance(limits.gatherPermitMs);
	await ended(1);
	for (const source of sources) source.release();
	await ended(slow.length + 1);
	for (const name of [...slow, 'good']) {
		assert.deepEqual(summary(events, name), { ok: [0, 1, 2, 3], failed: [], ended: [null] });
	}
});

test('a proof cancelled while its spool closes does not reserve the spool', async (t) => {
	const { gatherer, work, gather, ended, honest, spools } = await setUp(t, 10, { maxBytes: 10 * V });
	honest('a');
	gather([share('a', range(0, 10))]);
	await ended(1);
	const givenUp = new AbortController();
	const spool = gatherer.spool(work(), givenUp.signal);
	givenUp.abort();
	await gatherer.stop(stop(true));
	await assert.rejects(spool);
	await spools.reserve(idOf(1), 10 * V);
});
