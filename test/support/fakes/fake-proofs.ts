/**
 * Hash-based fake proofs. A vanilla proof is a hash of the sector and challenge, repeated to the real length. A SNARK
 * is a hash of its statement. Changing any bit makes either invalid.
 */
import { createHash, hash } from 'node:crypto';
import type { CommittedSector } from '../../../src/codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../src/codec/mesh/vanilla.ts';
import { hex32 } from '../../../src/domain/ids.ts';
import { PROOF_BYTES, proofShape } from '../../../src/domain/proofs/proof.ts';
import type { PostStatement } from '../../../src/ports/verifier.ts';

function stretched(text: string, bytes: number): Buffer {
	return Buffer.alloc(bytes, hash('sha256', text, 'buffer'));
}

/** Like a real one, it starts with the sector number and CommR, and ends with the sector's `p_aux`. */
export function fakeVanilla({ proofType, miner, randomness }: SectorChallenge, sector: CommittedSector): Uint8Array {
	const { vanillaBytes } = proofShape(proofType);
	const proof = stretched(`vanilla ${proofType} ${miner} ${randomness} ${sector.number} ${sector.commR}`, vanillaBytes);
	proof.writeBigUInt64LE(BigInt(sector.number));
	proof.write(sector.commR, 8, 'hex');
	proof.set(fakePAux(sector.commR), vanillaBytes - 64);
	return new Uint8Array(proof.buffer, proof.byteOffset, vanillaBytes);
}

export function fakePAux(commR: string): Buffer {
	return stretched(`p_aux ${commR}`, 64);
}

export function fakeProof({ proofType, randomness, sectors }: PostStatement): Uint8Array {
	const listed = sectors.map(({ number, commR }) => `${number}:${commR}`).join(' ');
	return new Uint8Array(stretched(`proof ${proofType} ${randomness} ${listed}`, PROOF_BYTES));
}

/** Returns the real worker's error for an invalid sector list or randomness, if any. */
export function wrongStatement({ proofType, randomness, sectors }: PostStatement): string | undefined {
	if ((Number.parseInt(randomness.slice(62), 16) & 0xc0) !== 0) return 'bad-randomness';
	const ascending = sectors.every(({ number }, i) => i === 0 || (sectors[i - 1]?.number ?? 0) < number);
	const fits = sectors.length > 0 && sectors.length <= proofShape(proofType).partitionSectors;
	return ascending && fits ? undefined : 'bad-sector-list';
}

/** A synthetic CommR. */
export function fakeCommR(miner: number, sector: number) {
	return hex32(createHash('sha256').update(`comm_r ${miner} ${sector}`).digest('hex'));
}
