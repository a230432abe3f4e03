/**
 * Reads one path of `--from` or `roster miner import`. The operator does not say what it is, so we find out.
 *
 * A directory is a program's repo or a storage path. A file is a part of a repo, a storage.json, a program's TOML
 * config, or else a list of miners. Each program's reader gets a turn, and the first that recognizes the path wins.
 */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { badValue, decodeText } from '../../../input/values.ts';
import { parseToml } from '../../base/config/load/layers.ts';
import { fileError } from '../../base/home/files.ts';
import type { PathContent } from '../../programs/common/discovery.ts';
import type { Findings, Source } from '../../programs/common/findings.ts';
import { readStorageFile } from '../../programs/common/storage-file.ts';
import { DISCOVERIES } from '../../programs/index.ts';
import { parseMinerList } from './miner-list.ts';

export const STDIN = '-';

const READERS = DISCOVERIES.toSorted((a, b) => Number(a.readsLast ?? false) - Number(b.readsLast ?? false));
const STORAGE_ENTRIES = ['sealed', 'update', 'sectorstore.json'];
/**
 * A section or an assignment. `[f01000]` is a list, and `sep=;` starts a CSV file.
 * The indent must not match line ends, or many empty lines would take quadratic time.
 */
const TOML_LINE = /^[ \t]*(\[+[ \t]*(?![ft]0\d)[a-z][\w.]*[ \t]*\]|(?!sep=)[\w.]+[ \t]*=)/im;

/** A file implies the other files of its repo. The result is empty if the path is missing or of no known kind. */
export async function readPath(path: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent> {
	if (path !== STDIN && !existsSync(path)) return { sources: [] };
	if (path !== STDIN && statSync(path).isDirectory()) return readFolder(path, findings, env);
	const owner = READERS.find(({ repoFiles }) => repoFiles.includes(basename(path)));
	if (owner !== undefined) return (await owner.readFolder(dirname(path), findings, env)) ?? { sources: [] };
	const file = path === STDIN ? 'standard input' : path;
	const text = await readWhole(path, file);
	if (/"storagepaths"/i.test(text)) return { sources: [await readStorageFile(path, findings)] };
	const isToml = /\.(toml|cfg)$/.test(path) || (!/\.[ct]sv$/.test(path) && TOML_LINE.test(text));
	if (!isToml) return { sources: [readList(text, file)] };
	const foreign = { file, table: parseToml(text, file) };
	for (const reader of READERS) {
		const content = await reader.readToml(foreign, path === STDIN ? undefined : dirname(path), { findings, env });
		if (content !== undefined) return content;
	}
	return { sources: [] };
}

async function readFolder(folder: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent> {
	for (const reader of READERS) {
		const content = await reader.readFolder(folder, findings, env);
		if (content !== undefined) return content;
	}
	if (!STORAGE_ENTRIES.some((name) => existsSync(join(folder, name)))) return { sources: [] };
	return { sources: [{ origin: folder, storage: { section: { paths: [folder] }, paths: [folder] } }] };
}

/** Also reads a pipe, such as the shell's `<(…)`. */
async function readWhole(path: string, name: string): Promise<string> {
	const chunks: Buffer[] = [];
	let size = 0;
	try {
		for await (const chunk of path === STDIN ? process.stdin : createReadStream(path)) {
			chunks.push(chunk);
			size += chunk.length;
			if (size > limits.configFileBytes) {
				throw new PosterError('file-too-long', `${name} is larger than ${limits.configFileBytes} bytes`, {
					advice: 'This is probably the wrong file. Check the path.',
				});
			}
		}
	} catch (error) {
		throw fileError(name, error);
	}
	return decodeText(Buffer.concat(chunks));
}

function readList(text: string, origin: string): Source {
	try {
		return { origin, miners: parseMinerList(text) };
	} catch (error) {
		throw isPosterError(error, 'bad-value') ? badValue(`${origin}: ${error.message}`) : error;
	}
}
