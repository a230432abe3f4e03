/** Finds the tests of a file or folder, for `npm test -- PATH`. All paths are relative to the repository. */
import { globSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { basename, dirname, join, matchesGlob } from 'node:path';
import { REPOSITORY } from './stages.ts';
import { similarities } from './test-similarity.ts';

export interface Choice {
	readonly files: readonly string[];
	/** Tells the user why these files were chosen. */
	readonly reason: string;
	/** The files are only a guess, so they run without their long cases. */
	readonly isGuess?: boolean;
}

/** A file that more tests import is a tool of theirs, like the type of an ID, and not their subject. */
const MOST_IMPORTERS = 8;
/** The number of similar tests in each round. The limit keeps a file that no test runs from running the whole suite. */
const ROUNDS = [3, 3, 6];
/** A test with real processes is slow, so it needs more similarity for the same rank. */
const SLOW_WEIGHT = 0.8;
const IN_PROCESS = 'test/{unit,whole,sim,stories,compliance}/**/*.test.ts';
const WITH_PROCESSES = 'test/{integration,e2e}/**/*.test.ts';
const BROWSER_CODE = 'src/node/operations/dashboard/page';

const find = (pattern: string): string[] => globSync(pattern, { cwd: REPOSITORY }).sort();
const read = (file: string): string => readFileSync(join(REPOSITORY, file), 'utf8');
export const isTest = (path: string): boolean => path.endsWith('.test.ts');

/** Whether anything is left of the file without its types and comments. */
export const hasCode = (file: string): boolean =>
	/\w/.test(stripTypeScriptTypes(read(file)).replace(/\/\*.*?\*\/|\/\/[^\n]*/gs, ''));

/** The files at this path that the tests should run in Node. There are none if the path has tests itself. */
export function codeIn(path: string): readonly string[] {
	const files = path.endsWith('.ts') ? [path] : find(`${path}/**/*.ts`);
	return files.some(isTest) ? [] : files.filter((file) => !file.startsWith(BROWSER_CODE) && hasCode(file));
}

/** The tests of src/a are in test/unit/a and test/whole/a. Test code has its own tests beside it. */
function mirrored(path: string): string {
	return path.split('/')[0] === 'test' ? path : join('test/{unit,whole}', path.replace(/^src\b/, ''));
}

let imports: ReadonlyMap<string, readonly string[]> | undefined;

/** A file also counts as importing the programs that it starts. An import of types alone loads nothing. */
export function importsOf(file: string, root = REPOSITORY): readonly string[] {
	const code = readFileSync(join(root, file), 'utf8').replace(/^import type [^;]*/gm, '');
	return [...code.matchAll(/'(\.[^']+\.ts)'/g)].map(([, name]) => join(dirname(file), name));
}

/** The files that import this file, or anything in this folder. */
function importersOf(path: string): readonly string[] {
	imports ??= new Map(find('{src,scripts,test}/**/*.ts').map((file) => [file, importsOf(file)]));
	const isWithin = (name: string): boolean => name === path || name.startsWith(`${path}/`);
	return [...imports].filter(([, names]) => names.some(isWithin)).map(([file]) => file);
}

/** The tests of CI that can run the path, the most promising first. A test with real processes can run any code. */
function similarTests(path: string): readonly string[] {
	const users = new Set([path]);
	for (const user of users) for (const importer of importersOf(user)) users.add(importer);
	const tests = [...find(IN_PROCESS).filter((file) => users.has(file)), ...find(WITH_PROCESSES)];
	const textOf = (file: string): string => read(file).replace(/^import [^;]*/gm, '');
	const byText = similarities(codeIn(path).map(textOf).join(), tests.map(textOf));
	// Tests are often named after a folder of the file, or after a file that uses it.
	const importers = importersOf(path).map((file) => basename(file));
	const byName = similarities([path, ...(importers.length > MOST_IMPORTERS ? [] : importers)].join(), tests);
	const weightOf = (file: string): number => (matchesGlob(file, IN_PROCESS) ? 1 : SLOW_WEIGHT);
	return tests
		.map((file, index) => ({ file, score: (byText[index] + byName[index] / 2) * weightOf(file) }))
		.sort((a, b) => b.score - a.score)
		.map(({ file }) => file);
}

/** From the most specific choice to the least. They can be empty, and can overlap. */
function* candidatesFor(path: string, chosen: ReadonlySet<string>): Generator<Choice> {
	if (path.endsWith('.md')) yield { files: find('test/unit/docs/*.test.ts'), reason: 'the tests of the manual' };
	if (path.startsWith(BROWSER_CODE)) {
		const reason = "the tests with a browser, in which Node's coverage cannot see what runs";
		yield { files: importersOf('test/support/browser.ts').filter(isTest), reason };
	}
	yield { files: find(`${mirrored(path)}/**/*.test.ts`), reason: `the tests in ${mirrored(path)}` };
	yield { files: find(`${mirrored(path).replace(/\.ts$/, '')}.test.ts`), reason: 'the tests with the same name' };
	const importers = importersOf(path).filter(isTest);
	const simulated = importers.filter((file) => matchesGlob(file, IN_PROCESS));
	const files = simulated.length > 0 ? simulated : importers;
	if (files.length <= MOST_IMPORTERS) yield { files, reason: 'the tests that import it' };
	if (codeIn(path).length === 0) return;
	const similar = similarTests(path).filter((file) => !chosen.has(file));
	const reason = 'the tests that share most words with it, without their long cases';
	for (const count of ROUNDS) yield { files: similar.splice(0, count), reason, isGuess: true };
}

/** Each choice has only tests that no earlier one has. The caller takes as many as it needs. */
export function* choicesFor(path: string): Generator<Choice> {
	const chosen = new Set<string>();
	for (const choice of candidatesFor(path, chosen)) {
		const files = choice.files.filter((file) => !chosen.has(file));
		for (const file of files) chosen.add(file);
		if (files.length > 0) yield { ...choice, files };
	}
}
