/** Fetches parameters and repairs sector caches, in the command's own process. */

export { type RepairRow, repairPlanned } from '../operations/repair/outcome.ts';
export type { RepairPlan, Suspects } from '../operations/repair/plan.ts';
export {
	fetchParameters,
	type ParamsFinding,
	type ParamsOptions,
	type ParamsStep,
	verifyParameters,
} from '../proving/params/params.ts';
