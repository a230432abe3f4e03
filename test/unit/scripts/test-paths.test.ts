/** What `npm test -- PATH` chooses and builds, and when it passes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../../../scripts/stages.ts';
import { STAGES } from '../../../scripts/test.ts';
import { choicesFor } from '../../../scripts/test-choice.ts';
import { stagesFor } from '../../../scripts/test-paths.ts';

test('a path runs in its own stage with the given options, and only real processes wait for the worker', () => {
	const options = ['--test-name-pattern', 'two words'];
	const firstStages = (path) => stagesFor(STAGES, choicesFor(path).next().value, options);
	const { unit } = firstStages('src/codec/cbor.ts');
	assert.deepEqual([unit.options, unit.files], [options, ['test/unit/codec/cbor.test.ts']]);
	for (const [path, stages] of [
		['src/node/monitoring', ['unit', 'sim']],
		['docs/alarms.md', ['unit']],
		['src/node/operations/dashboard/page/base.css', ['worker', 'integration']],
		['test/conformance', ['worker', 'long']],
	]) {
		assert.deepEqual(Object.keys(firstStages(path)), stages);
	}
});

test('a source file passes only if the tests have run it', async (t) => {
	const root = realpathSync(mkdtempSync(join(tmpdir(), 'poster-paths-')));
	t.after(() => rmSync(root, { recursive: true }));
	for (const path of ['package.json', 'scripts', 'test/support/host.ts', 'test/long/mutants'])
		cpSync(join(REPOSITORY, path), join(root, path), { recursive: true });
	const testOf = (code) => `import { test } from 'node:test'; import { sum } from '../../src/user.ts'; ${code}`;
	for (const [path, text] of Object.entries({
		'src/used.ts': 'export const sum = (a, b) => a + b;',
		'src/loaded.ts': 'const one = () => 1; export const product = (a, b) => a * b * one(); one();',
		'src/user.ts': "export * from './used.ts'; export * from './loaded.ts';",
		'test/unit/used.test.ts': testOf("test('calls nothing', () => {});"),
		'test/unit/other.test.ts': testOf("test('adds', () => sum(1, 2));"),
	})) {
		mkdirSync(dirname(join(root, path)), { recursive: true });
		writeFileSync(join(root, path), text);
	}
	const env = { ...process.env, NODE_TEST_CONTEXT: undefined, INIT_CWD: root };
	const run = (path) => spawnSync(process.execPath, ['scripts/test.ts', path], { cwd: root, env, encoding: 'utf8' });

	await t.test('further tests follow if its own test only loads it', () => {
		const { status, stdout, stderr } = run('src/used.ts');
		assert.match(stdout, /✔ calls nothing.* ran 0% of.*✔ adds.* ran 100% of/s, stderr);
		assert.equal(status, 0);
	});
	await t.test('it fails if only a helper ran, although every test passes', () => {
		const { status, stdout, stderr } = run('src/loaded.ts');
		assert.match(stdout, /✔ adds.*never ran:\n {2}product:1/s);
		assert.match(stderr, /NOT TESTED: .* src\/loaded\.ts/);
		assert.equal(status, 1);
	});
});
