import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { BenchResult } from '../../src/node/proving/prover/bench-prove.ts';
import { residentCli as cli } from '../support/cli.ts';
import { ensureParams } from '../support/native-fixtures.ts';
import { assertReleasedJson } from '../support/release.ts';
import { LONG } from '../support/sweep.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const root = temporaryFolder('poster-bench-cli-');
const home = join(root, 'no-home');

test('after the self-test, benchmarks the built-in prover and rust-fil-proofs in the same slot', {
	timeout: 300_000,
	...LONG,
}, async () => {
	const words = ['bench', 'prove', '--home', home, '--test-parameters', await ensureParams()];
	const { code, stdout, stderr } = await cli(...words, '--repeat', '1', '--self-test', '--json');
	assert.equal(code, 0, stderr);
	assertReleasedJson('bench prove', JSON.parse(stdout));
	const { kept, selfTests, results } = JSON.parse(stdout) as {
		readonly kept: boolean;
		readonly selfTests: readonly { readonly on: string; readonly proofType: number }[];
		readonly results: readonly BenchResult[];
	};
	assert.equal(kept, false, 'there is no node');
	assert.deepEqual(
		selfTests.map(({ on, proofType }) => [on, proofType]),
		[['cpu', 10]],
	);
	const [result, ...none] = results;
	assert.deepEqual([result?.engine, result?.device, none], ['own', 'cpu', []]);
	const phases = ['read', 'params', 'circuit', 'synthesis', 'prove'];
	assert.deepEqual([Object.keys(result?.phases ?? {}), Object.keys(result?.stock?.phases ?? {})], [phases, phases]);
	assert.ok((result?.stock?.ratio ?? 0) > 0 && (result?.partitionsPerHour ?? 0) > 0 && (result?.peakRssMb ?? 0) > 0);
});

test('fails immediately if the benchmark cannot run', async () => {
	const params = await ensureParams();
	const config = join(root, 'config.toml');
	const refused = async (exit: number, why: RegExp, ...words: string[]): Promise<void> => {
		const { code, stderr } = await cli('bench', 'prove', '--home', home, ...words);
		assert.match(stderr, why);
		assert.equal(code, exit, stderr);
	};
	const ofConfig = async (exit: number, why: RegExp, prover: string): Promise<void> => {
		await writeFile(config, `[prover]\n${prover}\n[proofs]\ntest_parameters = ${JSON.stringify(params)}`);
		await refused(exit, why, '--config', config);
	};
	await refused(2, /no-home is not initialized/);
	await refused(2, /no parameters of that size/, '--test-parameters', params, '--size', '32GiB');
	await refused(2, /no GPU slot/, '--test-parameters', params, '--check');
	await refused(1, /does not exist/, '--params', join(root, 'none'));
	await ofConfig(3, /need [\d.]+ .B of memory/, 'memory_bytes = 1048576');
	await ofConfig(1, /worker: .*none cannot be read/, `slots = [{ worker = ["${join(root, 'none')}"] }]`);
	const reader = 'slots = 0\nexternal = [{ bin = "/bin/sh", protocol = "damocles" }]';
	await ofConfig(2, /none of the slots can be measured/, `${reader}\n[storage]\npaths = [${JSON.stringify(root)}]`);
	if (process.platform === 'linux')
		await ofConfig(3, /core \d+, which is not available/, 'slots = [{ cpus = "0-9999" }]');
});

test('a self-test that can compare no WindowPoSt does not pass', async () => {
	const config = join(root, 'low.toml');
	await writeFile(config, `prover.memory_mode = "low"\nproofs.test_parameters = "${await ensureParams()}"`);
	const { code, stderr } = await cli('bench', 'prove', '--home', home, '--config', config, '--self-test');
	assert.equal(code, 1, stderr);
	assert.match(stderr, /can compare no WindowPoSt.*low memory mode/);
});
