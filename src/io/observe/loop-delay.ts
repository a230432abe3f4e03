/** Monitors event loop delay. Late renewals and pings make peers suspect this node, which can cost it a lease. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { Clock } from '../../ports/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { Metrics } from '../../ports/metrics.ts';

/** Each sample wakes an idle node. A block is understated by at most this interval. */
export const LOOP_RESOLUTION_MS = 25;
/** Interval between reports of event loop delay. */
const LOOP_REPORT_MS = 10_000;
/** Blocking the event loop for longer than this delays pings and lease renewals. */
export const LOOP_BLOCK_MS = 100;
/** An overload often has pauses, so it ends only after this many reports without a block: five minutes. */
const CALM_REPORTS = 30;
const NS_PER_MS = 1e6;

export interface LoopDelay {
	readonly p50Ms: number;
	readonly p99Ms: number;
	readonly maxMs: number;
}

export interface LoopMonitor {
	/** Delays since the last report. */
	current(): LoopDelay;
	stop(): void;
}

/** Updates the metrics every `LOOP_REPORT_MS`, and logs when an overload begins and when it ends. */
export function monitorLoop(clock: Clock, metrics: Metrics, log: Log): LoopMonitor {
	const histogram = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
	histogram.enable();
	const current = (): LoopDelay => ({
		p50Ms: delay(histogram.percentile(50)),
		p99Ms: delay(histogram.percentile(99)),
		maxMs: delay(histogram.max),
	});
	/** The calm reports that it still takes to end the overload. Zero if there is none. */
	let reportsToEnd = 0;
	const report = (): void => {
		const delays = current();
		histogram.reset();
		metrics.gauge('poster_loop_delay_p99_seconds', delays.p99Ms / 1000);
		metrics.gauge('poster_loop_delay_max_seconds', delays.maxMs / 1000);
		if (delays.maxMs > LOOP_BLOCK_MS) {
			if (reportsToEnd === 0) log.warn(delays, 'the event loop was blocked; the machine may be overloaded');
			reportsToEnd = CALM_REPORTS;
		} else if (reportsToEnd > 0) {
			reportsToEnd -= 1;
			if (reportsToEnd === 0) log.info(delays, 'resolved: the event loop is no longer blocked');
		}
		cancel = clock.after(LOOP_REPORT_MS, report);
	};
	let cancel = clock.after(LOOP_REPORT_MS, report);
	return {
		current,
		stop: () => {
			cancel();
			histogram.disable();
		},
	};
}

/** The histogram records sampling intervals, so the delay is the part above the resolution. */
function delay(nanoseconds: number): number {
	if (!Number.isFinite(nanoseconds)) return 0;
	return Math.max(0, Math.round((nanoseconds / NS_PER_MS - LOOP_RESOLUTION_MS) * 100) / 100);
}
