/** One node with a read-only token watches a miner. The test plays the other system. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { withoutSender } from '../../src/domain/roster.ts';
import { readSigningKey } from '../../src/node/base/home/operator-key-file.ts';
import { loadRoster } from '../../src/node/base/membership/roster-file.ts';
import { startInWatchMode } from '../../src/node/proving/modes/first-modes.ts';
import { cli } from '../support/cli.ts';
import { freePort } from '../support/free-port.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { readRandomness } from '../support/post-randomness.ts';
import { pushPost } from '../support/push-post.ts';

const MINER = 1100;
const { challenge, open, close } = epochsOf(1);

test('watch mode proves only requests, and reports what the other system fails to do', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1, 2] } }]);
	const { cluster } = bench;
	const { chain } = cluster;
	const { faucet, miners, dir } = chain.started;
	const token = join(bench.folder, 'token');
	await writeFile(token, await readFile(join(dir, 'token-read')), { mode: 0o600 });
	const config = {
		...bench.standInConfig(),
		chain: { url: bench.chainConfig().chain.url, token_file: token },
		storage: { paths: [await bench.storage('all', { [MINER]: [0, 1, 2] })] },
		curio: { listen: `127.0.0.1:${await freePort()}` },
	};
	const one = { name: 'one', example: 'prover', roles: ['chain', 'storage', 'prover'], slots: 1, config };
	await bench.createMesh({ ...bench.mesh([one]), miners: [withoutSender(MINER)] });
	await chain.call('Devnet.SetAddresses', ['f01100', miners[0].sender, [faucet]]);
	const node = cluster.node('one');
	const { home } = node;
	await startInWatchMode(home.paths, await readSigningKey(home, (await loadRoster(home)).roster), [MINER]);
	await cluster.startNodes(['one'], []);
	const run = (...args) => cli(...args, '--home', home.paths.root);
	const incidentOf = async (code) => (await node.control.get('/alerts')).incidents.find((one) => one.code === code);
	const raised = async (code) => {
		await bench.waitFor(code, async () => (await incidentOf(code)) !== undefined);
		return JSON.stringify(await incidentOf(code));
	};
	const sectors = bench
		.sealedOf(MINER)
		.sectors.map(({ number, commR }) => ({ number, commR }))
		.slice(0, 2);
	const prove = async (randomness) => {
		const request = { miner: MINER, proofType: 10, randomness, sectors };
		assert.notEqual((await node.control.post('/window-post', request, PATIENCE_MS)).proof, null);
	};

	await bench.rule(t, 'a deadline without a request raises an alarm, which a request ends', async () => {
		assert.match((await run('mode')).stdout, /^f01100: watch/);
		await bench.mineTo(open + 20);
		assert.match(await raised('requests-missing'), /Curio had requested no proof for deadline 1/);
		await prove(await readRandomness(chain, MINER, challenge));
		await bench.waitFor('no alarm', async () => (await node.status()).alarms.length === 0);
	});
	await bench.rule(t, 'a proof that does not land is reported before and after the close', async () => {
		await pushPost(chain, faucet);
		await bench.mineTo(close - 20);
		assert.match(await raised('deadline-at-risk'), /has answered Curio, but the proof has not landed/);
		await bench.mineTo(close + 10);
		await raised('deadline-missed');
		await bench.waitFor('the history', async () => {
			await chain.call('Devnet.Mine', [1, 0]);
			const { rows } = await node.control.get('/history');
			const outcomes = rows.map(({ kind, partition, outcome }) => `${kind} ${partition} ${outcome}`);
			return outcomes.sort().join() === 'post 0 posted,post 1 missed,request 0 proven';
		});
		assert.match((await run('history')).stdout, /3 partitions and requests: 1 posted, 1 proven, 1 missed/);
		assert.match((await run('recover')).stderr, /in watch mode, so the mesh declares no recoveries/);
		assert.equal(bench.events.filter(({ type }) => type === 'prove').length, 1);
	});
	await bench.rule(t, 'fee debt is reported without a submitter', async () => {
		await chain.call('Devnet.SetFeeDebt', ['f01100', String(10n ** 18n)]);
		await chain.call('Devnet.Mine', [2, 0]);
		assert.match(await raised('fee-debt'), /ineligible for blocks/);
	});
	await bench.rule(t, 'the node starts and answers with an empty token file', async () => {
		await node.stop();
		await writeFile(token, '');
		await cluster.startNodes(['one'], []);
		await prove('01'.repeat(32));
		assert.match(await raised('chain-permission'), /must contain exactly one token/);
	});
	bench.finish();
});
