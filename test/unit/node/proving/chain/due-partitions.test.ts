import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import type { PartitionState, SectorOnChain, TipSet, TipSetKey } from '../../../../../src/domain/chain/chain.ts';
import { proofGas } from '../../../../../src/domain/chain/gas.ts';
import { actorId, cidText, deadlineIndex, type Hex32, hex32, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { type EffectParts, Effects } from '../../../../../src/node/compose/effects.ts';
import {
	CHAIN_PARTITIONS_PER_CALL,
	DuePartitions,
	type DueQuery,
} from '../../../../../src/node/proving/chain/due-partitions.ts';
import { ManifestStore } from '../../../../../src/node/proving/chain/manifest-store.ts';
import type { Chain } from '../../../../../src/ports/chain.ts';
import { MemoryStore } from '../../../../support/fakes/memory-store.ts';

const OPEN = 100;
const BEFORE = 'before';
const HEAD = 'head';
const keyOf = (name: string): TipSetKey => [cidText(name)];

/** Sectors 1 to 3 in the first of two partitions, 11 to 13 in the second. */
function partition(base: number, faulty: readonly number[] = [], recovering: readonly number[] = []): PartitionState {
	const all = Bitfield.of([1, 2, 3].map((number) => base + number));
	const broken = Bitfield.of(faulty);
	return { all, live: all, faulty: broken, recovering: Bitfield.of(recovering), active: all.subtract(broken) };
}

/** A full node with partitions per tipset. `lookups` records the requested heights. */
function setup(states: Record<string, readonly PartitionState[]>, sectorsAsked: () => void = () => undefined) {
	const lookups: number[] = [];
	const chain: Partial<Chain> = {
		partitions: async (_miner, _deadline, at) => states[at.join()] ?? [],
		sectors: async (_miner, numbers) => {
			sectorsAsked();
			const common = { commR: hex32('ab'.repeat(32)), updated: false };
			// Sector n was activated in epoch n - 1.
			return [...numbers].map((n) => ({ ...common, number: sectorNumber(n), replicaEpoch: n - 1 }) as SectorOnChain);
		},
		tipSetByHeight: async (height, at) => {
			assert.deepEqual(at, keyOf(HEAD));
			lookups.push(height);
			return { key: keyOf(BEFORE) } as TipSet;
		},
	};
	const held: Hex32[] = [];
	const newProcess = (book = new ManifestStore(new MemoryStore())): DuePartitions =>
		new DuePartitions(chain as Chain, book, (root) => held.push(root));
	const read = (partitions: DuePartitions, posted: readonly number[], turn = OPEN) =>
		partitions.read({
			miner: actorId(1001),
			deadline: deadlineIndex(0),
			openEpoch: turn,
			posted: Bitfield.of(posted),
			at: keyOf(HEAD),
		});
	return { states, lookups, held, newProcess, read };
}

test('a sector is new for one proving period, unless it is in the genesis', async () => {
	const { newProcess, read } = setup({ [HEAD]: [partition(0), partition(10)] });
	const partitions = newProcess();
	const newAt = async (open: number): Promise<number[]> => {
		const query = { miner: actorId(1001), deadline: 0, openEpoch: open } as DueQuery;
		return [...partitions.sectorSets(query, await read(partitions, [], open)).newSectors];
	};
	assert.deepEqual(await newAt(OPEN), [2, 3, 11, 12, 13]);
	assert.deepEqual(await newAt(limits.newSectorEpochs + 10), [12, 13]);
});

test('a partition posted before startup uses its sectors from before the deadline opened', async () => {
	const { states, lookups, newProcess, read } = setup({ [HEAD]: [partition(0), partition(10)] });
	const first = newProcess();
	const due = await read(first, []);
	assert.deepEqual(lookups, [], 'the head tells what is not posted');

	// 2 was skipped and is faulty now, 3 recovered; the other partition waits for its message.
	states[BEFORE] = [partition(0, [3], [3]), partition(10)];
	states[HEAD] = [partition(0, [2]), partition(10)];
	assert.deepEqual(await read(first, [0]), due, 'as it was known');
	const second = newProcess();
	assert.deepEqual(await read(second, [0]), due, 'as another process reads it');
	assert.deepEqual(await read(second, [0]), due);
	assert.deepEqual(lookups, [OPEN - 1], 'looked up once');
});

test('unposted partitions are always read at the head', async () => {
	const { newProcess, read } = setup({
		[BEFORE]: [partition(0), partition(10)],
		[HEAD]: [partition(0, [2]), partition(10, [11, 12, 13])],
	});
	const due = await read(newProcess(), [0]);
	assert.deepEqual(
		due.map(({ partition: index, sectorCount }) => [index, sectorCount]),
		[[0, 3]],
		'nothing is left to prove in the other',
	);
	const unposted = await read(newProcess(), []);
	assert.deepEqual(
		unposted.map(({ partition: index, sectorCount }) => [index, sectorCount]),
		[[0, 2]],
	);
});

test('a deleted manifest is stored and reported again while it is due', async () => {
	const { held, newProcess, read } = setup({ [HEAD]: [partition(0), partition(10)] });
	const book = new ManifestStore(new MemoryStore());
	const partitions = newProcess(book);
	const due = await read(partitions, []);
	const [first, second] = due.map(({ sectorRoot }) => sectorRoot) as [Hex32, Hex32];
	new Effects({ manifestStore: book, partitions } as unknown as EffectParts).run({
		type: 'forget-manifest',
		root: second,
	});
	assert.deepEqual(await read(partitions, []), due);
	assert.deepEqual(held, [first, second, second]);
	assert.ok(await book.bytes(second), 'it is on the disk');
});

test('concurrent view reads do not drop partitions from a dry run', async () => {
	const count = CHAIN_PARTITIONS_PER_CALL + 1;
	let calls = 0;
	const states = { [HEAD]: Array.from({ length: count }, (_, index) => partition(10 * index)) };
	const { newProcess, read } = setup(states, () => {
		// Every view read ends with this eviction.
		if (++calls === 2) partitions.forget(actorId(1001), OPEN);
	});
	const partitions = newProcess();
	const due = await read(partitions, [], -1);
	assert.equal(calls, 2);
	assert.deepEqual(
		due.map(({ partition: index }) => index),
		states[HEAD]?.map((_, index) => index),
	);
});

test('a sector that is terminated after the challenge leaves the job', async () => {
	const { states, newProcess, read } = setup({ [HEAD]: [partition(0)] });
	const partitions = newProcess();
	await read(partitions, []);
	states[HEAD] = [{ ...partition(0), live: Bitfield.of([1, 3]), active: Bitfield.of([1, 3]) }];
	const due = await read(partitions, []);
	assert.equal(due[0].sectorCount, 2);
	assert.deepEqual(due, await read(newProcess(), []));
});

test('the predicted gas limit covers what proofs beside scattered partitions used on mainnet', async () => {
	// Plain proofs of April 2023: the gas used, the partition, and the runs of each partition's live and terminated sectors.
	for (const [used, index, liveRuns, terminatedRuns] of [
		[40_744_857, 4, [375, 557, 221, 357, 168], []],
		[29_638_203, 0, [225, 213, 303], []],
		[58_146_013, 3, [1324, 1315, 0, 705], [0, 25, 767]],
	] as const) {
		const scattered = (from: number, length = 0) => Bitfield.of(Array.from({ length }, (_, i) => from + 2 * i));
		const states = liveRuns.map((runs, i) => {
			const live = scattered(10_000 * i, runs);
			return { ...partition(0), live, active: live, all: live.union(scattered(10_000 * i + 5_000, terminatedRuns[i])) };
		});
		const { newProcess, read } = setup({ [HEAD]: states });
		const partitions = newProcess();
		const due = (await read(partitions, [])).filter((one) => one.partition === index);
		const { shapes } = partitions.sectorSets({ miner: 1001, deadline: 0, openEpoch: OPEN } as DueQuery, due);
		const ratio = proofGas(states[index].live, shapes[0]) / used;
		assert.ok(ratio > 1.1 && ratio < 1.6, `${ratio} times ${used}`);
	}
});
