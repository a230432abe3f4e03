/** Runs `evaluate` as an operator would, on miners for which another system has sent proofs. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readdir, readFile, readlink, writeFile } from 'node:fs/promises';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { parameterFiles } from '../../src/domain/proofs/parameters.ts';
import { CLI_MAIN, cliWith, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { alive, descendants } from '../support/descendants.ts';
import { FileServer } from '../support/fakes/file-server.ts';
import { jsonServer, post } from '../support/fakes/json-server.ts';
import { landProofs, TWO_MINERS } from '../support/landed-proofs.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { startCurio } from '../support/programs/curio/real/cluster.ts';
import { assertReleasedJson } from '../support/release.ts';
import { LONG } from '../support/sweep.ts';
import { until } from '../support/until.ts';

const HELD_PROVER = join(import.meta.dirname, '../support/fakes/held-prover.ts');
const [KEY, PARAMETERS] = parameterFiles([10], true);

async function listeningSockets(pids) {
	const tables = await Promise.all(
		['tcp', 'tcp6'].map((name) => readFile(`/proc/net/${name}`, 'utf8').catch(() => '')),
	);
	const rows = tables
		.join('')
		.split('\n')
		.map((row) => row.trim().split(/\s+/));
	const listening = rows.filter((row) => row[3] === '0A').map((row) => `socket:[${row[9]}]`);
	const open = [];
	for (const pid of pids) {
		for (const fd of await readdir(`/proc/${pid}/fd`).catch(() => []))
			open.push(await readlink(`/proc/${pid}/fd/${fd}`).catch(() => ''));
	}
	return open.filter((file) => listening.includes(file));
}

test('evaluate', LONG, async (t) => {
	const bench = await MeshBench.start(t, TWO_MINERS);
	const { chain } = bench.cluster;
	await landProofs(bench);
	const token = (await readFile(join(chain.started.dir, 'token-read'), 'utf8')).trim();
	const storage = await bench.storage('whole', { 1000: [0, 2, 3, 4, 5], 1001: [0, 1, 2] });
	const user = await mkdtemp(join(bench.folder, 'user-'));
	const env = { HOME: user, TMPDIR: user, POSTER_NATIVE: bench.native };
	const fullNode = ['--full-node', `${token}:${chain.started.url}`];
	const keys = ['--test-parameters', bench.testParameters];
	const healthy = ['--miner', 'f01000', '--storage', storage];
	const sharedConfig = async (text) => {
		const folder = await mkdtemp(join(bench.folder, 'conf-'));
		await writeFile(join(folder, 'config.toml'), text);
		return ['--conf-dir', folder];
	};
	const evaluate = async (flags, variables = {}) => {
		const { code, stdout, stderr } = await cliWith(
			{ ...env, ...variables },
			'evaluate',
			'--json',
			...fullNode,
			...flags,
		);
		assert.ok(!(stdout + stderr).includes(token));
		assert.deepEqual(await readdir(user), []);
		const report = JSON.parse(stdout);
		assert.ok(report.steps, stdout);
		assert.equal(code, report.ok ? 0 : 1);
		return { ...report, statuses: report.steps.map(({ status }) => status).join() };
	};

	await bench.rule(t, 'verifies every SNARK of a message with several partitions', async () => {
		const { steps } = await evaluate(['--miner', 'f01000,f01001', ...keys]);
		assert.partialDeepStrictEqual(steps, [
			{ step: 'landed-proof', miner: 'f01000', status: 'passed', facts: { sectors: 3 } },
			{ step: 'landed-proof', miner: 'f01001', status: 'failed', facts: { sectors: 3 } },
		]);
	});

	await bench.rule(t, 'passes a miner with an old fault, and its next command works', async () => {
		const before = await readdir(storage, { recursive: true });
		const report = await evaluate([...healthy, ...keys]);
		assertReleasedJson('evaluate', report);
		const { ok, statuses, steps, next } = report;
		assert.deepEqual([ok, statuses], [true, 'passed,passed,passed,passed']);
		assert.partialDeepStrictEqual(
			steps.map(({ facts }) => facts),
			[
				{ live: 6, found: 5, missing: '', faulty: '1' },
				{ deadline: 5, good: 2 },
				{ deadline: 1, sectors: 3 },
				{ sectors: 2, device: 'cpu', fullestPartitions: 2, fits: true },
			],
		);
		const { ms, neededMs, peakBytes } = steps[3].facts;
		assert.ok(ms > 0 && neededMs >= 2 * ms && peakBytes > 1e6);
		assert.deepEqual(await readdir(storage, { recursive: true }), before);
		assert.ok(!(await chain.call('Filecoin.MpoolPending', [null]))?.length);
		const words = next.replace('API_INFO', fullNode[1]).split(' ').slice(1);
		const created = await cliWith(env, ...words, '--json', '--home', join(bench.folder, 'watching'));
		assert.deepEqual(JSON.parse(created.stdout).roles, ['chain', 'storage']);
	});

	await bench.rule(
		t,
		'names lost and damaged sectors and an invalid proof, and proves one partition in all',
		async () => {
			const damaged = await bench.storage('damaged', { 1000: [0, 3, 4, 5], 1001: [0, 1, 2] });
			await writeFile(join(damaged, 'sealed/s-t01000-5'), Buffer.alloc(2048, 1));
			const { ok, steps, next } = await evaluate(['--storage', damaged, ...keys]);
			assert.deepEqual([ok, steps.length], [false, 7]);
			assert.partialDeepStrictEqual(steps, [
				{ step: 'sectors', miner: 'f01000', status: 'failed', facts: { missing: '2' } },
				{ step: 'sectors', miner: 'f01001', status: 'passed' },
				{ step: 'read', miner: 'f01000', status: 'failed', facts: { bad: '5' } },
				{ step: 'read', miner: 'f01001', status: 'passed' },
				{ step: 'landed-proof', miner: 'f01000', status: 'passed' },
				{ step: 'landed-proof', miner: 'f01001', status: 'failed' },
				{ step: 'own-proof', miner: 'f01000', status: 'passed', facts: { sectors: 1 } },
			]);
			assert.match(next, /^poster-node init --roles chain,storage /);
		},
	);

	await bench.rule(
		t,
		'passes a Curio cluster from a machine with some of its disks, and from one with none',
		async () => {
			const disks = [
				await bench.storage('curio-a', { 1000: [0, 2, 4] }),
				await bench.storage('curio-b', { 1000: [3, 5] }),
			];
			const machines = [{ storage: [disks[0]] }, { storage: [disks[1]] }, {}];
			const curio = await startCurio(t, { miners: [1000], machines, chain });
			for (const { proc } of [curio.machines[0], curio.machines[2]]) {
				const report = await evaluate(['--from', curio.layerFile, ...keys], { POSTER_PROC: proc, CURIO_REPO_PATH: '' });
				assert.equal(report.statuses, 'passed,passed,passed,passed', JSON.stringify(report));
				assert.equal(report.steps[3].facts.sectors, 2);
				assert.partialDeepStrictEqual(report.chosen, [{ setting: 'miner software', value: 'curio on 3 machines' }]);
				assert.ok(report.next.startsWith(`poster-node init --roles chain,storage --from ${curio.layerFile}`));
			}

			const variables = { POSTER_PROC: curio.machines[0].proc, CURIO_REPO_PATH: '' };
			// A machine that does not answer shows nothing about its sectors.
			const outage = t.mock.method(curio.machines[1], 'serveVanilla', () => Promise.reject(new Error('down')));
			const unread = await evaluate(['--from', curio.layerFile, ...keys], variables);
			assert.partialDeepStrictEqual(unread.steps, [
				{ step: 'read', status: 'not-run', facts: { checked: 2, good: 1 } },
			]);
			outage.mock.restore();

			// Without the cluster's index, the sectors of the other machines are not known to be missing.
			const index = curio.database.storageList();
			const { mock } = t.mock.method(curio.database, 'storageList', () => assert.fail('the database is busy'));
			// In the first run, discovery still gets it.
			mock.mockImplementationOnce(() => index);
			for (const whyOf of [({ steps }) => steps[0].details, ({ notes }) => notes]) {
				const report = await evaluate(['--from', curio.layerFile, ...keys], variables);
				assert.equal(report.statuses, 'not-run,not-run,passed,not-run');
				assert.match(whyOf(report).join(), /StorageList failed.*the database is busy/);
			}
		},
	);

	await bench.rule(t, 'explains the errors of a lite node, and does not offer to watch through it', async () => {
		// A lite node asks its gateway for the head and the miner's info, but reads partitions from its own empty store.
		const lite = await jsonServer(async (call) => {
			const error = { code: 1, message: 'loading tipset: ipld: could not find bafy2bzace' };
			if (/StateMiner(Deadlines|Partitions|Sectors)$/.test(call.method))
				return { status: 200, json: { id: call.id, error } };
			return { status: 200, text: await (await post(chain.started.url.replace(/^ws/, 'http'), token, call)).text() };
		});
		t.after(lite.close);
		const { code, stdout } = await cliWith(env, 'evaluate', '--full-node', lite.url, ...healthy, ...keys);
		assert.equal(code, 1);
		assert.match(stdout, /could not answer StateMiner.*A lite node .*--full-node.*poster-node evaluate /s);
	});

	await bench.rule(t, 'fails with damaged parameters', async () => {
		const folder = join(bench.folder, 'damaged-params');
		await cp(join(bench.testParameters, KEY.name), join(folder, KEY.name));
		const bytes = await readFile(join(bench.testParameters, PARAMETERS.name));
		await writeFile(join(folder, PARAMETERS.name), bytes.fill(0, 100_000, 104_096));
		const { statuses } = await evaluate([...healthy, '--test-parameters', folder]);
		assert.equal(statuses, 'passed,passed,passed,failed');
	});

	await bench.rule(t, 'does not run a proof that lacks the memory', async () => {
		const small = await sharedConfig('[prover]\nslots = 1\nmemory_bytes = "1MiB"');
		const { ok, statuses, steps } = await evaluate([...healthy, ...keys, ...small]);
		assert.deepEqual([ok, statuses], [true, 'passed,passed,passed,not-run']);
		assert.match(steps[3].text, /of memory/);
	});

	await bench.rule(t, 'downloads only the verifying key, and does not keep it', async () => {
		const mirror = new FileServer(await readFile(join(import.meta.dirname, '../vectors/native/params', KEY.name)));
		t.after(() => mirror.stop());
		const { ok, statuses, steps } = await evaluate([...healthy, '--params', join(user, 'params')], {
			IPFS_GATEWAY: await mirror.start(),
			NODE_OPTIONS: `--import=${import.meta.resolve('../support/fakes/published-test-key.ts')}`,
		});
		assert.equal(mirror.paths.length, 1);
		// The worker accepts only the published key, which the mirror lacks.
		assert.deepEqual([ok, statuses, steps[2].details], [true, 'passed,passed,not-run,not-run', []]);
		assert.ok(steps[3].advice.includes(`params fetch --for prove --size 2KiB --dir ${user}/params`));
	});

	await bench.rule(
		t,
		'waits for the own prover, proves at low priority, and leaves nothing behind after Ctrl-C',
		async () => {
			await bench.holdProofs();
			await bench.mineTo(epochsOf(5).challenge + 2);
			const worker = JSON.stringify([process.execPath, HELD_PROVER, bench.holdFile, bench.native]);
			const held = await sharedConfig(`[native]\nworker = ${worker}\n[metrics]\naddress = "127.0.0.1:0"`);
			const child = spawn(process.execPath, [CLI_MAIN, 'evaluate', ...fullNode, ...healthy, ...keys, ...held], {
				env: { ...process.env, ...NOTHING_TO_DISCOVER, ...env },
				detached: true,
			});
			t.after(() => child.kill('SIGKILL'));
			let output = '';
			for (const stream of [child.stdout, child.stderr]) {
				stream.on('data', (text) => {
					output += text;
				});
			}
			const printed = async (pattern) => {
				await until(String(pattern), () => pattern.test(output) || child.exitCode !== null, PATIENCE_MS);
				assert.match(output, pattern);
			};
			await printed(/Leaving the disks to your own prover/);
			assert.doesNotMatch(output, /Reading/);
			await bench.mineTo(epochsOf(5).close - 20);
			await printed(/Proving.* [1-9]\d %/);
			const pids = [child.pid, ...(await descendants(child.pid))];
			const commands = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')));
			assert.equal(getPriority(pids[commands.findIndex((line) => line.includes('\0prove\0'))]), 19);
			assert.deepEqual(await listeningSockets(pids), []);
			assert.notDeepEqual(await listeningSockets(bench.cluster.processes.running.map(({ pid }) => pid)), []);
			process.kill(-Number(child.pid), 'SIGINT');
			assert.deepEqual(await once(child, 'close'), [1, null]);
			assert.match(
				output,
				/found\?\n +passed.*Already faulty, and not counted: 1\n.*verify\?\n +not run +interrupted/s,
			);
			assert.deepEqual(await readdir(user), []);
			await until('the workers have ended', async () => (await alive(pids)).length === 0, PATIENCE_MS);
		},
	);

	await bench.rule(t, 'judged both proofs as their disputes do', async () => {
		for (const [miner, lost] of [
			[1000, 0],
			[1001, 1],
		]) {
			const disputes = await bench.mineDuring('the dispute', chain.disputeAll(miner, 1), Infinity);
			assert.partialDeepStrictEqual(disputes, { made: 1, lost });
		}
	});
	bench.finish();
});
