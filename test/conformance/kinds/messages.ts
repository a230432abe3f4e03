/** Addresses, amounts, messages and CIDs. */
import assert from 'node:assert/strict';
import { varint } from 'multiformats';
import { decodeCbor, encodeCbor } from '../../../src/codec/cbor.ts';
import {
	addressBytes,
	addressFromBytes,
	addressText,
	minerAddress,
	parseAddress,
} from '../../../src/codec/chain/address.ts';
import { commROfSealedCid, sealedCidOfCommR } from '../../../src/codec/chain/cid.ts';
import { signedMessageFromJson, signedMessageToJson, tokensFromJson } from '../../../src/codec/chain/lotus-json.ts';
import {
	decodeBigInt,
	decodeMessage,
	decodeSignedMessage,
	encodeBigInt,
	encodeMessage,
	encodeSignedMessage,
	messageCid,
	SIGNATURE_BYTES,
	signedMessageCid,
} from '../../../src/codec/chain/message.ts';
import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import type { SignedMessage } from '../../../src/domain/chain/message.ts';
import { attoFil, hex32 } from '../../../src/domain/ids.ts';
import type { Random } from '../../sim/common/random.ts';
import { assertAsStrict, type Kind } from '../kind.ts';
import {
	damaged,
	damagedText,
	hex,
	someAmount,
	someBigInt,
	someBytes,
	someCall,
	someInteger,
	someMiner,
	unhex,
} from '../shapes.ts';
import type { UpstreamMessage } from '../upstream.ts';

/** The binary form of an address of any protocol. */
function someAddress(random: Random): Uint8Array {
	const leb128 = (value: number) => varint.encodeTo(value, new Uint8Array(varint.encodingLength(value)));
	return random.pick([
		() => Uint8Array.of(0, ...leb128(random.pick([someMiner(random), someInteger(random, 53)]))),
		() => Uint8Array.of(1, ...someBytes(random, 20)),
		() => Uint8Array.of(2, ...someBytes(random, 20)),
		() => Uint8Array.of(3, ...someBytes(random, 48)),
		() => Uint8Array.of(4, 10, ...someBytes(random, 20)),
		() => Uint8Array.of(4, ...leb128(someInteger(random, 53)), ...someBytes(random, random.between(0, 54))),
	])();
}

export const address: Kind = async (random, { upstream }) => {
	const write = (bytes: Uint8Array) => addressText(addressFromBytes(bytes));
	const read = (text: string) => hex(addressBytes(parseAddress(text)));
	const bytes = someAddress(random);
	const text = await upstream.ask<string>('decode-address', hex(bytes));
	assert.equal(write(bytes), text);
	const prefixed = random.pick(['f', 't']) + text.slice(1);
	assert.equal(read(prefixed), await upstream.ask('parse-address', prefixed));

	const badBytes = damaged(random, bytes);
	const badText = damagedText(random, prefixed);
	assertAsStrict(() => write(badBytes), await upstream.answer('decode-address', hex(badBytes)));
	assertAsStrict(() => read(badText), await upstream.answer('parse-address', badText));
};

export const amount: Kind = async (random, { upstream }) => {
	const write = (value: bigint) => hex(encodeCbor(encodeBigInt(value)));
	const read = (bytes: Uint8Array) => String(decodeBigInt(decodeCbor(bytes, 1024, 'amount'), 'amount'));
	// A miner's available balance is negative while it has fee debt.
	const value = random.pick([1n, 1n, -1n]) * someBigInt(random, random.pick([91, 256]));
	const bytes = await upstream.ask<string>('encode-amount', String(value));
	assert.equal(write(value), bytes);
	assert.equal(read(unhex(bytes)), String(value));
	assert.equal(tokensFromJson(await upstream.ask('decode-amount', bytes), 'amount'), value);

	const badBytes = damaged(random, unhex(bytes));
	const badText = damagedText(random, String(value));
	assertAsStrict(() => read(badBytes), await upstream.answer('decode-amount', hex(badBytes)));
	assertAsStrict(() => write(tokensFromJson(badText, 'amount')), await upstream.answer('encode-amount', badText));
};

export const sealedCid: Kind = async (random, { upstream }) => {
	const commR = hex32(hex(someBytes(random, 32)));
	const cid = await upstream.ask<string>('sealed-cid', commR);
	assert.equal(sealedCidOfCommR(commR), cid);
	assert.equal(commROfSealedCid(cid), commR);

	const bad = damagedText(random, cid);
	assertAsStrict(() => commROfSealedCid(bad), await upstream.answer('parse-sealed-cid', bad));
};

/** One of our calls, or any other message that an mpool may hold. */
function someMessage(random: Random): SignedMessage {
	const anyAddress = () => addressText(addressFromBytes(someAddress(random)));
	const call = random.chance(500)
		? {
				to: minerAddress(someMiner(random)),
				value: attoFil(0n),
				...encodeMinerCall(someCall(random, random.pick(['submit-post', 'declare-recovered']))),
			}
		: {
				to: anyAddress(),
				value: someAmount(random),
				method: someInteger(random, 32),
				params: someBytes(random, someInteger(random, 10)),
			};
	const signatureType = random.pick([1, 2] as const);
	return {
		message: {
			version: 0,
			from: anyAddress(),
			nonce: someInteger(random, 26),
			gasLimit: someInteger(random, 34),
			gasFeeCap: someAmount(random),
			gasPremium: someAmount(random),
			...call,
		},
		signatureType,
		signature: someBytes(random, SIGNATURE_BYTES[signatureType]),
	};
}

function describe(signed: SignedMessage): object {
	return {
		json: signedMessageToJson(signed),
		bytes: hex(encodeSignedMessage(signed)),
		unsignedBytes: hex(encodeMessage(signed.message)),
		cid: signedMessageCid(signed),
		unsignedCid: messageCid(signed.message),
	};
}

export const message: Kind = async (random, { upstream }) => {
	const signed = someMessage(random);
	const theirs = await upstream.ask<UpstreamMessage>('encode-message', signedMessageToJson(signed));
	assert.deepEqual(describe(signed), theirs);
	assert.deepEqual(await upstream.ask('decode-message', hex(encodeSignedMessage(signed))), theirs);
	assert.deepEqual(decodeSignedMessage(unhex(theirs.bytes)), signed);
	assert.deepEqual(decodeMessage(unhex(theirs.unsignedBytes)), signed.message);
	assert.deepEqual(signedMessageFromJson(theirs.json), signed);

	const bad = damaged(random, unhex(theirs.bytes));
	assertAsStrict(() => describe(decodeSignedMessage(bad)), await upstream.answer('decode-message', hex(bad)));
};
