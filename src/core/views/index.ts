/** Read-only reports on the state. */

export { type Outcome, outcomeOf } from './outcomes.ts';
export { liveHeldUntil, storedResults, view } from './view.ts';
