/** Keeps the concurrent computations of many miners from adding up in one turn of the event loop. */
import type { Clock } from '../../../ports/clock.ts';

const lastTurns = new WeakMap<Clock, Promise<void>>();

/** Like `clock.nextTurn()`, but resumes only one caller per turn, in the order of the calls. */
export function ownTurn(clock: Clock): Promise<void> {
	const turn = Promise.resolve(lastTurns.get(clock)).then(() => clock.nextTurn());
	lastTurns.set(clock, turn);
	return turn;
}
