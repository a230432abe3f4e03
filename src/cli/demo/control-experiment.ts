/**
 * The negative control: a real proof for a second miner, with one bit flipped. The chain accepts it optimistically. It
 * must lose its dispute, or surviving a dispute would mean nothing.
 */

import { mkdtempDisposable } from 'node:fs/promises';
import { join } from 'node:path';
import { encodeSubmitWindowedPoSt, minerMethod } from '../../codec/chain/miner-params.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { epoch, partitionIndex } from '../../domain/ids.ts';
import { LotusChain } from '../../io/chain/lotus-chain.ts';
import { createClock } from '../../io/observe/clock.ts';
import { createLog } from '../../io/observe/log.ts';
import { createMetrics } from '../../io/observe/metrics.ts';
import type { Log } from '../../ports/log.ts';
import type { Cluster } from './cluster.ts';
import type { DevnetClient, Receipt } from './devnet-client.ts';
import { CHALLENGE, CONTROL_MINER, DEADLINE, minerOn, WINDOW_2KIB } from './plan.ts';
import { provenSectors, type SealedSectors } from './preparation.ts';
import { proveDirectly } from './prove-directly.ts';

const STDERR = 2;

/**
 * `sealed` has all sectors of the deadline's only partition. Returns the receipt of the message with the tampered proof.
 * The deadline must be open.
 */
export async function submitTampered({ chain, native, folder }: Cluster, sealed: SealedSectors): Promise<Receipt> {
	const log = createLog({ level: 'error', base: { node: 'demo' }, destination: STDERR });
	const { randomness, commitRandomness } = await drawRandomness(chain, log);
	await using scratch = await mkdtempDisposable(join(folder, 'control-'));
	const proof = await proveDirectly(
		{ native, scratch: scratch.path, storage: sealed.dir, testParameters: chain.started.testParameters, log },
		{ proofType: WINDOW_2KIB, miner: CONTROL_MINER, randomness, sectors: provenSectors(sealed.sectors) },
	);
	const tampered = proof.map((byte, index) => (index === proof.length - 1 ? byte ^ 1 : byte));
	const params = encodeSubmitWindowedPoSt({
		deadline: DEADLINE,
		partitions: [{ index: partitionIndex(0), skipped: Bitfield.empty }],
		proofs: [{ type: WINDOW_2KIB, bytes: tampered }],
		commitEpoch: epoch(CHALLENGE),
		commitRandomness,
	});
	const { sender } = minerOn(chain.started, CONTROL_MINER);
	return await chain.send(sender, CONTROL_MINER, minerMethod.submitWindowedPoSt, params);
}

/** Read with the same client that the nodes use. */
async function drawRandomness(chain: DevnetClient, log: Log) {
	const client = new LotusChain(
		{ clock: createClock(), metrics: createMetrics(), log },
		{ endpoints: [{ url: chain.started.url, token: chain.token }] },
	);
	try {
		const { key } = await client.head();
		return {
			randomness: await client.postRandomness(CONTROL_MINER, epoch(CHALLENGE), key),
			commitRandomness: await client.commitRandomness(epoch(CHALLENGE), key),
		};
	} finally {
		await client.close();
	}
}
