/**
 * Preloaded into the rehearsal's nodes. It measures the main thread's CPU time between two turns of the event loop.
 * Unlike the loop's delay, that leaves out the wait for a core.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage, ServerResponse } from 'node:http';

/** Each response to `/metrics` has the longest turn since the previous one. The first one starts the measurement. */
export const TURN_HEADER = 'longest-turn-cpu-ms';
export const TURN_METER_OPTION = `--import=${import.meta.url}`;
/** A reading can include this much of earlier turns. */
const SAMPLE_MS = 10;

let lastMs: number | undefined;
let longestMs = 0;

function sample(): void {
	const { user, system } = process.threadCpuUsage();
	const nowMs = (user + system) / 1000;
	longestMs = Math.max(longestMs, nowMs - (lastMs ?? nowMs));
	lastMs = nowMs;
}

subscribe('http.server.request.start', (message) => {
	const { request, response } = message as { request: IncomingMessage; response: ServerResponse };
	if (!request.url?.startsWith('/metrics')) return;
	if (lastMs === undefined) setInterval(sample, SAMPLE_MS).unref();
	sample();
	response.setHeader(TURN_HEADER, Math.round(longestMs));
	longestMs = 0;
});
