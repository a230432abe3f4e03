/** What `npm test -- PATH` chooses and builds. */
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { REPOSITORY } from '../../../scripts/stages.ts';
import { STAGES } from '../../../scripts/test.ts';
import { chooseTests } from '../../../scripts/test-choice.ts';
import { stagesFor } from '../../../scripts/test-paths.ts';

test('every source file has tests, and few files have more than a dozen', () => {
	const sources = globSync('src/**/*.*', { cwd: REPOSITORY });
	const counts = sources.map((file) => chooseTests(file)?.files.length ?? assert.fail(`${file} has no tests`));
	assert.ok(counts.filter((count) => count > 12).length < sources.length / 10);
});

test('a path runs in its own stage with the given options, and only real processes wait for the worker', (t) => {
	t.mock.method(console, 'log', () => undefined);
	const options = ['--test-name-pattern', 'two words'];
	const { unit } = stagesFor([...options, 'src/codec/hex.ts'], STAGES);
	assert.deepEqual([unit.options, unit.files], [options, ['test/unit/codec/hex.test.ts']]);
	for (const [path, stages] of [
		['src/node/monitoring', ['unit', 'sim']],
		['test/stories/hedge.story', ['stories']],
		['test/e2e/demo.test.ts', ['worker', 'e2e']],
		['test/conformance/', ['worker', 'long']],
		['native/frames', ['worker', 'native/frames']],
	]) {
		assert.deepEqual(Object.keys(stagesFor([path], STAGES)), stages);
	}
});
