/** `params fetch`, `params verify` and `params generate-test`. */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { hasCode, isPosterError, PosterError } from '../../domain/errors.ts';
import {
	circuitName,
	type ParameterFile,
	PUBLISHED_PARAMETERS,
	type SectorSizeName,
} from '../../domain/proofs/parameters.ts';
import { runNative } from '../../io/native/worker/one-shot.ts';
import {
	type Config,
	defaultParams,
	isUrl,
	loadConfig,
	MESH_SOURCE,
	parseConfig,
	wantedParameters,
} from '../../node/entry/config.ts';
import { type ParamsFinding, type ParamsOptions, verifyParameters } from '../../node/entry/files.ts';
import { homePaths, isSeparated } from '../../node/entry/home.ts';
import { bytesText } from '../../text/format.ts';
import { shellCommand } from '../../text/shell.ts';
import { connectControl } from '../client/control-client.ts';
import { askRoot } from '../privileges/index.ts';
import { onEnd } from '../process/end-signals.ts';
import { EXIT, usageError } from '../process/exit.ts';
import { fileTitle } from '../render/transfer.ts';
import { type CommonOptions, printJson, printResult, printText, useStdoutAsLog } from '../terminal/output.ts';
import { nativeWorker } from '../work/native-worker.ts';
import { downloadParameters, type Fetched, type Source, withProgress } from '../work/params-download.ts';

const KINDS = { window: ['window'], winning: ['winning'], both: ['window', 'winning'] } as const;

export interface ParamsScope extends CommonOptions {
	readonly config?: string;
	readonly dir?: string;
	readonly size?: readonly SectorSizeName[];
	readonly kind?: keyof typeof KINDS;
}

export interface ParamsFetchOptions extends ParamsScope {
	readonly for?: 'verify' | 'prove';
	readonly source?: readonly string[];
}

export async function paramsFetch(options: ParamsFetchOptions): Promise<void> {
	if (!options.json) useStdoutAsLog();
	const config = await configOf(options);
	if (config === undefined && options.for === undefined) {
		throw usageError(
			'no config found, so --for is required',
			'Pass --for verify (keys, 2.5 MB), --for prove (also the parameters, 61 GB for 32 GiB sectors), or --home.',
		);
	}
	const files = wantedParameters(config ?? {}, {
		sizes: options.size,
		kinds: options.kind && KINDS[options.kind],
		proves: options.for && options.for === 'prove',
	});
	const testFolder = options.dir === undefined ? config?.proofs.testParameters : undefined;
	const folder = testFolder ?? folderOf(options, config);
	const fetched =
		testFolder === undefined
			? await download(options, config, { folder, files }).catch(offerDirFlag)
			: requireTestFiles(folder, files);
	if (options.json)
		return printJson({ dir: folder, files: fetched.map(({ file, source }) => ({ file: file.name, source })) });
	const lines = fetched.map(
		({ file, source }) => `${fileTitle(file)}: ${source === null ? 'already present' : `from ${source}`}`,
	);
	const use = files.some(({ part }) => part === 'parameters') ? 'prove' : 'verify';
	printText([...lines, `${folder} has all files needed to ${use}.`].join('\n'));
}

/**
 * Under sudo, the command runs as the home's owner, who may be unable to write the miner software's parameter
 * directory. So it first asks root to download as that directory's owner (privileges/jobs.ts). If root declines, the
 * command downloads as its own user.
 */
async function download(
	options: ParamsFetchOptions,
	config: Config | undefined,
	wanted: Pick<ParamsOptions, 'folder' | 'files'>,
): Promise<Fetched> {
	const sourceNames = options.source ?? config?.proofs.sources ?? parseConfig('', '').proofs.sources;
	const sources = (await Promise.all(sourceNames.map((source) => sourcesOf(source, options.home)))).flat();
	const { folder, files } = wanted;
	const needsRoot = isSeparated() && files.some(({ name }) => !existsSync(join(folder, name)));
	if (!needsRoot) return downloadParameters({ ...wanted, sources });
	// Ctrl-C also reaches the process that downloads. This one must stay alive to print that process's error.
	onEnd(() => undefined);
	const fetched = await askRoot('fetchParameters', options, { ...wanted, sources });
	return fetched ?? downloadParameters({ ...wanted, sources }).catch((error: unknown) => askForFolder(error, folder));
}

/**
 * The service can edit its config, so root does not write into a directory that only the config names. If our own
 * download is then denied, this tells the operator to confirm the directory with --dir.
 */
function askForFolder(error: unknown, folder: string): never {
	if (!isPosterError(error) || !hasCode(error.cause, 'EACCES')) throw error;
	const advice = `If the parameters belong there, repeat the command with ${shellCommand(['--dir', folder])}.`;
	throw new PosterError(error.code, error.message, { advice, meta: error.meta });
}

/** The download's own advice names no flag, because `start` and the node's alarms show it too. */
function offerDirFlag(error: unknown): never {
	if (!isPosterError(error, 'params-io', 'params-no-space') || error.advice?.includes('--dir')) throw error;
	const advice = `${error.advice} For another folder, pass --dir, and set [proofs] params to it.`;
	throw new PosterError(error.code, error.message, { advice, cause: error.cause, meta: error.meta });
}

/** A node with test parameters never reads the published files, so a download would not help it. */
function requireTestFiles(folder: string, files: readonly ParameterFile[]): Fetched {
	const missing = files.filter(({ name }) => !existsSync(join(folder, name)));
	if (missing.length === 0) return files.map((file) => ({ file, source: null }));
	throw new PosterError(
		'params-missing',
		`the test parameters in ${folder} lack: ${missing.map(fileTitle).join(', ')}`,
		{
			advice:
				'Copy them from a member, or run `poster-node params generate-test`. An invited node fetches them when it starts. For the published files, pass --dir.',
		},
	);
}

export async function paramsVerify(options: ParamsScope): Promise<void> {
	const config = await configOf(options);
	const folder = folderOf(options, config);
	const { size: sizes, kind = 'window' } = options;
	const files =
		sizes === undefined ? filesIn(folder) : wantedParameters({}, { sizes, kinds: KINDS[kind], proves: true });
	if (files.length === 0) {
		throw new PosterError('params-missing', `${folder} contains no published parameter files`, {
			advice:
				config?.proofs.testParameters === undefined
					? 'Pass another --dir, or run `poster-node params fetch`.'
					: 'This node uses test parameters, which have no published digests. `poster-node doctor` checks them.',
		});
	}
	const findings = await withProgress({ folder, files }, verifyParameters);
	printResult(options.json, { dir: folder, files: findings.map(findingJson) }, () =>
		findings.map(findingText).join('\n'),
	);
	if (findings.some(({ problem }) => problem !== undefined)) process.exitCode = EXIT.failed;
}

export interface GenerateOptions {
	readonly dir: string;
	readonly size: SectorSizeName;
	readonly kind: 'window' | 'winning' | 'both';
	readonly seed: number;
	readonly json?: boolean;
}

export async function paramsGenerateTest({ dir, size, kind, seed, json }: GenerateOptions): Promise<void> {
	useStdoutAsLog();
	const native = await nativeWorker();
	const flags = ['--dir', resolve(dir), '--size', size, '--kind', kind, '--seed', String(seed)];
	await runNative(native, ['params', 'generate-test', ...flags], (line) => {
		if (json) printJson(line);
		else if (line['event'] !== 'finished') printText(`${String(line['kind'])} ${size}: ${generationText(line)}`);
	});
	if (!json) printText(`Test parameters are in ${dir}. A node that uses them accepts forged proofs.`);
}

function generationText({ event, ms }: Readonly<Record<string, unknown>>): string {
	if (event === 'done') return `generated in ${Math.round(Number(ms) / 1000)} s`;
	return event === 'exists' ? 'already present' : 'generating';
}

/** `mesh` expands to every prover that is connected to this home's node. */
async function sourcesOf(source: string, home: string): Promise<readonly Source[]> {
	if (source !== MESH_SOURCE) return [isUrl(source) ? source : resolve(source)];
	const node = await connectControl(home);
	const { peers } = await node.get('/peers');
	const provers = peers.filter(({ connected, roles }) => connected && roles.includes('prover'));
	// A source that always fails, so that the remaining sources are still tried.
	if (provers.length === 0) return [{ name: MESH_SOURCE, failure: `no prover is connected to the node of ${home}` }];
	return provers.map((peer) => ({ name: `member ${peer.name}`, ...node.access(`/params/${peer.node}/`) }));
}

/** Loads --config or the home's config, if there is one. */
async function configOf({ home, config }: ParamsScope): Promise<Config | undefined> {
	if (config !== undefined) return loadConfig(config);
	const file = homePaths(home).config;
	return existsSync(file) ? loadConfig(file) : undefined;
}

function folderOf({ dir }: ParamsScope, config: Config | undefined): string {
	return dir === undefined ? (config?.proofs.params ?? defaultParams(process.env)) : resolve(dir);
}

function filesIn(folder: string): readonly ParameterFile[] {
	return PUBLISHED_PARAMETERS.filter(({ name }) => existsSync(join(folder, name)));
}

function findingJson({ file, problem }: ParamsFinding): object {
	const { name, proofType, digest } = file;
	return {
		file: name,
		circuit: circuitName(proofType),
		digest,
		ok: problem === undefined,
		code: problem?.code ?? null,
		detail: problem?.message ?? null,
	};
}

function findingText({ file, problem }: ParamsFinding): string {
	if (problem === undefined) return `good    ${fileTitle(file)} (${bytesText(file.bytes)})`;
	if (problem.code === 'params-missing') return `missing ${fileTitle(file)}: ${problem.message}`;
	const advice = problem.advice === undefined ? '' : `\n        ${problem.advice}`;
	return `BAD     ${fileTitle(file)}: ${problem.message}${advice}`;
}
