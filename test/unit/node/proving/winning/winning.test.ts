/** WinningPoSt requests with faulty, busy or missing peers. */

import assert from 'node:assert/strict';
import { mkdtemp, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeCbor } from '../../../../../src/codec/cbor.ts';
import {
	decodeVanillaAnswer,
	decodeWinningRequest,
	encodeWinningAnswer,
	encodeWinningRequest,
	WINNING_PROTOCOL,
	type WinningChallenge,
} from '../../../../../src/codec/mesh/winning-wire.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { actorId, hex32, type NodeId, nodeId, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { Engines } from '../../../../../src/node/proving/prover/engines.ts';
import { ProofTimes } from '../../../../../src/node/proving/prover/proof-times.ts';
import { VanillaServer } from '../../../../../src/node/proving/storage/vanilla-server.ts';
import { WINNING_MEASURE_MAX_MS, WINNING_MEASURE_MS } from '../../../../../src/node/proving/winning/block-speed.ts';
import { EpochBudget } from '../../../../../src/node/proving/winning/epoch-budget.ts';
import { ObservedSlot } from '../../../../../src/node/proving/winning/observed-slot.ts';
import { WindowPause } from '../../../../../src/node/proving/winning/window-pause.ts';
import { WinningProver } from '../../../../../src/node/proving/winning/winning-prover.ts';
import {
	OFFER_GRACE_MS,
	WINNING_OFFER_MS,
	WinningRequests,
} from '../../../../../src/node/proving/winning/winning-requests.ts';
import { WinningServer } from '../../../../../src/node/proving/winning/winning-server.ts';
import type { Clock } from '../../../../../src/ports/clock.ts';
import { fakeCommR, fakeProof, fakeVanilla } from '../../../../support/fakes/fake-proofs.ts';
import { FakeProverSlot, FakeVerifier } from '../../../../support/fakes/fake-prover.ts';
import { FakeChecker, FakeVanillaSource } from '../../../../support/fakes/fake-vanilla.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';
import { MemoryStreams } from '../../../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { memoryMetrics } from '../../../../support/memory-metrics.ts';
import { supervised } from '../../../../support/supervised.ts';
import { hurried, patientClock } from '../../../../support/system-clock.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';
import { until } from '../../../../support/until.ts';

const root = temporaryFolder('poster-winning-unit-');
const never = new AbortController().signal;
const miner = actorId(1000);
const sector = { number: sectorNumber(7), commR: fakeCommR(1000, 7) };
const challenge: WinningChallenge = { proofType: 3, miner, randomness: hex32(`${'5b'.repeat(31)}1b`), sector };
const statement = { proofType: 3, miner, randomness: challenge.randomness, sectors: [sector] };
const vanilla = fakeVanilla(challenge, sector);
const silent = (): Promise<never> => new Promise(() => undefined);

async function setUp({ perEpoch = 4, clock = patientClock } = {}) {
	const peers = new Map<NodeId, MemoryStreams>();
	const me = nodeId('me');
	const streams = new MemoryStreams(me, (peer) => peers.get(peer), patientClock);
	const log = memoryLog();
	const budgetOf = (most: number) => new EpochBudget(patientClock, most, () => 600_000);
	const holders: NodeId[] = [];
	const provers: NodeId[] = [];
	const joined = (name: string): MemoryStreams => {
		const made = new MemoryStreams(nodeId(name), () => streams);
		peers.set(nodeId(name), made);
		return made;
	};
	const serve = (name: string, parts = {}): void => {
		const usual = { budget: budgetOf(perEpoch), serves: () => true, clock, metrics: memoryMetrics() };
		new WinningServer({ ...usual, ...parts }).serveOn(joined(name));
	};
	const localOf = (committed: readonly (typeof sector)[], source = new FakeVanillaSource(miner, committed)) =>
		new VanillaServer(
			{ source, clock: patientClock, log, metrics: memoryMetrics() },
			{ cacheBytes: 0, emit: () => assert.fail('it belongs to no work') },
		);
	const holder = (name: string, committed: readonly (typeof sector)[], source?: FakeVanillaSource): void => {
		serve(name, { local: localOf(committed, source) });
		holders.push(nodeId(name));
	};
	const addProver = (name: string, prover: WinningProver): void => {
		serve(name, { prover });
		provers.push(nodeId(name));
	};
	/** A peer with scripted responses. */
	const answering = (name: string, to: NodeId[], answer: (kind: string) => Uint8Array | Promise<Uint8Array>): void => {
		joined(name).onCall(WINNING_PROTOCOL, limits.winningBytes, async (_peer, bytes) =>
			answer(decodeWinningRequest(bytes).kind),
		);
		to.push(nodeId(name));
	};
	const checker = new FakeChecker();
	const requests = new WinningRequests({
		self: me,
		streams,
		checker,
		verifier: new FakeVerifier(),
		budget: budgetOf(perEpoch),
		proofTypes: [3],
		holders: () => holders,
		provers: () => provers,
		folder: root,
		clock,
		log,
		metrics: memoryMetrics(),
	});
	return { requests, checker, holders, provers, holder, addProver, serve, answering, streams, log };
}

let slots = 0;
async function proverOf(clock: Clock = patientClock, manage = async (slot) => slot) {
	const alarms = new NodeAlarms({ alarm: () => undefined, alarmCleared: () => undefined });
	const slot = new FakeProverSlot('winning');
	const told: string[] = [];
	const window = {
		name: 'window',
		pause: () => {
			told.push('stopped');
			return () => void told.push('goes on');
		},
	};
	const index = slots++;
	const proofTimes = await ProofTimes.load(new MemoryStore(), memoryLog());
	const prover = new WinningProver(
		{
			slot: await manage(slot),
			checker: new FakeChecker(),
			sample: async (proofType) => {
				const path = join(root, `sample-${index}`);
				const of = { proofType, miner: actorId(0), randomness: challenge.randomness };
				await writeFile(path, fakeVanilla(of, sector));
				return { statement: { ...of, sectors: [sector] }, spool: { path, slotOf: () => 0 } };
			},
			pause: new WindowPause(clock, [window], () => undefined),
			proofTimes,
			alarms,
			clock,
			log: memoryLog(),
		},
		{ proofTypes: [3], maxProofMs: 15_000, folder: await mkdtemp(join(root, 'prover-')), enqueue: () => undefined },
	);
	return { slot, prover, told, proofTimes, alarms };
}

/** A prover is warm after two proofs. */
async function proveTwice(prover: WinningProver): Promise<void> {
	for (let i = 0; i < 2; i++) await prover.prove(challenge, vanilla, never);
}

async function warmProver(): Promise<WinningProver> {
	const { prover } = await proverOf();
	await proveTwice(prover);
	return prover;
}

test('a request that ends during the check records that its sector had been read', async () => {
	const { requests, checker, holder } = await setUp();
	holder('holds', [sector]);
	checker.hold();
	const steps = {};
	const cancel = new AbortController();
	const refused = assert.rejects(requests.prove(challenge, cancel.signal, undefined, undefined, steps));
	await until('the check runs', () => checker.checking > 0);
	cancel.abort();
	assert.deepEqual(Object.keys(steps), ['sector', 'fetchMs']);
	checker.release();
	await refused;
});

test('a request succeeds despite faulty storage nodes and faulty, cold or missing provers', async () => {
	const mesh = await setUp();
	mesh.holders.push(nodeId('gone'));
	mesh.answering('lies', mesh.holders, () => encodeWinningAnswer(new Uint8Array(vanilla.length)));
	mesh.holder('lacks', []);
	mesh.holder('holds', [sector]);
	mesh.provers.push(nodeId('gone'));
	mesh.addProver('cold', (await proverOf()).prover);
	mesh.addProver('warm', await warmProver());
	const forged = Buffer.from(fakeProof(statement));
	forged[5] = (forged[5] ?? 0) ^ 1;
	for (const [name, bytes] of [
		['forges', forged],
		['talks', new Uint8Array(3)],
	] as const) {
		mesh.answering(name, mesh.provers, (kind) => encodeWinningAnswer(kind === 'offer' ? 0 : bytes));
	}
	const { proof, prover } = await mesh.requests.prove(challenge, never);
	assert.deepEqual([...proof], [...fakeProof(statement)]);
	assert.equal(prover, 'warm');
	assert.ok(
		mesh.log.entries.some(({ level, facts }) => level === 'error' && 'peer' in facts && facts.peer === 'forges'),
		'who forges is told',
	);
});

test('a request finishes in time despite two silent storage nodes and two silent provers', async () => {
	const soon = hurried(20);
	const isPatience = (ms: number) => ms < limits.winningMs && ms !== WINNING_OFFER_MS && ms !== OFFER_GRACE_MS;
	const after: Clock['after'] = (ms, run) => (isPatience(ms) ? soon : patientClock).after(ms, run);
	const mesh = await setUp({ clock: { ...patientClock, after } });
	for (const name of ['mute', 'dumb']) mesh.answering(name, mesh.holders, silent);
	mesh.holder('holds', [sector]);
	for (const name of ['slow', 'slower']) {
		mesh.answering(name, mesh.provers, (kind) => (kind === 'offer' ? encodeWinningAnswer(0) : silent()));
	}
	mesh.addProver('warm', await warmProver());
	assert.equal((await mesh.requests.prove(challenge, never)).prover, 'warm');
});

/** The prover "distant" lets `ms` pass after the others have answered, and then gives the answer of `offer`. */
async function withLateProver(ms, offer) {
	const clock = new ManualClock();
	const mesh = await setUp({ clock });
	mesh.holder('holds', [sector]);
	mesh.answering('distant', mesh.provers, async (kind) => {
		if (kind !== 'offer') return encodeWinningAnswer(fakeProof(statement));
		for (let turn = 0; turn < 10; turn++) await clock.nextTurn();
		clock.advance(ms);
		await clock.nextTurn();
		return offer();
	});
	const near = (proof) =>
		mesh.answering('near', mesh.provers, (kind) => encodeWinningAnswer(kind === 'offer' ? 5_000 : proof));
	return { ...mesh, near };
}

test('an unreachable prover delays a block only briefly', async () => {
	const { requests, near } = await withLateProver(OFFER_GRACE_MS, silent);
	near(fakeProof(statement));
	assert.partialDeepStrictEqual(await requests.prove(challenge, never), { prover: 'near', ms: OFFER_GRACE_MS });
});

test('a faster prover gets the block if its offer comes soon after the first', async () => {
	const { requests, near } = await withLateProver(OFFER_GRACE_MS - 1, () => encodeWinningAnswer(1_000));
	near(fakeProof(statement));
	assert.equal((await requests.prove(challenge, never)).prover, 'distant');
});

test('a late offer still saves the block, alone or beside a prover that fails', async () => {
	for (const hasNear of [false, true]) {
		const { requests, near } = await withLateProver(WINNING_OFFER_MS - 1, () => encodeWinningAnswer(1_000));
		if (hasNear) near(new Uint8Array(3));
		assert.equal((await requests.prove(challenge, never, undefined, async () => vanilla)).prover, 'distant');
	}
});

test('without any offer, Lotus gets its answer after the time for offers', async () => {
	const { requests } = await withLateProver(WINNING_OFFER_MS, silent);
	await assert.rejects(
		requests.prove(challenge, never, undefined, async () => vanilla),
		{ code: 'winning-no-prover' },
	);
});

test("the caller's own source races the storage nodes, and either one suffices", async () => {
	const mesh = await setUp({ clock: new ManualClock() });
	mesh.addProver('warm', await warmProver());
	mesh.holder('holds', [sector]);
	for (const read of [silent, async () => new Uint8Array(vanilla.length)]) {
		await mesh.requests.prove(challenge, never, undefined, read);
	}
	mesh.holders.length = 0;
	await mesh.requests.prove(challenge, never, undefined, async () => vanilla);
	for (const name of ['mute', 'dumb']) mesh.answering(name, mesh.holders, silent);
	const { proof } = await mesh.requests.prove(challenge, never, undefined, async () => vanilla);
	assert.deepEqual([...proof], [...fakeProof(statement)]);
});

test('a disk that sleeps is asked again until it answers', async () => {
	const mesh = await setUp();
	const source = new FakeVanillaSource(miner, [sector]);
	source.failures.set(sector.number, 'unavailable');
	mesh.holder('sleeps', [sector], source);
	const ask = encodeWinningRequest({ kind: 'open', challenge });
	const options = { timeoutMs: 60_000, maxResponseBytes: limits.winningBytes };
	const answer = mesh.streams.call(nodeId('sleeps'), WINNING_PROTOCOL, ask, options);
	await until('it was asked again', () => source.attempts.length > 1);
	source.failures.clear();
	assert.deepEqual([...decodeVanillaAnswer(await answer, challenge).vanilla], [...vanilla]);
});

/** Runs `onSleep` in place of each pause. */
const withShortSleeps = (onSleep) => ({ ...patientClock, sleep: async () => onSleep() });

test('a caller without a prover of its own waits for one that is warming up', async () => {
	const { prover } = await proverOf();
	const mesh = await setUp({ clock: withShortSleeps(() => proveTwice(prover)) });
	mesh.holder('holds', [sector]);
	mesh.addProver('warming', prover);
	const asLotus = mesh.requests.prove(challenge, never, undefined, async () => vanilla);
	await assert.rejects(asLotus, { code: 'winning-no-prover' });
	assert.equal((await mesh.requests.prove(challenge, never)).prover, nodeId('warming'));
});

test('a missing storage node and a missing warm prover have distinct errors', async () => {
	const mesh = await setUp({ clock: withShortSleeps(() => undefined) });
	mesh.holder('lacks', []);
	await assert.rejects(mesh.requests.prove(challenge, never), { code: 'winning-no-holder' });
	mesh.holder('holds', [sector]);
	mesh.addProver('cold', (await proverOf()).prover);
	await assert.rejects(mesh.requests.prove(challenge, never), { code: 'winning-no-prover' });
	await assert.rejects(mesh.requests.prove({ ...challenge, proofType: 0 }, never), { code: 'winning-no-key' });
});

test('both client and server enforce the rate limit', async () => {
	const mesh = await setUp({ perEpoch: 2 });
	mesh.holder('lacks', []);
	for (const code of ['winning-no-holder', 'winning-no-holder', 'winning-budget']) {
		await assert.rejects(mesh.requests.prove(challenge, never), { code });
	}
	mesh.serve('holds');
	const codes = [];
	for (let i = 0; i < 3; i++) {
		const options = { timeoutMs: 60_000, maxResponseBytes: limits.winningBytes };
		const ask = encodeWinningRequest({ kind: 'open', challenge });
		codes.push(Buffer.from(await mesh.streams.call(nodeId('holds'), WINNING_PROTOCOL, ask, options)).toString());
	}
	assert.deepEqual(
		codes.map((text) => text.includes('winning-budget')),
		[false, false, true],
	);
});

test('a peer is served only for its miners, and malformed requests are rejected', async () => {
	const mesh = await setUp();
	mesh.serve('strict', { serves: (peer, of) => peer === nodeId('me') && of !== miner });
	const call = (bytes: Uint8Array) =>
		mesh.streams.call(nodeId('strict'), WINNING_PROTOCOL, bytes, { timeoutMs: 60_000, maxResponseBytes: 1_000 });
	const answer = await call(encodeWinningRequest({ kind: 'offer', proofType: 3, miner }));
	assert.match(Buffer.from(answer).toString(), /winning-not-served/);
	await assert.rejects(call(encodeCbor([9, 9])), { code: 'stream-bad-request' });
});

test('a WinningPoSt pauses WindowPoSt, a second one queues, and a third that cannot wait for both is refused', async () => {
	const { slot, prover, told } = await proverOf();
	slot.hold();
	const first = prover.prove(challenge, vanilla, never);
	const second = prover.prove(challenge, vanilla, never);
	await assert.rejects(prover.prove(challenge, vanilla, never, 1), { code: 'winning-busy' });
	await until('the first begins', () => told.length > 0);
	assert.deepEqual(told, ['stopped']);
	slot.release();
	for (const proof of [await first, await second]) assert.deepEqual([...proof], [...fakeProof(statement)]);
	assert.deepEqual(told.slice(0, 2), ['stopped', 'goes on']);
	assert.ok(prover.offer(3) >= 0, 'it is warm now: the second one told what one takes');
	assert.throws(() => prover.offer(0), { code: 'winning-no-params' });
});

test('an aborted request resumes WindowPoSt and leaves the prover warm', async () => {
	const { slot, prover, told } = await proverOf();
	slot.hold();
	const gone = new AbortController();
	const run = prover.prove(challenge, vanilla, gone.signal);
	await until('it begins', () => told.length > 0);
	gone.abort(new Error('another one was first'));
	await assert.rejects(run, /another one/);
	assert.deepEqual(told, ['stopped', 'goes on']);
	slot.release();
	// This queues behind the abandoned proof, which must finish for the worker to survive.
	await prover.prove(challenge, vanilla, never);
	assert.equal(slot.deaths, 0);
	assert.ok(prover.offer(3) >= 0);
});

test('an already aborted request starts no work', async () => {
	const { slot, prover, told } = await proverOf();
	slot.prove = () => assert.fail('it was proven');
	await assert.rejects(prover.prove(challenge, vanilla, AbortSignal.abort(new Error('too late'))), /too late/);
	assert.deepEqual(told, []);
});

test('an invalid vanilla proof reaches no prover and leaves no file', async () => {
	const { slot, prover } = await proverOf();
	slot.prove = () => assert.fail('it was proven');
	const bad = Buffer.from(vanilla);
	bad[9] = (bad[9] ?? 0) ^ 1;
	await assert.rejects(prover.prove(challenge, bad, never), { code: 'winning-vanilla' });
	for (const folder of await readdir(root)) {
		if (folder.startsWith('prover-')) assert.deepEqual(await readdir(join(root, folder)), []);
	}
});

test('phase timeouts apply only to a warm prover during a pause, and double after a hang', async () => {
	const clock = new ManualClock();
	const { slot, prover, proofTimes } = await proverOf(clock);
	await proofTimes.learn('winning', 3, { ms: 6_000, phaseMs: { prove: 6_000 }, device: 'fake' });
	const { prove } = slot;
	let phase = '';
	slot.prove = (job, onPhase, signal) => {
		const heard: typeof onPhase = (told) => {
			onPhase(told);
			phase = told.phase;
		};
		return prove.call(slot, job, heard, signal);
	};
	const begun = async (): Promise<Promise<Uint8Array>[]> => {
		slot.hold();
		phase = '';
		const run = [prover.prove(challenge, vanilla, never)];
		await until('it is in its last phase', () => phase === 'prove');
		return run;
	};
	const [cold] = await begun();
	clock.advance(20_000);
	slot.release();
	await cold;
	clock.advance(20_000);
	await prover.prove(challenge, vanilla, never);
	const [warm] = await begun();
	clock.advance(12_000);
	await assert.rejects(Promise.resolve(warm), { code: 'prover-cancelled' });
	slot.release();
	await proveTwice(prover);
	// The next pause must wait as long as the last one lasted.
	const [unpaused] = await begun();
	clock.advance(60_000);
	slot.release();
	await unpaused;
	const [patient] = await begun();
	clock.advance(23_999);
	slot.release();
	await patient;
	clock.advance(24_000);
	const [hung] = await begun();
	clock.advance(12_000);
	await assert.rejects(Promise.resolve(hung), { code: 'prover-cancelled' });
});

test('a worker that died while it was idle is cold, and no offer is made before it is warm again', async () => {
	const { slot, prover } = await proverOf();
	await prover.prove(challenge, vanilla, never);
	assert.throws(() => prover.offer(3), { code: 'winning-cold' }, 'nobody knows yet what a proof takes');
	await prover.prove(challenge, vanilla, never);
	assert.ok(prover.offer(3) >= 0);
	slot.deaths++;
	assert.throws(() => prover.offer(3), { code: 'winning-cold' });
	await proveTwice(prover);
	assert.ok(prover.offer(3) >= 0);
});

test('a prover warms itself up, and again after its worker died', async (t) => {
	const { slot, prover } = await proverOf();
	prover.start((error) => assert.fail(String(error)));
	t.after(() => prover.stop());
	const warm = (): boolean => {
		try {
			return prover.offer(3) >= 0;
		} catch {
			return false;
		}
	};
	await until('warm', warm);
	slot.failNext.push(new PosterError('prover-crashed', 'it died'));
	await assert.rejects(prover.prove(challenge, vanilla, never), { code: 'prover-crashed' });
	assert.throws(() => prover.offer(3), { code: 'winning-cold' });
	await until('warm again', warm);
});

test('a prover that is too slow for a block is withdrawn, still proves, and returns when a measurement fits', async (t) => {
	const clock = new ManualClock();
	const { slot, prover, told, alarms } = await proverOf(clock);
	const { prove } = slot;
	let proofMs = 15_001;
	const startedMs: number[] = [];
	slot.prove = async (...job) => {
		startedMs.push(clock.now());
		const made = await prove.call(slot, ...job);
		clock.advance(proofMs);
		return made;
	};
	const state = () => [prover.fastTypes(), alarms.list().map(({ code }) => code)];
	/** Advances the clock only while the prover sleeps. */
	const measured = async (afterMs: number) => {
		const count = startedMs.length;
		const isIdle = () => clock.timers === 1 && told.length % 2 === 0;
		await until('it is idle', isIdle);
		clock.advance(afterMs - limits.tickMs);
		await until('it is idle', isIdle);
		assert.equal(startedMs.length, count);
		clock.advance(limits.tickMs);
		await until('it has measured', () => startedMs.length > count && isIdle());
	};
	await proveTwice(prover);
	assert.deepEqual(state(), [[], ['winning-slow']]);
	assert.ok(prover.offer(3) > 0, 'Curio and Damocles have no other prover');
	prover.start((error) => assert.fail(String(error)));
	t.after(() => prover.stop());
	told.length = 0;
	await measured(WINNING_MEASURE_MS);
	assert.deepEqual(state(), [[], ['winning-slow']]);
	assert.deepEqual(told, ['stopped', 'goes on']);
	proofMs = 15_000;
	await measured(2 * WINNING_MEASURE_MS);
	assert.deepEqual(state(), [[3], []]);
	proofMs = 38_000;
	await measured(WINNING_MEASURE_MAX_MS);
	assert.deepEqual(state(), [[], ['winning-slow']]);
});

test('requests do not interrupt a warm-up, and wait for at most one of its proofs', async (t) => {
	const { slot, prover, told } = await proverOf();
	slot.hold();
	const proven: string[] = [];
	const { prove } = slot;
	slot.prove = (job, onPhase, signal) => {
		proven.push(job.spool.path.includes('sample') ? 'sample' : 'block');
		return prove.call(slot, job, onPhase, signal);
	};
	prover.start((error) => assert.fail(String(error)));
	t.after(() => prover.stop());
	await until('the warm-up runs', () => proven.length === 1);
	await assert.rejects(prover.prove(challenge, new Uint8Array(vanilla.length), never), { code: 'winning-vanilla' });
	assert.deepEqual(told, []);
	const block = prover.prove(challenge, vanilla, never);
	await until('window proofs stand still for the warm-up, too', () => told.length === 1);
	assert.throws(() => prover.offer(3), { code: 'winning-cold' });
	slot.release();
	assert.deepEqual([...(await block)], [...fakeProof(statement)]);
	assert.deepEqual(proven, ['sample', 'block']);
	assert.equal(slot.deaths, 0);
	assert.ok(prover.offer(3) >= 0, 'the block’s was the second');
});

test('repeated crashes switch to the stock engine, and a trial between blocks switches back', async (t) => {
	let nowMs = 0;
	const clock = { ...patientClock, now: () => nowMs };
	const failures = [];
	const manage = async (slot) => {
		const engines = await Engines.load({
			clock,
			log: memoryLog(),
			store: new MemoryStore(),
			verifier: new FakeVerifier(),
			setting: 'auto',
			proofTimes: { latest: () => undefined },
			builtIn: new Map([[slot, Object.assign(slot, { engine: 'own', identity: { version: '0.5.0', device: 'cpu' } })]]),
			enqueue: ({ failure }) => failures.push(failure),
		});
		return new ObservedSlot((await supervised([], { clock, engines, winning: slot })).supervisors.winning);
	};
	const { slot, prover, proofTimes } = await proverOf(clock, manage);
	const crash = new PosterError('prover-crashed', 'the worker died');
	slot.failNext.push(crash, crash);
	prover.start((error) => assert.fail(String(error)));
	t.after(() => prover.stop());
	const offers = (engine) => prover.fastTypes().length > 0 && proofTimes.latest('winning', 3).engine === engine;
	await until('the library is warm', () => offers('stock'));
	await until('the crash is reported', () => /the worker died/.test(failures.at(-1)));
	nowMs = 60_000;
	await until('the built-in prover is warm', () => offers('own'));
	assert.equal(failures.at(-1), null);
});
