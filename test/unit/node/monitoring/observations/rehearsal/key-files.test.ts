import assert from 'node:assert/strict';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { keyFileSteps } from '../../../../../../src/node/monitoring/observations/rehearsal/key-files.ts';
import { ManualClock } from '../../../../../support/manual-clock.ts';
import { temporaryFolder } from '../../../../../support/temporary-folder.ts';
import { lotusKeys } from '../../../../../vectors/lotus-keys.ts';

const clock = new ManualClock();
const attempt = { signal: new AbortController().signal, timeoutMs: 1 };

test('a key file that would fail the next start raises an alarm until it is restored', async (t) => {
	const folder = temporaryFolder('poster-key-files-', t);
	const path = join(folder, 'my key');
	const config = { submitter: { miners: [{ wallet: path }, { wallet: path }, { wallet: 'node' }] } };
	const [step, ...others] = keyFileSteps({ settings: { current: config }, clock, core: { nameOf: () => 'chain-1' } })();
	assert.deepEqual(others, []);
	const [{ code, subject }] = await step.run(attempt);
	assert.deepEqual([code, subject], ['key-file-unusable', path]);
	await writeFile(path, lotusKeys.bls.keyFile);
	await chmod(path, 0o644);
	assert.equal((await step.run(attempt))[0].facts.advice, `Run \`chmod 600 '${path}'\`.`);
	await chmod(path, 0o600);
	assert.deepEqual(await step.run(attempt), []);
});

test('deleting a key that is in use from a directory of keys raises the alarm', async (t) => {
	const folder = temporaryFolder('poster-key-files-', t);
	const settings = { current: { submitter: { miners: [], wallets: [folder] } } };
	const wallet = { sendersInFiles: () => [lotusKeys.bls.address] };
	const [step] = keyFileSteps({ settings, wallet, clock, core: { nameOf: () => 'chain-1' } })();
	assert.match((await step.run(attempt))[0].facts.reason, /would not find the key of f3/);
	await writeFile(join(folder, 'any.key'), lotusKeys.bls.keyFile, { mode: 0o600 });
	assert.deepEqual(await step.run(attempt), []);
});
