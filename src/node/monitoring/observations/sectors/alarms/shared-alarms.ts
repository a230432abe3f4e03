/**
 * Decides which of a miner's risks share a `sectors-at-risk`. On a large site, every disk holds sectors of every miner,
 * so a dead enclosure is hundreds of risks. An alarm for each would overflow the list of incidents.
 *
 * The oldest risks get an alarm each. The further ones share one alarm per node, so that the loss of another server is
 * still told apart. When those alarms are used up too, one more takes all the rest.
 *
 * Invariant: each raised risk is counted in exactly one alarm, so a miner's alarms add up to its sectors at risk. A new
 * risk never moves an older one to another alarm.
 *
 * Example: with 40 miners, the 15 disks of a fail, and then b loses files. f01000 gets an alarm for each of three
 * disks, `f01000 a (other paths)` for the other twelve, and `f01000 b (other paths)`.
 */
import { limits } from '../../../../../domain/limits.ts';
import type { Risk } from '../copies/coverage.ts';

/** A risk that stands for several has the subject of their alarm, and the number of those that it does not describe. */
export type Shared<R extends Risk> = R & { readonly shared?: { readonly subject: string; readonly omitted: number } };

/**
 * Returns one risk for each alarm. `risks` must be sorted oldest first. A shared alarm counts the sectors of its raised
 * risks, and describes the newest.
 */
export function shareAlarms<R extends Risk>(
	miner: string,
	rosterMiners: number,
	risks: readonly R[],
	isRaised: (risk: R) => boolean = () => true,
): Shared<R>[] {
	// The alarms for places and those for nodes may each fill a quarter of the incidents, over all miners.
	const most = Math.max(1, Math.min(limits.riskAlarms, Math.floor(limits.incidents / 4 / rosterMiners)));
	const further = risks.slice(most);
	const nodes = [...new Set(further.flatMap(({ place }) => place?.node ?? []))].slice(0, most);
	const bySubject = Map.groupBy(further.filter(isRaised), ({ place }) =>
		place && nodes.includes(place.node) ? `${miner} ${place.node} (other paths)` : `${miner} (other places)`,
	);
	const merged = [...bySubject].map(([subject, group]) => ({
		...(group.at(-1) as R),
		count: group.reduce((sum, { count }) => sum + count, 0),
		deadlines: new Set(group.flatMap(({ deadlines }) => [...deadlines])),
		shared: { subject, omitted: group.length - 1 },
	}));
	return [...risks.slice(0, most).filter(isRaised), ...merged];
}
