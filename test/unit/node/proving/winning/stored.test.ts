/** What a WinningPoSt program that opens the sector files itself is given. */
import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { findReplicaIn } from '../../../../../src/io/native/storage/replica-files.ts';
import { StoredSamples } from '../../../../../src/node/proving/winning/stored-samples.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const [WINNING_2KIB, WINNING_32GIB, WINNING_64GIB, WINDOW_32GIB, WINDOW_64GIB] = [0, 3, 4, 13, 14];
const { signal } = new AbortController();

test('a block gets the update of a snapped sector, and a cache in another storage path', async (t) => {
	const root = temporaryFolder('poster-stored-', t);
	const snapped = ['a/update/s-t01-1', 'a/update-cache/s-t01-1'];
	const split = ['a/sealed/s-t01-2', 'b/cache/s-t01-2'];
	for (const path of [...snapped, ...split, 'a/sealed/s-t01-1', 'a/cache/s-t01-1'])
		await mkdir(join(root, path), { recursive: true });
	const folders = ['a', 'b'].map((name) => join(root, name));
	const find = async (number: number, folder: string | undefined) => {
		const { sealedFile, cacheDir } = await findReplicaIn(folder, folders, 1, { number });
		return [sealedFile, cacheDir].map((path) => path.slice(root.length + 1));
	};
	assert.deepEqual([await find(1, folders[0]), await find(2, folders[0])], [snapped, split]);
	await assert.rejects(find(3, undefined), { meta: { code: 'not-held-here', sector: 3 } });
});

test('only miners with local sectors are served, and a size without sectors waits for no sample', async () => {
	// f01 has no sectors here, and those of f02 are in proxy storage. Sector 7 of f03 is damaged.
	const held = { 2: [1], 3: [7, 8], 4: [9] };
	let draws = 0;
	const samples = new StoredSamples({
		core: { holdingsOf: (_, miner) => held[miner] && Bitfield.of(held[miner]) },
		random: { below: (n) => (n === 1 ? 0 : draws++ % n), bytes: (n) => Buffer.alloc(n, 1) },
		miners: () => [1, 2, 3, 4],
		isLocal: (miner) => miner !== 2,
		read: async (miner, number) =>
			number === 7 ? undefined : { number, commR: 'c', proofType: miner === 3 ? WINDOW_32GIB : WINDOW_64GIB },
	});
	assert.deepEqual(samples.miners(), [3, 4]);
	const sectorOf = async (type: number) => (await samples.job(type, signal))?.statement.sectors[0].number;
	assert.deepEqual([await sectorOf(WINNING_32GIB), await sectorOf(WINNING_64GIB)], [8, 9]);
	assert.deepEqual([await sectorOf(WINNING_2KIB), samples.mayHave(WINNING_2KIB)], [undefined, false]);
	held[3] = [7];
	await assert.rejects(sectorOf(WINNING_32GIB), { code: 'sample-failed' });
});
