import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { limitsPage } from '../../../scripts/docs-limits.ts';
import { operatorLimits } from '../../../src/domain/limits/operator.ts';

test('docs/development/limits.md is up to date and lists every limit that an operator can meet', async () => {
	const page = limitsPage();
	const named = new Set([...page.matchAll(/\*\*([\w.-]+)\*\*/g)].map(([, name]) => name?.split('.')[0]));
	assert.deepEqual(
		Object.keys(operatorLimits).filter((name) => !named.has(name)),
		[],
	);
	const written = await readFile(join(import.meta.dirname, '../../../docs/development/limits.md'), 'utf8');
	assert.equal(written, page, 'run npm run docs');
});
