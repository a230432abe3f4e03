import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const repository = join(import.meta.dirname, '../../..');

// The release archive is the unpacked npm package, with its dependencies and workers added.
test('every link of the manual works inside the npm package and the release archive', () => {
	const listing = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], { cwd: repository });
	const packed = JSON.parse(listing.subarray(listing.indexOf('[\n')))[0].files.map(({ path }) => path);
	const pages = packed.filter((path) => path.endsWith('.md') && !path.startsWith('node_modules/'));
	assert.ok(pages.includes('docs/service.md'));
	const broken = pages.flatMap((page) =>
		[...readFileSync(join(repository, page), 'utf8').matchAll(/\]\((?!https?:)([^)\s#]+)/g)]
			.map(([, target]) => join(dirname(page), target, '.'))
			.filter((file) => !packed.some((path) => path === file || path.startsWith(`${file}/`)))
			.map((file) => `${page}: ${file}`),
	);
	assert.deepEqual(broken, []);
});
