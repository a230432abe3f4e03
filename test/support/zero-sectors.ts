/**
 * 32 and 64 GiB sectors whose replica is all zeros, for tests that need full-size partitions. Each level of their Merkle tree
 * holds one value, so valid vanilla proofs and tree files can be written without hashing.
 */
import { createHash } from 'node:crypto';
import { link, mkdir, symlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CommittedSector, Manifest } from '../../src/codec/mesh/manifest.ts';
import type { SectorChallenge, VanillaRequest } from '../../src/codec/mesh/vanilla.ts';
import { type ActorId, type Hex32, hex32, type SectorNumber, sectorNumber } from '../../src/domain/ids.ts';
import { proofShape } from '../../src/domain/proofs/proof.ts';
import type { VanillaResult, VanillaSource } from '../../src/ports/vanilla.ts';

export const ZERO_SECTOR_TYPE = 13;
const CHALLENGES = 10;
const LEVELS = 10;
/** Row i of the tree: row 0 are the zeros of the replica, row i + 1 = Poseidon of eight times row i, row 10 = the root of 32 GiB. */
const ROWS: readonly Buffer[] = [
	'0000000000000000000000000000000000000000000000000000000000000000',
	'3a9bffca31b48234d189b30de60b7c33f529c08b0836a004f98938b614e6793f',
	'643ff4d08bf7d20de2f3cf0506d75cfb763aa239971e24fad179a7970a06ef1f',
	'4b621c74de11ac0ab579dc2f407036f542d689564e5e4bb48b4c70aeaba88435',
	'09be515f7433c609c8ec340bbfc1cb17d16e904ad78a8543ae6fb23bc0242b29',
	'70e790cc8a3732da1688f1681bb0a7114e3000548211c1522df138bcd201ff18',
	'0c235abfbb5cf445d03109e9f54a0eaf5588e8c359193969ea830b7ee4928b63',
	'dc324ae00680eee893a1171c5070be98b290d95312768a8d1211ca4654ab5c2f',
	'7995c84d3fb91b4c0f7466fe0f5373795e808ad7760f63ee203b190596354959',
	'cf5dbdf750b09248cb09c3e8a54d1f8e617c58e8fbc19a4f659651a37f61466f',
	'd5cd408ceb94566b8d39966d406ea4312018f98684ffe630ece1ea0cf3fe7d4d',
].map((row) => Buffer.from(row, 'hex'));
const COMM_C = Buffer.alloc(32, 3);
/** Poseidon(COMM_C, ROWS[10]). */
export const ZERO_COMM_R: Hex32 = hex32('d6760e132c17bb84e682c601cf5ec90d7dfb5fc65411c72481e0b69c2cc40b0c');

/** Of a 32 GiB sector. */
export const ZERO_P_AUX = Buffer.concat([COMM_C, ROWS[LEVELS] as Buffer]);

/** A 64 GiB sector has a binary level on top: comm_r_last is Poseidon(ROWS[10], ROWS[10]). */
const TOP_ROOT = Buffer.from('f99f9b2043f2b35049dc23b9a442d58c69799a910a46bd3d034cae5e1ab82263', 'hex');

/** `sealProof` is the StackedDrg V1_1 type of that size. */
export const ZERO_SECTORS = {
	'32GiB': { proofType: ZERO_SECTOR_TYPE, sealProof: 8, commR: ZERO_COMM_R },
	'64GiB': {
		proofType: 14,
		sealProof: 9,
		commR: hex32('045018d658340027987ac0ea1b358b87e9185f9d18b49933a0b1eebee9117b69'),
	},
} as const;
export type ZeroSize = keyof typeof ZERO_SECTORS;

function treeOf(proofType: number) {
	const { sectorSize } = proofShape(proofType);
	const hasTop = sectorSize > 2 ** 35;
	return { sectorSize, hasTop, baseTrees: hasTop ? 16 : 8, root: hasTop ? TOP_ROOT : (ROWS[LEVELS] as Buffer) };
}

export function zeroManifest(count: number, commR: Hex32 = ZERO_COMM_R): Manifest {
	return Array.from({ length: count }, (_, i) => ({ number: sectorNumber(i), commR, updated: false }));
}

/** A proof under the sector's own commitment: it holds if that is the one in `ZERO_SECTORS`. */
export function zeroVanilla(
	{ proofType, randomness }: SectorChallenge,
	{ number, commR }: CommittedSector,
): Uint8Array {
	const { sectorSize, hasTop, root } = treeOf(proofType);
	const bytes = Buffer.alloc(proofShape(proofType).vanillaBytes);
	let at = 0;
	const u64 = (value: number): void => {
		at = bytes.writeBigUInt64LE(BigInt(value), at);
	};
	const put = (value: Uint8Array): void => {
		bytes.set(value, at);
		at += value.length;
	};
	u64(number);
	put(Buffer.from(commR, 'hex'));
	u64(1);
	u64(CHALLENGES);
	for (let i = 0; i < CHALLENGES; i++) {
		let challenge = challengeOf(randomness, number, i) % BigInt(sectorSize / 32);
		at = bytes.writeUInt32LE(hasTop ? 2 : 1, at);
		for (let level = 0; level < LEVELS; level++) {
			// The path within the base tree, then the one step of the tree above it.
			if (level === 0) u64(LEVELS - 1);
			if (level === LEVELS - 1) u64(1);
			u64(7);
			for (let sibling = 0; sibling < 7; sibling++) put(ROWS[level] as Buffer);
			u64(Number(challenge % 8n));
			challenge /= 8n;
		}
		if (hasTop) {
			// One step with one sibling.
			u64(1);
			u64(1);
			put(ROWS[LEVELS] as Buffer);
			u64(Number(challenge));
		}
		put(root);
		put(ROWS[0] as Buffer);
	}
	put(COMM_C);
	put(root);
	return bytes;
}

function challengeOf(randomness: Hex32, sector: SectorNumber, index: number): bigint {
	const preimage = Buffer.alloc(48);
	preimage.write(randomness, 'hex');
	preimage.writeBigUInt64LE(BigInt(sector), 32);
	preimage.writeBigUInt64LE(BigInt(index), 40);
	return createHash('sha256').update(preimage).digest().readBigUInt64LE(0);
}

/** Writes sectors in Lotus's layout to a new storage path. All link to one sparse replica and one tree file. */
export async function writeZeroSectors(
	path: string,
	miners: number | readonly number[],
	numbers: readonly number[],
	rowsToDiscard: number,
	size: ZeroSize = '32GiB',
): Promise<void> {
	const { sectorSize, baseTrees, root } = treeOf(ZERO_SECTORS[size].proofType);
	for (const folder of ['zero', 'sealed', 'cache']) await mkdir(join(path, folder), { recursive: true });
	const zero = (name: string) => join(path, 'zero', name);
	await writeFile(zero('replica'), '');
	await truncate(zero('replica'), sectorSize);
	await writeFile(zero('p_aux'), [COMM_C, root]);
	// Each base tree is stored without its leaves and the discarded rows above them.
	const stored = ROWS.slice(1 + rowsToDiscard, LEVELS);
	await writeFile(
		zero('tree'),
		stored.map((node, i) => Buffer.alloc(node.length * 8 ** (stored.length - 1 - i), node)),
	);
	for (let tree = 0; tree < baseTrees; tree++) await link(zero('tree'), zero(`sc-02-data-tree-r-last-${tree}.dat`));
	for (const name of [miners].flat().flatMap((miner) => numbers.map((number) => `s-t0${miner}-${number}`))) {
		await link(zero('replica'), join(path, 'sealed', name));
		await symlink('../zero', join(path, 'cache', name));
	}
}

/** A disk full of zero sectors. */
export class ZeroSectorSource implements VanillaSource {
	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		for (const sector of request.sectors) {
			signal.throwIfAborted();
			yield { sector: sector.number, proof: zeroVanilla(request, sector) };
		}
	}

	async holdings(_miner: ActorId) {
		return { pages: new Map(), problems: [] };
	}

	folderOf(): undefined {
		return undefined;
	}

	async close(): Promise<void> {}
}
