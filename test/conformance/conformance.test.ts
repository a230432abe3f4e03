/** The quick form of `npm run conformance`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { encodeMeshBitfield } from '../../src/codec/rle-plus.ts';
import { bitfieldWith } from './kinds/bitfields.ts';
import { KINDS, runConformance } from './run.ts';

const run = promisify(execFile);

test("our encodings and chain rules agree with Filecoin's libraries", async () => {
	const { stdout } = await run(process.execPath, [join(import.meta.dirname, 'main.ts'), '--cases', '1000', '--json']);
	const { kinds, ...totals } = JSON.parse(stdout);
	assert.deepEqual(totals, { ok: true, cases: 1001, mismatches: 0 });
	assert.deepEqual(Object.keys(kinds), Object.keys(KINDS));
});

test('the suite catches an encoder that leaves a trailing zero byte, and repeats the case by its number', async () => {
	const options = { seed: 1, cases: 100, kinds: { bitfield: [100, bitfieldWith(encodeMeshBitfield)] as const } };
	const { ok, examples } = await runConformance(options);
	assert.equal(ok, false);
	assert.match(examples[0]?.error ?? '', /bitfield not minimally encoded/);
	assert.match(examples[0]?.request ?? '', /00"}$/);
	assert.deepEqual((await runConformance({ ...options, only: examples[0]?.number })).examples, examples);
});

test('the upstream program is formatted', async () => {
	await assert.doesNotReject(run('cargo', ['fmt', '--check'], { cwd: join(import.meta.dirname, 'upstream') }));
});
