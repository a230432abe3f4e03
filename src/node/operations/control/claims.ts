/**
 * Serves `claims`, which lists each open partition with its prover and its phase. The rows come from the core's view
 * (views.ts). On request, other members add why a partition waits (waits.ts) and their attempts at it (attempts.ts).
 *
 * This file also applies the operator's `claims reset` and `claims remove` on this node.
 */
import { z } from 'zod';
import { actorIdOfAddress } from '../../../codec/chain/address.ts';
import type { ItemFilter } from '../../../core/api.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { type WorkId, workIdOf } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { queryFlag, serve, withQuery } from '../../base/control/routes.ts';
import type { Needs } from '../../base/node-base.ts';
import { nodeView } from '../../base/runtime/alarms.ts';
import { rowKey } from '../../monitoring/observations/history/row.ts';
import { modeRows } from '../../monitoring/standby/explain.ts';
import type { Monitors } from '../../monitoring/start.ts';
import { nextDeadline } from '../../monitoring/verdict/planning/windows.ts';
import { ATTEMPTS, AttemptLog, collectAttempts, detailOf } from '../claims/attempts.ts';
import { REMOVE_CLAIMS, RESET_CLAIMS } from '../claims/commands.ts';
import type { ClaimRow, ClaimsReport } from './api.ts';
import { claimsReport, shownItems, withOutcome } from './views.ts';
import { explainWaits, reportWaits, WAITS } from './waits.ts';

/** `claims --detail` without `--all` fetches attempts up to this age, which exceeds the life of any listed job. */
const ATTEMPTS_SHOWN_MS = 3 * 3_600_000;

const ClaimsQuery = z.object({ all: queryFlag, detail: queryFlag, waits: queryFlag });

type ClaimsParts = Needs<
	| 'clock'
	| 'core'
	| 'enqueue'
	| 'hub'
	| 'alarms'
	| 'tasks'
	| 'queries'
	| 'operator'
	| 'control'
	| 'stack'
	| 'values'
	| 'roster'
>;

/** Returns the function that builds the report. With `all`, it includes every partition that the core still holds. */
export function startClaims(
	node: ClaimsParts,
	{ members, health, history, modes }: Pick<Monitors, 'members' | 'health' | 'history' | 'modes'>,
	requests: { remove(work: WorkId): boolean },
): (all: boolean) => ClaimsReport {
	const { clock, core, enqueue, queries, operator } = node;
	const { self } = core;
	const attempts = new AttemptLog(self, clock, (work) => core.load().jobs.includes(work as WorkId));
	// The dry runs that the operator has removed. The core may still hold them, so the report hides them.
	const removedDryRuns = new Map<string, true>();
	node.stack.defer(node.hub.subscribe(node.tasks.guard('claims/events', (event) => attempts.onEvent(event))));
	queries.handle(ATTEMPTS, (maxAgeMs) => attempts.report(maxAgeMs));

	operator.handle(RESET_CLAIMS, (works) => {
		attempts.clearErrors(works);
		enqueue({ type: 'claims-reset', works: works.map(workIdOf) });
	});
	operator.handle(REMOVE_CLAIMS, (works) => {
		for (const { item, announcers } of works.flatMap((work) => core.partition(workIdOf(work)) ?? [])) {
			if (item.kind === 'request') requests.remove(item.id);
			if (item.kind !== 'dry') continue;
			setBounded(removedDryRuns, item.key, true, limits.attemptsKept);
			if (announcers.has(self)) enqueue({ type: 'dry-run-cancel', key: item.key });
		}
	});

	const claims = (all: boolean): ClaimsReport => {
		const isShown: ItemFilter = (item, epochsLeft) =>
			all || (shownItems(item, epochsLeft) && !removedDryRuns.has(item.key));
		const view = nodeView(core, node.alarms, isShown);
		const report = claimsReport(view, core.nameOf(self));
		const withKnownOutcome = (row: ClaimRow): ClaimRow => {
			// The outcome usually comes from the history. But until the close, a submitter's own view is better, because it
			// also shows that a deep reorg has removed a landed proof.
			if (row.epochsLeft > 0 && core.hasRole('submitter', actorIdOfAddress(row.miner))) return row;
			return withOutcome(row, history.get(rowKey({ ...row, close: view.epoch + row.epochsLeft })));
		};
		return {
			...report,
			claims: report.claims.filter(({ phase }) => all || phase !== 'cancelled').map(withKnownOutcome),
			modes: modeRows({ ...node, members, health, modes }),
			next: nextDeadline({ ...view, summaries: health.summaries() }),
		};
	};
	queries.handle(WAITS, () => reportWaits(claims(false).claims));
	claimsRoutes(node, members, claims);
	return claims;
}

export function claimsRoutes(node: ClaimsParts, members: Monitors['members'], claims: (all: boolean) => ClaimsReport) {
	return serve(node.control, {
		'GET /claims': withQuery(ClaimsQuery, async ({ all, detail, waits }): Promise<ClaimsReport> => {
			const local = claims(all);
			const report = waits ? { ...local, claims: await explainWaits(node, members.list(), local.claims) } : local;
			if (!detail || report.claims.length === 0) return report;
			const details = await collectAttempts(node, members.list(), all ? limits.historyMs : ATTEMPTS_SHOWN_MS);
			const rows = report.claims.map((row) => ({ ...row, detail: details.get(row.work) ?? detailOf([]) }));
			return { ...report, claims: rows };
		}),
	});
}
