/**
 * The seeded bugs in this folder. A patch is made with `git diff -U1` and starts with this header:
 *     Breaks: the bug, in one sentence
 *     Catch: story NAME | unit FILE [TEST NAME …] | sim ARGUMENT …      one or more lines, cheapest first
 */
import { globSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

export interface Mutant {
	readonly name: string;
	readonly path: string;
	readonly breaks: string;
	readonly catchers: readonly string[];
}

export const MUTANTS: readonly Mutant[] = globSync(join(import.meta.dirname, '*.patch'))
	.sort()
	.map(readMutant);
export const CATCHERS: readonly string[] = [...new Set(MUTANTS.flatMap(({ catchers }) => catchers))];

function readMutant(path: string): Mutant {
	const [header = ''] = readFileSync(path, 'utf8').split('diff --git');
	const values = (key: string): readonly string[] =>
		[...header.matchAll(new RegExp(`^${key}: (.+)$`, 'gm'))].map(([, value]) => value as string);
	const [breaks] = values('Breaks');
	const catchers = values('Catch');
	if (breaks === undefined || catchers.length === 0) throw new Error(`${path} has no header`);
	return { name: basename(path, '.patch'), path, breaks, catchers };
}

/** The test that a `Catch` line names: its file, and the option that selects it there. */
export function testOf(catcher: string): { readonly file: string; readonly option: string } {
	const [kind = '', first = '', ...rest] = catcher.split(' ');
	const named = (name: string): string => `--test-name-pattern=${name.replace(/[.*+?^${}()|[\]\\]/g, '\\$&') || '.'}`;
	if (kind === 'story') return { file: 'test/stories/stories.test.ts', option: named(`${first}.story:`) };
	if (kind === 'unit') return { file: first, option: named(rest.join(' ')) };
	if (kind === 'sim') return { file: 'test/sim/core/mutant-seeds.test.ts', option: named(`${catcher} passes`) };
	throw new Error(`no catcher is called ${kind}`);
}
