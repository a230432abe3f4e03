/** Commands that root runs beside a node of another user. The gate's `service` stage tests the same under systemd. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmod, mkdir, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { cli } from '../support/cli.ts';
import { configured, found, succeeds } from '../support/founder.ts';

const AS_ROOT = { skip: process.getuid?.() !== 0 && 'needs root' };

async function homeOfNobody(t: TestContext) {
	const folder = await mkdtemp(join(tmpdir(), 'poster-owner-'));
	t.after(() => rm(folder, { recursive: true }));
	await chmod(folder, 0o755);
	const home = join(folder, 'home');
	await found(home);
	execFileSync('chown', ['-R', 'nobody:', home]);
	return { folder, home };
}

test("root's files in a home belong to its owner, and a key outside stays root's", AS_ROOT, async (t) => {
	const { folder, home } = await homeOfNobody(t);
	const spare = join(folder, 'spare.key');
	// A node that root ran in a terminal has left this.
	await mkdir(join(home, 'spool'));
	const { code, stderr } = await cli('roster', 'operator', 'add', 'spare', '--out', spare, '--home', home);
	assert.equal(code, 0, stderr);
	assert.equal(String(execFileSync('find', [home, '!', '-user', 'nobody'])), '');
	assert.equal((await stat(spare)).uid, 0);
});

test('`service` names what its user cannot read, and never advises opening a token', AS_ROOT, async (t) => {
	const { folder, home } = await homeOfNobody(t);
	const [repo, token] = [join(folder, 'repo'), join(folder, 'token')];
	await mkdir(repo, 0o700);
	await writeFile(join(repo, 'storage.json'), JSON.stringify({ StoragePaths: [{ Path: folder }] }));
	await writeFile(token, 'aaaa.bbbb.cccc', { mode: 0o600 });
	const chain = `[chain]\nurl = "http://127.0.0.1:1"\ntoken_file = "${token}"`;
	await configured(home, `${chain}\n[storage]\nlotus_storage = ["${repo}"]`);
	const problems = async (): Promise<string[]> =>
		JSON.parse(await succeeds('service', '--json', '--home', home)).notes.filter((note) => /cannot read/.test(note));

	const [ofRepo, ofToken] = await problems();
	assert.ok(ofRepo.includes(`setfacl -m u:nobody:x ${repo}\``), ofRepo);
	assert.match(ofToken, /token\. Give the node a file of its own/);
	await chmod(repo, 0o711);
	assert.deepEqual(await problems(), [ofToken]);
});
