import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { parseGenesis } from '../../../src/cli/demo/genesis-file.ts';
import { powerSectors } from '../../../src/devnet/actor/state.ts';
import { makeGenesis } from '../../../src/devnet/genesis.ts';
import { REAL_POLICY } from '../../../src/devnet/policy.ts';
import { parseOptions } from '../../long/rehearsal/options.ts';
import {
	CHALLENGE,
	DEADLINE,
	dueSectors,
	dueSectorsOn,
	genesis,
	MINER,
	proverNames,
} from '../../long/rehearsal/plan.ts';
import { makeReport } from '../../long/rehearsal/report.ts';

const defaults = parseOptions([]);
const chain = { provenSectors: 9396, skipped: 0, missed: 0, paidTwice: 0, disputes: { made: 4, survived: 4, lost: 0 } };

test('the default miner has four full partitions due and 1.3 million other sectors', () => {
	const { miners, policy } = parseGenesis(genesis(defaults), 'rehearsal');
	const { world } = makeGenesis({ seed: '', policy: { ...REAL_POLICY, ...policy }, startEpoch: CHALLENGE }, miners);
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
