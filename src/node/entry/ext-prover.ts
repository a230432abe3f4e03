/** What the commands need that Damocles runs as its child processes. */

export type { WindowBatch } from '../../compat/partitions.ts';
export { retryUntilLate, type Stage, serveExtProver } from '../programs/damocles/adapter/ext-prover.ts';
export { bytes32, winningType } from '../programs/damocles/adapter/task.ts';
