/** Keeps a response of the node up to date. */
import { useEffect, useState } from 'preact/hooks';
import type { DashboardApi } from '../api.ts';

const TIMEOUT_MS = 8_000;
const RETRY_MS = 2_000;

export interface Polled<T> {
	readonly state: 'loading' | 'live' | 'disconnected' | 'refused';
	/** The last good response. It is dropped when the node refuses the token. */
	readonly data?: T | undefined;
}

export function usePoll<Path extends keyof DashboardApi>(path: Path, intervalMs: number): Polled<DashboardApi[Path]> {
	const [polled, setPolled] = useState<Polled<DashboardApi[Path]>>({ state: 'loading' });
	useEffect(() => {
		let isActive = true;
		setPolled({ state: 'loading' });
		const poll = async (): Promise<void> => {
			while (isActive) {
				const next = await request(path);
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

async function request<Path extends keyof DashboardApi>(path: Path): Promise<Polled<DashboardApi[Path]>> {
	try {
		const headers = { authorization: `Bearer ${location.hash.slice(1)}` };
		const response = await fetch(path, { headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
		if (response.ok) return { state: 'live', data: await response.json() };
		const isRefused = response.status === 400 || response.status === 401;
		return isRefused ? { state: 'refused', data: undefined } : { state: 'disconnected' };
	} catch {
		return { state: 'disconnected' };
	}
}
