/** A mount of a real node hangs. Its external prover has parameters of its own. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmod, cp, mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import { REHEARSAL_PATIENCE_EPOCHS } from '../../src/node/monitoring/observations/rehearsal/runner.ts';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench, prepareStandInKey, SETTLE_EPOCHS } from '../support/mesh-bench.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';
import { LONG } from '../support/sweep.ts';

const MINER = 1000;
/** Short epochs let a check time out after its least patience. */
const EPOCH_MS = Math.floor(limits.rehearsalPatienceMs / REHEARSAL_PATIENCE_EPOCHS);
/** Node's shared I/O threads, which the store needs too. */
const IO_THREADS = 4;

test('a hung mount stops neither the store nor the submitter', { skip: WITHOUT_FUSE }, async (t) => {
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { 1: [0, 1] } }], EPOCH_MS, {
		prepareKeys: prepareStandInKey,
	});
	const { cluster } = bench;
	const { open, close } = epochsOf(1);
	const source = join(bench.folder, 'source');
	await cp(bench.testParameters, join(source, 'params'), { recursive: true });
	// Each wallet folder has its own check, so these alone can take all the threads.
	const wallets = Array.from({ length: IO_THREADS }, (_, i) => `wallet-${i}`);
	for (const wallet of wallets) {
		await mkdir(join(source, wallet));
		await cp(cluster.chain.started.miners[0].keyFile, join(source, wallet, 'sender.key'));
		await chmod(join(source, wallet, 'sender.key'), 0o600);
	}
	await using mount = await slowMount(source, FAST, { nameCacheSeconds: 0, pageCache: false });
	const params = join(mount.path, 'params');
	const config = {
		chain: bench.chainConfig().chain,
		submitter: { wallets: wallets.map((wallet) => join(mount.path, wallet)) },
		proofs: { test_parameters: params },
		...bench.standInConfig(),
		storage: { paths: [await bench.storage('disk', { [MINER]: [0, 1] })] },
	};
	await bench.createMesh(
		bench.mesh([
			{
				name: 'main',
				example: 'chain-submitter',
				roles: ['chain', 'submitter', 'prover', 'storage'],
				slots: 1,
				config,
			},
		]),
	);
	await cluster.startNodes(['main'], []);
	const alarms = async () => (await cluster.node('main').status()).alarms;
	await bench.waitFor(
		'a verdict',
		async () => (await bench.metric('main', 'poster_miner_verdict', /safe|at-risk/)) > 0,
	);
	mount.hang();

	await bench.rule(t, 'the alarms name the mount', async () => {
		const hung = async () => (await alarms()).filter(({ facts }) => /does not respond/.test(String(facts['reason'])));
		await bench.mineUntil('each check has timed out', async () => (await hung()).length > wallets.length, open);
		assert.deepEqual((await hung()).map(({ code, subject }) => `${code} ${subject}`).sort(), [
			...wallets.map((wallet) => `key-file-unusable ${join(mount.path, wallet)}`),
			`params-unusable ${params}`,
		]);
	});

	await bench.rule(t, 'the submitter verifies, stores, signs and lands a proof', async () => {
		await bench.confirmed('main', 1, 1);
		await bench.mineTo(close + SETTLE_EPOCHS);
		assert.deepEqual(await bench.faults(MINER), []);
		assert.ok(mount.hung() > 0, 'the mount still hangs');
		assert.ok(!bench.events.some(({ type, facts }) => type === 'alarm' && facts['code'] === 'store-stalled'));
	});

	await bench.rule(t, 'the alarms clear when the mount returns', async () => {
		mount.resume();
		const isClear = async () => (await alarms()).every(({ code }) => !code.endsWith('-unusable'));
		await bench.mineUntil('the checks pass', isClear, close + 100);
	});
	await cluster.node('main').stop();
	bench.finish();
});

test('a path that is mounted again works, although the old calls never return', {
	skip: WITHOUT_FUSE,
	...LONG,
}, async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const disk = await bench.storage('disk', { [MINER]: [0, 1] });
	const options = { at: join(bench.folder, 'share'), nameCacheSeconds: 0, pageCache: false };
	await using dead = await slowMount(disk, FAST, options);
	const config = { ...bench.chainConfig(), ...bench.standInConfig(), storage: { paths: [dead.path] } };
	const roles = ['chain', 'submitter', 'prover', 'storage'];
	await bench.createMesh(bench.mesh([{ name: 'main', example: 'chain-submitter', roles, slots: 1, config }]));
	await bench.cluster.startNodes(['main'], []);
	const node = bench.cluster.node('main');
	const isDown = async () => (await node.status()).alarms.some(({ subject }) => subject.endsWith(dead.path));
	await bench.waitFor('the first scan', async () => (await node.status()).sectors === 2);

	// The proof's own reads hang too.
	dead.hang();
	const { open, close } = epochsOf(1);
	await bench.mineTo(open);
	await bench.waitFor('the alarm', isDown);
	execFileSync('fusermount3', ['-uz', dead.path]);
	await using _ = await slowMount(disk, FAST, options);
	await bench.confirmed('main', 1, 1);

	await bench.waitFor('the end of the alarms', async () => !(await isDown()));
	// `doctor` reads the incidents, which follow the alarms with the next monitoring pass.
	const hasIncident = async () => (await node.status()).meshAlarms.some(({ subject }) => subject.endsWith(dead.path));
	await bench.waitFor('the end of their incidents', async () => !(await hasIncident()));
	const { code, stdout } = await cli('doctor', '--home', node.home.paths.root);
	assert.equal(code, 0, stdout);
	assert.match(stdout, /share is readable/);
	await bench.mineTo(close + SETTLE_EPOCHS);
	assert.deepEqual(await bench.faults(MINER), []);
	assert.ok(dead.hung() > 0, 'the old mount still hangs');
	bench.finish();
});
