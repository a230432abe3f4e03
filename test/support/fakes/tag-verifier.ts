/** A Verifier that accepts a domain-separated hash of the statement as its proof. Signature checks are real. */
import { createHash } from 'node:crypto';
import { PosterError } from '../../../src/domain/errors.ts';
import { hex32 } from '../../../src/domain/ids.ts';
import { PROOF_BYTES } from '../../../src/domain/proofs/proof.ts';
import type { PostStatement, Verification, Verifier, VerifyingKey } from '../../../src/ports/verifier.ts';
import { verifySignature } from '../verify-signature.ts';

/** Returns the only valid proof of a statement. */
export function tagProof(statement: PostStatement): Uint8Array {
	const { proofType, miner, randomness, sectors } = statement;
	const text = JSON.stringify([proofType, miner, randomness, sectors.map(({ number, commR }) => [number, commR])]);
	const blocks = [0, 1, 2].map((i) => createHash('sha512').update(`tag ${i} ${text}`).digest());
	return Buffer.concat(blocks).subarray(0, PROOF_BYTES);
}

export class TagVerifier implements Verifier {
	#closed = false;
	/** While set, every verification rejects with this error. */
	outage: PosterError | undefined;
	verified = 0;

	async verifyPost(statement: PostStatement, proof: Uint8Array, signal?: AbortSignal): Promise<Verification> {
		this.#check();
		signal?.throwIfAborted();
		this.verified++;
		if (!sound(statement)) return { ok: false, detail: 'the statement has no valid proof' };
		return Buffer.from(proof).equals(tagProof(statement)) ? { ok: true } : { ok: false, detail: 'not on curve' };
	}

	async verifySignature(
		kind: 1 | 2,
		address: Uint8Array,
		message: Uint8Array,
		signature: Uint8Array,
	): Promise<Verification> {
		this.#check();
		return verifySignature(kind, address, message, signature);
	}

	async keys(): Promise<readonly VerifyingKey[]> {
		this.#check();
		return [{ name: 'tag.vk', proofType: 10, sha256: hex32('7a'.repeat(32)), published: false }];
	}

	async close(): Promise<void> {
		this.#closed = true;
	}

	#check(): void {
		if (this.outage !== undefined) throw this.outage;
		if (this.#closed) throw new PosterError('verifier-unavailable', 'the verifier was closed');
	}
}

function sound({ sectors, randomness }: PostStatement): boolean {
	const ascending = sectors.every(({ number }, i) => i === 0 || number > (sectors[i - 1]?.number ?? number));
	return sectors.length > 0 && ascending && Number.parseInt(randomness.slice(62), 16) < 0x40;
}
