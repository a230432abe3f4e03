/**
 * A node forgets its alarms when it restarts, and its checks need a minute or two to raise them again. Until then, the
 * reports list the critical faults of the previous run, which the journal has stored.
 *
 * Invariant: such a fault is never sent and puts no miner at risk, because it may have been repaired during the restart.
 * But its miner is not shown as safe either.
 *
 * Example: /mnt/1 is empty, and its node restarts. `alerts` lists `sectors-at-risk` as not checked. Once the path has
 * been scanned, the new alarm replaces that one. If the files are back, it just ends.
 */
import { endingOf, minersOf, overlap } from './alarms/faults.ts';
import { headline, type Incident } from './alarms/incident.ts';
import type { Status } from './notifications/alerts.ts';
import type { Journal } from './notifications/journal.ts';
import type { Verdict } from './verdict/api.ts';

const concerns = (fault: Incident, { miner }: Verdict): boolean => overlap(fault.endangers ?? minersOf(fault), [miner]);

/** A deadline may have closed during the restart, and a past event shows no fault. */
const isLasting = (fault: Incident): boolean =>
	fault.component !== 'deadline' && !['close', 'event'].includes(endingOf(fault));

/** Adds `unchecked` to the result of a pass, and names the first of them in each verdict that has no cause yet. */
export function withEarlierFaults(status: Status, journal: Journal): Status {
	const { incidents, verdicts, hasEnded } = status;
	const faults = journal.earlierFaults((fault) => {
		if (!isLasting(fault) || incidents.some(({ id }) => id === fault.id) || hasEnded(fault)) return false;
		// A safe verdict shows the repair too. But it may count on a dead member whose last heartbeat has not expired.
		return fault.code === 'member-down' || verdicts.some((one) => one.state !== 'safe' && concerns(fault, one));
	});
	const withFault = (verdict: Verdict): Verdict => {
		const fault = faults.find((one) => concerns(one, verdict));
		if (fault === undefined || verdict.state === 'at-risk') return verdict;
		const reason = `Before the restart, this was open: ${headline(fault)}.`;
		if (verdict.state === 'unknown') return { ...verdict, reason: `${verdict.reason} ${reason}` };
		return { ...verdict, state: 'unknown', cause: 'unconfirmed', reason, evidenceAgeMs: null };
	};
	return { ...status, verdicts: verdicts.map(withFault), unchecked: faults.map(asUnchecked) };
}

/** The time left is out of date, and so is the finding that the fault stops proofs. */
function asUnchecked({ epochsLeft: _epochsLeft, stops: _stops, ...fault }: Incident): Incident {
	return { ...fault, detail: `Not checked since this node's restart. Before that: ${fault.detail}` };
}
