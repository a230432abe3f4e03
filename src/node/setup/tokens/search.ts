/**
 * Runs `findTokens` for a running node, in another process. So a repo on a hung mount cannot block the node, and the
 * node never sees the daemon's admin token.
 */
import { execFile } from 'node:child_process';
import { extname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Needs } from '../../base/node-base.ts';
import { withTimeout } from '../../base/runtime/with-timeout.ts';
import type { FoundToken } from './local-tokens.ts';

const MAIN = join(import.meta.dirname, `search-main${extname(import.meta.filename)}`);
/** The query that asks for a key must still have time to choose one. */
const SEARCH_MS = 20_000;

/** Returns tokens that may sign at these full nodes, or none if the search fails. */
export async function searchMachine(
	{ clock, tasks, log }: Needs<'clock' | 'tasks' | 'log'>,
	labels: readonly string[],
): Promise<readonly FoundToken[]> {
	const search = (signal: AbortSignal) =>
		promisify(execFile)(process.execPath, [MAIN, ...labels], { signal, killSignal: 'SIGKILL' });
	try {
		const { stdout } = await withTimeout(clock, { signal: tasks.signal, timeoutMs: SEARCH_MS }, search, 'file-io');
		return JSON.parse(stdout) as FoundToken[];
	} catch {
		// The error is not logged, because it can contain the tokens.
		log.warn({ fullNodes: labels }, 'the search for a token on this machine failed or took too long');
		return [];
	}
}
