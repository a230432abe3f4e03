/** Sets in RLE+ and in Lotus's JSON. */
import assert from 'node:assert/strict';
import { bitfieldFromJson, bitfieldToJson, decodeBitfield, encodeBitfield } from '../../../src/codec/chain/rle-plus.ts';
import type { Bitfield } from '../../../src/domain/bitfield.ts';
import { assertAsStrict, type Kind } from '../kind.ts';
import { damaged, hex, someBytes, someInteger, someSet, times, unhex } from '../shapes.ts';
import type { RunLengths } from '../upstream.ts';

interface Encoded {
	readonly bytes: string;
	readonly json: RunLengths;
}

const rangesOf = ({ runs }: Bitfield) => runs.map(({ start, end }) => [start, end]);

export function bitfieldWith(encode: (field: Bitfield) => Uint8Array): Kind {
	return async (random, { upstream }) => {
		const field = someSet(random);
		assert.deepEqual(await upstream.ask('decode-bitfield', hex(encode(field))), rangesOf(field));
		const { bytes } = await upstream.ask<Encoded>('encode-bitfield', rangesOf(field));
		assert.equal(hex(encode(field)), bytes);
		assert.deepEqual(decodeBitfield(unhex(bytes)), field);

		for (const bad of [damaged(random, unhex(bytes)), someBytes(random, random.between(1, 5))]) {
			assertAsStrict(() => rangesOf(decodeBitfield(bad)), await upstream.answer('decode-bitfield', hex(bad)));
		}
	};
}

export const bitfield = bitfieldWith(encodeBitfield);

export const bitfieldJson: Kind = async (random, { upstream }) => {
	const field = someSet(random);
	const { json } = await upstream.ask<Encoded>('encode-bitfield', rangesOf(field));
	assert.deepEqual(bitfieldToJson(field), json);
	assert.deepEqual(bitfieldFromJson(json), field);

	// Go's library also writes a last run of zeros.
	const lengths = times(random.between(0, 7), () => 1 + someInteger(random, 16));
	assert.deepEqual(rangesOf(bitfieldFromJson(lengths)), await upstream.ask('read-bitfield-json', lengths));
	const bad = [...lengths, random.pick([-1, 0, 1.5, '1', null]), 1];
	assertAsStrict(() => rangesOf(bitfieldFromJson(bad)), await upstream.answer('read-bitfield-json', bad));
};
