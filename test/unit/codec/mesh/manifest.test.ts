import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import { decodeManifest, encodeManifest, manifestRoot } from '../../../../src/codec/mesh/manifest.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { hex32, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { MANIFESTS_DECODED } from '../../../../src/node/proving/chain/manifest-store.ts';
import { fc } from '../../../support/seeded.ts';
import { ascending, plain } from '../mesh-arbitraries.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

const sector = plain({
	number: fc.nat({ max: Number.MAX_SAFE_INTEGER - 1 }).map(sectorNumber),
	commR: fc.uint8Array({ minLength: 32, maxLength: 32 }).map((raw) => hex32(Buffer.from(raw).toString('hex'))),
	updated: fc.boolean(),
});
const manifest = ascending(sector, { by: 'number', minLength: 1, maxLength: 40 });

test('a manifest round trips, and its root depends on every field', async () => {
	await fc.assert(
		fc.property(manifest, (list) => {
			const bytes = encodeManifest(list);
			assert.deepEqual(decodeManifest(bytes), list);
			const [first, ...rest] = list;
			assert.ok(first);
			const other = encodeManifest([{ ...first, updated: !first.updated }, ...rest]);
			assert.notEqual(manifestRoot(other), manifestRoot(bytes));
		}),
	);
});

test('unordered or duplicate sectors are rejected', () => {
	const entry = [7, new Uint8Array(32), false];
	assert.throws(() => decodeManifest(encodeCbor([entry, entry])), /ascending/);
	assert.throws(() => decodeManifest(encodeCbor([entry, [6, new Uint8Array(32), true]])), /ascending/);
});

test('a sector number must fit in a bitfield', () => {
	const manifestOf = (number: number): Uint8Array => encodeCbor([[number, new Uint8Array(32), false]]);
	const [sector] = decodeManifest(manifestOf(Number.MAX_SAFE_INTEGER - 1));
	assert.equal(Bitfield.of([sector?.number ?? 0]).size, 1);
	assert.throws(() => decodeManifest(manifestOf(Number.MAX_SAFE_INTEGER)), { code: 'bad-cbor' });
});

test('the largest partition fits the bound with the largest sector numbers', () => {
	const list = Array.from({ length: limits.manifestSectors }, (_, i) => ({
		number: sectorNumber(Number.MAX_SAFE_INTEGER - limits.manifestSectors + i),
		commR: hex32('ff'.repeat(32)),
		updated: true,
	}));
	const bytes = encodeManifest(list);
	assert.ok(bytes.length <= limits.manifestBytes, `${bytes.length} bytes`);
	assert.equal(decodeManifest(bytes).length, limits.manifestSectors);
	assert.throws(() =>
		decodeManifest(encodeManifest([...list, { ...list[0], number: sectorNumber(Number.MAX_SAFE_INTEGER) } as never])),
	);
});

test('a decoded manifest uses at most twice the memory that its limit assumes', () => {
	const sectors = 2_349;
	const bytes = encodeManifest(
		Array.from({ length: sectors }, (_, i) => ({
			number: sectorNumber(i),
			commR: hex32(createHash('sha256').update(`${i}`).digest('hex')),
			updated: false,
		})),
	);
	const heapUsed = (): number => {
		collectGarbage();
		return process.memoryUsage().heapUsed;
	};
	const before = heapUsed();
	const kept = Array.from({ length: MANIFESTS_DECODED }, () => decodeManifest(bytes));
	const each = (heapUsed() - before) / kept.length;
	assert.ok(each < 700_000, `${Math.round(each)} bytes of heap for ${sectors} sectors`);
});
