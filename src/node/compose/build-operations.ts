/** Builds the mesh-wide reports and commands: nodes, claims, history, plan, maintenance and drain. */

import { actorIdOfAddress } from '../../codec/address.ts';
import type { ItemFilter } from '../../core/api.ts';
import { selfHasRole } from '../../core/membership/index.ts';
import { storedResults, view } from '../../core/poster.ts';
import { currentEpoch, longEpochMs } from '../../core/runtime/index.ts';
import { percentile } from '../../core/slots/index.ts';
import { setBounded } from '../../domain/bounded-map.ts';
import { type WorkId, workIdOf } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Incident } from '../monitoring/alerts/incident.ts';
import type { History } from '../monitoring/history/history.ts';
import { gatherMs, rowKey } from '../monitoring/history/row.ts';
import { Members } from '../monitoring/inventory/members.ts';
import { ownProfile } from '../monitoring/inventory/own-profile.ts';
import { PROFILE } from '../monitoring/inventory/profile.ts';
import { nextDeadline, type Situation } from '../monitoring/planning/forecast.ts';
import { maintenance } from '../monitoring/planning/maintenance.ts';
import { plan } from '../monitoring/planning/plan.ts';
import { ATTEMPTS, AttemptLog, collectAttempts, detailOf } from '../operations/claims/attempts.ts';
import { REMOVE_CLAIMS, RESET_CLAIMS } from '../operations/claims/commands.ts';
import { watchDrain } from '../operations/claims/drain.ts';
import type { ClaimRow, ClaimsReport, Operations } from '../operations/control/api.ts';
import { claimsReport, namesIn, shownItems, withOutcome } from '../operations/control/views.ts';
import { buildHistory } from './build-history.ts';
import type { Context } from './context.ts';

export interface OperationParts {
	readonly requests: { remove(work: WorkId): boolean };
	/** Starts a graceful shutdown. */
	readonly stop: () => void;
}

export async function buildOperations(
	context: Context,
	parts: OperationParts,
	incidents: () => readonly Incident[],
): Promise<Operations> {
	const { options, services, stack, state, values, queries, enqueue } = context;
	const { clock, log, workers } = services;
	const members = new Members(state, clock, values, queries);
	const { history, loaded } = buildHistory(context, members);
	const profile = await ownProfile(options, state, workers.slots, clock.wallMs());
	const isDrained = watchDrain(state);
	const poll = (): void => {
		members.noteConnections();
		values.publish(PROFILE, '', profile());
		if (isDrained(clock.now())) parts.stop();
		else cancelPoll = clock.after(limits.operationsPollMs, poll);
	};
	let cancelPoll = clock.after(0, poll);
	stack.defer(() => cancelPoll());
	return {
		...buildClaims(context, parts, members, history),
		nodes: () => members.report(),
		nodesWithClocks: () => members.reportWithClocks(),
		history: (filter) => history.report(filter),
		historyLoaded: loaded,
		plan: (request) => plan(situation(context, members, history, incidents()), request),
		maintenance: (node, minutes) => maintenance(situation(context, members, history, incidents()), node, minutes),
		drain: () => {
			if (!state.slots.draining) {
				log.info({ proofs: state.slots.busy.size }, 'draining');
				enqueue({ type: 'drain' });
			}
			return state.slots.busy.size;
		},
	};
}

function buildClaims(
	context: Context,
	{ requests }: OperationParts,
	members: Members,
	history: History,
): Pick<Operations, 'claims' | 'claimsInDetail'> {
	const { services, stack, state, hub, alarms, queries, operator, enqueue } = context;
	const { clock } = services;
	const { self } = state.config;
	const attempts = new AttemptLog(self, clock, (work) => state.jobs.has(work as WorkId));
	const removed = new Map<string, true>();
	stack.defer(hub.subscribe((event) => attempts.onEvent(event)));
	queries.handle(ATTEMPTS, (maxAgeMs) => attempts.report(maxAgeMs));
	operator.handle(RESET_CLAIMS, (works) => {
		attempts.clearErrors(works);
		enqueue({ type: 'claims-reset', works: works.map(workIdOf) });
	});
	operator.handle(REMOVE_CLAIMS, (works) => {
		for (const { item, announcers } of works.flatMap((work) => state.partitions.get(workIdOf(work)) ?? [])) {
			if (item.kind === 'request') requests.remove(item.id);
			if (item.kind !== 'dry') continue;
			setBounded(removed, item.key, true, limits.attemptsKept);
			if (announcers.has(self)) enqueue({ type: 'dry-run-cancel', key: item.key });
		}
	});
	const claims = (all = false): ClaimsReport => {
		const shows: ItemFilter = (item, epochsLeft) => all || (shownItems(item, epochsLeft) && !removed.has(item.key));
		const core = view(state, clock.now(), shows);
		const report = claimsReport({ ...core, alarms: [...alarms.list(), ...core.alarms] }, namesIn(core)(self));
		const settled = (row: ClaimRow): ClaimRow => {
			// Before the close, a submitter's own view also reflects a deep reorg.
			if (row.epochsLeft > 0 && selfHasRole(state, 'submitter', actorIdOfAddress(row.miner))) return row;
			return withOutcome(row, history.get(rowKey({ ...row, close: core.epoch + row.epochsLeft })));
		};
		return {
			...report,
			claims: report.claims.filter(({ phase }) => all || phase !== 'cancelled').map(settled),
			next: nextDeadline({ ...core, summaries: context.health.summaries() }),
		};
	};
	const claimsInDetail = async (all: boolean): Promise<ClaimsReport> => {
		const report = claims(all);
		if (report.claims.length === 0) return report;
		const details = await collectAttempts(
			{ queries, clock },
			members.list(),
			all ? limits.historyMs : limits.attemptsShownMs,
		);
		return {
			...report,
			claims: report.claims.map((row) => ({ ...row, detail: details.get(row.work) ?? detailOf([]) })),
		};
	};
	return { claims, claimsInDetail };
}

function situation(
	{ services: { clock }, state, keeper, health, modes }: Context,
	members: Members,
	history: History,
	incidents: readonly Incident[],
): Situation {
	const made = Map.groupBy(storedResults(state), ({ item }) => `${item.kind}/${item.miner}/${item.close}`);
	const gathers = history.report({ limit: limits.historyPage }).rows.flatMap((row) => gatherMs(row) ?? []);
	return {
		epoch: currentEpoch(state.clock, clock.now()),
		epochMs: longEpochMs(state.clock),
		wallMs: clock.wallMs(),
		members: members.list(),
		incidents,
		miners: keeper.current.roster.miners.map(({ miner }) => miner),
		shadowed: keeper.current.roster.miners.flatMap((entry) => (modes.of(entry).mode === 'shadow' ? entry.miner : [])),
		summaries: health.summaries(),
		gatherMs: percentile(gathers, 50),
		proofsMade: (miner, close) => new Set(made.get(`post/${miner}/${close}`)?.map(({ item }) => item.partition)).size,
	};
}
