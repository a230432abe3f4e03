/** `lotus-miner storage attach` adds a path while the mesh runs. */
import { test } from 'node:test';
import { cli } from '../support/cli.ts';
import { fakeLotusMiner } from '../support/fakes/lotus-miner.ts';
import { MeshBench } from '../support/mesh-bench.ts';

const MINER = 1100;

test('a path that is attached to lotus-miner', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const [first, attached] = [await bench.storage('a', { [MINER]: [0] }), await bench.storage('b', { [MINER]: [1] })];
	const minerWith = async (paths) => {
		const miner = await fakeLotusMiner();
		t.after(miner.close);
		Object.assign(miner.methods, { ActorAddress: () => `f0${MINER}`, StorageLocal: () => paths });
		return miner.apiInfo;
	};
	// The following node learns of the path later, so that nobody reads it at first.
	const followed = { a: first };
	const fixed = {
		chain: bench.chainConfig().chain,
		storage: { paths: [first] },
		lotus_worker: { api_info: [await minerWith({ a: first, b: attached })], listen: '127.0.0.1:0' },
	};
	const following = { storage: { paths: [first], lotus_miner: { url: await minerWith(followed) } } };
	await bench.createMesh(
		bench.mesh([
			{ name: 'fixed', example: 'bootstrap', roles: ['chain', 'storage'], config: fixed },
			{ name: 'following', example: 'storage', roles: ['storage'], config: following },
		]),
	);
	const { cluster } = bench;
	await cluster.startNodes(['fixed'], []);
	await cluster.startNodes(['following'], cluster.node('fixed').addresses);
	await bench.rule(t, 'is named in the report of a node with a fixed list', async () => {
		const report = () => cli('check', '--deadline', '1', '--home', cluster.node('fixed').home.paths.root);
		await bench.waitFor('the hint', async () => (await report()).stdout.includes(`lotus-miner also has ${attached}`));
	});
	await bench.rule(t, 'is read by a node that follows the miner', async () => {
		const holds = (count) => async () => (await cluster.node('following').status()).sectors === count;
		await bench.waitFor('the first scan', holds(1));
		followed.b = attached;
		await bench.waitFor('the new sector', holds(2));
	});
	bench.finish();
});
