/**
 * Preloaded into the rehearsal's nodes. It measures the main thread's CPU time between two turns of the event loop.
 * Unlike the loop's delay, that leaves out the wait for a core.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { IncomingMessage, ServerResponse } from 'node:http';

/** Each response to `/metrics` has the longest turn since the previous one. The first one starts the measurement. */
export const TURN_HEADER = 'longest-turn-cpu-ms';
const PRELOAD = `import { meterTurns } from '${import.meta.url}'; meterTurns();`;
export const TURN_METER_OPTION = `--import=data:text/javascript,${encodeURIComponent(PRELOAD)}`;
/** A reading can include this much of earlier turns. */
const SAMPLE_MS = 10;
const REQUESTS = 'http.server.request.start';

export function meterTurns(): Disposable {
	let lastMs: number | undefined;
	let longestMs = 0;
	let timer: NodeJS.Timeout | undefined;
	const sample = (): void => {
		const { user, system } = process.threadCpuUsage();
		const nowMs = (user + system) / 1000;
		longestMs = Math.max(longestMs, nowMs - (lastMs ?? nowMs));
		lastMs = nowMs;
	};
	const onRequest = (message: unknown): void => {
		const { request, response } = message as { request: IncomingMessage; response: ServerResponse };
		if (!request.url?.startsWith('/metrics')) return;
		timer ??= setInterval(sample, SAMPLE_MS).unref();
		sample();
		response.setHeader(TURN_HEADER, Math.round(longestMs));
		longestMs = 0;
	};
	subscribe(REQUESTS, onRequest);
	return {
		[Symbol.dispose]() {
			unsubscribe(REQUESTS, onRequest);
			clearInterval(timer);
		},
	};
}
