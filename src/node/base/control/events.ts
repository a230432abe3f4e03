/** `GET /events` sends server-sent events. A client that falls behind is disconnected, which bounds memory. */
import { stream } from 'hono/streaming';
import type { Clock } from '../../../ports/clock.ts';
import type { EventHub } from '../runtime/event-hub.ts';
import { type ControlServer, errorBody } from './server.ts';

/** Maximum open `/events` streams. Each has its own buffer. */
export const CONTROL_STREAMS = 32;
/** Interval between keep-alive comments on `/events`. Node's `fetch` ends a response that is idle for 300 s. */
const CONTROL_KEEP_ALIVE_MS = 15_000;
/** Events buffered for a slow `/events` client before it is disconnected. */
export const CONTROL_QUEUED_EVENTS = 1024;

/** `onListening` is called with each keep-alive, so that the node knows that it has a listener. */
export function eventRoute(
	{ routes, closing }: ControlServer,
	{ hub, clock }: { readonly hub: Pick<EventHub, 'subscribe'>; readonly clock: Clock },
	onListening?: () => void,
): void {
	const open = new Set<() => void>();
	closing.addEventListener('abort', () => {
		for (const end of open) end();
	});
	routes.get('/events', (context) => {
		// Nobody would read or cancel the body of a HEAD request.
		if (context.req.method === 'HEAD') return context.body(null, 200, { 'content-type': 'text/event-stream' });
		if (open.size >= CONTROL_STREAMS) {
			return context.json(errorBody('control-busy', `too many open event streams (${open.size})`), 503);
		}
		context.header('content-type', 'text/event-stream');
		context.header('cache-control', 'no-store');
		return stream(context, async (output) => {
			const { promise: ended, resolve: end } = Promise.withResolvers<void>();
			let queued = 0;
			const send = (text: string): void => {
				if (++queued > CONTROL_QUEUED_EVENTS) end();
				else void output.write(text).then(() => queued--);
			};
			open.add(end);
			output.onAbort(end);
			const unsubscribe = hub.subscribe((event) => send(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`));
			const keepAlive = (): void => {
				send(': keep-alive\n\n');
				onListening?.();
				cancel = clock.after(CONTROL_KEEP_ALIVE_MS, keepAlive);
			};
			let cancel = clock.after(CONTROL_KEEP_ALIVE_MS, keepAlive);
			// Flush the headers so that the client knows that it is subscribed.
			send(': open\n\n');
			await ended;
			cancel();
			unsubscribe();
			open.delete(end);
		});
	});
}
