/** Serves the verdicts, `plan` and `maintenance`. */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { type Added, queryAmount, queryMiner, serve, withQuery } from '../../../base/control/routes.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { Judgment } from '../judge.ts';
import type { Situations } from '../situations.ts';
import { type MaintenanceReport, maintenance } from './maintenance.ts';
import { type PlanReport, plan } from './plan.ts';

const addBytes = queryAmount.max(limits.planAddBytes);
const PlanQuery = z.strictObject({ lose: z.string(), addBytes, miner: queryMiner }).partial();
const MaintenanceQuery = z.strictObject({ node: z.string(), minutes: queryAmount.positive() });

type Verdicts = Partial<Pick<Judgment, 'verdicts'>>;
/** Releases before 0.4 omit the verdicts and the added keys. */
export type PlanAnswer = Added<PlanReport, 'attached'> & Verdicts;
export type MaintenanceAnswer = Added<MaintenanceReport, 'attached' | 'awaitingRecovery'> & Verdicts;

export function startPlanning(
	{ clock, control }: Needs<'clock' | 'control'>,
	situation: Situations,
	latest: () => Judgment,
	shownVerdicts: () => Judgment['verdicts'],
) {
	return serve(control, {
		'GET /plan': withQuery(PlanQuery, (request): PlanAnswer => {
			const { incidents, verdicts } = latest();
			return { ...plan(situation(incidents), request), verdicts };
		}),
		'GET /maintenance': withQuery(MaintenanceQuery, async ({ node, minutes }): Promise<MaintenanceAnswer> => {
			const { incidents, verdicts } = latest();
			return { ...(await maintenance(clock, situation(incidents), node, minutes)), verdicts };
		}),
		'GET /verdicts': () => ({ verdicts: shownVerdicts() }),
	});
}
