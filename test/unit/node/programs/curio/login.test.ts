import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { withLogin } from '../../../../../src/node/programs/curio/login.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

test("Curio's login arrives as systemd passes it, and without the file the shell's own is used", async (t) => {
	const folder = temporaryFolder('poster-login-', t);
	const file = join(folder, 'curio.env');
	const line = withLogin('printenv CURIO_DB_PASSWORD').replace('/etc/curio.env', file);
	const env = { ...process.env, CURIO_DB_PASSWORD: 'own' };
	const password = () => execFileSync('bash', ['-c', line], { env, encoding: 'utf8', stdio: 'pipe' }).trim();
	assert.equal(password(), 'own');
	for (const [written, read] of [
		['pa$$w0rd$HOME', 'pa$$w0rd$HOME'],
		['a&b;c(#', 'a&b;c(#'],
		['"a $b"', 'a $b'],
		["'a\"$b'", 'a"$b'],
	]) {
		await writeFile(file, `# It's Curio's.\nCURIO_LAYERS=gui,post\n\nCURIO_DB_PASSWORD=${written}\n`);
		assert.equal(password(), read);
	}
});
