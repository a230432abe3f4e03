/** Runs confined/machine-faults.ts in a user namespace, where it may mount a tmpfs and file modes bind even root. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { ensureParams, ensureSectors } from '../support/native-fixtures.ts';

function confined(...command: readonly string[]) {
	const words = ['-Urm', 'setpriv', '--bounding-set=-dac_override,-dac_read_search', ...command];
	return spawnSync('unshare', words, { encoding: 'utf8', env: { ...process.env, NODE_TEST_CONTEXT: undefined } });
}

const skip = confined('mount', '-t', 'tmpfs', 'none', import.meta.dirname).status !== 0 && 'needs user namespaces';

test('the checks name real full disks, file modes and memory limits', { skip }, async () => {
	await Promise.all([ensureParams(), ensureSectors(1000, 4)]);
	const { status, stdout, stderr } = confined(
		process.execPath,
		join(import.meta.dirname, 'confined/machine-faults.ts'),
	);
	assert.equal(status, 0, stdout + stderr);
});
