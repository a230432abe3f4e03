import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importsOf, loadedBy, sources } from './sources.ts';

const filesIn = (folder: string) => [...sources.keys()].filter((file) => file.startsWith(folder));

test('the CLI imports the node only through its entry points', () => {
	for (const file of filesIn('cli/')) {
		for (const imported of importsOf(file)) assert.doesNotMatch(imported, /^node\/(?!entry\/)/, file);
	}
});

test("the page imports only the types of the dashboard's API", () => {
	const page = 'node/operations/dashboard/page/';
	const outside = (files: string[]) => new Set(files.filter((file) => sources.has(file) && !file.startsWith(page)));
	assert.deepEqual(outside(filesIn(page).flatMap(importsOf)), new Set(['node/operations/dashboard/api.ts']));
	assert.deepEqual(outside(loadedBy(filesIn(page))), new Set());
});

test('no command loads libp2p before it needs it, and status loads neither the core nor a slow library', () => {
	assert.ok(loadedBy(['node/entry/start.ts']).includes('libp2p'));
	assert.ok(!loadedBy(filesIn('cli/')).includes('libp2p'));
	for (const loaded of loadedBy(['cli/run.ts', 'cli/commands/status.ts'])) {
		assert.doesNotMatch(loaded, /^(core\/poster|hono|level|log-update|pino|prom-client|ws|@multiformats\/multiaddr)/);
	}
});
