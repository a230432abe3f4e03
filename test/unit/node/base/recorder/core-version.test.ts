import assert from 'node:assert/strict';
import { cp, readFile, rename, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { coreVersion, sourceVersion } from '../../../../../src/node/base/recorder/core-version.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const SOURCES = resolve(import.meta.dirname, '../../../../../src');

test('the core version depends only on the names and contents of the core, codec and domain sources', async (t) => {
	const root = temporaryFolder('poster-core-version-', t);
	for (const folder of ['text', 'domain', 'codec', 'core', 'ports']) {
		await cp(join(SOURCES, folder), join(root, folder), { recursive: true });
	}
	const original = sourceVersion(root);
	assert.match(original, /^[0-9a-f]{64}$/);
	assert.equal(original, coreVersion());

	await writeFile(join(root, 'ports', 'clock.ts'), '');
	await writeFile(join(root, 'core', 'notes.md'), '');
	assert.equal(sourceVersion(root), original);

	const limits = join(root, 'domain', 'limits', 'core.ts');
	const text = await readFile(limits, 'utf8');
	await writeFile(limits, text.replaceAll('\n', '\r\n'));
	assert.equal(sourceVersion(root), original, 'a checkout with other line ends is the same core');

	await writeFile(limits, text.replace('tickMs: ', 'tickMs: 1'));
	const changed = sourceVersion(root);
	assert.notEqual(changed, original);
	await writeFile(limits, text);
	await rename(join(root, 'core', 'membership/ranking.ts'), join(root, 'core', 'membership/ranks.ts'));
	assert.equal(new Set([sourceVersion(root), changed, original]).size, 3);
});
