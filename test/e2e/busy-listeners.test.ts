import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { cli } from '../support/cli.ts';
import { MeshBench } from '../support/mesh-bench.ts';

test('a chain node starts while its metrics and dashboard ports are taken, and binds them later', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: 1100, deadlines: { 1: [0] } }]);
	const blockers = [createServer().listen(0, '127.0.0.1'), createServer().listen(0, '127.0.0.1')];
	await Promise.all(blockers.map((server) => once(server, 'listening')));
	const [metrics, dashboard] = blockers.map((server) => ({ address: `127.0.0.1:${server.address().port}` }));
	const config = { chain: bench.chainConfig().chain, metrics, dashboard };
	await bench.createMesh(bench.mesh([{ name: 'one', example: 'bootstrap', roles: ['chain'], config }]));
	await bench.cluster.startNodes(['one'], []);
	const node = bench.cluster.node('one');
	const failed = (await node.status()).alarms.filter(({ code }) => code === 'task-failed');
	assert.deepEqual(failed.map(({ subject }) => subject).sort(), ['dashboard-listener', 'metrics-listener']);
	assert.match(failed[0].facts.advice, /to a free port/);

	for (const server of blockers) server.close();
	const url = async () => (await cli('dashboard', '--home', node.home.paths.root)).stdout;
	await bench.waitFor('the dashboard', async () => (await url()).includes(dashboard.address));
	await bench.waitFor('the metrics', () =>
		fetch(`http://${metrics.address}/metrics`).then(
			({ ok }) => ok,
			() => false,
		),
	);
	assert.doesNotMatch(await readFile(node.process.logFile, 'utf8'), /chain-lost/, 'a healthy start is no incident');
	bench.finish();
});
