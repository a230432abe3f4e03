/** One adapter's results. `verified` counts proofs that passed an independent check, and `failed` counts failed steps. */
import assert from 'node:assert/strict';
import { PROOF_BYTES, proofShape } from '../../../src/domain/proofs/proof.ts';
import type { Verifier } from '../../../src/ports/verifier.ts';

export class Tally {
	verified = 0;
	failed = 0;
	readonly #verifier: Verifier;
	readonly #report: (step: object) => void;

	constructor(verifier: Verifier, report: (step: object) => void) {
		this.#verifier = verifier;
		this.#report = report;
	}

	async step(step: string, run: () => Promise<unknown>): Promise<void> {
		const started = performance.now();
		const error = await run().then(
			() => undefined,
			(cause) => String(cause),
		);
		if (error !== undefined) this.failed++;
		this.#report({ step, ok: error === undefined, ms: Math.round(performance.now() - started), error });
	}

	/** Verifies one proof per partition of the statement, whose sectors must be ascending. */
	async proof(statement, proof: Uint8Array): Promise<void> {
		const size = proofShape(statement.proofType).partitionSectors;
		assert.equal(proof.length, Math.ceil(statement.sectors.length / size) * PROOF_BYTES);
		for (let index = 0; index * PROOF_BYTES < proof.length; index++) {
			const sectors = statement.sectors.slice(index * size, (index + 1) * size);
			const part = proof.subarray(index * PROOF_BYTES, (index + 1) * PROOF_BYTES);
			assert.deepEqual(await this.#verifier.verifyPost({ ...statement, sectors }, part), { ok: true });
			this.verified++;
		}
	}
}
