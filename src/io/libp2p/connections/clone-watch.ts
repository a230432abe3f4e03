/**
 * Detects a second process that uses this node's identity, in two ways.
 *
 * Directly: libp2p refuses a handshake with its own peer id on both sides. A process that dials itself sees one inbound
 * and one outbound refusal. An unmatched refusal means a clone.
 *
 * Through a peer: each process sends a random instance id in the peer exchange. A peer that sees two instances asks one
 * to sign the other's id. A process never signs its own id and picks a new one at each start, so a valid signature
 * proves a live clone.
 */
import { randomBytes } from 'node:crypto';
import type { Ed25519PrivateKey } from '@libp2p/interface';
import { equalBytes } from '../../../codec/cbor.ts';
import { PosterError } from '../../../domain/errors.ts';
import type { NodeId } from '../../../domain/ids.ts';
import type { Clock } from '../../../ports/clock.ts';

/**
 * Both ends of a self-dial fail within a round trip. The wait uses two timers in a row, because after an event loop
 * stall the first one fires before pending I/O is read.
 */
const HALF_SETTLE_MS = 1_000;
export const INSTANCE_BYTES = 16;
/** An Ed25519 signature. */
export const PROOF_BYTES = 64;
/** Domain separation. Like every signing prefix, it ends with a zero byte. */
const PROOF_PREFIX = Buffer.from('poster-node/instance/1\0');

export class CloneWatch {
	/** Distinguishes this process from others with the same identity. */
	readonly instance: Uint8Array = randomBytes(INSTANCE_BYTES);
	readonly #key: Ed25519PrivateKey;
	readonly #clock: Clock;
	readonly #onCloned: (error: PosterError) => void;
	/** Outbound minus inbound handshakes with this node's own peer id. */
	#unmatched = 0;
	#cancelReport: (() => void) | undefined;

	constructor(key: Ed25519PrivateKey, clock: Clock, onCloned: (error: PosterError) => void) {
		this.#key = key;
		this.#clock = clock;
		this.#onCloned = onCloned;
	}

	/** Records a handshake in which the remote had this node's peer id. */
	met(direction: 'inbound' | 'outbound'): void {
		this.#unmatched += direction === 'outbound' ? 1 : -1;
		if (this.#unmatched === 0) {
			this.#reset();
			return;
		}
		// The other end of a self-dial may still arrive, which cancels the report.
		this.#cancelReport ??= this.#clock.after(HALF_SETTLE_MS, () => {
			this.#cancelReport = this.#clock.after(HALF_SETTLE_MS, () => {
				this.#reset();
				this.#report({ seenBy: 'handshake' });
			});
		});
	}

	#reset(): void {
		this.#cancelReport?.();
		this.#cancelReport = undefined;
		this.#unmatched = 0;
	}

	/** Signs another process's instance id. Returns undefined for this process's own id. */
	async proveTo(instance: Uint8Array): Promise<Uint8Array | undefined> {
		return equalBytes(instance, this.instance) ? undefined : await this.#key.sign(signingBytes(instance));
	}

	/** Reports a clone if the proof is valid. Returns false otherwise. */
	async seenBy(peer: NodeId, proof: Uint8Array): Promise<boolean> {
		const valid = await this.#key.publicKey.verify(signingBytes(this.instance), proof);
		if (valid) this.#report({ seenBy: peer });
		return valid;
	}

	stop(): void {
		this.#cancelReport?.();
	}

	#report(meta: { readonly seenBy: string }): void {
		this.#onCloned(
			new PosterError('mesh-cloned', "another process is using this node's identity", {
				advice:
					'Stop one of the two processes. To make it a member of its own, run `poster-node start --bootstrap ADDRESS` with an empty --home.',
				meta,
			}),
		);
	}
}

function signingBytes(instance: Uint8Array): Uint8Array {
	return Buffer.concat([PROOF_PREFIX, instance]);
}
