/**
 * Hashes a parameter file incrementally. The verifying key at its start is checked as soon as it is complete, so a file
 * for the wrong circuit fails after megabytes instead of 57 GiB.
 */

import { createHash, type Hash } from 'node:crypto';
import { PosterError } from '../../domain/errors.ts';
import { circuitName, type ParameterFile, PUBLISHED_PARAMETERS } from '../../domain/proofs/parameters.ts';

export class FileDigest {
	readonly #file: ParameterFile;
	readonly #hash: Hash = createHash('blake2b512');
	#bytes = 0;

	constructor(file: ParameterFile) {
		this.#file = file;
	}

	get bytes(): number {
		return this.#bytes;
	}

	/** True if the bytes so far have the published digest. */
	get isPublished(): boolean {
		return this.#digest() === this.#file.digest;
	}

	/** Throws `params-circuit` if the chunk completes a verifying key that is not the published one. */
	update(chunk: Uint8Array): void {
		const { head } = this.#file;
		const rest = head === undefined ? 0 : head.bytes - this.#bytes;
		if (head === undefined || rest <= 0 || rest > chunk.length) {
			this.#add(chunk);
			return;
		}
		this.#add(chunk.subarray(0, rest));
		const found = this.#digest();
		if (found !== head.digest) throw otherCircuit(this.#file, found);
		this.#add(chunk.subarray(rest));
	}

	/** Throws `params-digest` unless the bytes so far have the published digest. */
	check(): void {
		const found = this.#digest();
		if (found === this.#file.digest) return;
		throw new PosterError(
			'params-digest',
			`${this.#file.name} has digest ${found}, expected ${this.#file.digest} (${this.#bytes} bytes)`,
			{
				advice: 'Remove it and run `poster-node params fetch` again.',
				meta: { file: this.#file.name, found, bytes: this.#bytes },
			},
		);
	}

	/** The format of `parameters.json`: the first 16 bytes of BLAKE2b-512, in hexadecimal. */
	#digest(): string {
		return this.#hash.copy().digest().toString('hex', 0, 16);
	}

	#add(bytes: Uint8Array): void {
		this.#hash.update(bytes);
		this.#bytes += bytes.length;
	}
}

function otherCircuit(file: ParameterFile, found: string): PosterError {
	const known = PUBLISHED_PARAMETERS.find(({ digest }) => digest === found);
	const whose =
		known === undefined ? 'for an unknown circuit or from a test setup' : `for ${circuitName(known.proofType)}`;
	return new PosterError(
		'params-circuit',
		`${file.name} should contain parameters for ${circuitName(file.proofType)}, but its verifying key is ${whose}`,
		{
			advice: 'Remove it and run `poster-node params fetch` again. Keep test parameters in a separate folder.',
			meta: { file: file.name, found },
		},
	);
}
