/** Fetches parameters and repairs sector caches, in the command's own process. */

export { type RepairRow, repairPlanned } from '../operations/repair/outcome.ts';
export type { RepairPlan, Suspects } from '../operations/repair/plan.ts';
export * from '../proving/params/params.ts';
