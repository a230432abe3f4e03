/**
 * Which files can change the outcome of a stage, and their hash.
 *
 * A stage depends on every file that git does not ignore, so a new file is an input until a stage rules it out. A stage
 * cannot rule out its own tests and programs, or anything that they import.
 */
import { spawnSync } from 'node:child_process';
import { createHash, hash } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY, type Stage } from '../stages.ts';
import { importsOf } from '../test-choice.ts';

/** The patterns are git's globs, which have no braces. */
export interface Inputs {
	/** The files that cannot affect the stage. */
	readonly ignores?: readonly string[];
	/** The exceptions from `ignores`: files that it reads without importing them. */
	readonly reads?: readonly string[];
}

/** The variables that change what a test does, such as the folder of Lotus. */
const TEST_VARIABLE = /^(POSTER_|FC_RUNS$|TEST_SEED$|NODE_OPTIONS$)/;

export const commandLineOf = ({ command, options = [], files = [] }: Stage): string =>
	[command, ...options, ...files].join(' ');

const statOf = (root: string, file: string) => statSync(join(root, file), { throwIfNoEntry: false });

/** The files of the working tree that match, including uncommitted ones. There are none outside a git repository. */
export function filesMatching(patterns: readonly string[], root = REPOSITORY): readonly string[] {
	if (patterns.length === 0) return [];
	const args = ['--glob-pathspecs', 'ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...patterns];
	const { stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
	return (stdout ?? '').split('\0').filter((file) => statOf(root, file)?.isFile());
}

/** The stage's programs and tests, with all that they import. */
export function codeOf({ command, files = [] }: Stage, root = REPOSITORY): ReadonlySet<string> {
	const programs = command.match(/\b(scripts|test)\/\S+\.ts\b/g) ?? [];
	const code = new Set([...programs, ...globSync(files, { cwd: root })]);
	for (const file of code) {
		for (const imported of importsOf(file, root)) if (statOf(root, imported)) code.add(imported);
	}
	return code;
}

export function inputsOf(stage: Stage & Inputs, root = REPOSITORY): readonly string[] {
	const { ignores = [], reads = [] } = stage;
	const needed = new Set(filesMatching(reads, root)).union(codeOf(stage, root));
	const ignored = new Set(filesMatching(ignores, root));
	return filesMatching(['**'], root).filter((file) => needed.has(file) || !ignored.has(file));
}

/** Also covers the versions of Node and Rust, and the tests' variables. Undefined outside a git repository. */
export function hashInputs(stage: Stage & Inputs, root = REPOSITORY): string | undefined {
	const files = inputsOf(stage, root).toSorted();
	if (files.length === 0) return undefined;
	const rust = spawnSync('rustc', ['--version'], { encoding: 'utf8' }).stdout;
	const variables = Object.keys(process.env)
		.filter((name) => TEST_VARIABLE.test(name))
		.map((name) => `${name}=${process.env[name]}`);
	const digest = createHash('sha256').update(JSON.stringify([process.version, rust, variables.sort()]));
	for (const file of files) {
		digest.update(JSON.stringify([file, statOf(root, file)?.mode, hash('sha256', readFileSync(join(root, file)))]));
	}
	return digest.digest('hex');
}
