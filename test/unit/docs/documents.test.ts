/** Every file, heading, script, command and option that the manual mentions must exist. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import type { Command } from 'commander';
import { HARNESSES } from '../../../scripts/gate/harnesses.ts';
import { STAGES as TESTS } from '../../../scripts/test.ts';
import { program } from '../../../src/cli/program.ts';
import { namesIn, rowsOf } from '../../support/pages.ts';

const repository = join(import.meta.dirname, '../../..');
const pages = globSync('{*,docs/**/*,bootstrap/*,native/*}.md', { cwd: repository });
const withCommands = [...pages, ...globSync('bootstrap/{*.*,Dockerfile}', { cwd: repository })];
const read = (path: string): string => readFileSync(join(repository, path), 'utf8');
/** Code blocks and inline code. */
const codeOf = (text: string): readonly string[] => text.match(/^```[\s\S]*?^```|^ {4}\S.*$|`[^`\n]+`/gm) ?? [];

/** GitHub's anchor for a heading. */
const anchorOf = (heading: string): string =>
	heading
		.trim()
		.toLowerCase()
		.replace(/[^\p{L}\p{N} _-]/gu, '')
		.replaceAll(' ', '-');

function headingsOf(path: string): readonly string[] {
	return [...read(path).matchAll(/^#+ (.*)$/gm)].map(([, heading]) => anchorOf(heading ?? ''));
}

test('links point to existing files and headings', () => {
	const broken: string[] = [];
	for (const page of pages) {
		for (const [, target = ''] of read(page).matchAll(/\]\(([^)\s]+)\)/g)) {
			if (/^https?:/.test(target)) continue;
			const [file = '', anchor] = target.split('#');
			const path = file === '' ? page : join(dirname(page), file);
			const found = existsSync(join(repository, path)) && (anchor === undefined || headingsOf(path).includes(anchor));
			if (!found) broken.push(`${page}: ${target}`);
		}
	}
	assert.deepEqual(broken, []);
});

test('messages, comments and deployment files refer to existing pages and headings', () => {
	const files = globSync(
		[
			'{src,scripts,test}/**/*.{ts,pml}',
			'native/*/{src,tests}/**/*.rs',
			'bootstrap/{*.*,Dockerfile,ansible/**/*.yaml}',
		],
		{
			cwd: repository,
		},
	);
	const references = files.flatMap((file) =>
		[...read(file).matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(([, page = '', anchor]) => ({
			file,
			page,
			anchor,
		})),
	);
	assert.ok(references.length > 20);
	const broken = references.filter(
		({ page, anchor }) => !pages.includes(page) || (anchor !== undefined && !headingsOf(page).includes(anchor)),
	);
	assert.deepEqual(broken, []);
});

test('an index links to every page of the manual, every guide and every page for developers', () => {
	const indexed = pages.filter((page) => page !== 'docs/README.md');
	for (const [index, folder] of [
		['docs/README.md', 'docs'],
		['README.md', 'docs/guides'],
		['CONTRIBUTING.md', 'docs/development'],
	] as const) {
		const isLinked = (page: string) => read(index).includes(`(${relative(dirname(index), page)})`);
		assert.deepEqual(
			indexed.filter((page) => dirname(page) === folder && !isLinked(page)),
			[],
		);
	}
});

test('the module map lists exactly the directories of the source', () => {
	for (const parent of ['src', 'src/core', 'src/node', 'src/io']) {
		const section = read('docs/development/architecture.md').split(`### ${parent}\n`)[1]?.split('\n#')[0] ?? '';
		const listed = [...section.matchAll(/^ {4}([\w-]+)\//gm)].map(([, name]) => name);
		const entries = readdirSync(join(repository, parent), { withFileTypes: true });
		const directories = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
		assert.deepEqual(new Set(listed), new Set(directories), parent);
	}
	const groups = read('docs/development/architecture.md')
		.split('### src/node\n')[1]
		.split('\n#')[0]
		.split(/^ {4}(?=\w)/m);
	const features = groups.flatMap((group) =>
		[...group.matchAll(/^ {6}([\w-]+)\//gm)].map(([, name]) => `${group.split('/')[0]}/${name}`),
	);
	assert.deepEqual(new Set(features), new Set(globSync('*/*/', { cwd: join(repository, 'src/node') })));
});

test('mentioned repository paths exist', () => {
	const missing: string[] = [];
	for (const page of pages) {
		for (const [code] of read(page).matchAll(/`[^`\n]+`/g)) {
			for (const [, path = ''] of code.matchAll(
				/(?<![\w./-])((?:src|test|scripts|docs|bootstrap|native|\.ci)\/[\w./*{},-]*[\w*}])/g,
			)) {
				const isThere = globSync(path, { cwd: repository }).length > 0;
				if (!isThere && !existsSync(join(repository, dirname(page), path))) missing.push(`${page}: ${path}`);
			}
		}
	}
	assert.deepEqual(missing, []);
});

test('mentioned npm scripts exist', () => {
	const { scripts } = JSON.parse(read('package.json')) as { readonly scripts: Record<string, string> };
	const missing: string[] = [];
	for (const page of withCommands) {
		for (const [, name = ''] of read(page).matchAll(/npm (?:run )?((?<=run )[\w:.-]+|test\b)/g)) {
			if (!(name in scripts)) missing.push(`${page}: ${name}`);
		}
	}
	assert.deepEqual(missing, []);
	for (const [name, script] of Object.entries(scripts)) {
		for (const [, path = ''] of script.matchAll(/\bnode (?:--\S+ )*([\w./-]+\.ts)/g)) {
			assert.ok(existsSync(join(repository, path)), `${name}: ${path}`);
		}
		for (const [, other = ''] of script.matchAll(/npm run ([\w:-]+)/g))
			assert.ok(other in scripts, `${name}: ${other}`);
	}
});

test('mentioned stages exist, and the page on testing lists them all', () => {
	for (const [command, heading, stages] of [
		['npm test', 'CI', TESTS],
		['npm run gate', 'The gate', HARNESSES],
	] as const) {
		for (const page of withCommands) {
			for (const [, name = ''] of read(page).matchAll(new RegExp(`${command} -- ([a-z][\\w./-]*)`, 'g')))
				assert.ok(name in stages || existsSync(join(repository, name)), `${page}: ${command} -- ${name}`);
		}
		const listed = rowsOf(read('docs/development/testing.md'), heading).flatMap(([stage]) => namesIn(stage));
		assert.deepEqual(listed, Object.keys(stages));
	}
});

test('mentioned npm script options exist', () => {
	const { scripts } = JSON.parse(read('package.json')) as { readonly scripts: Record<string, string> };
	const wrong: string[] = [];
	for (const page of withCommands) {
		for (const [, name = '', words = ''] of read(page).matchAll(/npm run ([\w:-]+) -- ([^`\n#]*)/g)) {
			const harness = name === 'gate' ? HARNESSES[words.split(' ')[0] ?? ''] : undefined;
			const script = harness?.command ?? scripts[name] ?? '';
			const command = /^bin\/poster-node ?(.*)$/.exec(script)?.[1];
			const options = words.match(/(?<![\w-])--[a-z][\w-]*/g) ?? [];
			if (command !== undefined) {
				const why = complaint(program(), `${command} ${words}`.trim().split(/\s+/));
				if (why !== undefined) wrong.push(`${page}: npm run ${name}: ${why}`);
				continue;
			}
			const folder = dirname(/\bnode"? (?:--\S+ )*([\w./-]+\.ts)/.exec(script)?.[1] ?? '');
			// These benchmarks pass their options on to a Rust program.
			const isProver = name === 'bench' && /^(prover|gpu-host)/.test(words);
			const files = isProver ? 'native/post-prover/examples/**/*.rs' : `${folder}/*.ts`;
			const sources = globSync(files, { cwd: repository }).map(read).join('\n');
			for (const option of options) {
				if (!new RegExp(`['"]?${option.slice(2)}['"]?: \\{ type:|['"]${option}(['"]| [<[])`).test(sources))
					wrong.push(`${page}: npm run ${name} ${option}`);
			}
		}
	}
	assert.deepEqual(wrong, []);
});

test('mentioned commands exist and accept the given options and arguments', () => {
	const wrong: string[] = [];
	for (const page of withCommands) {
		const text = read(page);
		const pieces = page.endsWith('.md') ? codeOf(text) : [text];
		for (const [, words = ''] of pieces.flatMap((code) => [
			...code.matchAll(/(?<![\w/.-])poster-node (?:poster-node )?([a-z][^`\n#|;]*)/g),
		])) {
			const why = complaint(
				program(),
				words
					.replace(/[[\](),]| 2>.*/g, ' ')
					.trim()
					.split(/\s+/),
			);
			if (why !== undefined) wrong.push(`${page}: poster-node ${words}: ${why}`);
		}
	}
	assert.deepEqual(wrong, []);
});

function complaint(root: Command, words: readonly string[]): string | undefined {
	let command = root;
	let at = 0;
	for (; at < words.length; at++) {
		const next = command.commands.find((one) => one.name() === words[at]);
		if (next === undefined) break;
		command = next;
	}
	if (command === root) return `no command ${words[0]}`;
	const needed = command.registeredArguments.filter(({ required }) => required).length;
	const given = words.slice(at).findIndex((word) => word.startsWith('-'));
	const args = given === -1 ? words.length - at : given;
	const isVariadic = command.registeredArguments.at(-1)?.variadic;
	if (!isVariadic && at < words.length && args > command.registeredArguments.length)
		return `${command.name()} takes no ${words[at]}`;
	if (words.length > at && given !== 0 && args < needed) return `${command.name()} needs an argument`;
	const known = [...command.options, ...root.options].flatMap(({ long }) => long ?? []);
	return words.slice(at).find((word) => word.startsWith('--') && word.length > 2 && !known.includes(word));
}

test('no page contains the markers of a merge conflict', () => {
	const marked = pages.filter((page) => /^(<{7}|>{7}) /m.test(read(page)));
	assert.deepEqual(marked, []);
});
