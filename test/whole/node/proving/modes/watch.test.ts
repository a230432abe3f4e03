/** One node with a read-only token watches a miner. The test plays the miner software. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { postChallenge } from '../../../../../src/devnet/chain/randomness.ts';
import {
	epochsOf,
	incidentsOf,
	metricOf,
	pushPost,
	TIMING,
	windowRequest,
} from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1100;
const { challenge, open, close } = epochsOf(1);

test('watch mode proves only requests, and reports what the miner software fails to do', async (t) => {
	const disks = { '/disk': { [MINER]: [0, 1, 2] } };
	const config = { curio: { listen: '127.0.0.1:9820' } };
	using world = await World.start({
		...TIMING,
		machines: [{ name: 'one', roles: ['chain', 'storage', 'prover'], disks, config }],
		miners: [{ id: MINER, mode: 'watch', deadlines: { 1: [0, 1, 2] }, partitionSectors: 2 }],
	});
	const node = world.machine('one');
	const raised = async (code) =>
		JSON.stringify(await world.until(code, async () => (await incidentsOf(node, code))[0]));
	const prove = async (randomness) => {
		assert.notEqual((await node.post('/window-post', windowRequest(MINER, [0, 1], randomness))).proof, null);
	};

	await t.test('a deadline without a request raises an alarm, which a request ends', async () => {
		assert.match((await node.cli('mode')).stdout, /^f01100: watch/);
		await world.untilHealthy();
		assert.match((await node.cli('status')).stdout, /^Verdict +f01100: ready\. .* Curio has sent no request/);
		await world.skipTo(open + 20);
		assert.match(
			await raised('requests-missing'),
			/Curio does not request.*Curio has requested no proof for deadline 1/,
		);
		await prove(postChallenge(world.chain.seed, MINER, challenge));
		await world.until('no alarm', async () => (await node.get('/status')).alarms.length === 0, 10);
	});
	await t.test('a proof that does not land is reported before and after the close', async () => {
		await pushPost(world, MINER, 1);
		await world.epochs(2);
		await world.skipTo(close - 20);
		assert.match(await raised('deadline-at-risk'), /Curio has not requested partition 1/);
		await world.skipTo(close + 10);
		await raised('deadline-missed');
		await world.until('the history', async () => {
			const { rows } = await node.get('/history');
			const outcomes = rows.map(({ kind, partition, outcome }) => `${kind} ${partition} ${outcome}`);
			return outcomes.sort().join() === 'post 0 posted,post 1 missed,request 0 proven';
		});
		assert.match((await node.cli('history')).stdout, /3 partitions and requests: 1 posted, 1 proven, 1 missed/);
		assert.match((await node.cli('recover')).stderr, /in watch mode, so the mesh declares no recoveries/);
		assert.equal(await metricOf(node, 'poster_decisions_total', /decision="prove"/), 1);
	});
	await t.test('fee debt is reported without a submitter', async () => {
		await world.chain.call('Devnet.SetFeeDebt', `f0${MINER}`, String(10n ** 18n));
		assert.match(await raised('fee-debt'), /ineligible for blocks/);
	});
	await t.test('the node starts and answers with an empty token file', async () => {
		writeFileSync(node.tokenFile, '');
		await node.restart();
		await prove('01'.repeat(32));
		assert.match(await raised('chain-permission'), /must contain exactly one token/);
	});
});
