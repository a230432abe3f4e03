import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId, sectorNumber } from '../../../../../src/domain/ids.ts';
import { SectorIndex } from '../../../../../src/io/native/storage/sector-index.ts';
import { NativeVanillaSource } from '../../../../../src/io/native/storage/vanilla-source.ts';
import { HOLDINGS_SCAN_MS } from '../../../../../src/node/proving/storage/holdings-watch.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const sectorsOf = ({ pages }: SectorIndex['holdings']) => [...pages.values()].flatMap((page) => [...page]);
const pageFrame = (...words: number[]) => ({
	header: { folders: 2, version: 1, delta: true },
	body: new Uint8Array(Uint16Array.from(words).buffer),
});

test('the list format of release 0.1 is accepted, and such a worker is scanned once a minute', async (t) => {
	const body = new Uint8Array(BigUint64Array.of(65_535n, 1n, 3n, 0n, 2n ** 40n + 5n, 1n).buffer);
	const request = t.mock.fn(async () => ({ header: { type: 'holdings', folders: 2 }, body }));
	const clock = new ManualClock();
	const source = new NativeVanillaSource({ request } as never, clock);
	while (clock.now() <= 60_000) {
		assert.deepEqual(sectorsOf(await source.holdings(actorId(1000))), [3, 65_535, 2 ** 40 + 5]);
		clock.advance(HOLDINGS_SCAN_MS);
	}
	assert.equal(request.mock.callCount(), 2);
	assert.deepEqual(
		[3, 4, 65_535, 2 ** 40 + 5].map((sector) => source.folderOf(actorId(1000), sectorNumber(sector))),
		[0, undefined, 1, 1],
	);
});

test('a malformed frame is rejected and changes nothing', async () => {
	const index = new SectorIndex();
	await index.apply(pageFrame(0, 0, 0, 0, 1, 0, 7, 8, 1));
	const frames = [
		pageFrame(0, 0, 0, 0, 0, 0, 1),
		pageFrame(0, 0, 0, 0, 2, 0, 7, 8, 1),
		pageFrame(0, 0, 0, 0, 2, 0, 7, 8, 1, 2, 3, 0),
		pageFrame(0, 0, 0, 1, 1, 0, 7, 8, 1),
		{ header: { folders: 1 }, body: new Uint8Array(15) },
		{ header: {}, body: new Uint8Array(0) },
	];
	for (const frame of frames) await assert.rejects(index.apply(frame), { code: 'native-protocol' });
	assert.deepEqual(sectorsOf(index.holdings), [7, 8]);
});
