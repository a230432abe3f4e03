/** Finds the tests of a file or folder, for `npm test -- PATH`. All paths are relative to the repository. */
import { globSync, readFileSync } from 'node:fs';
import { dirname, join, matchesGlob } from 'node:path';
import { REPOSITORY } from './stages.ts';

export interface Choice {
	readonly files: readonly string[];
	/** Tells the user why these files were chosen. */
	readonly reason: string;
}

/** A file that more tests import is a tool of theirs, like the type of an ID, and not their subject. */
const MOST_IMPORTERS = 8;

const find = (pattern: string): string[] => globSync(pattern, { cwd: REPOSITORY }).sort();
const isTest = (path: string): boolean => path.endsWith('.test.ts');
const hasOneSubject = (folder: string): boolean => !['.', 'src', 'test', 'test/long'].includes(folder);

/** The tests of src/a are in test/unit/a and test/whole/a. Test code has its own tests beside it. */
function mirrored(path: string): string {
	return path.split('/')[0] === 'test' ? path : join('test/{unit,whole}', path.replace(/^src\b/, ''));
}

let imports: ReadonlyMap<string, readonly string[]> | undefined;

function importsOf(file: string): readonly string[] {
	const matches = readFileSync(join(REPOSITORY, file), 'utf8').matchAll(/(?:from |import\(|URL\()'(\.[^']+)'/g);
	return [...matches].map(([, name]) => join(dirname(file), name));
}

/** The files that import this file, or anything in this folder. */
function importersOf(path: string): readonly string[] {
	imports ??= new Map(find('{src,scripts,test}/**/*.ts').map((file) => [file, importsOf(file)]));
	const isWithin = (name: string): boolean => name === path || name.startsWith(`${path}/`);
	return [...imports].filter(([, names]) => names.some(isWithin)).map(([file]) => file);
}

/** From the most specific choice to the least. Any of them can be empty. */
function* choicesFor(path: string): Generator<Choice> {
	if (isTest(path)) yield { files: [path], reason: 'this file' };
	yield { files: find(`${mirrored(path)}/**/*.test.ts`), reason: `the tests in ${mirrored(path)}` };
	yield { files: find(`${mirrored(path).replace(/\.ts$/, '')}.test.ts`), reason: 'the tests with the same name' };
	const importers = importersOf(path).filter(isTest);
	const simulated = importers.filter((file) => matchesGlob(file, 'test/{unit,whole,compliance}/**'));
	const files = simulated.length > 0 ? simulated : importers;
	if (files.length <= MOST_IMPORTERS) yield { files, reason: 'the tests that import it' };
	for (let folder = dirname(path); hasOneSubject(folder); folder = dirname(folder)) {
		const reason = `the tests in the nearest folder, ${mirrored(folder)}`;
		yield { files: find(`${mirrored(folder)}/*.test.ts`), reason };
		yield { files: find(`${mirrored(folder)}/**/*.test.ts`), reason };
	}
}

/** A path with no tests nearby, such as a port's interface, gets those of the nearest file that uses it. */
export function chooseTests(path: string): Choice | undefined {
	const users = new Set([path]);
	for (const user of users) {
		for (const { files, reason } of choicesFor(user)) {
			if (files.length > 0) return { files, reason: user === path ? reason : `${user} uses it, so ${reason}` };
		}
		for (const importer of importersOf(user)) users.add(importer);
		// Nothing imports the program of a child process, but something imports its folder.
		if (hasOneSubject(dirname(user))) users.add(dirname(user));
	}
	return undefined;
}
