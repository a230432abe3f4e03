/**
 * Lotus JSON for messages and scalars. A CID is `{"/": text}`, bytes are base64, token amounts are decimal strings and
 * a tipset key is a list of CIDs. Malformed input throws `bad-json` with its path.
 */
import type { TipSetKey } from '../../domain/chain/chain.ts';
import type { IncludedGas, IncludedMessage, Message, SignedMessage } from '../../domain/chain/message.ts';
import { type AttoFil, attoFil, type CidText, type Hex32, hex32 } from '../../domain/ids.ts';
import {
	badJson,
	type JsonObject,
	orBadJson,
	readBigInt,
	readBytes,
	readInteger,
	readList,
	readObject,
	readString,
	writeBytes,
} from '../json-read.ts';
import { normalizeAddress } from './address.ts';
import { normalizeCid } from './cid.ts';
import { SIGNATURE_BYTES } from './message.ts';

/** Blocks per tipset. The expected number is 5. */
const TIP_SET_BLOCKS = 100;

export function cidFromJson(value: unknown, path: string): CidText {
	const { '/': text } = readObject(value, path);
	return orBadJson(path, 'a CID', value, () => normalizeCid(readString(text, path)));
}

export function cidToJson(cid: CidText): JsonObject {
	return { '/': cid };
}

/** An address with the prefix `f`. */
export function addressFromJson(value: unknown, path: string): string {
	return orBadJson(path, 'an address', value, () => normalizeAddress(readString(value, path)));
}

export function tokensFromJson(value: unknown, path: string): AttoFil {
	return attoFil(readBigInt(value, path));
}

/** 32 bytes in base64. */
export function hex32FromJson(value: unknown, path: string): Hex32 {
	const bytes = readBytes(value, path);
	if (bytes.length !== 32) throw badJson(path, '32 bytes in base64', value);
	return hex32(bytes.toHex());
}

/** Rejects the empty key, which Lotus reads as the current head. Queries always name their tipset. */
export function tipSetKeyFromJson(value: unknown, path: string): TipSetKey {
	const cids = readList(value, path);
	if (cids.length === 0 || cids.length > TIP_SET_BLOCKS) throw badJson(path, 'a tipset key', value);
	return cids.map((cid, i) => cidFromJson(cid, `${path}[${i}]`));
}

export function tipSetKeyToJson(key: TipSetKey): readonly JsonObject[] {
	return key.map(cidToJson);
}

export function messageFromJson(value: unknown, path = 'message'): Message {
	const json = readObject(value, path);
	const { Version, To, From, Nonce, Value, GasLimit, GasFeeCap, GasPremium, Method, Params } = json;
	if (Version !== 0) throw badJson(`${path}.Version`, '0', Version);
	const tokens = (amount: unknown, name: string): AttoFil => {
		const atto = tokensFromJson(amount, `${path}.${name}`);
		if (atto < 0n) throw badJson(`${path}.${name}`, 'not negative', amount);
		return atto;
	};
	return {
		version: 0,
		to: addressFromJson(To, `${path}.To`),
		from: addressFromJson(From, `${path}.From`),
		nonce: readInteger(Nonce, `${path}.Nonce`),
		value: tokens(Value, 'Value'),
		gasLimit: readInteger(GasLimit, `${path}.GasLimit`),
		gasFeeCap: tokens(GasFeeCap, 'GasFeeCap'),
		gasPremium: tokens(GasPremium, 'GasPremium'),
		method: readInteger(Method, `${path}.Method`),
		params: readBytes(Params, `${path}.Params`),
	};
}

/** Reads only the CID and the gas of each message in an answer of ChainGetMessagesInTipset. */
export function includedGasFromJson(value: unknown, path = 'messages'): readonly IncludedGas[] {
	return readList(value, path).map((entry, i) => {
		const name = `${path}[${i}].Message`;
		const { Cid, Message } = readObject(entry, `${path}[${i}]`);
		const { GasLimit, GasFeeCap, GasPremium } = readObject(Message, name);
		return {
			cid: cidFromJson(Cid, `${path}[${i}].Cid`),
			limit: readInteger(GasLimit, `${name}.GasLimit`),
			feeCap: tokensFromJson(GasFeeCap, `${name}.GasFeeCap`),
			premium: tokensFromJson(GasPremium, `${name}.GasPremium`),
		};
	});
}

/** Reads only the calls of one method of one actor in an answer of ChainGetMessagesInTipset. */
export function includedCallsFromJson(value: unknown, to: string, method: number): readonly IncludedMessage[] {
	return readList(value, 'messages').flatMap((entry, i) => {
		const path = `messages[${i}]`;
		const { Cid, Message } = readObject(entry, path);
		const { To, Method, Params } = readObject(Message, `${path}.Message`);
		if (Method !== method || String(To).replace(/^t/, 'f') !== to) return [];
		return { cid: cidFromJson(Cid, `${path}.Cid`), params: readBytes(Params, `${path}.Message.Params`) };
	});
}

export function messageToJson(message: Message): JsonObject {
	return {
		Version: message.version,
		To: message.to,
		From: message.from,
		Nonce: message.nonce,
		Value: message.value.toString(),
		GasLimit: message.gasLimit,
		GasFeeCap: message.gasFeeCap.toString(),
		GasPremium: message.gasPremium.toString(),
		Method: message.method,
		Params: writeBytes(message.params),
	};
}

/**
 * Returns undefined for other signature types, such as delegated (3), because the mpool holds messages of all senders.
 */
export function pooledMessageFromJson(value: unknown, path: string): SignedMessage | undefined {
	const { Type } = readObject(readObject(value, path)['Signature'], `${path}.Signature`);
	return Type === 1 || Type === 2 ? signedMessageFromJson(value, path) : undefined;
}

export function signedMessageFromJson(value: unknown, path = 'signed message'): SignedMessage {
	const { Message, Signature } = readObject(value, path);
	const { Type, Data } = readObject(Signature, `${path}.Signature`);
	if (Type !== 1 && Type !== 2) throw badJson(`${path}.Signature.Type`, '1 or 2', Type);
	const signature = readBytes(Data, `${path}.Signature.Data`);
	if (signature.length !== SIGNATURE_BYTES[Type]) throw badJson(`${path}.Signature.Data`, 'a signature', Data);
	return { message: messageFromJson(Message, `${path}.Message`), signatureType: Type, signature };
}

export function signedMessageToJson({ message, signatureType, signature }: SignedMessage): JsonObject {
	return { Message: messageToJson(message), Signature: { Type: signatureType, Data: writeBytes(signature) } };
}
