/** The answer to "is my power safe?". It is never yes on missing or old data. */
import { limits } from '../../../domain/limits.ts';
import type { AlertsReport } from '../../monitoring/alerts/alerts.ts';
import { headline } from '../../monitoring/alerts/incident.ts';
import type { MinerSummary } from '../../monitoring/health/api.ts';
import type { NodeRow } from '../../monitoring/inventory/report.ts';
import type { PlannedDeadline } from '../../monitoring/planning/plan.ts';
import type { ModeRow } from '../../proving/modes/miner-modes.ts';
import type { ClaimsReport } from '../control/api.ts';

export interface Verdict {
	readonly level: 'ok' | 'warning' | 'critical' | 'unknown';
	readonly title: string;
	readonly reason: string;
}

const atRisk = (reason: string): Verdict => ({ level: 'critical', title: 'Your power is at risk', reason });
const unknown = (reason: string): Verdict => ({ level: 'unknown', title: 'This node cannot tell yet', reason });
const sectors = (count: number): string => (count === 1 ? '1 sector is' : `${count.toLocaleString('en')} sectors are`);

export interface Reports {
	readonly claims: ClaimsReport;
	readonly alerts: AlertsReport;
	readonly miners: readonly MinerSummary[];
	/** One for each miner in the roster. */
	readonly modes: readonly ModeRow[];
	/** The name of the replaced holder, by work id. */
	readonly takeovers: ReadonlyMap<string, string>;
	readonly nodes: readonly NodeRow[];
	/** Throws unless the epoch and the state of every miner are known. */
	readonly tightest: () => PlannedDeadline | null;
}

export function verdictOf({ claims, alerts: { incidents }, miners, modes, nodes, tightest }: Reports): Verdict {
	const { synced, inRoster, epoch } = claims;
	if (!inRoster) return unknown('It is not in the roster, so the other members ignore it.');
	const critical = incidents.find(({ severity }) => severity === 'critical');
	if (critical !== undefined) return atRisk(`${headline(critical)}.`);
	if (!synced) return unknown('It is still syncing with the other members.');
	const total = (key: 'live' | 'faulty' | 'atRisk'): number => miners.reduce((sum, miner) => sum + miner[key], 0);
	if (total('atRisk') > 0) return atRisk(`${sectors(total('atRisk'))} without a readable copy.`);
	if (total('faulty') > 0) {
		return {
			level: 'critical',
			title: 'Some of your power is faulty',
			reason: `${sectors(total('faulty'))} faulty on chain.`,
		};
	}
	// Once an absent member is reported as down, the severity of that incident decides.
	const reported = incidents.filter(({ code }) => code === 'member-down').map(({ subject }) => subject);
	const absent = nodes.find(({ name, state }) => state === 'down' && !reported.includes(name));
	if (absent !== undefined) {
		return {
			level: 'warning',
			title: `${absent.name} is not responding`,
			reason: 'An alarm follows unless it returns shortly.',
		};
	}
	if (!nodes.some(({ roles }) => roles.includes('chain'))) {
		const reason = 'The mesh has no chain node, so check your power in the system that requests the proofs.';
		return { level: incidents.length > 0 ? 'warning' : 'ok', title: 'Proving on request', reason };
	}
	const fresh = miners.filter((miner) => epoch - miner.epoch <= limits.dashboardStaleEpochs).map(({ miner }) => miner);
	const unread = modes.find(({ miner }) => epoch < 0 || !fresh.includes(miner));
	if (unread !== undefined) return unknown(`No chain node has reported the current state of ${unread.miner}.`);
	if (total('live') === 0) return { level: 'unknown', title: 'Nothing to prove', reason: 'No miner has live sectors.' };
	const worst = tightest();
	if (worst?.fits === false) {
		const reason = `Deadline ${worst.deadline} of ${worst.miner} does not fit the members that are up. Run \`poster-node plan\` for the cause.`;
		return { level: 'warning', title: 'A coming deadline may be missed', reason };
	}
	const shadowed = modes.find(({ mode }) => mode === 'shadow');
	if (shadowed !== undefined) {
		const reason = `No sector is faulty or at risk, but this mesh submits no proofs for ${shadowed.miner}.`;
		return { level: incidents.length > 0 ? 'warning' : 'ok', title: 'Safe while your other system submits', reason };
	}
	if (incidents.length > 0) {
		const warnings = incidents.length === 1 ? '1 warning needs' : `${incidents.length} warnings need`;
		return { level: 'warning', title: 'Your power is safe for now', reason: `${warnings} your attention.` };
	}
	return {
		level: 'ok',
		title: 'Your power is safe',
		reason: 'Every sector has a holder, none is faulty, and no node reports an alarm.',
	};
}
