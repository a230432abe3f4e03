/** Which changes make the gate run a stage again. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { HARNESSES } from '../../../scripts/gate/harnesses.ts';
import { codeOf, filesMatching, hashInputs, inputsOf } from '../../../scripts/gate/inputs.ts';
import { REPOSITORY } from '../../../scripts/stages.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';

const FILES = filesMatching(['**']);
const skip = FILES.length === 0 && 'needs a git repository';
const STAGES = Object.entries(HARNESSES).filter(([, { ignores }]) => ignores !== undefined);
const read = (file) => readFileSync(join(REPOSITORY, file), 'utf8');

test('the hash follows every file but those that the stage ignores and neither imports nor reads', (t) => {
	const root = temporaryFolder('poster-inputs-', t);
	const append = (file, text = '\n') => {
		mkdirSync(dirname(join(root, file)), { recursive: true });
		appendFileSync(join(root, file), text);
	};
	const stage = {
		command: 'node test/main.ts',
		files: ['test/own.test.ts'],
		ignores: ['*/**'],
		reads: ['notes/read.md'],
	};
	const changes = (edit) => {
		const before = hashInputs(stage, root);
		edit();
		return hashInputs(stage, root) !== before;
	};
	append('test/main.ts', "import '../src/used.ts';");
	append('src/used.ts', "import './indirect.ts';");
	append('.gitignore', 'built');
	assert.equal(hashInputs(stage, root), undefined);
	execFileSync('git', ['init', '--quiet'], { cwd: root });

	const inputs = ['test/main.ts', 'test/own.test.ts', 'src/indirect.ts', 'notes/read.md', '.new'];
	const others = ['test/other.test.ts', 'src/unused.ts', 'notes/other.md', 'built'];
	assert.deepEqual(
		[...inputs, ...others].filter((file) => changes(() => append(file))),
		inputs,
	);
	assert.ok(!changes(() => execFileSync('git', ['add', '.'], { cwd: root })));
	assert.ok(changes(() => chmodSync(join(root, '.new'), 0o755)));
	assert.ok(changes(() => renameSync(join(root, '.new'), join(root, '.renamed'))));
	assert.ok(changes(() => rmSync(join(root, 'src/indirect.ts'))));
	t.after(() => delete process.env.POSTER_TEST_INPUT);
	assert.ok(changes(() => Object.assign(process.env, { POSTER_TEST_INPUT: '1' })));
});

const GUIDE_TOOLS = 'test/support/guides.ts';

function stringsIn(file) {
	const code = read(file).replace(/^(import|export) [^;=]* from [^;]*|^\s*(\/\/|\/?\*).*/gm, '');
	return [...code.matchAll(/['"`]([\w./-]+)['"`]/g)].map(([, text]) => text);
}

/** The paths that the file's strings could name, whether or not it reads them. */
function pathsIn(file) {
	const strings = stringsIn(file);
	// The product's messages name pages that it never reads. Cargo runs a test in the folder of its crate.
	const folders = [dirname(file), ...(file.startsWith('src/') ? [] : ['.', file.split('/', 2).join('/')])];
	const paths = strings.filter((text) => /[./]/.test(text));
	return [...folders.flatMap((folder) => paths.map((path) => join(folder, path))), ...pagesOf(file, strings)];
}

/** The helpers that read the manual take a page's name. */
function pagesOf(file, strings) {
	if (file === GUIDE_TOOLS) return [];
	const text = read(file);
	return [
		...(text.includes("support/pages.ts'") ? strings : []),
		...(/\b(fromGuide|snippetOf)\(/.test(text) ? strings.map((name) => `guides/${name}`) : []),
		...(text.includes('guideCommands(') ? stringsIn(GUIDE_TOOLS).flatMap((name) => [name, `guides/${name}`]) : []),
	].map((name) => `docs/${name}.md`);
}

/** The files, with every folder above them. */
const withFolders = (files) =>
	new Set(files.flatMap((file) => file.split('/').map((_, index, parts) => parts.slice(0, index + 1).join('/'))));

test('no stage ignores a file, a folder or a page that its code names', { skip }, () => {
	const known = new Map();
	const named = STAGES.flatMap(([name, stage]) => {
		const ignored = withFolders(FILES).difference(withFolders(inputsOf(stage)));
		const code = [...codeOf(stage), ...filesMatching(['native/**/*.rs'])];
		return code.flatMap((file) =>
			known
				.getOrInsertComputed(file, pathsIn)
				.filter((path) => ignored.has(path))
				.map((path) => `${name} ignores ${path}, which ${file} names`),
		);
	});
	assert.deepEqual([...new Set(named)], []);
});

test('a change reruns only the stages that it can affect', { skip }, () => {
	const inputs = STAGES.map(([name, stage]) => [name, inputsOf(stage)]);
	const rerun = (file) => inputs.flatMap(([name, files]) => (files.includes(file) ? name : []));
	const all = STAGES.map(([name]) => name);
	assert.deepEqual(rerun('docs/development/benchmarks.md'), []);
	assert.deepEqual(rerun('test/unit/scripts/gate.test.ts'), []);
	assert.deepEqual(rerun('test/long/lotus/ladder.ts'), ['lotus']);
	assert.deepEqual(rerun('test/long/service/fleet.ts'), ['service']);
	assert.deepEqual(rerun('docs/alarms.md'), ['long', 'service']);
	assert.deepEqual(rerun('test/e2e/stored-homes.test.ts'), ['processes']);
	assert.deepEqual(
		rerun('src/cli/main.ts'),
		all.filter((name) => name !== 'native'),
	);
	for (const file of ['native/Cargo.lock', 'package-lock.json']) assert.deepEqual(rerun(file), all);
});
