import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMeshBitfield } from '../../../../src/codec/chain/rle-plus.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { publishOutages, skipsOf } from '../../../../src/node/monitoring/observations/miner-software/probes/outages.ts';

test('standby learns how many sectors a large machine has, even if their numbers are scattered', () => {
	const sectors = Bitfield.of(Array.from({ length: 50_000 }, (_, i) => 200 * i));
	const { certain, count } = skipsOf(sectors);
	assert.ok(certain.size > 0 && certain.isSubsetOf(sectors));
	assert.equal(count, sectors.size);
	assert.ok(encodeMeshBitfield(certain).length < limits.extensionBytes);
});

test('an outage has every field that a member of release 0.17 demands', () => {
	const sent = [];
	const values = { list: () => [], publish: ({ schema }, _subject, value) => sent.push(schema.encode(value)) };
	publishOutages({ core: {}, values }, new Map([[1000, skipsOf(Bitfield.of([1]))]]));
	assert.deepEqual(Object.keys(sent[0]).sort(), ['certain', 'count', 'possible']);
});
