/** Reads from Node's coverage files how much of a source file the tests have run. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { REPOSITORY } from './stages.ts';

export interface FileCoverage {
	/** The share of the file's function code that is in functions that ran. Loading a file without functions gives 1. */
	readonly share: number;
	/** The functions that never ran, each with its line. */
	readonly missed: readonly string[];
}

interface Span {
	readonly name: string;
	readonly start: number;
	readonly end: number;
	readonly hasRun: boolean;
}

const lengthOf = (spans: readonly Span[]): number => spans.reduce((sum, { start, end }) => sum + end - start, 0);

export class Coverage {
	/** Each Node process with `NODE_V8_COVERAGE` set to this folder writes a file there when it exits. */
	readonly folder = mkdtempSync(join(tmpdir(), 'poster-coverage-'));
	/** The functions of each file that a test has loaded, by URL and position. */
	readonly #functions = new Map<string, Map<string, Span>>();

	/** `file` is relative to the repository. */
	of(file: string): FileCoverage {
		this.#collect();
		const path = join(REPOSITORY, file);
		const functions = this.#functions.get(pathToFileURL(path).href);
		if (functions === undefined) return { share: 0, missed: [] };
		const all = [...functions.values()];
		const outermost = all.filter((one) => !all.some((to) => to !== one && to.start <= one.start && one.end <= to.end));
		// V8 lists nothing inside a function that never ran, so these do not overlap.
		const missed = all.filter(({ hasRun }) => !hasRun);
		const text = readFileSync(path, 'utf8');
		return {
			share: 1 - lengthOf(missed) / Math.max(1, lengthOf(outermost)),
			missed: missed.map(({ name, start }) => `${name || 'a callback'}:${text.slice(0, start).split('\n').length}`),
		};
	}

	[Symbol.dispose](): void {
		rmSync(this.folder, { recursive: true });
	}

	#collect(): void {
		for (const path of readdirSync(this.folder).map((name) => join(this.folder, name))) {
			const text = readFileSync(path, 'utf8');
			rmSync(path);
			// A test may kill a process while it writes its file.
			if (text.endsWith('}')) for (const script of JSON.parse(text).result) this.#add(script);
		}
	}

	#add({ url, functions }: Profiler.ScriptCoverage): void {
		const known = this.#functions.get(url) ?? new Map<string, Span>();
		this.#functions.set(url, known);
		for (const { functionName: name, ranges } of functions) {
			// The first range of a function is its whole text. V8 lists the module itself as a function without a name.
			const { startOffset: start, endOffset: end, count } = ranges[0];
			if (start === 0 && name === '') continue;
			const key = `${start} ${end}`;
			known.set(key, { name, start, end, hasRun: count > 0 || known.get(key)?.hasRun === true });
		}
	}
}
