/** `GET /events` sends server-sent events. A client that falls behind is disconnected, which bounds memory. */
import { stream } from 'hono/streaming';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { EventHub } from '../runtime/event-hub.ts';
import { type ControlServer, errorBody } from './server.ts';

export function eventRoute(
	{ routes, closing }: ControlServer,
	{ hub, clock }: { readonly hub: Pick<EventHub, 'subscribe'>; readonly clock: Clock },
): void {
	const open = new Set<() => void>();
	closing.addEventListener('abort', () => {
		for (const end of open) end();
	});
	routes.get('/events', (context) => {
		// Nobody would read or cancel the body of a HEAD request.
		if (context.req.method === 'HEAD') return context.body(null, 200, { 'content-type': 'text/event-stream' });
		if (open.size >= limits.controlStreams) {
			return context.json(errorBody('control-busy', `too many open event streams (${open.size})`), 503);
		}
		context.header('content-type', 'text/event-stream');
		context.header('cache-control', 'no-store');
		return stream(context, async (output) => {
			const { promise: ended, resolve: end } = Promise.withResolvers<void>();
			let queued = 0;
			const send = (text: string): void => {
				if (++queued > limits.controlQueuedEvents) end();
				else void output.write(text).then(() => queued--);
			};
			open.add(end);
			output.onAbort(end);
			const unsubscribe = hub.subscribe((event) => send(`event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`));
			const keepAlive = (): void => {
				send(': keep-alive\n\n');
				cancel = clock.after(limits.controlKeepAliveMs, keepAlive);
			};
			let cancel = clock.after(limits.controlKeepAliveMs, keepAlive);
			// Flush the headers so that the client knows that it is subscribed.
			send(': open\n\n');
			await ended;
			cancel();
			unsubscribe();
			open.delete(end);
		});
	});
}
