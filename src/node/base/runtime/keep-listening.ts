/** A monitoring listener that cannot bind its address must not keep the node from proving. */
import type { Tasks } from './tasks.ts';

/** Interval at which the metrics listener and the dashboard try again to bind their addresses. */
const LISTEN_RETRY_MS = 5_000;

/** Tries now, and then as a task until it succeeds. The returned function gives the listener once it is open. */
export async function keepListening<T extends AsyncDisposable>(
	{ tasks, stack }: { readonly tasks: Tasks; readonly stack: AsyncDisposableStack },
	name: string,
	open: () => Promise<T>,
): Promise<() => T | undefined> {
	let listener: T | undefined;
	const attempt = async (signal: AbortSignal): Promise<void> => {
		listener ??= await open();
		if (signal.aborted) await listener[Symbol.asyncDispose]();
	};
	stack.defer(() => listener?.[Symbol.asyncDispose]());
	await tasks.run(name, attempt);
	if (listener === undefined) tasks.every(name, LISTEN_RETRY_MS, attempt);
	return () => listener;
}
