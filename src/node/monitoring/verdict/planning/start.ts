/** Serves `plan` and `maintenance`. */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { queryAmount, queryMiner, readQuery } from '../../../base/control/body.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { Judgment } from '../judge.ts';
import type { Situations } from '../situations.ts';
import { maintenance } from './maintenance.ts';
import { plan } from './plan.ts';

const addBytes = queryAmount.max(limits.planAddBytes);
const PlanQuery = z.strictObject({ lose: z.string(), addBytes, miner: queryMiner }).partial();
const MaintenanceQuery = z.strictObject({ node: z.string(), minutes: queryAmount.positive() });

export function startPlanning(
	{ control: { routes } }: Needs<'control'>,
	situation: Situations,
	latest: () => Judgment,
): void {
	routes.get('/plan', (context) => {
		const { incidents, verdicts } = latest();
		return context.json({ ...plan(situation(incidents), readQuery(context, PlanQuery)), verdicts });
	});
	routes.get('/maintenance', (context) => {
		const { incidents, verdicts } = latest();
		const { node, minutes } = readQuery(context, MaintenanceQuery);
		return context.json({ ...maintenance(situation(incidents), node, minutes), verdicts });
	});
}
