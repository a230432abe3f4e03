/** Interprets the error with which a full node refuses a gas estimate or a message. */
import type { ActorRefusal } from '../../../core/api.ts';
import { isPosterError, type PosterError } from '../../../domain/errors.ts';

/**
 * The first frame of the FVM's backtrace, which Lotus, Venus and Forest all pass on. It has the actor's reason and exit
 * code: `00: f01000 (method 5) -- invalid post was submitted (16)`.
 */
const FRAME = /\(method \d+\) -- (.*) \((\d+)\)/;

/** Returns undefined for any other error. */
export function actorRefusal(error: unknown): ActorRefusal | undefined {
	const [, reason, exit] = (isPosterError(error, 'chain-rpc') && FRAME.exec(error.message)) || [];
	return reason === undefined ? undefined : { exit: Number(exit), reason };
}

/**
 * True if the full node has tried a proof in an epoch before `open`. Lotus estimates on its mpool's tipset, which gets each
 * head 2 to 6 s late (chain/messagepool/provider.go). After a null round at the opening, that is still before it.
 */
export function isBeforeOpening(error: unknown, open: number): boolean {
	return Number(/invalid deadline \d+ at epoch (\d+)/.exec(actorRefusal(error)?.reason ?? '')?.[1]) < open;
}

/** Forest may give only the exit code. */
export function isOutOfGas(error: unknown): boolean {
	return isPosterError(error, 'chain-rpc') && /out ?of ?gas|exit code: 7,/i.test(error.message);
}

/** True if another message was faster: it has taken the nonce, or has proven the partition. Forest says "sequence". */
export function isLostRace(error: PosterError): boolean {
	return error.code === 'chain-outbid' || /(nonce|sequence) too low|partition already proven/.test(error.message);
}
