import assert from 'node:assert/strict';
import { existsSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeId } from '../../../../../src/domain/ids.ts';
import { openNodeStore } from '../../../../../src/node/base/home/store.ts';
import { memoryLog } from '../../../../support/memory-log.ts';
import { randomBytes } from '../../../../support/seeded.ts';
import { silentLog } from '../../../../support/silent-log.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-store-');
const owner = nodeId('owner');
const ENTRIES = 200;

/** Enough data for several LevelDB tables and a log. */
async function filled(): Promise<string> {
	const folder = join(root, 'good');
	const store = await openNodeStore(folder, owner, silentLog);
	for (let i = 0; i < ENTRIES; i++) {
		await store.write([{ type: 'put', key: `k/${String(i).padStart(3, '0')}`, value: randomBytes(64 * 1024) }]);
	}
	await store.close();
	return folder;
}

const good = await filled();
const filesLike = (pattern: RegExp): readonly string[] => readdirSync(good).filter((name) => pattern.test(name));

test('a store with a corrupt table or MANIFEST is moved aside and replaced', async () => {
	// The newest tables may not be in the MANIFEST yet.
	const [table = ''] = filesLike(/\.ldb$/);
	const [list = ''] = filesLike(/^MANIFEST/);
	const damages: readonly (readonly [name: string, damage: (path: string) => void])[] = [
		[table, (path) => truncateSync(path, 5_000)],
		[table, (path) => writeFileSync(path, randomBytes(100_000))],
		[table, (path) => rmSync(path)],
		[list, (path) => truncateSync(path, 0)],
		[list, (path) => rmSync(path)],
		['CURRENT', (path) => truncateSync(path, 0)],
	];
	for (const [i, [name, damage]] of damages.entries()) {
		const folder = join(root, 'damaged');
		await rm(folder, { recursive: true, force: true });
		await cp(good, folder, { recursive: true });
		damage(join(folder, name));
		const log = memoryLog();
		const store = await openNodeStore(folder, owner, log);
		assert.equal((await store.get('k/000'))?.length, undefined, `${i}: ${name}`);
		await store.write([{ type: 'put', key: 'new', value: Uint8Array.of(1) }]);
		await store.close();
		assert.equal(log.entries.filter(({ level }) => level === 'error').length, 1);
		assert.ok(existsSync(`${folder}.damaged`));
		const again = await openNodeStore(folder, owner, silentLog);
		assert.equal((await again.get('new'))?.length, 1);
		await again.close();
	}
});

test('a store is moved aside only after three consecutive crashes while opening it', async () => {
	const folder = join(root, 'deadly');
	await cp(good, folder, { recursive: true });
	const opening = `${folder}.opening`;
	for (const [deaths, isKept] of [
		[2, true],
		[3, false],
	] as const) {
		writeFileSync(opening, '.'.repeat(deaths));
		const store = await openNodeStore(folder, owner, silentLog);
		assert.equal((await store.get('k/000')) !== undefined, isKept, `${deaths} deaths`);
		await store.close();
		assert.ok(!existsSync(opening));
	}
});

test("another node's store, or a locked one, is not moved", async () => {
	await assert.rejects(openNodeStore(good, nodeId('other'), silentLog), { code: 'store-foreign' });
	const store = await openNodeStore(good, owner, silentLog);
	await assert.rejects(openNodeStore(good, owner, silentLog), { code: 'store-locked' });
	assert.ok((await store.get('k/000')) !== undefined);
	await store.close();
});
