/** The runner of `npm test` and `npm run gate`. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Outcomes, REPOSITORY, type Stages, simulations } from '../../../scripts/stages.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const SAMPLE: Stages = {
	failing: { command: 'false' },
	unmet: { command: 'echo ran', needs: { probe: 'false', what: 'a tool' } },
	passing: { command: "printf '[%s]'", files: ['test/*.ts'], needs: { probe: 'true', what: 'nothing' } },
};

function node(...args: readonly string[]) {
	const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: REPOSITORY, encoding: 'utf8' });
	return { status, stdout, stderr, lastLine: stdout.trimEnd().split('\n').at(-1) ?? '' };
}

const runSample = (...args: readonly string[]) => runTable(SAMPLE, args);

function runTable(stages: Stages, args: readonly string[], lanes = 1, output = 'undefined') {
	const call = `await runStages(${JSON.stringify(stages)}, ${JSON.stringify(args)}, ${lanes}, ${output})`;
	const imports =
		"import { runStages } from './scripts/stages.ts'; import { QuietOutput } from './scripts/stage-output.ts';";
	return node('-e', `${imports} console.log('\\n' + JSON.stringify(${call}))`);
}

test('later stages run after a failure, and a stage that cannot run says why and does not pass', () => {
	const { status, stdout, lastLine } = runSample();
	const outcomes: Outcomes = JSON.parse(lastLine);
	assert.partialDeepStrictEqual(outcomes, {
		failing: { ok: false },
		unmet: { ok: false, reason: 'It needs a tool.' },
		passing: { ok: true },
	});
	assert.match(
		stdout,
		/^FAILED .* failing\nNOT RUN .* unmet\. It needs a tool\.\npassed .* passing\nFAILED .* total$/m,
	);
	assert.doesNotMatch(stdout, /ran/);
	assert.equal(status, 1);
	assert.equal(runSample('unmet').status, 1);
});

test('two lanes run two stages at once between those that run alone, and label their output', (t) => {
	const folder = temporaryFolder('poster-stages-', t);
	// Each of the two stages ends only when it has seen the other's file.
	const meet = (own, other) => ({
		command: `cd ${folder} && test -e first && touch ${own} && timeout 120 sh -c 'until test -e ${other}; do sleep 0.1; done' && sleep 0.2 && touch ${own}-ended && echo met`,
	});
	const first = { command: `sleep 0.2 && touch ${folder}/first`, isAlone: true };
	const last = { command: `cd ${folder} && test -e a-ended && test -e b-ended`, isAlone: true };
	const { status, stdout } = runTable({ first, a: meet('a', 'b'), b: meet('b', 'a'), last }, [], 2);
	assert.deepEqual([status, stdout.match(/^\[.*/gm).toSorted()], [0, ['[a] met', '[b] met']]);
});

test('stages that rebuild dist/ never overlap, although a lane is free', () => {
	const builder = { command: 'echo begin; sleep 0.3; echo end', rebuildsDist: true };
	const { stdout } = runTable({ a: builder, b: builder }, [], 2);
	assert.deepEqual(stdout.match(/^\[.*/gm), ['[a] begin', '[a] end', '[b] begin', '[b] end']);
});

test('an unhandled rejection fails a simulation, although the runner tracks no promises', (t) => {
	const folder = temporaryFolder('poster-stages-', t);
	const file = join(folder, 'a.test.mjs');
	const stage = simulations([file]);
	const run = (statement) => {
		const body = `${statement}; await new Promise(setImmediate);`;
		writeFileSync(file, `import { test } from 'node:test';\ntest('a rule', async () => { ${body} });`);
		return runTable({ a: { ...stage, command: `env -u NODE_TEST_CONTEXT ${stage.command}` } }, []);
	};
	const tracked = "await null; if (process.getBuiltinModule('async_hooks').executionAsyncResource().then) throw 1";
	assert.equal(run(tracked).status, 0);
	const { status, stdout } = run("Promise.reject(new Error('stray'))");
	assert.deepEqual([status, stdout.includes('stray')], [1, true]);
});

test('a quiet run prints only the log of a failed stage, and ends with each failed test and the counts', (t) => {
	const folder = temporaryFolder('poster-stages-', t);
	const files = join(folder, 'a.test.mjs');
	writeFileSync(files, "import { test } from 'node:test';\ntest('a rule', () => JSON.parse(''));\ntest('another');");
	// A runner that inherits this variable reports to its parent, and prints nothing.
	const command = `env -u NODE_TEST_CONTEXT ${process.execPath} --test`;
	const { stdout } = runTable(
		{ a: { command, files: [files] }, b: { command: 'echo chatter' } },
		[],
		2,
		'new QuietOutput()',
	);
	const end = stdout.slice(stdout.lastIndexOf('[a] '));
	assert.match(end, /a\.test\.mjs:2:1\n✖ a rule .*\n {2}SyntaxError.*: Unexpected end of JSON/);
	assert.match(end, /^FAILED .* total +1 passed, 1 failed$/m);
	assert.doesNotMatch(stdout, /another|chatter/);
});

test('a run lists its slow tests, the slowest first', () => {
	const options = ['✔ quick (900.1ms)', '✔ long (12000.5ms)', '  ✔ a subtest (29000ms)', '✔ longer (30000ms)'];
	const { stdout } = runTable({ a: { command: "printf '%s\\n'", options } }, []);
	assert.match(stdout, /\n\nslow +30 s {2}a +longer\nslow +12 s {2}a +long\n\n/);
});

test('a named stage runs alone, and gets its arguments unchanged before its files', () => {
	const { status, stdout, lastLine } = runSample('passing', '--name', 'a $b');
	assert.equal(stdout.split('\n')[0], '[--name][a $b][test/*.ts]');
	assert.deepEqual([status, Object.keys(JSON.parse(lastLine))], [0, ['passing']]);
});

test('an unknown name runs nothing and lists the stages', () => {
	const { status, stdout, stderr } = runSample('other');
	assert.deepEqual([status, stderr], [2, 'There is no stage "other".\n']);
	assert.match(stdout, /^[^\n]*: failing, unmet, passing\n$/);
});
