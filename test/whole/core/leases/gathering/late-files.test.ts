/**
 * Three partitions each have one truncated replica at the challenge. One is still being copied, one is new on chain,
 * and one is damaged.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { range } from '../../../../sim/whole/layout.ts';
import { alarmsOf, claimsOf, epochsOf, TIMING, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';

const MINER = 1000;
/** The smallest partition whose proof is not held merely because it skips one sector. */
const PARTITION = 1_000 / limits.manySkipsPermille;
const COPYING = 7;
const NEW = PARTITION + 7;
const DAMAGED = 2 * PARTITION + 7;
const SECTORS = range(3 * PARTITION);
const { challenge, open, close } = epochsOf(1);

test('a partition waits for a replica that is on its way, but not for a damaged one', async (t) => {
	const config = { rehearsal: { enabled: false } };
	using world = await World.start({
		...TIMING,
		machines: [
			{ name: 'chain', roles: ['chain', 'submitter'], config: { ...config, precheck: { sectors_per_minute: 0 } } },
			{ name: 'store', roles: ['storage'], disks: { '/disk': { [MINER]: SECTORS } }, config },
			{ name: 'prover', roles: ['prover'], config },
		],
		miners: [
			{ id: MINER, deadlines: { 1: SECTORS }, partitionSectors: PARTITION, activations: { [NEW]: challenge - 100 } },
		],
	});
	const [submitter, store, prover] = world.machines;
	const [disk] = store.disks;
	disk.write(MINER, [COPYING], 'arriving');
	disk.write(MINER, [NEW, DAMAGED], 'truncated');
	const rows = async () => (await claimsOf(submitter)).toSorted((a, b) => a.partition - b.partition);

	await world.skipTo(challenge);
	const isProven = async () => (await rows()).filter(({ result }) => result?.skipped === 1).length === 3;
	await world.until('each partition is proven without its sector', isProven, 30);
	await world.skipTo(open + limits.submitDelayEpochs);

	await t.test('the damaged sector is skipped at once', async () => {
		await world.until('its proof lands', () => world.chain.miner(MINER).deadlines[1].posted.has(2), 6);
	});

	await t.test('the other proofs are held, and `claims` says why', async () => {
		await world.skipTo(open + 20);
		const held = { heldUntil: close - limits.arrivingEpochs, heldFor: 'sectors-arriving' };
		const waiting = { result: held, submission: { reason: 'sectors-arriving', cid: null } };
		assert.partialDeepStrictEqual((await rows()).slice(0, 2), [waiting, waiting]);
		const { stdout } = await prover.cli('claims');
		assert.equal(stdout.match(/unless their files finish arriving/g)?.length, 2, stdout);
		const [{ facts }] = await alarmsOf(submitter, 'proof-held');
		assert.partialDeepStrictEqual(facts, { count: 2, severity: 'warning', sectors: `${COPYING},${NEW}` });
	});

	await t.test('full proofs replace them when the replicas are complete', async () => {
		disk.write(MINER, [COPYING, NEW]);
		await untilLanded(world, [MINER], 1, close - limits.arrivingEpochs);
		await world.skipTo(close + 2);
		assert.deepEqual(world.chain.faults(MINER), [DAMAGED]);
	});
});
