/** An incident is as severe as its effect on the miner that it harms most. */
import type { Severity } from '../../../domain/alarms.ts';
import { minersOf } from '../alarms/faults.ts';
import { groupHeadline } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import type { Decision } from './decide.ts';

/** A fault keeps its severity from `before` while a miner's path is unknown, so that a restart elsewhere notifies nobody. */
export function rate(
	incidents: readonly Incident[],
	decisions: readonly Decision[],
	before: readonly Incident[],
): Incident[] {
	const kept = new Map(before.flatMap(({ id, severity, raisedSeverity }) => (raisedSeverity ? [[id, severity]] : [])));
	const causes = new Map(decisions.map(({ verdict }) => [verdict, new Set(verdict.causes)]));
	return incidents.map((incident) => {
		const { id, severity: raisedSeverity } = incident;
		const concerned = decisions.filter(({ severities }) => severities.has(id));
		if (concerned.length === 0) return incident;
		const has = (wanted: Severity | null): boolean => concerned.some(({ severities }) => severities.get(id) === wanted);
		const severity = has('critical') ? 'critical' : has(null) ? (kept.get(id) ?? raisedSeverity) : 'warning';
		const staked = concerned.filter(({ hasStake }) => hasStake);
		const endangered = staked.filter(
			({ verdict, severities }) =>
				verdict.state === 'unknown' ||
				causes.get(verdict)?.has(id) ||
				(verdict.state === 'at-risk' && severities.get(id) !== 'warning'),
		);
		const stops = staked.filter(({ stopping }) => stopping.has(id)).map(({ verdict }) => verdict.miner);
		const epochsLeft = Math.min(...endangered.flatMap((decision) => decision.stakesOf([id]).epochsLeft ?? []));
		return {
			...incident,
			...(severity !== raisedSeverity && { severity, raisedSeverity }),
			...(stops.length > 0 && { stops }),
			...(epochsLeft < Infinity && { epochsLeft }),
			endangers: endangered.map(({ verdict }) => verdict.miner),
			...(staked.length === 0 && minersOf(incident) !== undefined && { hasNoStake: true }),
		};
	});
}

/** A safe verdict names the critical incident beside which it stands. Any verdict lists its own `verdict-unknown`. */
export function withOpenAlarms(verdict: Verdict, incidents: readonly Incident[]): Verdict {
	const critical = incidents.find(({ id, severity }) => severity === 'critical' && verdict.warnings.includes(id));
	const own = incidents.filter(({ code, miners }) => code === 'verdict-unknown' && miners?.includes(verdict.miner));
	return {
		...verdict,
		...(verdict.state === 'safe' && critical && { despite: groupHeadline(critical, incidents) }),
		warnings: [...verdict.warnings, ...own.map(({ id }) => id)],
	};
}
