/** Judges by the latest measurement whether this node's WinningPoSt is fast enough for a block. */
import { circuitName } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ProofDone } from '../prover/proof-times.ts';

/**
 * A prover that is too slow for a block is measured again after this long. The interval doubles while it stays slow.
 */
export const WINNING_MEASURE_MS = 60_000;
/** The longest such interval, and that of a fast prover. A measurement pauses WindowPoSt as a block does. */
export const WINNING_MEASURE_MAX_MS = 3_600_000;

const ADVICE =
	'Unless your miner software has another prover, it may miss blocks. Free its CPU, add a faster prover with [winning], or see docs/proving.md#choosing-the-engine.';

export class BlockSpeed {
	readonly #ports: Needs<'clock' | 'alarms'>;
	readonly #maxProofMs: number;
	readonly #latest = new Map<PoStProofType, { readonly slowInARow: number; readonly atMs: number }>();

	constructor(ports: Needs<'clock' | 'alarms'>, maxProofMs: number) {
		this.#ports = ports;
		this.#maxProofMs = maxProofMs;
	}

	record(proofType: PoStProofType, { ms, engine = 'stock' }: ProofDone): void {
		const { clock, alarms } = this.#ports;
		const slowInARow = ms > this.#maxProofMs ? (this.#latest.get(proofType)?.slowInARow ?? 0) + 1 : 0;
		this.#latest.set(proofType, { slowInARow, atMs: clock.now() });
		const name = circuitName(proofType);
		const reason = `${name} took ${Math.ceil(ms / 1000)} s with the ${engine} engine, and winning.max_proof_ms allows ${this.#maxProofMs / 1000} s`;
		if (slowInARow === 0) alarms.clear('winning-slow', name);
		else alarms.raise('winning-slow', name, { reason, advice: ADVICE });
	}

	fits(proofType: PoStProofType): boolean {
		return this.#latest.get(proofType)?.slowInARow === 0;
	}

	isDue(proofType: PoStProofType): boolean {
		const { slowInARow = 0, atMs = Number.NEGATIVE_INFINITY } = this.#latest.get(proofType) ?? {};
		const backoffMs = slowInARow === 0 ? Number.POSITIVE_INFINITY : WINNING_MEASURE_MS * 2 ** (slowInARow - 1);
		return this.#ports.clock.now() - atMs >= Math.min(backoffMs, WINNING_MEASURE_MAX_MS);
	}
}
