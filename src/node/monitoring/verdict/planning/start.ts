/** Serves `plan` and `maintenance`. */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/address.ts';
import type { StoredResult } from '../../../../core/api.ts';
import { percentile } from '../../../../core/slots/index.ts';
import { limits } from '../../../../domain/limits.ts';
import { minerIds } from '../../../../domain/roster.ts';
import { queryAmount, queryMiner, readQuery } from '../../../base/control/body.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { MinerModes } from '../../../proving/modes/miner-modes.ts';
import type { Alerts } from '../../notifications/alerts.ts';
import type { History } from '../../observations/history/history.ts';
import { gatherMs } from '../../observations/history/row.ts';
import type { MemberDirectory } from '../../observations/members/members.ts';
import { EVIDENCE } from '../../observations/rehearsal/evidence.ts';
import type { Health } from '../../observations/sectors/api.ts';
import type { Situation } from '../path/situation.ts';
import { maintenance } from './maintenance.ts';
import { plan } from './plan.ts';

/** What the reports know about the mesh and its miners. All of it is in memory. */
export interface Monitors {
	readonly members: MemberDirectory;
	readonly health: Pick<Health, 'summaries'>;
	readonly history: History;
	readonly alerts: Pick<Alerts, 'report' | 'follow' | 'isCalm'>;
	readonly modes: MinerModes;
}

const addBytes = queryAmount.max(limits.planAddBytes);
const PlanQuery = z.strictObject({ lose: z.string(), addBytes, miner: queryMiner }).partial();
const MaintenanceQuery = z.strictObject({ node: z.string(), minutes: queryAmount.positive() });

export function startPlanning(
	base: Needs<'clock' | 'roster' | 'core' | 'values' | 'control'>,
	monitors: Monitors & { readonly verdicts: { decide(): readonly object[] } },
): void {
	const { routes } = base.control;
	const situation = situations(base, monitors);
	routes.get('/plan', (context) =>
		context.json({ ...plan(situation(), readQuery(context, PlanQuery)), verdicts: monitors.verdicts.decide() }),
	);
	routes.get('/maintenance', (context) => {
		const { node, minutes } = readQuery(context, MaintenanceQuery);
		return context.json({ ...maintenance(situation(), node, minutes), verdicts: monitors.verdicts.decide() });
	});
}

/** Returns a function that takes a snapshot. It reads the history rarely, and the stored proofs only for a plan. */
export function situations(
	{ clock, roster, core, values }: Needs<'clock' | 'roster' | 'core' | 'values'>,
	{ members, health, history, alerts, modes }: Monitors,
): () => Situation {
	let gather = { ms: 0, untilMs: -Infinity };
	return () => {
		if (clock.now() >= gather.untilMs) {
			const times = history.report({ limit: limits.historyPage }).rows.flatMap((row) => gatherMs(row) ?? []);
			gather = { ms: percentile(times, 50), untilMs: clock.now() + limits.planGatherMs };
		}
		const modeOf = new Map(roster().miners.map((entry) => [entry.miner, modes.of(entry).mode]));
		let made: Map<string, StoredResult[]> | undefined;
		const evidence = new Map(
			values.list(EVIDENCE).map(({ author, subject, value }) => [`${author}/${subject}`, value]),
		);
		return {
			epoch: core.epoch(),
			epochMs: core.longEpochMs(),
			wallMs: clock.wallMs(),
			members: members.list(),
			incidents: alerts.report().incidents,
			miners: minerIds(roster()),
			modeOf: (miner) => modeOf.get(miner) ?? 'active',
			summaries: health.summaries(),
			gatherMs: gather.ms,
			proofsMade: (miner, close) => {
				made ??= Map.groupBy(core.storedResults(), ({ item }) => `${item.kind}/${item.miner}/${item.close}`);
				return new Set(made.get(`post/${miner}/${close}`)?.map(({ item }) => item.partition)).size;
			},
			outcomes: (member, miner) => evidence.get(`${member}/${minerAddress(miner)}`)?.outcomes ?? [],
		};
	};
}
