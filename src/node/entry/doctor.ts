/** Runs the checks of `doctor` without a running node. */

export { type OpenedWorkers, openWorkers } from '../compose/open-workers.ts';
export { listChecks } from '../monitoring/observations/rehearsal/checks.ts';
export type { LocalParts } from '../monitoring/observations/rehearsal/parts.ts';
export { type CheckReport, runChecks } from '../monitoring/observations/rehearsal/run-checks.ts';
export { ChainChecks } from '../operations/doctor/chain.ts';
export { checkSettings } from '../operations/doctor/checks.ts';
