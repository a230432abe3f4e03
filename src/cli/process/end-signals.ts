/**
 * Shutdown requests for long-running commands: SIGINT, SIGTERM, or a closed IPC channel to the parent. The kernel
 * closes the channel even if the parent is killed, so no child is orphaned.
 */
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

/** The parent's message that lets this process outlive it. */
export interface Release {
	readonly lifetimeMs: number;
}

/** Calls `run` with a signal that aborts on shutdown. Rejecting with the abort reason counts as success. */
export async function untilShutdown(run: (signal: AbortSignal) => Promise<void>): Promise<void> {
	const ending = new AbortController();
	onEnd(() => ending.abort());
	try {
		await run(ending.signal);
	} catch (error) {
		if (!ending.signal.aborted || error !== ending.signal.reason) throw error;
	}
}

/** Aborts at the first SIGINT or SIGTERM after `first` has aborted. */
export function secondSignal(first: AbortSignal): AbortSignal {
	const second = new AbortController();
	first.addEventListener('abort', () => {
		for (const signal of SIGNALS) process.once(signal, () => second.abort());
	});
	return second.signal;
}

/** Calls `end` on a shutdown request, or immediately if the IPC channel is already closed. */
export function onEnd(end: () => void): void {
	for (const signal of SIGNALS) process.once(signal, end);
	process.once('disconnect', end);
	process.once('message', (message) => {
		// Process managers send messages of their own.
		const { lifetimeMs } = Object(message) as Partial<Release>;
		if (lifetimeMs === undefined) return;
		process.off('disconnect', end);
		setTimeout(end, lifetimeMs).unref();
	});
	// Otherwise the listeners would keep this process alive as long as its parent.
	process.channel?.unref();
	if (process.send !== undefined && !process.connected) end();
}
