/** The states of a receipt, and what each finding about its incident does to it. */
import type { ReceiptBody } from './receipts.ts';

/**
 * What one receiver knows about one incident.
 * - `none`: nothing, or that it is resolved.
 * - `firing`: it got the notification.
 * - `recovering`: it got the notification, and the incident has ended in a loss. The resolve waits for the power.
 * - `silenced`: it got the notification, and an ack or a mute came afterwards.
 * - `covered`: it got the notification of the cause.
 * - `muted`: nothing, because an ack or a mute came first.
 */
export type State = 'none' | 'firing' | 'recovering' | 'silenced' | 'covered' | 'muted';

/**
 * What the incident is now.
 * - `open`: it needs a notification of its own.
 * - `quiet`: the same, but an ack or a mute covers it.
 * - `effect`: it belongs to the notification of another incident.
 * - `lost`: it has ended in a loss of power, which is no repair.
 * - `lostQuiet`: the same, but an ack or a mute covers that loss.
 * - `ended`: it is gone, or below `min_severity`.
 */
export type Finding = 'open' | 'quiet' | 'effect' | 'lost' | 'lostQuiet' | 'ended';

/**
 * - `fire` sends a notification, and leads to `firing`. `update` does so only if the incident has become worse, and
 *   `repeat` only if it has happened again. `remind` sends the previous notification again.
 * - `resolve` sends a resolve, and `close` does not. Both lead to `none`.
 * - `await`, `silence`, `cover` and `mute` lead to `recovering`, `silenced`, `covered` and `muted`.
 */
export type Action =
	| 'fire'
	| 'update'
	| 'repeat'
	| 'remind'
	| 'resolve'
	| 'close'
	| 'await'
	| 'silence'
	| 'cover'
	| 'mute'
	| 'stay';

/** An incident that the receiver got by itself is also resolved by itself, so it never becomes an effect. */
// biome-ignore format: a table
export const TRANSITIONS: Readonly<Record<State, Readonly<Record<Finding, Action>>>> = {
	none:       { open: 'fire',   quiet: 'mute',    effect: 'cover', lost: 'stay',   lostQuiet: 'stay',    ended: 'stay' },
	firing:     { open: 'update', quiet: 'silence', effect: 'stay',  lost: 'await',  lostQuiet: 'silence', ended: 'resolve' },
	recovering: { open: 'repeat', quiet: 'silence', effect: 'stay',  lost: 'await',  lostQuiet: 'silence', ended: 'resolve' },
	silenced:   { open: 'fire',   quiet: 'stay',    effect: 'stay',  lost: 'remind', lostQuiet: 'stay',    ended: 'resolve' },
	covered:    { open: 'fire',   quiet: 'mute',    effect: 'cover', lost: 'close',  lostQuiet: 'close',   ended: 'close' },
	muted:      { open: 'fire',   quiet: 'stay',    effect: 'cover', lost: 'close',  lostQuiet: 'close',   ended: 'close' },
};

/** The replicated format has no field for the state, because earlier releases read it too. */
export function stateOf(receipt: ReceiptBody | undefined): State {
	if (receipt?.status !== 'firing') return 'none';
	if (receipt.quiet === undefined) return receipt.leftFaults ? 'recovering' : 'firing';
	return receipt.quiet === 'unsent' ? 'muted' : receipt.quiet;
}

/** True if the receiver got a notification of the incident itself, and no resolve. */
export function wasSent(receipt: ReceiptBody | undefined): receipt is ReceiptBody {
	return TRANSITIONS[stateOf(receipt)].ended === 'resolve';
}
