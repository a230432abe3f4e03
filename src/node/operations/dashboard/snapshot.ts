/**
 * Builds the answer of `api/snapshot` from the node's reports. It has all that the page shows at first, except the
 * plots.
 */

import { limits } from '../../../domain/limits.ts';
import { heldText } from '../../../text/phases.ts';
import { fixOf, type Group, groupsOf, leadOf, separateFaults, severityOf } from '../../monitoring/alarms/group.ts';
import { headline, type Incident } from '../../monitoring/alarms/incident.ts';
import type { AlertsReport } from '../../monitoring/notifications/alerts.ts';
import {
	consequenceGroups,
	consequenceText,
	omittedLines,
	unnamedIn,
} from '../../monitoring/notifications/notification.ts';
import { type HistoryRow, shownSkips } from '../../monitoring/observations/history/row.ts';
import type { Member } from '../../monitoring/observations/members/members.ts';
import type { NodeRow } from '../../monitoring/observations/members/report.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { type FleetPath, fleetPaths } from '../../monitoring/observations/sectors/reports/fleet-paths.ts';
import type { Verdict } from '../../monitoring/verdict/api.ts';
import { windowsOf } from '../../monitoring/verdict/planning/windows.ts';
import { PROGRAMS } from '../../programs/index.ts';
import type { ModeRow } from '../../proving/modes/miner-modes.ts';
import { type ModeText, modeText } from '../../proving/modes/mode-text.ts';
import type { ClaimRow, ClaimsReport } from '../control/api.ts';
import { type Connections, connectionsOf } from '../control/connections.ts';
import type { MinerFunds } from '../control/miner-metrics.ts';
import { type Banner, bannerOf, leftFor } from './banner.ts';

/** Storage paths in a snapshot. The page loads the others when you ask for them. */
const DASHBOARD_PATHS = 8;
/** Null rounds leave shorter gaps between epochs. After a longer one, the page marks its chain data as old. */
const OLD_CHAIN_EPOCHS = 4;

export interface Reports {
	readonly claims: ClaimsReport;
	readonly alerts: AlertsReport;
	readonly miners: readonly MinerSummary[];
	readonly funds: readonly MinerFunds[];
	/** The name of the replaced holder, by work id. */
	readonly takeovers: ReadonlyMap<string, string>;
	readonly nodes: readonly NodeRow[];
	readonly members: readonly Member[];
	readonly modes: readonly ModeRow[];
	/** The time since this node learned of a new epoch. */
	readonly epochAgeMs: number;
	readonly recorded: (row: ClaimRow & { readonly close: number }) => HistoryRow | undefined;
}

export interface PartitionBar
	extends Pick<ClaimRow, 'work' | 'kind' | 'miner' | 'deadline' | 'partition' | 'phase' | 'leftMs'> {
	readonly close: number;
	/** The member that works on the partition, or that proved it. */
	readonly node: string | null;
	/** A second prover that works on it too, in case the first is late. */
	readonly backup: string | null;
	readonly takenFrom: string | null;
	/** There is no proof yet, and its prover has been silent for longer than a lease lasts. */
	readonly isSilent: boolean;
	readonly permille: number;
	readonly skipped: number;
	/** Why its proof is held back, and until when. */
	readonly held: string | null;
}

/** One row of the alarm list. It stands for a group of incidents: a cause and the consequences that it explains. */
export interface Fault extends Incident {
	readonly title: string;
	readonly consequences: number;
	readonly consequenceLines: readonly string[];
	/** The faults that began with it, and need a repair of their own. */
	readonly separate: readonly (Incident & { readonly title: string })[];
}

/** The deadline of a miner that needs a proof next. */
export interface NextProof {
	readonly deadline: number;
	/** The time until its challenge. It is 0 once proving has started. */
	readonly startsInMs: number;
	readonly closesInMs: number;
}

/** Its size does not grow with the number of paths or consequences, because every open page reads it each second. */
export interface Snapshot
	extends Pick<ClaimsReport, 'node' | 'network' | 'epoch' | 'epochMs'>,
		Connections,
		Pick<AlertsReport, 'notifiers'>,
		Pick<Reports, 'funds' | 'nodes'> {
	readonly wallMs: number;
	/** Set if no new epoch has arrived for a while. All that comes from the chain is then this old. */
	readonly chainAgeMs: number | null;
	readonly verdict: Banner;
	readonly verdicts: readonly (Omit<Verdict, 'causes' | 'warnings'> & {
		readonly alarms: number;
		readonly leftFor: string;
	})[];
	readonly modes: readonly (ModeText & Pick<ModeRow, 'miner' | 'sender'>)[];
	readonly incidents: readonly Fault[];
	/** Says which alarms exceed the limits. */
	readonly omitted: readonly string[];
	/** Without paths, and with deadlines only if there is one miner. `api/miner/ID` has both. */
	readonly miners: readonly (MinerSummary & { readonly next: NextProof | null })[];
	/** The first paths. `api/paths` has all of them. */
	readonly paths: readonly FleetPath[];
	readonly pathCount: number;
	/** Those that are unavailable, or on a node that is down. */
	readonly brokenPaths: number;
	readonly partitions: readonly PartitionBar[];
	/** The name to show for each kind of miner software. */
	readonly programNames: Readonly<Record<string, string>>;
}

export function snapshotOf(reports: Reports, wallMs: number): Snapshot {
	const { claims, alerts, funds, miners, nodes, members, modes, epochAgeMs } = reports;
	const { node, network, epoch, epochMs } = claims;
	const { incidents, notifiers, verdicts } = alerts;
	const banner = bannerOf(verdicts, incidents);
	const isInBanner = ({ cause, consequences }: Group): number =>
		Number([cause, ...consequences].some(({ id }) => id === banner.incident));
	const groups = groupsOf(incidents).sort((a, b) => isInBanner(b) - isInBanner(a));
	const chainAgeMs = epochAgeMs > OLD_CHAIN_EPOCHS * epochMs ? epochAgeMs : null;
	const down = new Set(nodes.flatMap(({ name, state }) => (state === 'down' ? name : [])));
	const isBroken = (path: FleetPath): number => Number(path.problem !== null || down.has(path.node));
	const paths = fleetPaths(miners).sort((a, b) => isBroken(b) - isBroken(a));
	return {
		node,
		network,
		epoch,
		epochMs,
		wallMs,
		chainAgeMs,
		verdict: banner,
		verdicts: verdicts.map((whole) => {
			const { causes, warnings, ...verdict } = whole;
			const ids = new Set([...causes, ...warnings]);
			const concerns = ({ id }: Incident): boolean => ids.has(id);
			const related = groups.filter((group) => concerns(group.cause) || group.consequences.some(concerns));
			return { ...verdict, alarms: related.length, leftFor: leftFor(whole) };
		}),
		funds,
		incidents: groups.map(faultOf),
		omitted: omittedLines(incidents),
		notifiers,
		miners: miners.map((miner) => ({
			...miner,
			paths: [],
			deadlines: verdicts.length > 1 ? [] : miner.deadlines,
			next: chainAgeMs === null ? nextProof(miner, claims) : null,
		})),
		paths: paths.slice(0, DASHBOARD_PATHS),
		pathCount: paths.length,
		brokenPaths: paths.filter(isBroken).length,
		nodes,
		modes: modes.map((row) => ({ miner: row.miner, sender: row.sender, ...modeText(row) })),
		...connectionsOf(members, incidents),
		programNames: Object.fromEntries(Object.entries(PROGRAMS).map(([kind, { name }]) => [kind, name])),
		partitions: claims.claims.map((row) => barOf(row, reports)),
	};
}

function faultOf(group: Group): Fault {
	const lead = leadOf(group);
	const separate = separateFaults(group);
	const listed = unnamedIn(lead, group.consequences, separate);
	return {
		...lead,
		title: headline(lead),
		severity: severityOf(group),
		fix: fixOf(group),
		separate: separate.map((one) => ({ ...one, title: headline(one) })),
		consequences: listed.length,
		consequenceLines: consequenceGroups(listed).map(consequenceText),
	};
}

function nextProof(miner: MinerSummary, { epoch, epochMs }: ClaimsReport): NextProof | null {
	const next = windowsOf({ epoch, summaries: [miner], proofsMade: () => 0 }).find(({ partitions }) => partitions > 0);
	if (next === undefined) return null;
	const startsInMs = Math.max(0, next.challenge - epoch) * epochMs;
	return { deadline: next.summary.index, startsInMs, closesInMs: (next.close - epoch) * epochMs };
}

function barOf(row: ClaimRow, { claims, takeovers, recorded }: Reports): PartitionBar {
	const { work, kind, miner, deadline, partition, phase, leftMs, result } = row;
	const close = claims.epoch + row.epochsLeft;
	// A member without a role for the miner gets no proofs, and only the history knows the skips of the miner software.
	const past = recorded({ ...row, close });
	const [holder, backup] = row.holders;
	const node = result?.prover ?? holder?.name ?? past?.prover ?? null;
	// The member that took over may have lost its lease since, or given it back.
	const takenFrom = node === null || takeovers.get(work) === node ? null : (takeovers.get(work) ?? null);
	return {
		work,
		kind,
		miner,
		deadline,
		partition,
		phase,
		leftMs,
		close,
		node,
		backup: backup?.name ?? null,
		takenFrom,
		isSilent: result === null && (holder?.silentMs ?? 0) > limits.leaseMs,
		permille: holder?.permille ?? 0,
		skipped: (past === undefined ? result?.skipped : shownSkips(past)) ?? 0,
		held: heldText(result) ?? null,
	};
}
