/** Interprets the error with which a full node refuses a gas estimate or a message. */
import type { ActorRefusal } from '../../../core/api.ts';
import { FIRST_ACTOR_EXIT } from '../../../domain/chain/message.ts';
import { isPosterError, type PosterError } from '../../../domain/errors.ts';

/**
 * The exit code of a message that the full node has executed:
 *
 *     Lotus    message execution failed (exit=[ErrIllegalArgument(16)], vm error=[…     `api/api_errors.go`
 *     Venus    message execution failed: exit ErrIllegalArgument(16), reason: …         `pkg/messagepool/gas.go`
 *     Forest   message execution failed: exit code: 16, reason: …                       `src/rpc/methods/gas.rs`
 *
 * From 0.36.1, Forest uses the form of Lotus.
 */
const EXIT = /message execution failed\W+exit(?:=\[| code: | )(?:[A-Za-z]+\()?(\d+)/;
/** The first frame of the FVM's backtrace has the actor's reason: `00: f01000 (method 5) -- invalid post was submitted (16)`. */
const FRAME = /\(method \d+\) -- (.*) \(\d+\)/;

/** Returns undefined for any other error. */
export function actorRefusal(error: unknown): ActorRefusal | undefined {
	const text = isPosterError(error, 'chain-rpc') ? error.message : '';
	const exit = Number(EXIT.exec(text)?.[1]);
	return exit >= FIRST_ACTOR_EXIT ? { exit, reason: FRAME.exec(text)?.[1] ?? text } : undefined;
}

/**
 * True if the full node has tried a proof in an epoch before `open`. Lotus estimates on its mpool's tipset, which gets each
 * head 2 to 6 s late (chain/messagepool/provider.go). After a null round at the opening, that is still before it.
 */
export function isBeforeOpening(error: unknown, open: number): boolean {
	return Number(/invalid deadline \d+ at epoch (\d+)/.exec(actorRefusal(error)?.reason ?? '')?.[1]) < open;
}

/** Forest up to 0.36.0 may give only the exit code. */
export function isOutOfGas(error: unknown): boolean {
	return isPosterError(error, 'chain-rpc') && /out ?of ?gas|exit code: 7,/i.test(error.message);
}

/** True if another message was faster: it has taken the nonce, or has proven the partition. Forest says "sequence". */
export function isLostRace(error: PosterError): boolean {
	return error.code === 'chain-outbid' || /(nonce|sequence) too low|partition already proven/.test(error.message);
}
