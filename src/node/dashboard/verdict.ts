/** The answer to "is my power safe?". It is never yes on missing or old data. */
import { limits } from '../../domain/limits.ts';
import { headline, type Incident } from '../alerts/incident.ts';
import type { ClaimsReport } from '../control/api.ts';
import type { MinerSummary } from '../health/api.ts';

export interface Verdict {
	readonly level: 'ok' | 'warning' | 'critical' | 'unknown';
	readonly title: string;
	readonly reason: string;
}

const atRisk = (reason: string): Verdict => ({ level: 'critical', title: 'Your power is at risk', reason });
const unknown = (reason: string): Verdict => ({ level: 'unknown', title: 'This node cannot tell yet', reason });
const sectors = (count: number): string => (count === 1 ? '1 sector is' : `${count.toLocaleString('en')} sectors are`);

export function verdictOf(
	{
		synced,
		inRoster,
		connected,
		members,
		epoch,
	}: Pick<ClaimsReport, 'synced' | 'inRoster' | 'connected' | 'members' | 'epoch'>,
	incidents: readonly Incident[],
	miners: readonly Pick<MinerSummary, 'miner' | 'epoch' | 'live' | 'faulty' | 'atRisk'>[],
	rosterMiners: readonly string[],
): Verdict {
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
	// Once the absent members are reported as down, their incidents decide.
	if (connected === 0 && members > 0 && incidents.length === 0) return unknown('It is connected to no other member.');
	const fresh = miners.filter((miner) => epoch - miner.epoch <= limits.dashboardStaleEpochs).map(({ miner }) => miner);
	const unread = rosterMiners.find((miner) => !fresh.includes(miner));
	if (unread !== undefined) return unknown(`No chain node has reported the current state of ${unread}.`);
	if (total('live') === 0) return { level: 'unknown', title: 'Nothing to prove', reason: 'No miner has live sectors.' };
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
