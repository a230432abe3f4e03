/** The data behind the dashboard. */
import { limits } from '../../../domain/limits.ts';
import type { AlertsReport } from '../../monitoring/alerts/alerts.ts';
import type { MinerSummary } from '../../monitoring/health/api.ts';
import type { Member } from '../../monitoring/inventory/members.ts';
import type { NodeRow } from '../../monitoring/inventory/report.ts';
import type { Verdict } from '../../monitoring/verdict/api.ts';
import type { ModeRow } from '../../proving/modes/miner-modes.ts';
import type { ClaimRow, ClaimsReport } from '../control/api.ts';
import { type Connections, connectionsOf } from '../control/connections.ts';
import type { Funds } from '../recovery/funds-watch.ts';
import { type Banner, bannerOf } from './banner.ts';

export interface Reports {
	readonly claims: ClaimsReport;
	readonly alerts: AlertsReport;
	readonly verdicts: readonly Verdict[];
	readonly miners: readonly MinerSummary[];
	/** The latest figures of each miner's sender. */
	readonly funds: readonly (Funds & { readonly miner: string })[];
	/** The name of the replaced holder, by work id. */
	readonly takeovers: ReadonlyMap<string, string>;
	readonly nodes: readonly NodeRow[];
	readonly members: readonly Member[];
	readonly modes: readonly ModeRow[];
}

export interface PartitionBar
	extends Pick<ClaimRow, 'work' | 'kind' | 'miner' | 'deadline' | 'partition' | 'phase' | 'leftMs'> {
	/** The member that works on the partition, or that proved it. */
	readonly node: string | null;
	readonly backup: string | null;
	readonly takenFrom: string | null;
	readonly isSilent: boolean;
	readonly permille: number;
	readonly skipped: number;
}

export interface Snapshot
	extends Pick<ClaimsReport, 'node' | 'network' | 'epoch' | 'epochMs'>,
		Connections,
		Pick<AlertsReport, 'incidents' | 'notifiers'>,
		Pick<Reports, 'verdicts' | 'funds' | 'miners' | 'nodes' | 'modes'> {
	readonly wallMs: number;
	readonly verdict: Banner;
	readonly partitions: readonly PartitionBar[];
}

export function snapshotOf(reports: Reports, wallMs: number): Snapshot {
	const { claims, alerts, verdicts, funds, miners, nodes, members, modes, takeovers } = reports;
	const { node, network, epoch, epochMs } = claims;
	const { incidents, notifiers } = alerts;
	const partitions = claims.claims.map((row) => barOf(row, takeovers.get(row.work) ?? null));
	const verdict = bannerOf(verdicts, incidents);
	return {
		node,
		network,
		epoch,
		epochMs,
		wallMs,
		verdict,
		verdicts,
		funds,
		incidents,
		notifiers,
		miners,
		nodes,
		modes,
		...connectionsOf(members, incidents),
		partitions,
	};
}

function barOf(row: ClaimRow, takenFrom: string | null): PartitionBar {
	const { work, kind, miner, deadline, partition, phase, leftMs, result } = row;
	const [holder, backup] = row.holders;
	return {
		work,
		kind,
		miner,
		deadline,
		partition,
		phase,
		leftMs,
		node: result?.prover ?? holder?.name ?? null,
		backup: backup?.name ?? null,
		takenFrom,
		isSilent: result === null && (holder?.silentMs ?? 0) > limits.leaseMs,
		permille: holder?.permille ?? 0,
		skipped: result?.skipped ?? 0,
	};
}
