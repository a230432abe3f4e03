/**
 * The contract between the core and its runner, which is the node's loop or the simulator. Events go in and effects
 * come out, all as immutable plain data. The core reads no clock, uses no randomness and does no I/O, so the same
 * events always give the same output.
 *
 * The entry points are in poster.ts. The first event after `createState` must be a `tick`, which persists the new
 * incarnation and publishes this node's first record.
 *
 * The runner calls `step` for each event. It writes `persist` in one synced batch, which may combine several steps, and
 * only then executes `after` in order. An effect that names an answer gets exactly one, even if it fails.
 *
 * Only `step` may change the state. Other code reads it through `CoreReader` (reader.ts).
 */

import type { Write } from '../domain/write.ts';
import type { Effect } from './api/effects.ts';

export type * from './api/chain.ts';
export type * from './api/config.ts';
export type * from './api/decisions.ts';
export type * from './api/effects.ts';
export type * from './api/events.ts';
export type * from './api/views.ts';

export interface Step {
	readonly persist: readonly Write[];
	readonly after: readonly Effect[];
}
