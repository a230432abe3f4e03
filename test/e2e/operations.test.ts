/** A provider's day through the command line. Reports are read on the prover, which has no full node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../src/domain/limits.ts';
import type { HistoryReport } from '../../src/node/monitoring/history/row.ts';
import type { NodesReport } from '../../src/node/monitoring/inventory/report.ts';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;

test('the mesh can be seen from any node and steered by its operator', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const { cluster } = bench;
	const storage = { paths: [await bench.storage('main', { [MINER]: [0, 1] })] };
	await bench.createMesh(
		bench.mesh([
			{
				name: 'main',
				example: 'chain-submitter',
				roles: ['chain', 'storage', 'submitter'],
				config: { ...bench.chainConfig(), storage },
			},
			{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: bench.standInConfig() },
		]),
	);
	const [main, prover] = [cluster.node('main'), cluster.node('prover')];
	await cluster.startNodes(['main'], []);
	await cluster.startNodes(['prover'], main.addresses);
	const run = async (node: typeof main, line: string, exit = 0) => {
		const { code, stdout, stderr } = await cli(...line.split(' '), '--home', node.home.paths.root);
		assert.equal(code, exit, `${line}: ${stdout}${stderr}`);
		return stdout + stderr;
	};
	const proverRow = async () => (await main.get<NodesReport>('/nodes')).nodes[1];
	await bench.waitFor('the prover is timed', async () => (await proverRow())?.proofTimes.length === 1);
	await bench.waitFor('the prover has passed its rehearsal', () =>
		prover.get('/plan?lose=main').then(
			({ tightest }) => tightest?.slots === 1,
			() => false,
		),
	);
	await bench.waitFor('the plan fits', () =>
		prover.get<{ fits: boolean }>('/plan').then(
			({ fits }) => fits,
			() => false,
		),
	);

	await bench.rule(t, 'an idle mesh shows its members and what comes next', async () => {
		assert.match(await run(prover, 'nodes'), /main +up .* ago +\d+\.\d+\.\S+ +chain,storage,submitter/);
		assert.equal(typeof (await prover.get<NodesReport>('/nodes?clocks')).nodes[0]?.clockOffsetMs, 'number');
		assert.match(await run(prover, 'claims'), /Next: deadline 1 of f01100, with 1 partition\./);
		assert.match(await run(prover, 'plan --lose main'), /no: 2 sectors unavailable, no chain node, no submitter/);
		assert.match(await run(prover, 'maintenance main --minutes 40'), /main can be down from \d.*\nThen deadline 1 /);
	});

	await bench.holdProofs();
	await bench.mineTo(epochsOf(1).open + limits.submitDelayEpochs);
	const id = String((await bench.event('the proof starts', ({ type }) => type === 'prove')).facts['work']).slice(0, 8);

	await bench.rule(t, 'only the operator resets a partition, and nobody removes a due one', async () => {
		assert.match(await run(main, 'claims --detail'), new RegExp(`${id} +1 +prover +running .* ago`));
		assert.match(await run(prover, `claims reset ${id}`, 5), /only the operator/);
		assert.deepEqual(JSON.parse(await run(main, `claims reset ${id} --json`)).applied, ['main', 'prover']);
		assert.match(await run(main, `claims remove ${id}`, 1), /real deadline/);
	});

	await bench.rule(t, "removing another node's dry run ends it", async () => {
		const started = await prover.control.post<{ id: string }>('/compute', { deadline: 1 });
		const dry = async (node: typeof main) => (await node.claims()).claims.find(({ kind }) => kind === 'dry');
		await bench.waitFor('the dry run is known', async () => (await dry(prover)) !== undefined);
		await run(main, `claims remove ${(await dry(main))?.work}`);
		assert.equal(await dry(prover), undefined);
		await bench.waitFor(
			'the run ends',
			async () => (await prover.get<{ state: string }>(`/compute/${started.id}`)).state === 'cancelled',
		);
	});

	const sectors = bench.sealedOf(MINER).sectors.map(({ number, commR }) => ({ number, commR }));
	const request = { miner: MINER, proofType: 10, randomness: '01'.repeat(32), sectors };
	await bench.rule(t, "removing another node's outside request fails its caller", async () => {
		const refused = assert.rejects(prover.control.post('/window-post', request, PATIENCE_MS), {
			code: 'request-removed',
		});
		const listed = async () => (await main.claims()).claims.find(({ kind }) => kind === 'request');
		await bench.waitFor('the request is known', async () => (await listed()) !== undefined);
		await run(main, `claims remove ${(await listed())?.work}`);
		await refused;
		await bench.waitFor('the request is gone', async () => (await listed()) === undefined);
	});

	await bench.rule(t, 'a drained node delivers its running proof before it stops', async () => {
		prover.closing();
		const drained = run(prover, 'stop --drain');
		await bench.waitFor('the prover drains', async () => (await proverRow())?.state === 'draining');
		await bench.releaseProofs();
		assert.match(await drained, /Start this node again at once.*\nWaiting for 1 running proof/);
		assert.equal((await prover.process.exited).code, 0);
		await bench.event('the proof is sent', ({ type }) => type === 'push');
	});

	await bench.rule(t, 'a node that was down learns how the partition ended', async () => {
		await bench.waitFor('the message is in the mpool', async () =>
			(await main.claims()).claims.some(({ phase }) => phase === 'pending'),
		);
		await cluster.chain.call('Devnet.Mine', [limits.confirmationEpochs + 2, 0]);
		await cluster.startNodes(['prover'], main.addresses);
		await bench.waitFor(
			'the history arrives',
			async () => (await prover.get<HistoryReport>('/history')).totals.landed === 1,
		);
		const [row, ...others] = JSON.parse(await run(prover, 'history --miner f01100 --since 1h --json')).rows;
		assert.partialDeepStrictEqual(row, { deadline: 1, prover: 'prover', signer: 'main', skipped: 0 });
		const lookup = await cluster.chain.call<{ Height: number; Receipt: { GasUsed: number } }>(
			'Filecoin.StateSearchMsg',
			[null, { '/': row.message }, -1, true],
		);
		assert.deepEqual(
			[row.gasUsed, row.marginEpochs, others],
			[lookup.Receipt.GasUsed, epochsOf(1).close - lookup.Height, []],
		);
		assert.ok(row.stepMs.prove > 0);
		assert.match(await run(prover, 'claims --all'), new RegExp(`${id} .* done`));
	});
	bench.finish();
});
