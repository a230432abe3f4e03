import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Uint8ArrayList } from 'uint8arraylist';
import { FrameCounter } from '../../../../../src/io/libp2p/limits/frame-counter.ts';
import { varint } from '../../../../support/protobuf.ts';
import { fc } from '../../../../support/seeded.ts';

const MAX = 1000;

const frame = (length: number): Buffer => Buffer.concat([varint(length), Buffer.alloc(length, 0xff)]);

test('the frame count does not depend on chunk boundaries', async () => {
	await fc.assert(
		fc.property(
			fc.array(fc.integer({ min: 0, max: MAX }), { maxLength: 20 }),
			fc.array(fc.integer({ min: 1, max: 300 }), { minLength: 1, maxLength: 20 }),
			fc.boolean(),
			(lengths, cuts, asList) => {
				const bytes = Buffer.concat(lengths.map(frame));
				const counter = new FrameCounter(MAX);
				let counted = 0;
				for (let at = 0, turn = 0; at < bytes.length; turn += 1) {
					const end = at + (cuts[turn % cuts.length] ?? 1);
					const piece = bytes.subarray(at, end);
					const middle = Math.floor(piece.length / 2);
					const data = asList ? new Uint8ArrayList(piece.subarray(0, middle), piece.subarray(middle)) : piece;
					const frames = counter.count(data);
					assert.ok(frames !== undefined, 'every length is legal');
					counted += frames;
					at = end;
				}
				assert.equal(counted, lengths.length);
			},
		),
	);
});

test('an oversized frame is detected from its prefix alone', async () => {
	await fc.assert(
		fc.property(fc.integer({ min: MAX + 1, max: 2 ** 53 - 1 }), (length) => {
			const counter = new FrameCounter(MAX);
			assert.equal(counter.count(frame(3)), 1);
			assert.equal(counter.count(varint(length)), undefined);
		}),
	);
});

test('a length that never ends is noticed', () => {
	assert.equal(new FrameCounter(MAX).count(new Uint8Array(10).fill(0x80)), undefined);
});

test('inside is true within a frame and false between frames', () => {
	const counter = new FrameCounter(MAX);
	const two = Buffer.concat([frame(200), frame(0)]);
	for (const [index, byte] of two.entries()) {
		counter.count(Uint8Array.of(byte));
		const whole = index === two.length - 2 || index === two.length - 1;
		assert.equal(counter.inside, !whole, `after byte ${index}`);
	}
	assert.equal(counter.frames, 2);
});
