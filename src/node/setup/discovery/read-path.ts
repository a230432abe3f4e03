/** Finds out what kind of repo or file a path is, and reads it. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { badValue, decodeText } from '../../../input/values.ts';
import { parseToml } from '../../base/config/layers.ts';
import { fileError } from '../../base/home/files.ts';
import type { Findings, Source } from '../../programs/common/findings.ts';
import { type ForeignFile, readForeignToml } from '../../programs/common/foreign-file.ts';
import { isCurioLayer } from '../../programs/curio/layers.ts';
import { readDamoclesManager } from '../../programs/damocles/manager-config.ts';
import { isWorkerConfig, readDamoclesWorker } from '../../programs/damocles/worker-config.ts';
import { readLotusRepo, readStorageFile } from '../../programs/lotus-miner/repo.ts';
import { parseMinerList } from './miner-list.ts';

export const STDIN = '-';

const DAMOCLES_FILES = ['sector-manager.cfg', 'ext-prover.cfg'];
const STORAGE_ENTRIES = ['sealed', 'update', 'sectorstore.json'];
/** A section or an assignment. `[f01000]` is a list, and `sep=;` starts a CSV file. */
const TOML_LINE = /^\s*(\[+\s*(?![ft]0\d)[a-z][\w.]*\s*\]|(?!sep=)[\w.]+\s*=)/im;

export interface PathContent {
	readonly sources: readonly Source[];
	/** A layer of Curio, which has its meaning only together with the other layers. */
	readonly layer?: ForeignFile;
}

/** A file implies the other files of its repo. The result is empty if the path is missing or of no known kind. */
export async function readPath(path: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent> {
	if (path !== STDIN && !existsSync(path)) return { sources: [] };
	if (path !== STDIN && statSync(path).isDirectory()) return readFolder(path, findings, env);
	if (['api', 'token', 'storage.json', ...DAMOCLES_FILES].includes(basename(path))) {
		return { sources: await readRepo(dirname(path), findings, DAMOCLES_FILES.includes(basename(path))) };
	}
	const file = path === STDIN ? 'standard input' : path;
	const text = await readWhole(path, file);
	if (/"storagepaths"/i.test(text)) return { sources: [await readStorageFile(path, findings)] };
	const isToml = /\.(toml|cfg)$/.test(path) || (!/\.[ct]sv$/.test(path) && TOML_LINE.test(text));
	if (!isToml) return { sources: [readList(text, file)] };
	const foreign = { file, table: parseToml(text, file) };
	if (isCurioLayer(foreign)) {
		const beside = join(dirname(path), 'storage.json');
		const hasStorage = path !== STDIN && existsSync(beside);
		return { sources: hasStorage ? [await readStorageFile(beside, findings)] : [], layer: foreign };
	}
	const source = isWorkerConfig(foreign)
		? await readDamoclesWorker(foreign, findings, env)
		: ((await readDamoclesManager(foreign, findings)) ?? (await readLotusRepo(dirname(path), findings, foreign)));
	return { sources: source === undefined ? [] : [source] };
}

async function readFolder(folder: string, findings: Findings, env: NodeJS.ProcessEnv): Promise<PathContent> {
	const has = (name: string): boolean => existsSync(join(folder, name));
	if (has('base.toml')) return readPath(join(folder, 'base.toml'), findings, env);
	const sources = await readRepo(folder, findings, DAMOCLES_FILES.some(has));
	if (sources.length > 0 || !STORAGE_ENTRIES.some(has)) return { sources };
	return { sources: [{ origin: folder, storage: { section: { paths: [folder] }, paths: [folder] } }] };
}

async function readRepo(folder: string, findings: Findings, isDamocles: boolean): Promise<Source[]> {
	const sources: (Source | undefined)[] = [];
	for (const name of isDamocles ? DAMOCLES_FILES : ['config.toml']) {
		const foreign = await readForeignToml(join(folder, name));
		sources.push(
			await (isDamocles ? readDamoclesManager(foreign, findings) : readLotusRepo(folder, findings, foreign)),
		);
	}
	return sources.filter((source) => source !== undefined);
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
