/** A submitter's requests to holders, with the real vanilla server and a fake worker. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeVanillaEnd, encodeVanillaRecord, VANILLA_PROTOCOL } from '../../../../../src/codec/mesh/vanilla-wire.ts';
import type { EventOf } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { nodeId, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { proofShape } from '../../../../../src/domain/proofs/proof.ts';
import { StepTimes } from '../../../../../src/node/base/runtime/step-times.ts';
import { ManifestStore } from '../../../../../src/node/proving/chain/manifest-store.ts';
import { Gatherer } from '../../../../../src/node/proving/gather/gatherer.ts';
import { HolderQuestions } from '../../../../../src/node/proving/gather/holder-questions.ts';
import { SpoolFolder } from '../../../../../src/node/proving/gather/spool-folder.ts';
import type { GatherEvent } from '../../../../../src/node/proving/gather/work-gather.ts';
import { VanillaServer } from '../../../../../src/node/proving/storage/vanilla-server.ts';
import { MINER } from '../../../../support/core.ts';
import { FakeProverSlot } from '../../../../support/fakes/fake-prover.ts';
import { FakeChecker, FakeVanillaSource } from '../../../../support/fakes/fake-vanilla.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { hurried, systemClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';
import { fakeManifest, workOf } from '../../../../support/work-items.ts';

const root = temporaryFolder('poster-questions-');
const self = nodeId('submitter');
const HOLDER = nodeId('holder');
/** 32 GiB: partitions of more than two sectors. */
const TYPE = 13;
const manifest = fakeManifest(0, 1, 2, 3, 4, 5);
const work = workOf(manifest, { proofType: TYPE });
let folders = 0;

/** A submitter that reaches one holder. */
async function setUp({ clock = systemClock } = {}) {
	const holder = new MemoryStreams(HOLDER, () => streams);
	const streams = new MemoryStreams(self, (peer) => (peer === HOLDER ? holder : undefined));
	const base = { clock, log: memoryLog(), metrics: memoryMetrics() };
	const checker = new FakeChecker();
	const manifestStore = new ManifestStore(new MemoryStore());
	await manifestStore.put(manifest);
	const folder = join(root, `${folders++}`);
	const ports = { ...base, checker, streams, manifestStore, fatal: assert.ifError };
	const answers: EventOf<'holder-answered'>[] = [];
	const create = () => HolderQuestions.create(ports, { self, folder, enqueue: (event) => void answers.push(event) });
	/** Runs the real vanilla server. */
	const honest = (): FakeVanillaSource => {
		const source = new FakeVanillaSource(MINER, manifest);
		new VanillaServer({ ...base, source }, { cacheBytes: 0, emit: () => undefined }).serveOn(holder);
		return source;
	};
	return { ports, questions: await create(), create, answers, checker, holder, honest, folder };
}

const ask = (...sectors: readonly number[]) =>
	({ type: 'ask-holder', work, peer: HOLDER, sectors: Bitfield.of(sectors) }) as const;
const plain = ({ ok, asked }: EventOf<'holder-answered'>) => ({ ok: [...ok], asked });

test('the answer lists the sectors that the holder served, and the spool is deleted', async () => {
	const { questions, answers, honest, folder } = await setUp();
	const source = honest();
	source.failures.set(sectorNumber(4), 'unreadable');
	await questions.ask(ask(1, 4, 5));
	assert.deepEqual(answers.map(plain), [{ ok: [1, 5], asked: true }]);
	assert.deepEqual(source.attempts, [1, 4, 5], 'nothing else was opened');
	assert.deepEqual(await readdir(folder), []);
});

test('an invalid vanilla proof does not count as served', async () => {
	const { questions, answers, holder, folder } = await setUp();
	const proof = new Uint8Array(proofShape(TYPE).vanillaBytes).fill(1);
	holder.onPull(VANILLA_PROTOCOL, limits.vanillaRequestBytes, async (_peer, _request, writer) => {
		await writer.write(Buffer.concat(encodeVanillaRecord({ sector: sectorNumber(1), proof })));
		await writer.write(encodeVanillaEnd());
	});
	await questions.ask(ask(1));
	assert.deepEqual(answers.map(plain), [{ ok: [], asked: true }]);
	assert.deepEqual(await readdir(folder), []);
});

test('a request without a working checker does not count as asked', async () => {
	const { questions, answers, checker, honest } = await setUp();
	honest();
	checker.failNext.push(new PosterError('check-unavailable', 'as the test asked'));
	await questions.ask(ask(1));
	assert.deepEqual(answers.map(plain), [{ ok: [], asked: false }]);
});

test('a request to a hung holder times out', async () => {
	const { questions, answers, honest, folder } = await setUp({ clock: hurried(50) });
	honest().hold();
	await questions.ask(ask(1));
	assert.deepEqual(answers.map(plain), [{ ok: [], asked: true }]);
	assert.deepEqual(await readdir(folder), []);
});

test('a request and a gather for the same partition use separate spools', async () => {
	const { ports, questions, answers, honest, folder } = await setUp();
	honest();
	const events: GatherEvent[] = [];
	const spools = await SpoolFolder.open(join(root, `${folders++}`), 1e9);
	const gatherer = new Gatherer(
		{ ...ports, local: undefined, spools, times: new StepTimes(), hub: { emit: () => undefined } },
		{ self, enqueue: (event) => void events.push(event) },
	);
	const gather = (...sectors: number[]): void =>
		gatherer.gather({ type: 'gather', work, shares: [{ peer: HOLDER, sectors: Bitfield.of(sectors) }] });
	gather(0, 1, 2);
	await Promise.all([questions.ask(ask(2, 3)), until('gathered', () => events.at(-1)?.type === 'gather-ended')]);
	assert.deepEqual(answers.map(plain), [{ ok: [2, 3], asked: true }]);
	const gathered = events.flatMap((event) => (event.type === 'gathered' ? [...event.ok] : []));
	assert.deepEqual(gathered, [0, 1, 2]);
	assert.deepEqual(await readdir(folder), []);
	gather(3, 4, 5);
	await until('gathered', () => events.filter(({ type }) => type === 'gather-ended').length === 2);
	const spool = await gatherer.spool(work, new AbortController().signal);
	const statement = { ...work, sectors: manifest };
	await new FakeProverSlot('x').prove({ statement, spool }, () => undefined, new AbortController().signal);
	await gatherer.close();
});

test('shutdown deletes the spools without waiting for holders', async () => {
	const { questions, honest, folder } = await setUp();
	honest().hold();
	const asked = questions.ask(ask(1));
	await until('the file is there', async () => (await readdir(folder)).length === 1);
	await questions.close();
	assert.deepEqual(await readdir(folder), []);
	await asked;
});

test('spools of a previous run are ignored', async () => {
	const { create, answers, honest, folder } = await setUp();
	await mkdir(folder, { recursive: true });
	const left = join(folder, `${work.id}.vanilla`);
	await writeFile(left, 'anything');
	const questions = await create();
	assert.equal(existsSync(left), false);
	honest().failures.set(sectorNumber(1), 'missing');
	await questions.ask(ask(1));
	assert.deepEqual(answers.map(plain), [{ ok: [], asked: true }]);
});
