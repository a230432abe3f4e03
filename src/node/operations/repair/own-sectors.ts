/**
 * Reads this node's sectors when neither the chain nor a caller supplies their commitment (CommR), as in a mesh without
 * a chain node.
 *
 * A vanilla proof needs the commitment, so a read takes two steps. It first asks the worker with a wrong one. The
 * worker refuses, and names the commitment that the sector's files have. The second request uses that one. A success
 * shows that the files agree with each other, but not that they match the chain.
 */
import type { CommittedSector } from '../../../codec/mesh/manifest.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { type ActorId, actorId, type Hex32, hex32, sectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { WINDOW_TYPES } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { isIoError } from '../../../io/native/storage/storage-texts.ts';
import type { Random } from '../../../ports/random.ts';
import type { ReadFailure, VanillaResult, VanillaSource } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import {
	NO_COMMITMENT,
	randomSectors,
	STORED_SECTORS,
} from '../../monitoring/observations/rehearsal/stored-sectors.ts';
import { randomChallenge } from '../../monitoring/observations/sectors/checks/checker.ts';
import { P_AUX_BYTES, type PAuxStore } from './p-aux-store.ts';

/** How the worker names the commitment that a sector's files have (docs/development/worker-protocol.md). */
const FOUND_COMMITMENT = /comm_r ([0-9a-f]{64})/;

/** Undefined if the read says nothing about the sector. */
export type Reading =
	| (CommittedSector & { readonly proofType: PoStProofType; readonly pAux: Uint8Array })
	| { readonly damage: string }
	| undefined;

export class OwnSectors {
	readonly #source: Pick<VanillaSource, 'generate'>;
	readonly #random: Random;
	/** Each miner's proof type, once a read has succeeded. Until then, every type is tried. */
	readonly #types = new Map<ActorId, PoStProofType>();

	constructor(source: Pick<VanillaSource, 'generate'>, random: Random) {
		this.#source = source;
		this.#random = random;
	}

	/** Rejects with `vanilla-unavailable`. */
	async read(miner: ActorId, sector: number, signal: AbortSignal): Promise<Reading> {
		const number = sectorNumber(sector);
		const generate = (proofType: PoStProofType, commR: Hex32): Promise<VanillaResult[]> => {
			const request = { miner, proofType, randomness: randomChallenge(this.#random), sectors: [{ number, commR }] };
			return Array.fromAsync(this.#source.generate(request, signal));
		};
		const knownType = this.#types.get(miner);
		const types = knownType === undefined ? Object.values(WINDOW_TYPES) : [knownType];
		const results = await generate(types[0] as PoStProofType, NO_COMMITMENT);
		const [refusal = ''] = results.flatMap((result) => ('detail' in result ? result.detail : []));
		const commitment = FOUND_COMMITMENT.exec(refusal)?.[1];
		// A refusal that names no file comes from proxy storage, or concerns a sector that has just left.
		if (commitment === undefined) return refusal.startsWith('/') ? damageIn(results) : undefined;
		const failures: VanillaResult[] = [];
		for (const proofType of types) {
			for (const result of await generate(proofType, hex32(commitment))) {
				if ('proof' in result) {
					this.#types.set(miner, proofType);
					return { number, commR: hex32(commitment), proofType, pAux: result.proof.subarray(-P_AUX_BYTES) };
				}
				failures.push(result);
			}
		}
		return damageIn(failures);
	}
}

function damageIn(results: readonly VanillaResult[]): Reading {
	const failures = results.filter((result) => 'failure' in result);
	const isInconclusive = ({ failure, detail, arriving }: ReadFailure): boolean =>
		(failure === 'unavailable' && !isIoError(detail)) || failure === 'mismatch' || arriving !== undefined;
	if (failures.some(isInconclusive)) return undefined;
	// A try with the wrong sector size always fails as `short`, so any other failure says more.
	const worst = failures.find(({ failure }) => failure !== 'short') ?? failures[0];
	return worst && { damage: worst.detail };
}

/**
 * Offers a few random sectors with their commitments, which a prover then fetches in its rehearsal.
 *
 * Each vanilla proof that is fetched overwrites the node's saved copy of `p_aux` (p-aux-keeper.ts). But these
 * commitments come from the files themselves, so a wrong file could replace a good copy. A sector is therefore not
 * offered if its `p_aux` differs from the copy.
 */
export function serveStoredSectors(
	{ random, core, queries }: Needs<'random' | 'core' | 'queries'>,
	own: OwnSectors,
	copies: Pick<PAuxStore, 'get'>,
): void {
	queries.handle(STORED_SECTORS, async (request, _peer, signal) => {
		const miner = actorId(request.miner);
		const held = core.holdingsOf(core.self, miner)?.intersect(Bitfield.all) ?? Bitfield.empty;
		const sectors: CommittedSector[] = [];
		let proofType: PoStProofType | undefined;
		for (const number of randomSectors(random, held, limits.rehearsalStoredSectors)) {
			const read = await own.read(miner, number, signal);
			if (read === undefined || 'damage' in read || !request.proofTypes.includes(read.proofType)) continue;
			if ((await copies.get(miner, number))?.equals(read.pAux) === false) continue;
			sectors.push({ number: read.number, commR: read.commR });
			({ proofType } = read);
		}
		return proofType === undefined ? null : { proofType, sectors };
	});
}
