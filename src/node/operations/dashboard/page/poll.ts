/** Keeps a response of the node up to date. */
import { useEffect, useState } from 'preact/hooks';

const TIMEOUT_MS = 8_000;
const RETRY_MS = 2_000;

export interface Polled<T> {
	readonly state: 'loading' | 'live' | 'disconnected' | 'refused';
	/** The last good response. */
	readonly data?: T;
}

export function usePoll<T>(path: string, intervalMs: number): Polled<T> {
	const [polled, setPolled] = useState<Polled<T>>({ state: 'loading' });
	useEffect(() => {
		let isActive = true;
		const poll = async (): Promise<void> => {
			while (isActive) {
				const next = await request<T>(path);
				if (isActive) setPolled((last) => ({ ...last, ...next }));
				await new Promise((resolve) => setTimeout(resolve, next.state === 'live' ? intervalMs : RETRY_MS));
			}
		};
		void poll();
		return () => {
			isActive = false;
		};
	}, [path, intervalMs]);
	return polled;
}

async function request<T>(path: string): Promise<Polled<T>> {
	try {
		const headers = { authorization: `Bearer ${location.hash.slice(1)}` };
		const response = await fetch(path, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
		if (response.ok) return { state: 'live', data: (await response.json()) as T };
		return { state: response.status === 400 || response.status === 401 ? 'refused' : 'disconnected' };
	} catch {
		return { state: 'disconnected' };
	}
}
