import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importsOf, sources } from './sources.ts';

/** Top to bottom. Folders in the same layer do not import each other, and neither do two folders of io. */
const LAYERS = [
	['cli'],
	['node', 'devnet'],
	['miner-protocols'],
	['io'],
	['mounts', 'internet'],
	['ports'],
	['core'],
	['codec', 'input'],
	['domain'],
	['text'],
];
/** The pure layers, and the packages that each may use. */
const PURE: Readonly<Record<string, readonly RegExp[]>> = {
	text: [],
	domain: [],
	input: [/^jsonc-parser$/, /^@exodus\/bytes/],
	codec: [/^@ipld\/dag-cbor$/, /^@noble\/hashes/, /^multiformats/, /^node:crypto$/],
	core: [],
};

function locate(file: string) {
	const [folder = '', child] = file.split('/');
	const layer = LAYERS.findIndex((names) => names.includes(folder));
	return { layer, folder, name: folder === 'io' ? `${folder}/${child}` : folder };
}

function violation(file: string, imported: string): string | undefined {
	const from = locate(file);
	if (imported.startsWith('.')) return 'leaves src';
	if (!imported.endsWith('.ts')) {
		return PURE[from.folder]?.some((pattern) => pattern.test(imported)) === false ? 'impure' : undefined;
	}
	const to = locate(imported);
	if (to.layer < from.layer) return 'upward';
	return to.layer === from.layer && to.name !== from.name ? 'sideways' : undefined;
}

function findCycles(files: Iterable<string>, edges: (file: string) => readonly string[]): string[] {
	const visited = new Set<string>();
	const visit = (file: string, path: readonly string[]): string[] => {
		if (path.includes(file)) return [[...path.slice(path.indexOf(file)), file].join(' > ')];
		if (visited.has(file)) return [];
		visited.add(file);
		return edges(file).flatMap((next) => visit(next, [...path, file]));
	};
	return [...files].flatMap((file) => visit(file, []));
}

test('a layer imports only lower layers, and pure layers import only pure packages', () => {
	for (const file of sources.keys()) {
		assert.ok(locate(file).layer >= 0, `${file} is in no layer`);
		for (const imported of importsOf(file)) assert.equal(violation(file, imported), undefined, `${file}: ${imported}`);
	}
});

test('src has no import cycles, type imports included', () => {
	assert.deepEqual(findCycles(sources.keys(), importsOf), []);
});

test('the folders of src/node depend on each other in one direction', () => {
	const folderOf = (file: string) => file.split('/').slice(0, -1).slice(0, 3).join('/');
	const inNode = (file: string) => file.startsWith('node/');
	const folders = Map.groupBy([...sources.keys()].filter(inNode), folderOf);
	const imported = (folder: string) =>
		(folders.get(folder) ?? [])
			.flatMap((file) => importsOf(file))
			.filter(inNode)
			.map(folderOf)
			.filter((other) => other !== folder);
	assert.ok(imported('node/compose').includes('node/base/runtime'));
	assert.deepEqual(findCycles(folders.keys(), imported), []);
});

test('the checks detect upward, sideways, impure and cyclic imports', () => {
	assert.ok(importsOf('core/poster.ts').includes('core/api.ts'), 'type imports are found');
	assert.equal(violation('core/poster.ts', 'ports/clock.ts'), 'upward');
	assert.equal(violation('node/loop.ts', 'devnet/main.ts'), 'sideways');
	assert.equal(violation('io/level/store.ts', 'io/chain/client.ts'), 'sideways');
	assert.equal(violation('core/poster.ts', 'node:fs'), 'impure');
	assert.deepEqual(
		findCycles(['a'], (file) => [file === 'b' ? 'c' : 'b']),
		['b > c > b'],
	);
});

test('the pure layers use no clock, randomness, promises or floating point functions', () => {
	const banned =
		/\b(Date\.now|Temporal\.Now|new Date|performance\.|Math\.random|random(Bytes|Int|UUID|Fill)|getRandomValues|setTimeout|setInterval|async |await |Promise\b|parseFloat|Math\.(log|exp|pow|sqrt))/;
	for (const [file, code] of sources) if (locate(file).folder in PURE) assert.doesNotMatch(code, banned, file);
});

test('src has no test switches: fakes are injected through config and ports', () => {
	for (const [file, code] of sources)
		assert.doesNotMatch(code, /process\.env(\.|\[')(TEST|CI|NODE_ENV|NODE_TEST)/, file);
});
