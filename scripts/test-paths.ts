/** Turns the arguments of `npm test -- PATH… [OPTION…]` into stages, and prints what it chose. */
import { existsSync } from 'node:fs';
import { basename, matchesGlob, relative, resolve } from 'node:path';
import { HARNESSES } from './gate/harnesses.ts';
import { REPOSITORY, type Stage, type Stages, WORKER } from './stages.ts';
import { chooseTests } from './test-choice.ts';

const STORIES = 'test/stories/stories.test.ts';
/** The tests of these stages run no worker, so they need not wait for its build. */
const WITHOUT_WORKER = ['unit', 'sim', 'stories'];
const FILES_SHOWN = 12;

function refuse(advice: string): never {
	console.error(advice);
	process.exit(2);
}

/** npm runs a script in the repository's root, and passes the user's own directory in INIT_CWD. */
function inRepository(word: string): string {
	const path = [process.env['INIT_CWD'] ?? '.', REPOSITORY].map((from) => resolve(from, word)).find(existsSync);
	if (path === undefined) refuse(`There is no file, folder or stage "${word}". See \`npm test -- --help\`.`);
	return relative(REPOSITORY, path);
}

function testFilesOf(path: string): readonly string[] {
	const { files, reason } = chooseTests(path) ?? refuse(`No test uses ${path}. See \`npm run gate -- --help\`.`);
	console.log(`${path}: ${reason}`);
	for (const file of files.slice(0, FILES_SHOWN)) if (file !== path) console.log(`  ${file}`);
	if (files.length > FILES_SHOWN) console.log(`  and ${files.length - FILES_SHOWN} more`);
	return files;
}

/** Each file runs as it does in its own stage of `known`, but with all its cases. */
export function stagesFor(args: readonly string[], known: Stages): Stages {
	const isOption = (word: string, index: number): boolean =>
		word.startsWith('-') || /^--test-(name|skip)-pattern$/.test(args[index - 1] ?? '');
	const options = args.filter(isOption);
	const paths = args.filter((word, index) => !isOption(word, index)).map(inRepository);
	if (paths.length === 0) refuse('Name a file, a folder or a stage. See `npm test -- --help`.');

	const stages: Record<string, Stage> = {};
	const files = new Set<string>();
	for (const path of paths) {
		if (path.split('/')[0] === 'native') {
			const filters = options.map((word) => word.replace(/^--test-name-pattern=?/, '')).filter(Boolean);
			stages[path] = { ...known['native'], options: [path, '--include-ignored', ...filters] };
		} else if (path.endsWith('.story')) {
			const patterns = [...(stages['stories']?.options ?? []), `--test-name-pattern=^${basename(path)}:`];
			stages['stories'] = { ...known['unit'], options: patterns, files: [STORIES] };
		} else {
			for (const file of testFilesOf(path)) files.add(file);
		}
	}
	const kinds = Object.entries({ ...known, long: HARNESSES['long'], gpu: HARNESSES['gpu'] });
	for (const [name, { command, needs, files: patterns = [] }] of kinds) {
		const own = [...files].filter((file) => patterns.some((pattern) => matchesGlob(file, pattern)));
		for (const file of own) files.delete(file);
		if (own.length > 0) stages[name] = { command: `env GATE_SWEEPS=all ${command}`, needs, options, files: own };
	}
	if (files.size > 0) refuse(`No stage runs ${[...files].join(', ')}. See docs/development/testing.md.`);
	return Object.keys(stages).every((name) => WITHOUT_WORKER.includes(name)) ? stages : { worker: WORKER, ...stages };
}
