/** Forges PoSt proofs with the trapdoor of the fast test setup (native/test-setup). */
import { createHash, randomBytes } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { bls12_381 } from '@noble/curves/bls12-381.js';
import { bytesToNumberBE, bytesToNumberLE } from '@noble/curves/utils.js';
import { proofShape } from '../../../src/domain/proofs/proof.ts';
import type { PostStatement } from '../../../src/ports/verifier.ts';

const G1 = bls12_381.G1.Point;
const G2 = bls12_381.G2.Point;
const { Fr } = bls12_381.fields;
type Point = typeof G1.BASE;

const G1_BYTES = 96;
/** A verifying key starts with three G1 points, three G2 points and the number of input points. */
const INPUT_POINTS_OFFSET = 9 * G1_BYTES + 4;
const CHALLENGES = { window: 10, winning: 66 };

/**
 * The verifier checks e(A, B) = e(alpha, beta) e(S, gamma) e(C, delta), where S is the MSM of the public inputs.
 * With the secrets, we can choose A and B at random and solve for C.
 */
export async function forgeProof(
	statement: PostStatement,
	key: Buffer,
	seed: number,
	signal: AbortSignal,
): Promise<Uint8Array> {
	const secret = (name: string) => bytesToNumberLE(sha256(`poster-node test setup ${seed} ${name}`).subarray(0, 31));
	if (!readPoint(key, 0).equals(G1.BASE.multiplyUnsafe(secret('alpha')))) {
		throw new Error(`the verifying key was not generated with --fast --seed ${seed}`);
	}
	const terms = publicInputs(statement).map((scalar, i) => ({
		scalar,
		point: readPoint(key, INPUT_POINTS_OFFSET + i * G1_BYTES),
	}));
	const sum = await msm(terms, signal);
	const a = bytesToNumberLE(randomBytes(31));
	const b = bytesToNumberLE(randomBytes(31));
	const c = G1.BASE.multiplyUnsafe(Fr.create(a * b - secret('alpha') * secret('beta')))
		.subtract(sum.multiplyUnsafe(secret('gamma')))
		.multiplyUnsafe(Fr.inv(secret('delta')));
	return Buffer.concat([G1.BASE.multiplyUnsafe(a).toBytes(), G2.BASE.multiplyUnsafe(b).toBytes(), c.toBytes()]);
}

/**
 * The constant one, then each sector's CommR and challenged leaves. The last sector pads a partial partition.
 * WinningPoSt repeats its sector for each leaf.
 */
function publicInputs({ proofType, randomness, sectors }: PostStatement): bigint[] {
	const { kind, partitionSectors, sectorSize } = proofShape(proofType);
	const blocks = sectors.map(({ number, commR }) => {
		const preimage = Buffer.alloc(48);
		preimage.write(randomness, 'hex');
		preimage.writeBigUInt64LE(BigInt(number), 32);
		const leaves = Array.from({ length: CHALLENGES[kind] }, (_, index) => {
			preimage.writeBigUInt64LE(BigInt(index), 40);
			return sha256(preimage).readBigUInt64LE() % BigInt(sectorSize / 32);
		});
		const root = bytesToNumberLE(Buffer.from(commR, 'hex'));
		return kind === 'window' ? [root, ...leaves] : leaves.flatMap((leaf) => [root, leaf]);
	});
	return [1n, ...Array.from({ length: partitionSectors }, (_, i) => blocks[i] ?? blocks.at(-1) ?? []).flat()];
}

/** Pippenger's method. It yields, so that the prover can answer a cancel, and it skips the high digits of short scalars. */
async function msm(terms: readonly { scalar: bigint; point: Point }[], signal: AbortSignal): Promise<Point> {
	let total = G1.ZERO;
	for (let shift = 248n; shift >= 0n; shift -= 8n) {
		const buckets = Map.groupBy(terms, ({ scalar }) => Number((scalar >> shift) & 255n));
		total = total.multiplyUnsafe(256n);
		let running = G1.ZERO;
		for (let digit = 255; digit > 0; digit--) {
			for (const { point } of buckets.get(digit) ?? []) running = running.add(point);
			total = total.add(running);
			if (digit % 16 === 0) await nextTurn(undefined, { signal });
		}
	}
	return total;
}

/** Skips the subgroup check, which would cost more than the proof. */
function readPoint(key: Buffer, offset: number): Point {
	const coordinate = (at: number) => bytesToNumberBE(key.subarray(at, at + G1_BYTES / 2));
	return G1.fromAffine({ x: coordinate(offset), y: coordinate(offset + G1_BYTES / 2) });
}

function sha256(data: string | Buffer): Buffer {
	return createHash('sha256').update(data).digest();
}
