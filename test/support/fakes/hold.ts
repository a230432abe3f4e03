/** Lets a test decide when a proof ends. */
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 200;

/** Reports progress meanwhile, because the node cancels a silent proof as hung. */
export async function holdWhileExists(file: string, reportProgress: () => void, signal?: AbortSignal): Promise<void> {
	while (existsSync(file)) {
		reportProgress();
		await sleep(POLL_MS, undefined, { signal });
	}
}
