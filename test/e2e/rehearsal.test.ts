/** The reduced form of `npm run rehearsal -- --lose-disk`: the same nodes and steps, with small partitions. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';

const MAIN = join(import.meta.dirname, '../long/rehearsal/main.ts');

test('the sectors of a lost disk are skipped, and their power returns with the disk', async (t) => {
	const size = ['--sectors', '1000', '--partitions', '2', '--partition-sectors', '48'];
	const child = spawn(process.execPath, [MAIN, '--lose-disk', ...size, '--dir', tmpdir(), '--json'], {
		stdio: ['ignore', 'pipe', 'inherit'],
		signal: t.signal,
	});
	const [stdout, [code]] = await Promise.all([text(child.stdout), once(child, 'close')]);
	assert.equal(code, 0, stdout);
	const { ok, skipped, recovered, provenSectors, missed, powerBytes, messages } = JSON.parse(
		stdout.trimEnd().split('\n').at(-1) ?? '',
	);
	assert.ok(skipped > 16, 'more sectors are lost than one search or objection covers');
	assert.deepEqual(
		{ ok, recovered, provenSectors, missed, power: powerBytes.atEnd, mismatches: messages.mismatches },
		{ ok: true, recovered: skipped, provenSectors: 96 - skipped, missed: 0, power: 96 * 2 ** 35, mismatches: [] },
	);
	assert.ok(messages.trimmedSkips > 0 && messages.trimmedRecoveries > 0);
});
