/** Runs `evaluate` while the miner's own programs need the disks and the CPU. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { descendants } from '../support/descendants.ts';
import { FullNodeProxy } from '../support/fakes/full-node-proxy.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const HELD_PROVER = join(import.meta.dirname, '../support/fakes/held-prover.ts');

test('evaluate on a busy machine', LONG, async (t) => {
	const bench = await MeshBench.start(t, [{ id: 1000, deadlines: { 1: [0, 1], 20: [2, 3] } }]);
	const fullNode = await FullNodeProxy.open(bench.cluster.chain.started.url, () => false);
	const user = await mkdtemp(join(bench.folder, 'user-'));
	const start = (...flags) => {
		const setup = ['--miner', 'f01000', '--full-node', fullNode.url, '--test-parameters', bench.testParameters];
		const child = spawn(process.execPath, [CLI_MAIN, 'evaluate', '--json', ...setup, ...flags], {
			env: { ...process.env, ...NOTHING_TO_DISCOVER, HOME: user, TMPDIR: user, POSTER_NATIVE: bench.native },
		});
		t.after(() => child.kill('SIGKILL'));
		const output = { stdout: '', stderr: '' };
		for (const name of ['stdout', 'stderr']) {
			child[name].on('data', (text) => {
				output[name] += text;
			});
		}
		const closed = once(child, 'close');
		const steps = async () => {
			await until('the end of evaluate', () => child.exitCode !== null, PATIENCE_MS);
			await closed;
			return JSON.parse(output.stdout).steps;
		};
		return { pid: child.pid, output, steps };
	};
	const startProof = async () => {
		const folder = await mkdtemp(join(bench.folder, 'conf-'));
		const worker = JSON.stringify([process.execPath, HELD_PROVER, bench.holdFile, bench.native]);
		await writeFile(join(folder, 'config.toml'), `[native]\nworker = ${worker}`);
		const run = start('--storage', bench.sealedOf(1000).dir, '--conf-dir', folder);
		await until('the proof', () => /Proving.* [1-9]\d %/.test(run.output.stderr), PATIENCE_MS);
		return run;
	};

	await bench.rule(t, 'explains a wrong path at once, while the own prover reads', async () => {
		await bench.mineTo(epochsOf(1).challenge + 2);
		const { output, steps } = start('--storage', join(bench.folder, 'typo'));
		assert.equal((await steps()).map(({ status }) => status).join(), 'failed,not-run,not-run,not-run');
		assert.match(output.stderr, /typo has no sealed/);
	});

	await bench.rule(t, 'yields the CPU to other sessions, and blames no parameters for a slow proof', async () => {
		await bench.holdProofs();
		await bench.mineTo(epochsOf(1).close + 2);
		const { pid, output, steps } = await startProof();
		for (const child of existsSync('/proc/self/autogroup') ? await descendants(pid) : []) {
			const read = (name) => readFile(`/proc/${child}/${name}`, 'utf8').catch(() => '');
			if ((await read('cmdline')).includes('\0prove\0')) assert.match(await read('autogroup'), /nice 1\d/);
		}
		await bench.mineTo(epochsOf(6).close);
		const { status, advice } = (await steps()).at(-1);
		assert.equal(status, 'not-run', output.stdout);
		assert.match(advice, /CPU time/);
	});

	await bench.rule(t, 'does not call the proof bad if its prover is killed', async () => {
		const { pid, steps } = await startProof();
		for (const child of await descendants(pid)) {
			const words = await readFile(`/proc/${child}/cmdline`, 'utf8').catch(() => '');
			if (words.includes('\0prove\0')) process.kill(child, 'SIGKILL');
		}
		const { status, advice } = (await steps()).at(-1);
		assert.equal(status, 'not-run');
		assert.match(advice, /kernel log/);
	});

	await bench.rule(t, 'keeps the result of a proof during which the full node died', async () => {
		const { steps } = await startProof();
		await fullNode.close();
		await bench.releaseProofs();
		assert.partialDeepStrictEqual((await steps()).at(-1), { status: 'passed', facts: { fullestPartitions: 1 } });
	});
	bench.finish();
});
