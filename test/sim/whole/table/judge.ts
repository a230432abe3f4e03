/**
 * Compares what a cell has lost with the two lists. A cell that is in neither must keep every sector. Healthy software
 * can hide a wrong decision of the mesh, so `flawOf` also judges how the sectors were kept.
 */
import { CLOSE, cellOf, meshEndEpoch, proofEpochsOf, sendEpoch } from './cell.ts';
import { FAILURES } from './failures.ts';
import { LOSSES } from './losses.ts';
import { OPEN_FAULTS } from './open-faults.ts';
import type { Result } from './play.ts';

/** A proof shows on chain at most so long after its time to be sent. */
const LANDING_EPOCHS = 4;

export interface Expected {
	readonly state: 'kept' | 'loss' | 'open';
	readonly sectors: number;
	readonly reason?: string;
}

/** A cell is in both lists if a fault makes its loss larger than it must be. */
export function expectedOf(name: string): Expected {
	for (const [state, list] of Object.entries({ open: OPEN_FAULTS, loss: LOSSES })) {
		const reason = Object.keys(list).find((key) => name in list[key]);
		if (reason) return { state, reason, sectors: list[reason][name] };
	}
	return { state: 'kept', sectors: 0 };
}

/** A cell is `better` if it loses less than its list says, which is then out of date. */
export function judge(name: string, lost: number): Expected['state'] | 'better' | 'FAIL' {
	const { state, sectors } = expectedOf(name);
	if (lost === sectors) return state;
	return lost < sectors ? 'better' : 'FAIL';
}

/** Why the cell fails whatever it has lost, or undefined. */
export function flawOf(name: string, { landings, hasStruck, hasProvedAlone }: Result): string | undefined {
	const cell = cellOf(name);
	if (!hasStruck) return 'every proof landed before the failure';
	const load = { proofEpochs: proofEpochsOf(cell), provingEpochs: meshEndEpoch(cell) };
	const latestEnd = meshEndEpoch(cell) + (FAILURES[cell.failure].delayEpochs?.(load) ?? Infinity);
	const wouldLand = latestEnd <= CLOSE - LANDING_EPOCHS && !cell.next;
	if (cell.step === 'attached' && wouldLand && hasProvedAlone)
		return 'the mesh gave up a deadline that it would have landed';
	const dueEpoch = sendEpoch(cell) + LANDING_EPOCHS;
	if (cell.failure === 'nothing-fails' && landings[0] > dueEpoch) return `the proofs were due by ${dueEpoch}`;
}
