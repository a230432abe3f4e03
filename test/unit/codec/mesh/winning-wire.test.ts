import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeCbor } from '../../../../src/codec/cbor.ts';
import {
	decodeOfferAnswer,
	decodeProofAnswer,
	decodeVanillaAnswer,
	decodeWinningRequest,
	encodeWinningAnswer,
	encodeWinningRefusal,
	encodeWinningRequest,
	type WinningChallenge,
	type WinningRequest,
} from '../../../../src/codec/mesh/winning-wire.ts';
import { isPosterError } from '../../../../src/domain/errors.ts';
import { actorId, hex32, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { proofShape } from '../../../../src/domain/proofs/proof.ts';
import { fc, randomBytes } from '../../../support/seeded.ts';

const challengeOf = (proofType: number): WinningChallenge => ({
	proofType,
	miner: actorId(1000),
	randomness: hex32(`${'5b'.repeat(31)}1b`),
	sector: { number: sectorNumber(7), commR: hex32('ab'.repeat(32)) },
});

test('requests round trip for every sector size and fit the size limit', () => {
	for (let proofType = 0; proofType < 5; proofType++) {
		const challenge = challengeOf(proofType);
		const vanilla = new Uint8Array(randomBytes(proofShape(proofType).vanillaBytes));
		const asks: readonly WinningRequest[] = [
			{ kind: 'open', challenge },
			{ kind: 'offer', proofType, miner: challenge.miner },
			{ kind: 'prove', challenge, vanilla, maxAhead: 0 },
		];
		for (const ask of asks) {
			const bytes = encodeWinningRequest(ask);
			assert.ok(bytes.length <= limits.winningBytes);
			const read = decodeWinningRequest(bytes);
			assert.deepEqual('vanilla' in read ? { ...read, vanilla: new Uint8Array(read.vanilla) } : read, ask);
		}
		const answer = encodeWinningAnswer(vanilla);
		assert.ok(answer.length <= limits.winningBytes);
		assert.deepEqual(new Uint8Array(decodeVanillaAnswer(answer, challenge).vanilla), vanilla);
		const named = encodeWinningAnswer(vanilla, `${'盘'.repeat(4096)}/disk-7`);
		assert.ok(named.length <= limits.winningBytes);
		assert.match(decodeVanillaAnswer(named, challenge).path, /盘\/disk-7$/);
	}
});

test('a wrong proof type, unmasked randomness or a wrong length is rejected', () => {
	const good = [0, 0, 1000, Buffer.alloc(32), 7, Buffer.alloc(32)];
	decodeWinningRequest(encodeCbor(good));
	for (const bad of [
		[0, 10, ...good.slice(2)],
		[0, 0, 1000, Buffer.alloc(32, 0xff), ...good.slice(4)],
		[0, 0, 1000, Buffer.alloc(31), ...good.slice(4)],
		[3, ...good.slice(1)],
		[...good, 1],
		[1, 0],
		[2, ...good.slice(1), Buffer.alloc(36_815)],
		[2, ...good.slice(1), Buffer.alloc(36_817)],
	]) {
		assert.throws(() => decodeWinningRequest(encodeCbor(bad)), { code: 'bad-cbor' });
	}
	assert.throws(() => decodeProofAnswer(encodeWinningAnswer(new Uint8Array(191))), { code: 'bad-cbor' });
	assert.throws(() => decodeVanillaAnswer(encodeWinningAnswer(new Uint8Array(192)), challengeOf(0)), {
		code: 'bad-cbor',
	});
	assert.throws(() => decodeOfferAnswer(encodeWinningAnswer(-1)), { code: 'bad-cbor' });
	assert.throws(
		() => decodeProofAnswer(encodeWinningRefusal('winning-busy')),
		(error) => {
			assert.ok(isPosterError(error, 'winning-refused'));
			assert.equal(error.meta['code'], 'winning-busy');
			return true;
		},
	);
});

test('random bytes cause only the documented errors', async () => {
	await fc.assert(
		fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
			for (const decode of [decodeWinningRequest, decodeProofAnswer, decodeOfferAnswer]) {
				try {
					decode(bytes);
				} catch (error) {
					assert.ok(isPosterError(error, 'bad-cbor', 'winning-refused'), String(error));
				}
			}
		}),
	);
});
