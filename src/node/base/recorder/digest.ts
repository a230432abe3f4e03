/** A hash chain over the core's output. Two runs have equal digests only if all their steps were equal. */
import { hash } from 'node:crypto';
import type { Step } from '../../../core/api.ts';
import { Packer, packStep } from '../../../core/recording/index.ts';

/** The bytes of the digest that are recorded per step. */
const MARK_BYTES = 8;
const NOTHING = new Uint8Array();

export class RunningDigest {
	#value = '';
	readonly #packer = new Packer();

	/** Returns the start of the new digest. A step without writes or effects is ignored and returns no bytes. */
	add(step: Step): Uint8Array {
		if (step.persist.length === 0 && step.after.length === 0) return NOTHING;
		const decided = hash('sha256', packStep(this.#packer, step));
		this.#value = hash('sha256', `${this.#value}${decided}`);
		return Uint8Array.from(Buffer.from(this.#value.slice(0, 2 * MARK_BYTES), 'hex'));
	}
}
