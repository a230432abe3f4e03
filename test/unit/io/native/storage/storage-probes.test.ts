import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { filesWith } from '../../../../../src/io/native/storage/probe-storage.ts';
import type { Trait } from '../../../../../src/ports/machine.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const filesOf = (store: string, number: number, [replica, cache] = ['sealed', 'cache']): string[] => [
	`${store}/${replica}/s-t01000-${number}`,
	`${store}/${cache}/s-t01000-${number}/p_aux`,
];
const SNAP: [string, string] = ['update', 'update-cache'];

/** Creates the files and the links in a new folder, and searches its `paths`. A pass of 0 ms takes one sector. */
async function search(
	trait: Trait,
	paths: string[],
	files: string[],
	links: Record<string, string> = {},
	passMs?: number,
) {
	const root = temporaryFolder('poster-traits-');
	const at = (name: string): string => {
		mkdirSync(dirname(join(root, name)), { recursive: true });
		return join(root, name);
	};
	for (const file of files) writeFileSync(at(file), 'x');
	for (const [link, target] of Object.entries(links)) symlinkSync(join(root, target), at(link));
	return (await filesWith(trait, paths.map(at), new AbortController().signal, passMs))
		.map((file) => relative(root, file))
		.sort();
}

test('a link counts if the software finds the sector in no other way', async () => {
	const files = [
		...['a', 'b', 'other'].map((store) => `${store}/sectorstore.json`),
		...[1, 2, 3, 5, 6].flatMap((number) => filesOf('old', number)),
		...[filesOf('b', 3), filesOf('other', 4), filesOf('a', 5, SNAP)].flat(),
	];
	const links = {
		'a/sealed/s-t01000-1': 'old/sealed/s-t01000-1',
		'a/cache/s-t01000-2': 'old/cache/s-t01000-2',
		// It has an ordinary copy, its target is in a store, Snap has replaced it, or its folder is no store.
		'a/sealed/s-t01000-3': 'old/sealed/s-t01000-3',
		'a/sealed/s-t01000-4': 'other/sealed/s-t01000-4',
		'a/sealed/s-t01000-5': 'old/sealed/s-t01000-5',
		'view/sealed/s-t01000-6': 'old/sealed/s-t01000-6',
	};
	const found = await search('link', ['a', 'b', 'view'], [...files, 'a/sealed/s-t01000-2'], links);
	assert.deepEqual(found, ['a/cache/s-t01000-2', 'a/sealed/s-t01000-1']);
});

test('a link to a whole store, or to one of its folders, does not count', async () => {
	const files = ['a/sectorstore.json', 'b/sectorstore.json', ...filesOf('a', 1), ...filesOf('old', 2)];
	const links = { store: 'a', 'b/sealed': 'old/sealed', 'b/cache': 'old/cache' };
	assert.deepEqual(await search('link', ['store', 'b'], files, links), []);
});

test('t_aux must be in the cache from which a sector is proven, in one of its copies', async () => {
	const files = [
		...[1, 2, 3, 4, 5].flatMap((number) => filesOf('a', number)),
		...[filesOf('b', 3), filesOf('a', 4, SNAP), filesOf('a', 5, SNAP)].flat(),
		...['a/cache/s-t01000-2', 'b/cache/s-t01000-3', 'a/cache/s-t01000-4', 'a/update-cache/s-t01000-5'].map(
			(cache) => `${cache}/t_aux`,
		),
	];
	assert.deepEqual(await search('no-t_aux', ['a', 'b'], files), ['a/cache/s-t01000-1', 'a/update-cache/s-t01000-4']);
});

test('a search that needs several passes misses no sector, and no copy that a later pass reaches', async () => {
	const files = [
		...[2, 9, 10].flatMap((number) => filesOf('a', number)),
		...[1, 3, 4, 9].flatMap((number) => filesOf('b', number)),
		...[filesOf('b', 1, SNAP), 'b/cache/s-t01000-3/t_aux', 'b/cache/s-t01000-9/t_aux'].flat(),
	];
	const expected = ['a/cache/s-t01000-10', 'a/cache/s-t01000-2', 'b/cache/s-t01000-4', 'b/update-cache/s-t01000-1'];
	assert.deepEqual(await search('no-t_aux', ['a', 'b'], files, {}, 0), expected);
});

test('a node that stops does not wait for its search', async () => {
	const stopping = new AbortController();
	const searching = filesWith('link', [temporaryFolder('poster-traits-')], stopping.signal);
	stopping.abort();
	await assert.rejects(searching, { code: 'storage-probe' });
});
