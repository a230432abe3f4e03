import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePages, intersectPages, PAGE_SECTORS } from '../../../../src/codec/mesh/holdings-page.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { fc } from '../../../support/seeded.ts';

test('pages list exactly the encoded sectors', async () => {
	const run = fc.tuple(fc.nat(2 * PAGE_SECTORS), fc.constantFrom(1, 2, 4_095, 4_096, 4_097));
	await fc.assert(
		fc.property(fc.constantFrom(0, 2 ** 40), fc.array(run, { maxLength: 6 }), (base, runs) => {
			const sectors = runs.reduce(
				(all, [start, length]) => all.union(Bitfield.ofBounds([base + start, base + start + length])),
				Bitfield.empty,
			);
			const pages = encodePages(sectors, 3);
			const listed = intersectPages(pages, Bitfield.ofBounds([0, Number.MAX_SAFE_INTEGER]));
			assert.deepEqual(listed.bounds, sectors.bounds);
		}),
		{ seed: 1, numRuns: 30 },
	);
});

test('a page is an array of little-endian offsets up to 4,095 sectors, and a bitmap above', () => {
	assert.deepEqual(
		encodePages(Bitfield.of([1, 0x1234, PAGE_SECTORS]), 2),
		new Map([
			[0, Uint8Array.of(1, 0, 0x34, 0x12)],
			[1, Uint8Array.of(0, 0)],
		]),
	);
	assert.equal(encodePages(Bitfield.ofBounds([1, 4_096]), 1)?.get(0)?.length, 8_190);
	const bitmap = new Uint8Array(8_192).fill(0xfe, 0, 1).fill(0xff, 1, 512).fill(1, 512, 513);
	assert.deepEqual(encodePages(Bitfield.ofBounds([1, 4_097]), 1)?.get(0), bitmap);
});
