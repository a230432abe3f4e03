/**
 * Node keeps a signal of `AbortSignal.any` alive for as long as it has a listener. Simulated nodes end without removing
 * theirs, so a process would keep every world that it has played, and spend its time on garbage collection.
 */
import { getEventListeners } from 'node:events';

const any = AbortSignal.any;
const signals: WeakRef<AbortSignal>[] = [];
let worlds = 0;

/** Call this when a world begins, and the returned function when it ends. The last world to end frees the signals. */
export function trackSignals(): () => void {
	worlds++;
	AbortSignal.any = (sources) => {
		const signal = any(sources);
		signals.push(new WeakRef(signal));
		return signal;
	};
	return () => {
		worlds--;
		if (worlds > 0) return;
		AbortSignal.any = any;
		for (const signal of signals.splice(0).flatMap((reference) => reference.deref() ?? [])) {
			for (const listener of getEventListeners(signal, 'abort')) signal.removeEventListener('abort', listener);
		}
	};
}
