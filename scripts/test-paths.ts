/**
 * `npm test -- PATH… [OPTION…]`. A test that imports a file may never call it, and would then pass however broken the
 * file is. So the tests of a source file run with Node's coverage, and further ones follow until enough of it has run.
 */
import { existsSync } from 'node:fs';
import { basename, matchesGlob, relative, resolve } from 'node:path';
import { HARNESSES } from './gate/harnesses.ts';
import { FULL_OUTPUT, type Output, testCounts } from './stage-output.ts';
import { REPOSITORY, runStages, type Stage, type Stages, WORKER } from './stages.ts';
import { type Choice, choicesFor, codeIn, hasCode, isTest } from './test-choice.ts';
import { Coverage } from './test-coverage.ts';

const STORIES = 'test/stories/stories.test.ts';
/** The tests of these stages run no worker, so they need not wait for its build. */
const WITHOUT_WORKER = ['unit', 'sim'];
const NAMES_SHOWN = 12;
/** One function is not enough: a test of `--help` runs the function that declares a command, but not the command. */
const LEAST_SHARE = 0.5;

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

function printList(title: string, names: readonly string[]): void {
	if (names.length === 0) return;
	const more = names.length > NAMES_SHOWN ? [`and ${names.length - NAMES_SHOWN} more`] : [];
	console.log([`\n${title}`, ...names.slice(0, NAMES_SHOWN), ...more].join('\n  '));
}

/** Each file runs as it does in its own stage of `known`, but with all its cases unless it is a guess. */
export function stagesFor(
	known: Stages,
	choice: Omit<Choice, 'reason'>,
	options: readonly string[] = [],
	coverage?: Coverage,
): Stages {
	const variables = [!choice.isGuess && 'GATE_SWEEPS=all', coverage && `NODE_V8_COVERAGE='${coverage.folder}'`];
	const env = ['env', ...variables.filter(Boolean)].join(' ');
	const stages: Record<string, Stage> = {};
	const files = new Set(choice.files);
	const kinds = Object.entries({ ...known, long: HARNESSES['long'], gpu: HARNESSES['gpu'] });
	for (const [name, { command, needs, files: patterns = [] }] of kinds) {
		const own = [...files].filter((file) => patterns.some((pattern) => matchesGlob(file, pattern)));
		for (const file of own) files.delete(file);
		if (own.length > 0) stages[name] = { command: `${env} ${command}`, needs, options, files: own };
	}
	if (files.size > 0) refuse(`No stage runs ${[...files].join(', ')}. See docs/development/testing.md.`);
	return Object.keys(stages).every((name) => WITHOUT_WORKER.includes(name)) ? stages : { worker: WORKER, ...stages };
}

/** Each method returns whether its tests have passed. */
class PathRun {
	readonly #known: Stages;
	readonly #options: readonly string[];
	readonly #coverage = new Coverage();
	/** The test files that have passed with coverage, so that two paths do not repeat them. */
	readonly #passed = new Set<string>();
	/** Node's runner passes if a pattern matches no test, so a mistyped pattern would look like a fix. */
	hasRunAny = false;

	constructor(known: Stages, options: readonly string[]) {
		this.#known = known;
		this.#options = options;
	}

	async test(path: string): Promise<boolean> {
		const { native, unit, types } = this.#known;
		if (path.split('/')[0] === 'native') {
			const filters = this.#options.map((word) => word.replace(/^--test-name-pattern=?/, '')).filter(Boolean);
			return this.#run({ worker: WORKER, [path]: { ...native, options: [path, '--include-ignored', ...filters] } });
		}
		if (path.endsWith('.story')) {
			return this.#run({ story: { ...unit, options: [`--test-name-pattern=^${basename(path)}:`], files: [STORIES] } });
		}
		if (matchesGlob(path, 'src/**/*.ts') && !hasCode(path)) {
			console.log(`${path} has only types, so the type checker tests it.`);
			this.hasRunAny = true;
			return this.#run({ types });
		}
		const code = codeIn(path);
		if (code.length > 0) return this.#testCode(path, code);
		const [choice = refuse(`No test uses ${path}. See \`npm run gate -- --help\`.`)] = choicesFor(path);
		printList(`${path}: ${choice.reason}`, choice.files);
		return this.runTests(choice.files);
	}

	runTests(files: readonly string[]): Promise<boolean> {
		return this.#run(stagesFor(this.#known, { files }, this.#options));
	}

	[Symbol.dispose](): void {
		this.#coverage[Symbol.dispose]();
	}

	/** A folder passes once one of its files has run, and lists those that have not. */
	async #testCode(path: string, code: readonly string[]): Promise<boolean> {
		// Who gives a pattern wants only a few tests, which need not run much of the file.
		const hasPattern = this.#options.some((word) => word.includes('-pattern'));
		const hasRun = (file: string): boolean => this.#coverage.of(file).share > (hasPattern ? 0 : LEAST_SHARE);
		for (const choice of choicesFor(path)) {
			const files = choice.files.filter((file) => !this.#passed.has(file));
			printList(`${path}: ${choice.reason}`, files);
			const stages = stagesFor(this.#known, { ...choice, files }, this.#options, this.#coverage);
			if (files.length > 0 && !(await this.#run(stages))) return false;
			if (!choice.isGuess) for (const file of files) this.#passed.add(file);
			if (code.includes(path)) this.#printCoverage(path);
			if (!code.some(hasRun)) continue;
			const rest = code.filter((file) => !hasRun(file));
			printList('NOT TESTED: these files ran too little. Name one of them to try further tests:', rest);
			return true;
		}
		console.error(`\nNOT TESTED: these tests ran too little of ${path}. Name a test that runs it, or write one.`);
		return false;
	}

	#printCoverage(file: string): void {
		const { share, missed } = this.#coverage.of(file);
		console.log(`\nThe tests so far ran ${Math.floor(100 * share)}% of ${file}.`);
		printList('These functions never ran:', missed);
	}

	async #run(stages: Stages): Promise<boolean> {
		const ended: Output['ended'] = (_stage, _outcome, lines) => {
			this.hasRunAny ||= /passed|failed/.test(testCounts(lines));
		};
		return Object.values(await runStages(stages, [], 1, { ...FULL_OUTPUT, ended })).every(({ ok }) => ok);
	}
}

/** Sets the exit code to 1 unless every path passes. `known` has the stages of CI. */
export async function runPaths(args: readonly string[], known: Stages): Promise<void> {
	const isOption = (word: string, index: number): boolean =>
		word.startsWith('-') || /^--test-(name|skip)-pattern$/.test(args[index - 1] ?? '');
	const paths = args.filter((word, index) => !isOption(word, index)).map(inRepository);
	if (paths.length === 0) refuse('Name a file, a folder or a stage. See `npm test -- --help`.');
	using run = new PathRun(known, args.filter(isOption));
	const { true: tests = [], false: others = [] } = Object.groupBy(paths, (path) => `${isTest(path)}`);
	const ok = tests.length === 0 || (await run.runTests(tests));
	const failed: string[] = [];
	for (const path of others) if (!(await run.test(path))) failed.push(path);
	printList('FAILED for these paths:', failed);
	if (!run.hasRunAny) console.error('No test ran. If you gave a pattern, compare it with the names of the tests.');
	process.exitCode = ok && failed.length === 0 && run.hasRunAny ? 0 : 1;
}
