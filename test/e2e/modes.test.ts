/** One node runs beside another system, which the test plays. */
import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { test } from 'node:test';
import { withoutSender } from '../../src/domain/roster.ts';
import { cli } from '../support/cli.ts';
import { epochsOf, MeshBench } from '../support/mesh-bench.ts';
import { pushPost } from '../support/push-post.ts';

const { close } = epochsOf(1);

test('a miner goes from shadow to standby mode', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [
		{ id: 1100, deadlines: { 1: [0, 1, 2] } },
		{ id: 1101, deadlines: { 1: [0, 1] } },
	]);
	const { cluster } = bench;
	const { chain } = cluster;
	const { faucet, miners } = chain.started;
	const storage = { paths: [await bench.storage('all', { 1100: [0, 1, 2], 1101: [0, 1] })] };
	const config = { ...bench.chainConfig(), ...bench.standInConfig(), storage };
	const roles = ['chain', 'storage', 'prover', 'submitter'];
	const plan = bench.mesh([{ name: 'one', example: 'all-in-one', roles, slots: 1, config }]);
	await bench.createMesh({ ...plan, miners: [plan.miners[0], withoutSender(1101)] });
	await chain.call('Devnet.SetAddresses', ['f01100', miners[0].sender, [faucet]]);
	await cluster.startNodes(['one'], []);
	const node = cluster.node('one');
	const run = (...args) => cli(...args, '--home', node.home.paths.root);
	const reasonsAre = (...reasons) =>
		bench.waitFor(
			reasons.join(),
			async () => (await node.claims()).claims.map((row) => row.submission.reason).join() === reasons.join(),
		);

	await bench.rule(t, 'shadow mode survives the loss of the store, proves and sends nothing', async () => {
		assert.match((await run('mode', 'f01100', 'shadow')).stdout, /f01100: shadow.*\nApplied on 1 of 1/);
		const saved = () => readFile(node.home.paths.settings, 'latin1').catch(() => '');
		await bench.waitFor('the mode is saved', async () => (await saved()).includes('shadow'));
		await node.kill();
		await rm(node.home.paths.store, { recursive: true });
		await cluster.startNodes(['one'], []);
		await bench.mineTo(close - 25);
		await reasonsAre('shadow', 'shadow', 'shadow');
		assert.deepEqual((await chain.call('Filecoin.MpoolPending', [null])) ?? [], []);
	});
	await bench.rule(t, 'a miner without a sender raises no alarm and cannot become active', async () => {
		assert.deepEqual((await node.status()).alarms, []);
		assert.match((await run('mode', 'all', 'active')).stderr, /needs a sender, and f01101 has none/);
		assert.match((await run('mode', 'f01100')).stdout, /^f01100: shadow/);
		assert.match((await run('recover', '--miner', 'f01101')).stderr, /in shadow mode/);
	});
	await bench.rule(t, 'one command sets the mode of several miners', async () => {
		const { miners: rows } = JSON.parse((await run('mode', 'f01100,', '1101', 'watch', '--json')).stdout);
		assert.deepEqual(
			rows.map(({ mode }) => mode),
			['watch', 'watch'],
		);
		assert.match((await run('mode')).stdout, /^f01100, f01101: watch/);
		await run('mode', '--miner', 'all', 'shadow');
		await reasonsAre('shadow', 'shadow', 'shadow');
	});
	await bench.rule(t, 'standby mode sends only the partition that the other system has not sent', async () => {
		await pushPost(chain, faucet);
		await run('mode', 'f01100', 'standby', '--before-close', '25');
		await reasonsAre('pending-elsewhere', 'in-pool', 'shadow');
		await bench.mineTo(close - 15);
		await reasonsAre('posted', 'confirmed', 'shadow');
		assert.equal(bench.events.filter(({ type }) => type === 'sign').length, 1);
	});
	await bench.rule(t, 'adding a sender reports the mode that results', async () => {
		const { stdout } = await run('roster', 'miner', 'sender', 'f01101', miners[1].sender);
		assert.match(stdout, /f01101: shadow/);
	});
	await bench.rule(t, "the history has the lead over the other system's proof", () =>
		bench.waitFor('a lead', async () => {
			await chain.call('Devnet.Mine', [5, 0]);
			const { rows } = JSON.parse((await run('history', '--json')).stdout);
			return rows.some(({ outcome, leadMs }) => outcome === 'posted' && leadMs !== null);
		}),
	);
	bench.finish();
});
