import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkConfig } from '../../../../src/cli/doctor/config.ts';
import { programVersion } from '../../../../src/node/entry/home.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

test('beside a node of another release, a config is valid only if this release accepts it too', async (t) => {
	const file = join(temporaryFolder('poster-doctor-', t), 'config.toml');
	const accepted = { file, applied: [], needsRestart: [], overrides: [] };
	const findingFor = async (text, version) => {
		writeFileSync(file, text, { mode: 0o600 });
		return (await Array.fromAsync(checkConfig(file, accepted, version)))[0];
	};
	assert.equal((await findingFor('log_level = "info"', '0.1.0')).status, 'ok');
	const refused = await findingFor('removed_option = true', '0.1.0');
	assert.equal(refused.status, 'fail');
	assert.match(refused.message, /still runs 0\.1\.0.*would not start.*removed_option/s);
	// A node of this release has judged the file with its own flags and variables.
	assert.equal((await findingFor('removed_option = true', programVersion())).status, 'ok');
});
