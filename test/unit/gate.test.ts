/** `npm run gate`: what it chooses to run, and how it goes on after a stop. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { test } from 'node:test';
import { HARNESSES, STAGE_NAMES } from '../../scripts/gate/harnesses.ts';
import { minutesLeft } from '../../scripts/gate/output.ts';
import { planOf, SEEDS, seedOf } from '../../scripts/gate/plan.ts';
import { PassRecord } from '../../scripts/gate/record.ts';
import { REPOSITORY } from '../../scripts/stages.ts';
import { STAGES as TESTS } from '../../scripts/test.ts';
import { until } from '../support/until.ts';

const PASSED = { ok: true, seconds: 1 };
const namesOf = (choice) => Object.keys(planOf(HARNESSES, { seed: 1, isLong: false, ...choice }));

function temporaryFolder(t) {
	const folder = mkdtempSync(join(tmpdir(), 'poster-gate-'));
	t.after(() => rmSync(folder, { recursive: true }));
	return folder;
}

test('every harness in test/long belongs to the gate', () => {
	const { scripts } = JSON.parse(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'));
	const commands = Object.values(HARNESSES).map(({ command, files }) =>
		(files?.[0] ?? command).replace(/^npm run (\S+)/, (_, name) => scripts[name]),
	);
	const harnesses = globSync('test/long/*', { cwd: REPOSITORY });
	assert.ok(harnesses.length > 0);
	assert.deepEqual(
		harnesses.filter((path) => !commands.some((command) => command.includes(path) || matchesGlob(path, command))),
		[],
	);
});

test('the stages add up to the gate, and only --long or its name runs a long harness', () => {
	assert.deepEqual(STAGE_NAMES.flatMap((name) => namesOf({ name })).toSorted(), namesOf({}).toSorted());
	assert.deepEqual(namesOf({ isLong: true }).toSorted(), Object.keys(HARNESSES).toSorted());
	assert.ok(!namesOf({}).includes('mutants'));
	assert.deepEqual(namesOf({ name: 'mutants' }), ['mutants']);
});

test('the weekly workflow runs every stage but the one that needs Lotus', () => {
	const workflow = readFileSync(join(REPOSITORY, '.github/workflows/weekly.yml'), 'utf8');
	assert.deepEqual([.../stage: \[(.*)\]/.exec(workflow)[1].split(', '), 'lotus'], STAGE_NAMES);
});

test('the seed follows the commit, and reaches the harnesses', () => {
	const seeds = ['00000000', 'ba7a3a09', '70d5ed3d', 'ffffffff'].map(seedOf);
	assert.equal(new Set(seeds).size, seeds.length);
	assert.ok(seeds.every((seed) => seed >= SEEDS.least && seed <= SEEDS.most));
	const { whole } = planOf(HARNESSES, { seed: 4711, isLong: false });
	assert.match(whole.options.join(' '), /--first-seed 4711\b/);
});

test('a stopped gate runs only what had not passed', async (t) => {
	const folder = temporaryFolder(t);
	const step = (name, rest) => ({
		command: `cd ${folder} && echo ${name} >> ran && ${rest}`,
		isAlone: true,
		minutes: 1,
	});
	const plan = {
		passes: step('passes', 'true'),
		fails: step('fails', 'test -e fixed'),
		stopped: step('stopped', 'touch waits && { test -e fixed || sleep 600; } && true'),
	};
	const script = `
		import { PassRecord } from './scripts/gate/record.ts';
		import { runPlan } from './scripts/gate/run.ts';
		const record = new PassRecord('${folder}/passes.json', () => 'abc', false);
		console.log(JSON.stringify(await runPlan(${JSON.stringify(plan)}, record, '${folder}')));`;
	const first = spawn(process.execPath, ['-e', script], { cwd: REPOSITORY, detached: true, stdio: 'ignore' });
	await until('the third harness', () => existsSync(join(folder, 'waits')), 120_000);
	process.kill(-Number(first.pid), 'SIGINT');
	await once(first, 'exit');
	writeFileSync(join(folder, 'fixed'), '');
	const { status, stdout } = spawnSync(process.execPath, ['-e', script], { cwd: REPOSITORY, encoding: 'utf8' });
	assert.equal(readFileSync(join(folder, 'ran'), 'utf8'), 'passes\nfails\nstopped\nfails\nstopped\n');
	assert.match(stdout, /^Passed earlier on this commit: passes\..*\n0 of 2 done, about 2 min left/);
	assert.deepEqual([status, Object.keys(JSON.parse(stdout.trimEnd().split('\n').at(-1)))], [0, Object.keys(plan)]);
});

test('a pass counts only for its commit and its arguments, and until the harness fails', (t) => {
	const path = join(temporaryFolder(t), 'passes.json');
	const step = { command: 'play', options: ['--seed', '1'] };
	const open = (commit, isFresh = false) => new PassRecord(path, () => commit, isFresh);
	const afterPass = (then) => {
		open('a').add(step, PASSED);
		return then();
	};
	assert.deepEqual(
		afterPass(() => open('a').passOf(step)),
		PASSED,
	);
	assert.equal(
		afterPass(() => open('a').passOf({ ...step, options: ['--seed', '2'] })),
		undefined,
	);
	assert.equal(
		afterPass(() => open('b').passOf(step)),
		undefined,
	);
	assert.equal(
		afterPass(() => open(undefined).passOf(step)),
		undefined,
	);
	assert.equal(
		afterPass(() => open('a', true).passOf(step)),
		undefined,
	);
	afterPass(() => open('a').add(step, { ok: false, seconds: 1 }));
	assert.equal(open('a').passOf(step), undefined);
});

test('a pass is not saved if the tree was edited during the run', (t) => {
	const path = join(temporaryFolder(t), 'passes.json');
	const commits = ['a', undefined];
	new PassRecord(path, () => commits.shift(), false).add({ command: 'play' }, PASSED);
	assert.equal(new PassRecord(path, () => 'a', false).passOf({ command: 'play' }), undefined);
});

test('the time left shares work between two lanes, but cannot divide one harness', () => {
	const of = (minutes, ranMinutes = 0, isAlone = false) => ({ minutes, ranMinutes, isAlone });
	assert.equal(minutesLeft([of(10), of(10), of(20, 10), of(10), of(5, 0, true)]), 25);
	assert.equal(minutesLeft([of(40), of(2)]), 40);
	assert.equal(minutesLeft([of(5, 9)]), 1);
});

test("the gate's JSON and its exit code report the outcome of a harness and of its stage", () => {
	for (const [word, ok] of [
		['--help', true],
		['no-such-scenario', false],
	] as const) {
		const args = ['scripts/gate.ts', 'scenarios', word, '--json'];
		const { status, stdout } = spawnSync(process.execPath, args, { cwd: REPOSITORY, encoding: 'utf8' });
		const report = JSON.parse(stdout.trimEnd().split('\n').at(-1));
		assert.deepEqual(Object.keys(report), ['ok', 'commit', 'seed', 'stages', 'harnesses']);
		assert.deepEqual([status === 0, report.ok, report.stages.core.ok, report.harnesses.scenarios.ok], [ok, ok, ok, ok]);
	}
});

test('the tests and the gate divide the cases of a file between them', (t) => {
	const file = join(temporaryFolder(t), 'a.test.mjs');
	writeFileSync(
		file,
		`import { test } from 'node:test';
		import { LONG, SWEPT, sweep } from '${import.meta.resolve('../support/sweep.ts')}';
		const print = (word) => () => console.log('ran ' + word);
		test('plain', print('plain'));
		test('long', LONG, print('long'));
		for (const one of sweep(1, ['first', 'second'])) test(one, SWEPT, print(one));`,
	);
	const ran = ({ command }) => {
		const line = `env -u NODE_TEST_CONTEXT ${command} ${file}`;
		return spawnSync('sh', ['-c', line], { cwd: REPOSITORY, encoding: 'utf8' }).stdout.match(/(?<=ran )\w+/g);
	};
	assert.deepEqual(ran(TESTS.e2e), ['plain', 'first']);
	assert.deepEqual(ran(TESTS.sim), ['plain', 'first']);
	assert.deepEqual(ran(HARNESSES.releases), ['long', 'second']);
	assert.deepEqual(ran(HARNESSES.sweeps), ['long', 'second']);
});

test('every sweep has a test with the option SWEPT, without which nothing would run its later cases', () => {
	const lacking = [...HARNESSES.sweeps.files, ...HARNESSES.releases.files].filter((file) => {
		const source = readFileSync(file, 'utf8').replace(/^import .*/gm, '');
		const loops = source.match(/ of sweep\(/g) ?? [];
		return loops.length > (source.match(/\bSWEPT\b/g) ?? []).length;
	});
	assert.deepEqual(lacking, []);
});
