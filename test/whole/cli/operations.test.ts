/** A provider's day through the command line. Reports are read on the prover, which has no full node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../src/domain/limits.ts';
import { claimsOf, epochsOf, pendingMessages, TIMING, windowRequest } from '../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../sim/whole/steps/operator-steps.ts';
import { World } from '../../sim/whole/world.ts';

const MINER = 1100;

test('the mesh can be seen from any node and steered by its operator', async (t) => {
	using world = await World.start({
		...TIMING,
		startEpoch: epochsOf(0).open,
		miners: [{ id: MINER, deadlines: { 2: [0, 1] } }],
		machines: [
			{ name: 'main', roles: ['chain', 'storage', 'submitter'], disks: { '/mnt/a': { [MINER]: [0, 1] } } },
			{ name: 'prover', roles: ['prover'] },
		],
	});
	const [main, prover] = world.machines;
	const { open, close } = epochsOf(2);
	const claim = async (machine, kind) => (await claimsOf(machine)).find((row) => row.kind === kind);
	await world.untilHealthy();

	await t.test('an idle mesh shows its members and what comes next', async () => {
		assert.match(await run(prover, 'nodes'), /main +up .* ago +\d+\.\d+\.\S+ +chain,storage,submitter/);
		assert.equal(typeof (await prover.get('/nodes?clocks')).nodes[0].clockOffsetMs, 'number');
		assert.match(await run(prover, 'claims'), /Next: deadline 2 of f01100, with 1 partition\./);
		assert.match(await run(prover, 'plan --lose main'), /no: 2 sectors unavailable, no chain node, no submitter/);
		assert.match(await run(prover, 'maintenance main --minutes 10'), /main can be down from \d.*\nThen deadline 2 /);
	});

	prover.hardware.proofs = 'endless';
	await world.skipTo(open + limits.submitDelayEpochs);
	const isProving = async () => (await claim(main, 'post'))?.holders[0]?.phase === 'prove';
	await world.until('the proof starts', isProving);
	const id = (await claim(main, 'post')).work.slice(0, 8);

	await t.test('only the operator resets a partition, and nobody removes a due one', async () => {
		assert.match(await run(main, 'claims --detail'), new RegExp(`${id} +1 +prover +running .* ago`));
		assert.match(await run(prover, `claims reset ${id}`, 5), /only the operator/);
		assert.deepEqual((await json(main, `claims reset ${id}`)).applied, ['main', 'prover']);
		assert.match(await run(main, `claims remove ${id}`, 1), /real deadline/);
	});

	await t.test("removing another node's dry run ends it", async () => {
		const started = await prover.post('/compute', { deadline: 2 });
		await world.until('the dry run is known', () => claim(prover, 'dry'));
		await run(main, `claims remove ${(await claim(main, 'dry')).work}`);
		assert.equal(await claim(prover, 'dry'), undefined);
		await world.until('the run ends', async () => (await prover.get(`/compute/${started.id}`)).state === 'cancelled');
	});

	await t.test("removing another node's outside request fails its caller", async () => {
		const request = Buffer.from(JSON.stringify(windowRequest(MINER, [0, 1], '01'.repeat(32))));
		const response = prover.send('POST', '/window-post', request);
		const { work } = await world.until('the request is known', () => claim(main, 'request'));
		await run(main, `claims remove ${work}`);
		const { body } = await world.time.during(response);
		assert.equal(JSON.parse(Buffer.from(body as Uint8Array).toString()).error.code, 'request-removed');
		await world.until('the request is gone', async () => (await claim(main, 'request')) === undefined);
	});

	await t.test('a drained node delivers its running proof before it stops', async () => {
		await world.until('the proof runs', isProving);
		assert.match(
			await run(prover, 'stop --drain'),
			/Start this node again before .*no prover\.\nWaiting for 1 running proof/,
		);
		await world.until('the prover drains', async () => (await main.get('/nodes')).nodes[1].state === 'draining');
		prover.hardware.proofs = 'valid';
		await world.until('the prover stops', () => !prover.isRunning);
		assert.equal(prover.failure, undefined);
		const isSent = async () => (await pendingMessages(world)).length > 0 || world.chain.hasLanded(MINER, 2);
		await world.until('the proof is sent', isSent);
	});

	await t.test('a node that was down learns how the partition ended', async () => {
		await world.epochs(limits.confirmationEpochs + 3);
		await prover.start();
		await world.until('the history arrives', async () => (await prover.get('/history')).totals.landed === 1);
		const [row, ...others] = (await json(prover, 'history --miner f01100 --since 2026-01-01')).rows;
		assert.partialDeepStrictEqual(row, { deadline: 2, prover: 'prover', signer: 'main', skipped: 0 });
		const lookup = await world.chain.call('Filecoin.StateSearchMsg', null, { '/': row.message }, -1, true);
		assert.deepEqual([row.gasUsed, row.marginEpochs, others], [lookup.Receipt.GasUsed, close - lookup.Height, []]);
		assert.ok(row.stepMs.prove > 0);
		assert.match(await run(prover, 'claims --all'), new RegExp(`${id} .* landed`));
	});
});
