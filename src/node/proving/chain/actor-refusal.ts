/** Interprets the error of a gas estimate whose call failed. */
import type { ActorRefusal } from '../../../core/api.ts';
import { isPosterError } from '../../../domain/errors.ts';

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

/** Forest may give only the exit code. */
export function isOutOfGas(error: unknown): boolean {
	return isPosterError(error, 'chain-rpc') && /out ?of ?gas|exit code: 7,/i.test(error.message);
}
