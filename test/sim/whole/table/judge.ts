/** Compares what a cell has lost with the two lists. A cell that is in neither must keep every sector. */
import { LOSSES } from './losses.ts';
import { OPEN_FAULTS } from './open-faults.ts';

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
