/**
 * Gives each incident its final severity. The node that raises an alarm cannot know whether another member covers the
 * fault, but the verdicts can.
 *
 * Invariant: an incident is as severe as its effect on the miner that it harms most.
 *
 * Example: prover-1 works for f01000 and f01001, and only f01000 has a second prover. The spool of prover-1 fills
 * up. That is a warning for f01000, but stops f01001. So it is rated critical, with `endangers: ['f01001']`.
 */
import type { Severity } from '../../../domain/monitoring/alarms.ts';
import { minersOf, overlap } from '../alarms/faults.ts';
import { groupHeadline } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import type { Decision } from './decide.ts';

/** `before` are the incidents of the previous judgment. An incident that concerns no miner is returned unchanged. */
export function rate(
	incidents: readonly Incident[],
	decisions: readonly Decision[],
	before: readonly Incident[],
): Incident[] {
	// `raisedSeverity` is set only if a rating has changed the severity with which the alarm was raised.
	const rerated = before.filter(({ raisedSeverity }) => raisedSeverity);
	const lastRatings = new Map(rerated.map(({ id, severity }) => [id, severity]));
	const causeIds = new Map(decisions.map(({ verdict }) => [verdict, new Set(verdict.causes)]));
	return incidents.map((incident) => {
		const { id, severity: raisedSeverity } = incident;
		// There is one decision for each miner. It has a severity for each incident that concerns that miner.
		const concerned = decisions.filter(({ severities }) => severities.has(id));
		if (concerned.length === 0) return incident;
		const severity = worstSeverity(id, concerned, lastRatings.get(id) ?? raisedSeverity);
		const withSectors = concerned.filter(({ hasStake }) => hasStake);
		// The incident endangers a miner unless that miner is safe, or is at risk only for other reasons.
		const endangered = withSectors.filter(({ verdict, severities }) => {
			if (verdict.state === 'unknown') return true;
			if (causeIds.get(verdict)?.has(id)) return true;
			return verdict.state === 'at-risk' && severities.get(id) !== 'warning';
		});
		const stops = withSectors.filter(({ stopping }) => stopping.has(id)).map(({ verdict }) => verdict.miner);
		const epochsLeft = Math.min(...endangered.flatMap((decision) => decision.stakesOf([id]).epochsLeft ?? []));
		return {
			...incident,
			...(severity !== raisedSeverity && { severity, raisedSeverity }),
			...(stops.length > 0 && { stops }),
			...(epochsLeft < Infinity && { epochsLeft }),
			slows: withSectors.filter(({ slowing }) => slowing.has(id)).map(({ verdict }) => verdict.miner),
			endangers: endangered.map(({ verdict }) => verdict.miner),
			...(withSectors.length === 0 && minersOf(incident) !== undefined && { hasNoStake: true }),
		};
	});
}

function worstSeverity(id: string, concerned: readonly Decision[], previous: Severity): Severity {
	const has = (wanted: Severity | null): boolean => concerned.some(({ severities }) => severities.get(id) === wanted);
	if (has('critical')) return 'critical';
	// While another member restarts, a verdict cannot tell whether this fault is covered. The fault then keeps its
	// severity, so that the restart sends no notification.
	if (has(null)) return previous;
	return 'warning';
}

/**
 * Adds what is known only after the rating. A safe miner can have a critical incident, such as a lost block, and
 * `despite` names it. The miner's `verdict-unknown` and its paused incidents join its warnings.
 */
export function withOpenAlarms({ verdict, severities }: Decision, incidents: readonly Incident[]): Verdict {
	// A member that several miners share may be critical for only one of them.
	const critical = incidents.find(({ id }) => severities.get(id) === 'critical');
	const addedWarnings = incidents.filter(
		(one) => (one.code === 'verdict-unknown' || one.isPaused) && overlap(minersOf(one), [verdict.miner]),
	);
	return {
		...verdict,
		...(verdict.state === 'safe' &&
			critical && {
				despite: groupHeadline(
					critical,
					incidents.filter(({ id }) => severities.get(id) === 'critical'),
				),
			}),
		warnings: [...verdict.warnings, ...addedWarnings.map(({ id }) => id)],
	};
}
