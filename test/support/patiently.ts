/** Retries a time-limited scenario with ten times the limit, so that slow machines can complete it. */
import assert from 'node:assert/strict';

/** Increases the limit until the attempt returns true, meaning that it reached the state under test. */
export async function patiently(what: string, run: (ms: number) => Promise<boolean>): Promise<void> {
	for (const ms of [100, 1_000, 10_000]) if (await run(ms)) return;
	assert.fail(`not even in 10 s: ${what}`);
}
