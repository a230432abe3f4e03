/** What alerting needs of the verdicts. They are decided from the incidents, so this folder cannot import their types. */
import type { Severity } from '../../../domain/alarms.ts';
import type { Incident } from '../alarms/incident.ts';

export interface MinerVerdict {
	readonly miner: string;
	readonly state: 'safe' | 'at-risk' | 'unknown';
	readonly powerBytes: number | null;
	readonly epochsLeft: number | null;
	readonly leftMs: number | null;
	readonly requestsOnly?: true;
	/** The ids of the incidents that put the miner at risk, and of its other incidents. */
	readonly causes: readonly string[];
	readonly warnings: readonly string[];
}

/** Both return stored results, and never call back into alerting. */
export interface VerdictSource {
	list(): readonly MinerVerdict[];
	severityOf(incident: string): Severity | undefined;
}

const ROLES = new WeakMap<MinerVerdict, ReadonlyMap<string, 'cause' | 'warning'>>();

/** The verdict's incidents by id. Every incident is looked up in every verdict. */
function rolesIn(verdict: MinerVerdict): ReadonlyMap<string, 'cause' | 'warning'> {
	const roles =
		ROLES.get(verdict) ??
		new Map([
			...verdict.warnings.map((id) => [id, 'warning'] as const),
			...verdict.causes.map((id) => [id, 'cause'] as const),
		]);
	ROLES.set(verdict, roles);
	return roles;
}

/** Gives the incident the severity and the endangered miners that the verdicts have found. */
export function judged(incident: Incident, source: VerdictSource): Incident {
	const { id, severity: raisedSeverity } = incident;
	const severity = source.severityOf(id) ?? raisedSeverity;
	const concerned = source.list().filter((verdict) => rolesIn(verdict).has(id));
	const endangered = concerned.filter((verdict) => verdict.state === 'unknown' || rolesIn(verdict).get(id) === 'cause');
	return {
		...incident,
		...(severity !== raisedSeverity && { severity, raisedSeverity }),
		...(concerned.length > 0 && { endangers: endangered.map(({ miner }) => miner) }),
	};
}
