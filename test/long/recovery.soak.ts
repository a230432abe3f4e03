/**
 * `npm run soak:recovery`: two miners lose disks, a submitter and the whole mesh over three short proving periods, and
 * must end at full power. It takes about five minutes, so `npm test` does not run it.
 */
import assert from 'node:assert/strict';
import { readFile, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const [A, B] = [1100, 1101];
const policy = { periodDeadlines: 3, challengeWindow: 40, faultDeclarationCutoff: 30, disputeWindow: 60 };
const EPOCH_MS = 1_000;
const PERIOD = 120;
const START = 10 * PERIOD;

test('lost power returns with no human action, and no recovery is paid for twice', async (t) => {
	const miners = [
		{ id: A, deadlines: { 0: [0, 1], 1: [2, 3] } },
		{ id: B, deadlines: { 0: [0, 1], 1: [2, 3] } },
	];
	const bench = await MeshBench.start(t, miners, EPOCH_MS, { policy, startEpoch: START - 24 });
	const { cluster } = bench;
	const { chain } = cluster;
	const paths = [
		await bench.storage('a', { [A]: [0, 1, 2, 3] }),
		await bench.storage('b0', { [B]: [0, 1] }),
		await bench.storage('b1', { [B]: [2, 3] }),
	];
	const submitter = (name) => ({
		name,
		example: 'chain-submitter',
		roles: ['chain', 'submitter'],
		config: bench.chainConfig(),
	});
	const members = [
		{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths } } },
		{
			name: 'prover',
			example: 'prover',
			roles: ['prover'],
			slots: 1,
			config: { prover: { slots: 1 } },
		},
		submitter('chain-1'),
		submitter('chain-2'),
	];
	const names = members.map(({ name }) => name);
	await bench.createMesh(bench.mesh(members));
	const startMesh = async () => {
		await cluster.startNodes(['storage'], []);
		await cluster.startNodes(names.slice(1), cluster.node('storage').addresses);
		await cluster.untilConnected(names, PATIENCE_MS);
		await chain.call('Devnet.Resume');
	};
	const expectFaults = async (epoch, ...expected) => {
		await chain.until(START + epoch);
		assert.deepEqual([await bench.faults(A), await bench.faults(B)], expected, `faults at epoch ${epoch}`);
	};
	const reach = (proofs, recoveries) =>
		bench.waitFor(`${proofs} proofs and ${recoveries} recoveries`, async () => {
			const stats = await chain.stats();
			return stats.acceptedPartitions >= proofs && stats.recoveries.declared >= recoveries;
		});
	const mineTo = (epoch) => bench.mineTo(START + epoch);
	await startMesh();

	// Period 1: an overwritten replica, a lost disk, and a submitter killed as it declares.
	const replica = join(paths[0], 'sealed', `s-t0${A}-0`);
	const original = await readFile(replica);
	await writeFile(replica, Buffer.alloc(original.length, 1));
	await rename(paths[1], `${paths[1]}.lost`);
	await expectFaults(41, [0], [0, 1]);
	assert.equal((await chain.stats()).recoveries.declared, 0, 'a bad sector is not declared');
	await writeFile(replica, original);
	await rename(`${paths[1]}.lost`, paths[1]);
	const signed = await bench.event(
		'a recovery is signed',
		({ type, facts }) => type === 'sign' && facts.reason === 'recovery',
	);
	await cluster.node(signed.node).kill();
	await reach(3, 2);
	await mineTo(PERIOD - 15);

	// Period 2: the power returns. Then the whole mesh is down across a deadline, and restarts without a disk.
	await reach(5, 2);
	await chain.call('Devnet.Pause');
	for (const node of cluster.nodes.values()) if (node.running) await node.kill();
	await mineTo(PERIOD + 81);
	await expectFaults(PERIOD + 81, [2, 3], [2, 3]);
	await rename(paths[2], `${paths[2]}.lost`);
	await startMesh();
	await reach(5, 3);
	await rename(`${paths[2]}.lost`, paths[2]);

	// Period 3: nothing fails.
	await reach(7, 4);
	await mineTo(2 * PERIOD + 20);
	await reach(9, 4);
	await mineTo(3 * PERIOD);
	await expectFaults(3 * PERIOD + 1, [], []);
	for (const miner of [A, B]) {
		const { MinerPower } = await chain.call('Filecoin.StateMinerPower', [`f0${miner}`, null]);
		assert.equal(Number(MinerPower.RawBytePower), 4 * 2048);
	}
	const { recoveries, paidTwice, acceptedPartitions, missedPartitions } = await chain.stats();
	t.diagnostic(JSON.stringify({ recoveries, paidTwice, acceptedPartitions, missedPartitions }));
	assert.deepEqual([recoveries.repeated, recoveries.failed, paidTwice, missedPartitions], [0, 0, 0, 3]);
	for (const node of cluster.nodes.values()) assert.equal(node.died, undefined);
	bench.finish();
});
