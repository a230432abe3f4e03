/** Keeps the results of the cells, so that a stopped run goes on where it was. */
import { createHash } from 'node:crypto';
import { appendFileSync, existsSync, globSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../../..');
/** What a result depends on. It does not depend on the choice of cells, or on the lists that judge them. */
const SOURCES = [
	'package-lock.json',
	'test/vectors/progress-curves.json',
	'{src,test/sim/common,test/sim/whole,test/support}/**/*.ts',
];
const NOT_PLAYED = ['**/*.test.ts', 'test/sim/whole/table/{cells,judge,losses,main,open-faults}.ts'];

function sourceHash(): string {
	const hash = createHash('sha256').update(process.version);
	for (const file of globSync(SOURCES, { cwd: ROOT, exclude: NOT_PLAYED }).sort())
		hash.update(`${file}\0`).update(readFileSync(join(ROOT, file)));
	return hash.digest('hex').slice(0, 16);
}

/** One file for each state of the sources, with a line for each cell. */
export class ResultRecord {
	readonly #hash = sourceHash();
	readonly path = join(ROOT, '.cache/table', `${this.#hash}.jsonl`);

	/** A line without its end was cut by a stop. */
	read(): Map<string, object> {
		const lines = existsSync(this.path) ? readFileSync(this.path, 'utf8').split('\n') : [];
		const results = lines.filter((line) => line.endsWith('}')).map((line) => JSON.parse(line));
		return new Map(results.map((result) => [result.name, result]));
	}

	/** A child loads the sources when it starts. So after an edit, a result may be that of either version. */
	add(result: { readonly name: string }): void {
		if (sourceHash() !== this.#hash) return;
		mkdirSync(dirname(this.path), { recursive: true });
		appendFileSync(this.path, `\n${JSON.stringify(result)}`);
	}
}
