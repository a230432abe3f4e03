import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sources } from './sources.ts';

const COMPARES = /[<>]=?\s*(state\.)?now\b|(state\.)?\bnow\s*[-<>]/;

/** The number of lines that may use the time directly, because they do not wait for it. */
const ALLOWED: Readonly<Record<string, number>> = {
	// The clock, the timers, and the scheduling of the rules.
	'core/runtime/epoch-clock.ts': 3,
	'core/runtime/timers.ts': 3,
	'core/poster.ts': 5,
	// Evaluated on every tick, or when a probe or statement arrives.
	'core/membership/failure-detector.ts': 7,
	'core/membership/mesh-epoch.ts': 2,
	'core/membership/peers.ts': 1,
	'core/membership/roll-call.ts': 2,
	// Evaluated on the timer of `RESERVE_CHECK_MS`.
	'core/leases/claiming/reserve.ts': 1,
	// Ages and durations that are reported or remembered.
	'core/sync/heartbeat.ts': 3,
	'core/sync/anti-entropy.ts': 2,
	'core/leases/peers/conflicts.ts': 1,
	'core/leases/jobs.ts': 1,
	'core/leases/planning/overload.ts': 1,
	'core/leases/peers/peer-leases.ts': 2,
	'core/leases/planning/running-proofs.ts': 3,
	'core/views/view.ts': 3,
	'core/reader.ts': 4,
};

test('rules wait through runtime/timers.ts, because a direct comparison with the time sets no timer', () => {
	const found: Record<string, number> = {};
	for (const [file, code] of sources) {
		const count = code.split('\n').filter((line) => COMPARES.test(line)).length;
		if (file.startsWith('core/') && count > 0) found[file] = count;
	}
	assert.deepEqual(found, ALLOWED);
});
