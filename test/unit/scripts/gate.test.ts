/** `npm run gate`: what it chooses to run, and how it goes on after a stop. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { HARNESSES } from '../../../scripts/gate/harnesses.ts';
import { minutesLeft } from '../../../scripts/gate/output.ts';
import { planOf, SEEDS, seedOf } from '../../../scripts/gate/plan.ts';
import { PassRecord } from '../../../scripts/gate/record.ts';
import { REPOSITORY } from '../../../scripts/stages.ts';
import { STAGES as TESTS } from '../../../scripts/test.ts';
import { stagesFor } from '../../../scripts/test-paths.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';

const PASSED = { ok: true, seconds: 1 };
const namesOf = (choice) => Object.keys(planOf(HARNESSES, choice));

const find = (patterns = []) => globSync(patterns, { cwd: REPOSITORY }).sort();
const read = (file) => readFileSync(join(REPOSITORY, file), 'utf8');
const GATE = planOf(HARNESSES, {});

test('CI or the gate runs each test file, and no file runs twice', () => {
	const stages = [...Object.values(TESTS), GATE.long, GATE.gpu];
	assert.deepEqual(stages.flatMap(({ files }) => find(files)).sort(), find('{src,scripts,test}/**/*.test.ts'));
});

test('the gate runs every case that CI leaves out', () => {
	const divided = find('test/**/*.ts').filter((file) => /^import .*\/sweep\.ts';$/m.test(read(file)));
	assert.deepEqual(new Set([...GATE.simulations.files, ...GATE.processes.files]), new Set(divided));
	for (const file of divided) {
		const count = (pattern) =>
			read(file)
				.replace(/^import .*/gm, '')
				.match(pattern)?.length ?? 0;
		assert.ok(count(/ of sweep\(/g) <= count(/\bSWEPT\b/g), `${file}: each sweep needs a test with the option SWEPT`);
		assert.equal(count(/\.test\(.*\b(LONG|SWEPT)\b/g), 0, `${file}: only a top-level test can be LONG or SWEPT`);
	}
});

test('everything in test/long belongs to a stage', () => {
	const used = Object.values(HARNESSES).flatMap(({ command, files }) => [command, ...find(files)]);
	for (const path of find('test/long/*')) assert.ok(used.join().includes(path), path);
});

test('the stages that build a release share a lane, which starts at once', () => {
	const builders = find('test/long/**/*.ts').filter((file) => read(file).includes('scripts/release.ts'));
	const runsBuilder = ({ command, files }) =>
		builders.some((file) => command.includes(file) || find(files).includes(file));
	const names = namesOf({}).filter((name) => runsBuilder(GATE[name]));
	assert.ok(names.every((name) => GATE[name].rebuildsDist));
	assert.deepEqual(namesOf({}).slice(0, 2), names);
});

test('only --long or its name runs a long stage', () => {
	assert.deepEqual(namesOf({ seed: 1 }).toSorted(), Object.keys(HARNESSES).toSorted());
	assert.ok(!namesOf({}).includes('mutants'));
	assert.deepEqual(namesOf({ name: 'mutants' }), ['mutants']);
});

test('the weekly workflow runs every stage but the one that needs Lotus', () => {
	const listed = /stage: \[(.*)\]/.exec(read('.github/workflows/weekly.yml'))[1].split(', ');
	assert.deepEqual(new Set([...listed, 'lotus']), new Set(Object.keys(HARNESSES)));
});

test('only --long has a drawn seed, which follows the commit', () => {
	const seeds = ['00000000', 'ba7a3a09', '70d5ed3d', 'ffffffff'].map(seedOf);
	assert.equal(new Set(seeds).size, seeds.length);
	assert.ok(seeds.every((seed) => seed >= SEEDS.least && seed <= SEEDS.most));
	const { whole, properties } = planOf(HARNESSES, { seed: 4711 });
	assert.match(whole.command, /--explore 4711$/);
	assert.match(properties.command, /TEST_SEED=4711 /);
	for (const { command } of Object.values(GATE)) assert.doesNotMatch(command, /seed|explore/i);
});

test('a stopped gate runs only what had not passed', async (t) => {
	const folder = temporaryFolder('poster-gate-', t);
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
		const plan = ${JSON.stringify(plan)};
		const record = new PassRecord('${folder}/passes.json', Object.values(plan), () => 'abc');
		console.log(JSON.stringify(await runPlan(plan, record, '${folder}')));`;
	const first = spawn(process.execPath, ['-e', script], { cwd: REPOSITORY, detached: true, stdio: 'ignore' });
	await until('the third harness', () => existsSync(join(folder, 'waits')), 120_000);
	process.kill(-Number(first.pid), 'SIGINT');
	await once(first, 'exit');
	writeFileSync(join(folder, 'fixed'), '');
	const { status, stdout } = spawnSync(process.execPath, ['-e', script], { cwd: REPOSITORY, encoding: 'utf8' });
	assert.equal(readFileSync(join(folder, 'ran'), 'utf8'), 'passes\nfails\nstopped\nfails\nstopped\n');
	assert.match(stdout, /^Passed with the same inputs: passes\..*\n0 of 2 done, about 2 min left/);
	assert.deepEqual([status, Object.keys(JSON.parse(stdout.trimEnd().split('\n').at(-1)))], [0, Object.keys(plan)]);
});

test('a pass counts only for its inputs and its arguments, and until it fails or is forgotten', (t) => {
	const path = join(temporaryFolder('poster-gate-', t), 'passes.json');
	const step = { command: 'play', options: ['--seed', '1'] };
	const other = { ...step, options: ['--seed', '2'] };
	const open = (inputs) => new PassRecord(path, [step, other], () => inputs);
	open('a').add(step, PASSED);
	for (const inputs of ['b', undefined]) assert.equal(open(inputs).passOf(step), undefined);
	assert.deepEqual([open('a').passOf(step), open('a').passOf(other)], [PASSED, undefined]);
	open('a').add(other, PASSED);
	open('a').add(step, { ok: false, seconds: 1 });
	assert.deepEqual([open('a').passOf(step), open('a').passOf(other)], [undefined, PASSED]);
	open('a').forget(other);
	assert.equal(open('a').passOf(other), undefined);
});

test('a pass is not saved if an input was edited during the run', (t) => {
	const path = join(temporaryFolder('poster-gate-', t), 'passes.json');
	const step = { command: 'play' };
	const hashes = ['a', 'b'];
	new PassRecord(path, [step], () => hashes.shift()).add(step, PASSED);
	for (const inputs of ['a', 'b']) assert.equal(new PassRecord(path, [step], () => inputs).passOf(step), undefined);
});

test('the time left shares work between two lanes, but cannot divide one harness', () => {
	const of = (minutes, ranMinutes = 0, isAlone = false) => ({ minutes, ranMinutes, isAlone });
	assert.equal(minutesLeft([of(10), of(10), of(20, 10), of(10), of(5, 0, true)]), 25);
	assert.equal(minutesLeft([of(40), of(2)]), 40);
	assert.equal(minutesLeft([of(5, 9)]), 1);
	assert.equal(minutesLeft([of(10), of(10)].map((one) => ({ ...one, rebuildsDist: true }))), 20);
});

test("the gate's JSON and its exit code report the outcome of a stage", () => {
	for (const [word, ok] of [
		['--help', true],
		['no-such-benchmark', false],
	] as const) {
		const args = ['scripts/gate.ts', 'bench', word, '--json'];
		const { status, stdout } = spawnSync(process.execPath, args, { cwd: REPOSITORY, encoding: 'utf8' });
		const report = JSON.parse(stdout.trimEnd().split('\n').at(-1));
		assert.deepEqual(Object.keys(report), ['ok', 'commit', 'seed', 'stages']);
		assert.deepEqual([status === 0, report.ok, report.stages.bench.ok], [ok, ok, ok]);
	}
});

test('CI and the gate divide the cases of a file, and a path runs them all', (t) => {
	const file = join(temporaryFolder('poster-gate-', t), 'a.test.mjs');
	writeFileSync(
		file,
		`import { test } from 'node:test';
		import { LONG, SWEPT, sweep } from '${import.meta.resolve('../../support/sweep.ts')}';
		const print = (word) => () => console.log('ran ' + word);
		test('plain', print('plain'));
		test('long', LONG, print('long'));
		for (const one of sweep(1, ['first', 'second'])) test(one, SWEPT, print(one));`,
	);
	const outputOf = ({ command }) => {
		const line = `env -u NODE_TEST_CONTEXT -u GATE_SWEEPS ${command} ${file}`;
		return spawnSync('sh', ['-c', line], { cwd: REPOSITORY, encoding: 'utf8' }).stdout;
	};
	const ran = (output) => output.match(/(?<=ran )\w+/g);
	for (const output of [TESTS.e2e, TESTS.sim].map(outputOf)) {
		assert.deepEqual(ran(output), ['plain', 'first']);
		assert.match(output, /long; run it with: npm test -- \S+a\.test\.mjs$/m);
	}
	for (const stage of [GATE.processes, GATE.simulations]) assert.deepEqual(ran(outputOf(stage)), ['long', 'second']);
	const { sim } = stagesFor(TESTS, { files: ['test/whole/a.test.ts'] });
	assert.deepEqual(ran(outputOf(sim)), ['plain', 'long', 'first', 'second']);
});
