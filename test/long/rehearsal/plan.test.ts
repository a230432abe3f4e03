import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { parseGenesis } from '../../../src/cli/demo/genesis-file.ts';
import { powerSectors } from '../../../src/devnet/actor/state.ts';
import { makeGenesis } from '../../../src/devnet/genesis.ts';
import { REAL_POLICY } from '../../../src/devnet/policy.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { fleetGenesis, fleetMiners } from '../../support/fleet.ts';
import { differences } from './chain-messages.ts';
import { hadTrailingZero } from './lost-sectors.ts';
import { parseOptions } from './options.ts';
import {
	DEADLINE,
	dueSectors,
	dueSectorsOn,
	FIRST_PERIOD,
	fleetLayout,
	genesis,
	lostSectors,
	MINER,
	proverNames,
} from './plan.ts';
import { makeReport } from './report.ts';

const defaults = parseOptions([]);
const chain = { provenSectors: 9396, skipped: 0, missed: 0, paidTwice: 0, disputes: { made: 4, survived: 4, lost: 0 } };

test('the default miner has four full partitions due and 1.3 million other sectors', () => {
	const { miners, policy } = parseGenesis(genesis(defaults), 'rehearsal');
	const { world } = makeGenesis(
		{ seed: '', policy: { ...REAL_POLICY, ...policy }, startEpoch: FIRST_PERIOD.challenge },
		miners,
	);
	const miner = world.miners.get(MINER);
	assert.ok(miner);
	assert.equal(powerSectors(miner), 1_309_396);
	assert.deepEqual(
		miner.deadlines[DEADLINE]?.partitions.map(({ sectors }) => sectors.size),
		[2349, 2349, 2349, 2349],
	);
});

test('the surviving storage nodes hold every due sector exactly once', () => {
	const surviving = [0, 1, 2].flatMap((node) => dueSectorsOn(node, defaults)).sort((a, b) => a - b);
	assert.deepEqual(surviving, dueSectors(defaults));
	assert.equal(dueSectorsOn(3, defaults).length, 2349);
});

test('the fleet has 40 miners in four modes, 6.5 million sectors, and eight full partitions due together', () => {
	const layout = fleetLayout(parseOptions(['--fleet']));
	const { miners } = fleetGenesis(layout);
	const partitions = miners.flatMap(({ id, periodOffset, sectors }) =>
		sectors.map((one) => ({ id, periodOffset, ...one })),
	);
	const due = partitions.filter(({ deadline }) => deadline <= DEADLINE);
	assert.deepEqual(
		[miners.length, layout.paths, new Set(fleetMiners(layout).map(({ mode }) => mode)).size],
		[40, 400, 4],
	);
	assert.equal(
		partitions.reduce((sum, { count }) => sum + count, 0),
		6_500_000,
	);
	assert.equal(new Set(due.map(({ id }) => id)).size, 8);
	assert.deepEqual(
		due.map(({ count, periodOffset }) => [count, periodOffset]),
		Array(8).fill([2349, 0]),
	);
});

test('options that do not fit a fleet are refused', () => {
	assert.throws(() => parseOptions(['--fleet', '--lose-disk']), /cannot be combined/);
	assert.throws(() => parseOptions(['--paths', '8']), /--paths needs --fleet/);
	assert.throws(() => parseOptions(['--fleet', '--partitions', '31']), /from 2 to 30/);
	assert.throws(() => parseOptions(['--fleet', '--sectors', '1000']), /from 93960 to/);
});

test("a fleet's slow report or large node misses its target, and a report without output fails the rehearsal", () => {
	const options = parseOptions(['--fleet', '--partitions', '4']);
	const status = { command: 'status', node: 'chain-1', ms: 2_000, lines: 30, error: null };
	const peaks = { rssMb: { 'storage-2': 999, 'prover-1': 3_000 }, loopP99Ms: {} };
	const reportOf = (changes) => makeReport(options, { stageMs: {}, chain, peaks, reports: [status], ...changes });
	const missed = (changes) =>
		reportOf(changes)
			.targets.flatMap(({ name, met }) => (met === false ? name : []))
			.join();
	assert.deepEqual([reportOf({}).ok, missed({})], [true, '']);
	assert.match(missed({ reports: [status, { ...status, command: 'plan', ms: 2_001 }] }), /^slowest report/);
	assert.match(missed({ peaks: { ...peaks, rssMb: { 'storage-2': 1_001 } } }), /^non-prover/);
	assert.match(missed({ peaks: { ...peaks, turnCpuMs: { 'chain-1': 101 } } }), /^longest event loop turn/);
	assert.match(missed({ idle: { perEpoch: 61, executionsPerEpoch: 1, byMethod: {} } }), /^idle full node calls/);
	assert.equal(reportOf({ reports: [{ ...status, error: 'error: timeout' }] }).ok, false);
});

test('a real SNARK gets one full partition and one prover', () => {
	const real = parseOptions(['--snark', 'real']);
	assert.equal(dueSectors(real).length, 2349);
	assert.equal(proverNames(real).length, 1);
	assert.throws(() => parseOptions(['--snark', 'real', '--partitions', '2']), /one partition/);
});

test('an invalid option is named in the error', () => {
	for (const option of ['--snark', '--sectors', '--partitions', '--partition-sectors', '--delay-ms']) {
		assert.throws(() => parseOptions([option, '1.3M']), new RegExp(`${option}: expected`));
	}
});

test('the command exits with code 2 on an invalid option', () => {
	const main = `${import.meta.dirname}/../../long/rehearsal/main.ts`;
	const { status, stderr } = spawnSync(process.execPath, [main, '--snark', 'fake'], { encoding: 'utf8' });
	assert.match(stderr, /expected stand-in or real/);
	assert.equal(status, 2);
});

test('any loss on the chain, an error or an unfinished deadline fails the rehearsal', () => {
	const disputes = { made: 4, survived: 3, lost: 0 };
	for (const loss of [{ provenSectors: 9395 }, { skipped: 1 }, { missed: 1 }, { paidTwice: 1 }, { disputes }]) {
		assert.equal(makeReport(defaults, { stageMs: {}, chain: { ...chain, ...loss } }).ok, false, JSON.stringify(loss));
	}
	assert.equal(makeReport(defaults, { stageMs: {}, chain, error: 'Interrupted.' }).ok, false);
	assert.equal(makeReport(defaults, { stageMs: {} }).ok, false);
});

test('a missed target is reported without failing, and an unmeasured one is not met', () => {
	const { ok, targets } = makeReport(defaults, { stageMs: { warmRestart: 10_001 }, chain });
	assert.equal(ok, true);
	assert.equal(targets.find(({ name }) => name.startsWith('warm restart'))?.met, false);
	assert.equal(targets.find(({ name }) => name.startsWith('event loop'))?.met, null);
});

test('the lost disk holds the only copy of scattered runs in every partition', () => {
	const options = parseOptions(['--lose-disk']);
	const lost = lostSectors(options);
	for (const sectors of lost) {
		const lengths = Bitfield.of(sectors).runs.map(({ start, end }) => end - start);
		assert.ok(lengths.length > 10 && lengths.some((length) => length >= 16), String(lengths));
	}
	const elsewhere = Bitfield.of([0, 1, 2, 3].flatMap((node) => dueSectorsOn(node, options)));
	assert.deepEqual([...Bitfield.of(dueSectors(options)).subtract(elsewhere)], lost.flat());
});

test('at every size, release 0.2 would have encoded a lost set with a trailing zero byte', () => {
	assert.deepEqual([[0, 1], [0]].map(hadTrailingZero), [true, false]);
	for (const partitions of ['1', '2', '4', '42']) {
		for (const size of [8, 9, 10, 11, 12, 24, 47, 100, 1000, 2349]) {
			const lost = lostSectors(
				parseOptions(['--lose-disk', '--partitions', partitions, '--partition-sectors', `${size}`]),
			);
			assert.ok(lost.some(hadTrailingZero), `${partitions} x ${size}`);
			assert.ok(lost.every(({ length }) => length > 0 && length < size));
		}
	}
});

test('a missing, repeated or altered message differs from the plan', () => {
	const post = { what: 'submit-post', sectors: [1, 2] };
	assert.deepEqual(differences([post], [{ ...post }]), []);
	for (const found of [[], [post, post], [{ ...post, sectors: [1, 3] }]])
		assert.notDeepEqual(differences([post], found), []);
});

test('--lose-disk fails unless exactly the lost sectors are skipped and all power returns', () => {
	const options = parseOptions(['--lose-disk']);
	const lost = lostSectors(options).flat().length;
	const atStart = 9396 * defaults.shape.sectorSize;
	const powerBytes = { atStart, afterLoss: atStart - lost * defaults.shape.sectorSize, atEnd: atStart };
	const messages = { decoded: 13, trimmedSkips: 1, trimmedRecoveries: 1, mismatches: [] };
	const recovery = { recovered: lost, missed: 0, paidTwice: 0, powerBytes, messages };
	const results = { stageMs: {}, chain: { ...chain, provenSectors: 9396 - lost, skipped: lost }, recovery };
	assert.partialDeepStrictEqual(makeReport(options, results), { ok: true, skipped: lost, recovered: lost });
	assert.equal(makeReport(options, { ...results, chain }).ok, false);
	assert.equal(makeReport(options, { ...results, recovery: undefined }).ok, false);
	for (const fault of [
		{ recovered: lost - 1 },
		{ missed: 1 },
		{ paidTwice: 1 },
		{ powerBytes: { ...powerBytes, afterLoss: atStart } },
		{ powerBytes: { ...powerBytes, atEnd: atStart - defaults.shape.sectorSize } },
		{ messages: { ...messages, mismatches: ['The chain lacks a message.'] } },
		{ messages: { ...messages, trimmedSkips: 0 } },
		{ messages: { ...messages, trimmedRecoveries: 0 } },
	]) {
		const report = makeReport(options, { ...results, recovery: { ...recovery, ...fault } });
		assert.equal(report.ok, false, JSON.stringify(fault));
	}
});
