/**
 * A WinningPoSt prover of Damocles opens the sector files itself, so it cannot prove a synthetic sector, or one on
 * another machine. It warms up on a real sector of this node, and serves only the miners that have sectors here.
 */
import type { CommittedSector } from '../../../codec/mesh/manifest.ts';
import type { CoreReader } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, hex32, type SectorNumber, sectorNumber } from '../../../domain/ids.ts';
import { sectorSizeOf } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { ProofJob } from '../../../ports/prover.ts';
import type { Random } from '../../../ports/random.ts';

/** Sectors to try for each miner, so that one damaged sector does not keep the prover cold. */
const TRIES = 4;
const NO_SPOOL: ProofJob['spool'] = { path: '', slotOf: () => 0 };

/** Returns a sector's commitment and WindowPoSt type, or undefined if its files give no valid vanilla proof. */
export type ReadSector = (
	miner: ActorId,
	sector: SectorNumber,
	signal: AbortSignal,
) => Promise<(CommittedSector & { readonly proofType: PoStProofType }) | undefined>;

export interface StoredSamplesPorts {
	readonly core: Pick<CoreReader, 'self' | 'holdingsOf'>;
	readonly random: Random;
	/** The miners whose blocks the config and the roster give to this node. */
	readonly miners: () => readonly ActorId[];
	/** Whether the sector is in a storage path of this machine, and not in proxy storage. */
	readonly isLocal: (miner: ActorId, sector: SectorNumber) => boolean;
	readonly read: ReadSector;
}

export class StoredSamples {
	readonly #ports: StoredSamplesPorts;
	/** The WindowPoSt type of each miner of which a sector has been read. */
	readonly #types = new Map<ActorId, PoStProofType>();

	constructor(ports: StoredSamplesPorts) {
		this.#ports = ports;
	}

	/** The miners whose sectors are on this machine. Only each miner's first sector is looked at. */
	miners(): readonly ActorId[] {
		return this.#ports.miners().filter((miner) => {
			const [first] = this.#held(miner).bounds;
			return first !== undefined && this.#ports.isLocal(miner, sectorNumber(first));
		});
	}

	/** False before the storage scan has found sectors, and for a size that no miner here has. */
	mayHave(proofType: PoStProofType): boolean {
		return this.miners().some((miner) => this.#mayBeOfSize(miner, proofType));
	}

	/** A job with a random challenge. Undefined if no miner has this size. Rejects with `sample-failed` or like `read`. */
	async job(proofType: PoStProofType, signal: AbortSignal): Promise<ProofJob | undefined> {
		const { random, read } = this.#ports;
		for (const miner of this.miners()) {
			for (let i = 0; i < TRIES && this.#mayBeOfSize(miner, proofType); i++) {
				const sector = this.#randomSector(miner);
				const found = sector === undefined ? undefined : await read(miner, sector, signal);
				if (found === undefined) continue;
				this.#types.set(miner, found.proofType);
				if (!this.#mayBeOfSize(miner, proofType)) break;
				// The last byte is zero, so that the randomness is a field element.
				const randomness = hex32(`${random.bytes(31).toString('hex')}00`);
				const sectors = [{ number: found.number, commR: found.commR }];
				return { statement: { proofType, miner, randomness, sectors }, spool: NO_SPOOL };
			}
		}
		if (!this.mayHave(proofType)) return undefined;
		throw new PosterError('sample-failed', 'no sector of this node can be read for a WinningPoSt sample', {
			advice: 'Run `poster-node doctor` on this node to check its storage paths.',
		});
	}

	#mayBeOfSize(miner: ActorId, proofType: PoStProofType): boolean {
		return sectorSizeOf(this.#types.get(miner) ?? proofType) === sectorSizeOf(proofType);
	}

	#held(miner: ActorId): Bitfield {
		const { core } = this.#ports;
		return core.holdingsOf(core.self, miner)?.intersect(Bitfield.all) ?? Bitfield.empty;
	}

	#randomSector(miner: ActorId): SectorNumber | undefined {
		const { random } = this.#ports;
		const { runs } = this.#held(miner);
		const run = runs[random.below(Math.max(1, runs.length))];
		return run && sectorNumber(run.start + random.below(run.end - run.start));
	}
}
