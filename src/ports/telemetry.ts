import type { Clock } from './clock.ts';
import type { Log } from './log.ts';
import type { Metrics } from './metrics.ts';

/** The ports with which a component times and reports its work. */
export interface Telemetry {
	readonly clock: Clock;
	readonly log: Log;
	readonly metrics: Metrics;
}
