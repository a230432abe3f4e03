/** The files of the page. Browsers load the modules directly, so there is no bundler. */
import { readdir, readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { extname } from 'node:path';

export interface Asset {
	readonly type: string;
	readonly text: string;
}

const PAGE = new URL('page/', import.meta.url);
/** The import map in index.html refers to these names. */
const LIBRARIES = {
	'preact.js': 'preact',
	'hooks.js': 'preact/hooks',
	'htm.js': 'htm',
	'htm-preact.js': 'htm/preact',
	'uplot.js': 'uplot/dist/uPlot.esm.js',
	'uplot.css': 'uplot/dist/uPlot.min.css',
};
const TYPES: Readonly<Record<string, string>> = { '.html': 'text/html', '.css': 'text/css' };

/** By file name. A request only selects from this map, so it cannot name another file. */
export async function loadAssets(): Promise<ReadonlyMap<string, Asset>> {
	const own = (await readdir(PAGE)).filter((name) => /^[a-z-]+\.(ts|js|css|html)$/.test(name));
	const files = [
		...own.map((name) => [name, new URL(name, PAGE)] as const),
		...Object.entries(LIBRARIES).map(([name, module]) => [name, new URL(import.meta.resolve(module))] as const),
	];
	const assets = new Map<string, Asset>();
	for (const [name, url] of files) {
		const source = await readFile(url, 'utf8');
		const type = `${TYPES[extname(name)] ?? 'text/javascript'}; charset=utf-8`;
		assets.set(name.replace(/\.ts$/, '.js'), { type, text: name.endsWith('.ts') ? compile(source) : source });
	}
	return assets;
}

/** Does in a checkout what the build does for the package. */
function compile(source: string): string {
	// Node's notice that this function is experimental would put plain text into the JSON log.
	const { emitWarning } = process;
	process.emitWarning = () => undefined;
	try {
		return stripTypeScriptTypes(source).replaceAll(".ts';", ".js';");
	} finally {
		process.emitWarning = emitWarning;
	}
}
