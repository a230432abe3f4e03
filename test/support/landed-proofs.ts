/** Proofs that another system has sent to a `MeshBench`'s chain, for the tests of `evaluate`. */
import assert from 'node:assert/strict';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { provenSectors } from '../../src/cli/demo/preparation.ts';
import { proveDirectly } from '../../src/cli/demo/prove-directly.ts';
import { encodeSubmitWindowedPoSt } from '../../src/codec/chain/miner-params.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { memoryMetrics } from './memory-metrics.ts';
import { epochsOf } from './mesh-bench.ts';
import { silentLog } from './silent-log.ts';
import { systemClock } from './system-clock.ts';

export const TWO_MINERS = [
	{ id: 1000, deadlines: { 1: [0, 1, 2, 3], 5: [4, 5] } },
	{ id: 1001, deadlines: { 1: [0, 1, 2] } },
];

/**
 * Lands one message for both partitions of f01000, which skips sector 1. A stranger's message fails in the same tipset.
 * f01001 also sends two partitions, but its second SNARK is of other sectors. The chain accepts that optimistically.
 */
export async function landProofs(bench) {
	const { chain } = bench.cluster;
	const { challenge, open, close } = epochsOf(1);
	await bench.mineTo(open + 9);
	const ports = { clock: systemClock, log: silentLog, metrics: memoryMetrics() };
	const client = new LotusChain(ports, { endpoints: [{ url: chain.started.url }] });
	const { key } = await client.head();
	const commit = { commitEpoch: challenge, commitRandomness: await client.commitRandomness(challenge, key) };
	const prove = async (miner, numbers) => {
		const { dir: storage, sectors: sealed } = bench.sealedOf(miner);
		const scratch = await mkdtemp(join(bench.folder, 'prover-'));
		const sectors = provenSectors(sealed).filter(({ number }) => numbers.includes(number));
		const randomness = await client.postRandomness(miner, challenge, key);
		const prover = { ...bench, scratch, storage, log: silentLog, nice: 0 };
		return proveDirectly(prover, { proofType: 10, miner, randomness, sectors });
	};
	const snarks = [await prove(1000, [0, 2]), await prove(1000, [3])];
	const halfValid = [await prove(1001, [0, 1]), snarks[1]];
	await client.close();
	const send = (from, miner, skips, bytes) => {
		const partitions = skips.map((skipped, index) => ({ index, skipped: Bitfield.of(skipped) }));
		const post = { deadline: 1, partitions, proofs: [{ type: 10, bytes }], ...commit };
		return chain.send(from, miner, 5, encodeSubmitWindowedPoSt(post));
	};
	const [first, second] = chain.started.miners.map(({ sender }) => sender);
	const receipts = Promise.all([
		send(chain.started.faucet, 1000, [[]], snarks[1]),
		send(first, 1000, [[1], []], Buffer.concat(snarks)),
		send(second, 1001, [[], []], Buffer.concat(halfValid)),
	]);
	await bench.waitFor('three messages', async () => (await chain.call('Filecoin.MpoolPending', [null]))?.length === 3);
	await chain.call('Devnet.Mine', [2, 3]);
	assert.deepEqual(
		(await receipts).map(({ exitCode }) => exitCode === 0),
		[false, true, true],
	);
	// A null round ends the deadline.
	await bench.mineTo(close - 2);
	await chain.call('Devnet.Mine', [1, 1]);
}
