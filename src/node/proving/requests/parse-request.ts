/** Checks an outside request and brings it into canonical form, so that equal requests get one id. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { Manifest, ManifestSector } from '../../../codec/mesh/manifest.ts';
import type { SectorChallenge } from '../../../codec/mesh/vanilla.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, hex32, type SectorNumber, sectorNumber } from '../../../domain/ids.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { ProofRequest } from '../../../ports/proof-service.ts';

export interface ParsedRequest extends SectorChallenge {
	readonly sectors: Manifest;
	/** Undefined if the storage nodes read the sectors. */
	readonly vanilla: ReadonlyMap<SectorNumber, Uint8Array> | undefined;
}

const HASH = /^[0-9a-f]{64}$/;
/** The order of the BLS12-381 scalar field. */
const FIELD_ORDER = 0x73eda753299d7d483339d80809a1d80553bda402fffe5bfeffffffff00000001n;

/** Throws `request-unknown-miner`, `request-invalid` or `proof-type`. */
export function parseRequest(
	kind: 'window' | 'winning',
	request: ProofRequest,
	miners: readonly ActorId[],
): ParsedRequest {
	const { proofType, miner, randomness } = request;
	if (!miners.includes(miner)) {
		throw new PosterError('request-unknown-miner', `this node does not serve miner ${minerAddress(miner)}`, {
			advice: 'Add the miner to the roster. `poster-node roster show` lists the miners of each member.',
		});
	}
	const shape = proofShape(proofType);
	if (shape.kind !== kind) throw invalidRequest(`proof type ${proofType} is not a ${kind} PoSt type`);
	if (!HASH.test(randomness)) throw invalidRequest('the randomness must have 32 bytes');
	const supplied =
		'vanilla' in request
			? request.vanilla.map((proof) => ({ proof, sector: sectorOf(proof, shape.vanillaBytes) }))
			: [];
	const sectors = distinct('sectors' in request ? request.sectors : supplied.map(({ sector }) => sector));
	if (sectors.length === 0) throw invalidRequest('it has no sectors');
	if (sectors.length > shape.partitionSectors) {
		throw invalidRequest(`it has ${sectors.length} sectors, but one proof covers at most ${shape.partitionSectors}`);
	}
	const seed = Buffer.from(randomness, 'hex');
	// Clear the two highest bits, as the chain does, so that the randomness is a field element.
	seed.writeUInt8(seed.readUInt8(31) & 0x3f, 31);
	const vanilla =
		supplied.length > 0 ? new Map(supplied.map(({ sector, proof }) => [sector.number, proof])) : undefined;
	return { proofType, miner, randomness: hex32(seed.toHex()), sectors, vanilla };
}

/** A vanilla proof starts with the sector number as u64 LE, followed by comm_r. */
function sectorOf(proof: Uint8Array, length: number): ManifestSector {
	if (proof.length !== length) throw invalidRequest(`a vanilla proof has ${proof.length} bytes instead of ${length}`);
	const number = new DataView(proof.buffer, proof.byteOffset).getBigUint64(0, true);
	return { number: sectorNumber(Number(number)), commR: hex32(proof.subarray(8, 40).toHex()), updated: false };
}

function distinct(sectors: readonly ManifestSector[]): Manifest {
	const byNumber = new Map<SectorNumber, ManifestSector>();
	for (const { number, commR, updated } of sectors) {
		if (number < 0 || !Number.isSafeInteger(number + 1)) throw invalidRequest('a sector number is out of range');
		if (!isCommitment(commR)) throw invalidRequest(`sector ${number} has a malformed comm_r`);
		if ((byNumber.get(number)?.commR ?? commR) !== commR)
			throw invalidRequest(`sector ${number} has two comm_r values`);
		byNumber.set(number, { number, commR, updated });
	}
	return [...byNumber.values()].sort((a, b) => a.number - b.number);
}

/** A commitment is a non-zero field element in little-endian order. The worker refuses a whole partition otherwise. */
function isCommitment(hex: string): boolean {
	const value = HASH.test(hex) ? BigInt(`0x${Buffer.from(hex, 'hex').reverse().toString('hex')}`) : 0n;
	return value > 0n && value < FIELD_ORDER;
}

export function invalidRequest(reason: string): PosterError {
	return new PosterError('request-invalid', `the request is invalid: ${reason}`, {
		advice: "Check the caller's version, sector size and sector files.",
	});
}
