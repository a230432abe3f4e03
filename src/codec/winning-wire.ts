/**
 * `/poster/winning/2` carries WinningPoSt requests between members, as CBOR tuples:
 * - [0, proof type, miner, randomness, sector, comm_r] returns the sector's vanilla proof.
 * - [1, proof type, miner] returns the typical proving time in milliseconds.
 * - [2, the fields of 0, vanilla proof, most proofs ahead] returns the 192-byte SNARK.
 *
 * The response is [0, content] or [1, error code]. A vanilla proof may be followed by its storage path. Version 1 has
 * neither that path nor the number of proofs ahead.
 */
import { PosterError } from '../domain/errors.ts';
import { actorId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import { PROOF_BYTES, proofShape } from '../domain/proof.ts';
import type { SectorRead, WinningChallenge, WinningRequest } from '../domain/winning.ts';
import { cborBytes, cborInteger, cborList, cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import { cborHash, cborRandomness, cborSectorNumber, cborText, hexBytes, U53_MAX } from './mesh-cbor.ts';

export const WINNING_PROTOCOL = '/poster/winning/2';
export const WINNING_PROTOCOL_1 = '/poster/winning/1';

const OPEN = 0;
const OFFER = 1;
const PROVE = 2;
const GOOD = 0;
const REFUSED = 1;
const CODE_CHARS = 64;
const WINNING_TYPE_MAX = 4;
const AHEAD_MAX = 255;
const PATH_CHARS = 256;
const USUAL_MS_MAX = 3_600_000;

export function encodeWinningRequest(ask: WinningRequest): Uint8Array {
	if (ask.kind === 'offer') return encodeCbor([OFFER, ask.proofType, ask.miner]);
	const { proofType, miner, randomness, sector } = ask.challenge;
	const challenge = [proofType, miner, hexBytes(randomness), sector.number, hexBytes(sector.commR)];
	if (ask.kind === 'open') return encodeCbor([OPEN, ...challenge]);
	return encodeCbor([PROVE, ...challenge, ask.vanilla, ...(ask.maxAhead === undefined ? [] : [ask.maxAhead])]);
}

/** Throws `bad-cbor`. */
export function decodeWinningRequest(bytes: Uint8Array): WinningRequest {
	const fields = cborList(decodeCbor(bytes, limits.winningBytes, 'WinningPoSt request'), 8, 'WinningPoSt request');
	const kind = cborInteger(fields[0], OPEN, PROVE, 'kind');
	if (kind === OFFER) {
		const [, type, miner] = cborTuple(fields, 3, 'offer');
		return { kind: 'offer', proofType: winningType(type), miner: minerOf(miner) };
	}
	if (kind === OPEN) return { kind: 'open', challenge: readChallenge(cborTuple(fields, 6, 'vanilla request')) };
	const challenge = readChallenge(fields);
	const { vanillaBytes } = proofShape(challenge.proofType);
	const vanilla = cborBytes(fields[6], vanillaBytes, vanillaBytes, 'vanilla proof');
	const bound = fields.length > 7 && { maxAhead: cborInteger(fields[7], 0, AHEAD_MAX, 'proofs ahead') };
	return { kind: 'prove', challenge, vanilla, ...bound };
}

function readChallenge([, type, miner, randomness, number, commR]: readonly unknown[]): WinningChallenge {
	return {
		proofType: winningType(type),
		miner: minerOf(miner),
		randomness: cborRandomness(randomness),
		sector: {
			number: cborSectorNumber(number),
			commR: cborHash(commR, 'comm_r'),
		},
	};
}

const winningType = (value: unknown): number => cborInteger(value, 0, WINNING_TYPE_MAX, 'winning proof type');
const minerOf = (value: unknown): WinningChallenge['miner'] => actorId(cborInteger(value, 0, U53_MAX, 'miner'));

export function encodeWinningAnswer(content: Uint8Array | number, path?: string): Uint8Array {
	return encodeCbor([GOOD, content, ...(path === undefined ? [] : [path.slice(-PATH_CHARS)])]);
}

export function encodeWinningRefusal(code: string): Uint8Array {
	return encodeCbor([REFUSED, code.slice(0, CODE_CHARS)]);
}

/** Throws `winning-refused` (meta.code), `bad-cbor`. */
export function decodeVanillaAnswer(bytes: Uint8Array, { proofType }: WinningChallenge): SectorRead {
	const { vanillaBytes } = proofShape(proofType);
	const [content, path] = contentOf(bytes);
	return {
		vanilla: cborBytes(content, vanillaBytes, vanillaBytes, 'vanilla proof'),
		path: path === undefined ? undefined : cborText(path, PATH_CHARS, 'storage path'),
	};
}

/** Throws `winning-refused` (meta.code), `bad-cbor`. */
export function decodeProofAnswer(bytes: Uint8Array): Uint8Array {
	return cborBytes(contentOf(bytes)[0], PROOF_BYTES, PROOF_BYTES, 'proof');
}

/** Returns the typical proving time in milliseconds. Throws `winning-refused` (meta.code) or `bad-cbor`. */
export function decodeOfferAnswer(bytes: Uint8Array): number {
	return cborInteger(contentOf(bytes)[0], 0, USUAL_MS_MAX, 'proving time');
}

function contentOf(bytes: Uint8Array): readonly unknown[] {
	const [outcome, ...content] = cborList(
		decodeCbor(bytes, limits.winningBytes, 'WinningPoSt response'),
		3,
		'WinningPoSt response',
	);
	if (cborInteger(outcome, GOOD, REFUSED, 'outcome') === GOOD) return content;
	const code = cborText(content[0], CODE_CHARS, 'code');
	throw new PosterError('winning-refused', `the member refused: ${code}`, {
		advice: "Check that member's log and `poster-node status`. Other members are tried automatically.",
		meta: { code },
	});
}
