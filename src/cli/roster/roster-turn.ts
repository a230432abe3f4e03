/** The commands that change one home's roster or invitations take turns, so that each builds on the one before. */
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { lockHolder, openHome, takeLock } from '../../node/entry/home.ts';

/** Enough for a command for each member of the largest mesh. */
const WAIT_MS = 300_000;
const POLL_MS = 100;

/** Rejects `home-in-use` if the turn does not come. */
export async function withRosterLock<T>(root: string, work: () => Promise<T>): Promise<T> {
	const path = join((await openHome(root)).paths.root, 'roster.lock');
	const endMs = performance.now() + WAIT_MS;
	const mayWait = (): boolean => performance.now() < endMs;
	for (;;) {
		while (mayWait() && (await lockHolder(path))) await setTimeout(POLL_MS);
		const lock = await takeLock(path, ({ pid }) => busy(pid)).catch((error: unknown) => {
			if (!isPosterError(error, 'home-in-use') || !mayWait()) throw error;
		});
		if (lock === undefined) continue;
		try {
			return await work();
		} finally {
			await lock.release();
		}
	}
}

function busy(pid: number): PosterError {
	return new PosterError('home-in-use', `process ${pid} is still changing the roster`, {
		advice: 'Nothing was changed. Wait for that command or end it, then repeat this one.',
	});
}
