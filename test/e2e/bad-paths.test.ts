/** A real mesh whose first copies are on a mount that hangs, and whose only copy of a sector is on a very slow one. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { defaultCacheDir } from '../../src/adapters/native/build.ts';
import { runNative } from '../../src/adapters/native/one-shot.ts';
import { cli } from '../support/cli.ts';
import { MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { FAST, slowMount, WITHOUT_FUSE } from '../support/slow-mount.ts';

const MINER = 1450;
const WINNING_2KIB = 0;

/** The stand-in prover's keys for both kinds of proof. A node offers WinningPoSt only with the whole parameter file. */
async function prepareKeys(native: string): Promise<string> {
	const dir = join(defaultCacheDir(process.env), 'test-params-stand-in-both');
	for (const flags of [['--vk-only'], ['--kind', 'winning']]) {
		await runNative(native, ['params', 'generate-test', '--dir', dir, '--fast', ...flags], () => undefined);
	}
	return dir;
}

test('a bad path harms only its own sectors', { skip: WITHOUT_FUSE }, async (t) => {
	// The mounts must end before the nodes, because a process that waits for FUSE cannot be killed.
	await using mounts = new AsyncDisposableStack();
	const bench = await MeshBench.start(t, [{ id: MINER, deadlines: { 1: [1, 2, 3, 4] } }], undefined, { prepareKeys });
	const { cluster } = bench;
	const storage = (name: string, ...sectors: number[]) => bench.storage(name, { [MINER]: sectors });
	const hung = mounts.use(await slowMount(await storage('hung', 1, 2), FAST, { pageCache: false }));
	const slow = mounts.use(await slowMount(await storage('slow', 3), FAST, { pageCache: false }));
	const [near, far] = [await storage('near', 1, 4), await storage('far', 2)];
	const { prover } = bench.standInConfig();
	const [{ bin, args }] = prover.external;
	await bench.createMesh(
		bench.mesh([
			{
				name: 'main',
				example: 'chain-submitter',
				slots: 1,
				roles: ['chain', 'submitter', 'storage', 'prover'],
				config: {
					...bench.chainConfig(),
					prover,
					storage: { paths: [hung.path, slow.path, near] },
					winning: { worker: [bin, ...args] },
				},
			},
			{ name: 'other', example: 'storage', roles: ['storage'], config: { storage: { paths: [far] }, winning: {} } },
		]),
	);
	await cluster.startNodes(['main'], []);
	const node = cluster.node('main');
	await cluster.startNodes(['other'], node.addresses);
	const sectors = (...flags: string[]) => cli('sectors', ...flags, '--home', node.home.paths.root);

	await bench.rule(t, '`sectors` shows the latency of each path and the coverage of the pre-check', async () => {
		await bench.waitFor('all paths were read', async () => {
			const [miner] = (await node.status()).miners ?? [];
			return miner?.oneHolder === 2 && (await bench.metric('main', 'poster_miner_sectors', /prechecked/)) === 4;
		});
		await bench.waitFor('the slow path has a speed', async () => {
			const [{ paths }] = JSON.parse((await sectors('--json')).stdout).miners;
			return paths.find(({ path }) => path === slow.path)?.speed?.readMs >= 0;
		});
		assert.match((await sectors()).stdout, /Pre-checked in the last 30 h: 4 of 4 live sectors[\s\S]*Read ms/);
	});

	hung.hang('files');
	// The worker reads p_aux and then the rest, so the sector takes at least 20 s every time.
	slow.setProfile({ metadataMs: 0, readMs: 10_000 });
	const startMs = performance.now();
	const provenAfterMs = bench.proven('main', 1, 2).then(() => performance.now() - startMs);

	await bench.rule(t, 'a WinningPoSt uses the second copy, on the same node or on another', async () => {
		await bench.waitFor('the prover is warm', async () =>
			(await node.status()).proofTimes.some(({ slot }) => slot === 'winning'),
		);
		for (const { number: sector, commR } of bench.sealedOf(MINER).sectors.slice(0, 2)) {
			const body = { miner: MINER, proofType: WINNING_2KIB, randomness: '17'.repeat(32), sector, commR };
			assert.ok((await node.control.post<{ proof: string }>('/winning-post', body, PATIENCE_MS)).proof);
		}
	});

	await bench.rule(t, 'the deadline is proven without a skipped sector, while the mount still hangs', async () => {
		assert.ok((await provenAfterMs) >= 20_000, 'the slow mount was read');
		await bench.closed('main', 1, 2);
		assert.ok(hung.hung() > 0);
		assert.deepEqual(await bench.faults(MINER), []);
	});

	await bench.rule(t, 'a repair does not wait for a path that is known to hang', async () => {
		await bench.waitFor('the alarm', async () =>
			(await node.status()).alarms.some(({ code, subject }) => code === 'storage-unavailable' && subject === hung.path),
		);
		slow.setProfile(FAST);
		const report = JSON.parse((await sectors('repair', '4', '--json')).stdout);
		assert.partialDeepStrictEqual(report, { intact: 1, unsearched: [{ path: hung.path }] });
		assert.doesNotMatch(report.unsearched[0].reason, /did not respond within/);
	});
	bench.finish();
});
