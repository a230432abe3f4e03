/**
 * Finds or builds `poster-native`, the Rust worker. Binaries are cached by the hash of their sources, so clones share a
 * build and never use a stale one.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { addAbortListener, once } from 'node:events';
import { constants } from 'node:fs';
import { access, copyFile, mkdir, readdir, readFile, rename, stat } from 'node:fs/promises';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseJson } from '../../../codec/json-read.ts';
import { hasCode, isPosterError, PosterError } from '../../../domain/errors.ts';
import { buildEnvironment } from '../environment.ts';
import { keepingNohup } from '../nohup.ts';
import { BuildEstimate, type BuildProgress, type CargoMessage } from './build-progress.ts';
import { hostCompiler, isNvccRecent, NVCC_FLAGS, nvccFlags } from './cuda-flags.ts';

export type GpuBackend = 'cuda' | 'opencl';

const BUILD_NEEDS = {
	cpu: 'Rust 1.100 or newer and a C compiler; nothing else',
	cuda: 'Rust 1.100 or newer, the CUDA toolkit 11.8 or newer (nvcc in PATH), a g++ that nvcc accepts (such as g++-12 for CUDA 12) and libcuda of the driver or of its stubs',
	opencl: 'Rust 1.100 or newer, a C compiler and libOpenCL.so (ocl-icd-opencl-dev on Debian and Ubuntu)',
};

/** The environment variable that names a ready binary. */
export function binaryVariable(gpu: GpuBackend | undefined): string {
	return gpu === undefined ? 'POSTER_NATIVE' : `POSTER_NATIVE_${gpu.toUpperCase()}`;
}

export interface NativeBuildOptions {
	/** Folder with the cargo workspace. */
	readonly sources: string;
	/** Where binaries and cargo's target folder are kept; see `defaultCacheDir`. */
	readonly cacheDir: string;
	/** Build for GPUs. This is a separate binary, because it cannot start without the driver. */
	readonly gpu?: GpuBackend | undefined;
	/** A ready binary that is used as it is (see `binaryVariable`). */
	readonly binary?: string | undefined;
	readonly onProgress?: (progress: BuildProgress) => void;
	/** Kills the build and its compilers. */
	readonly signal?: AbortSignal | undefined;
}

/** How often progress is reported while no crate finishes. Each report is a line in the log of a node. */
const PROGRESS_MS = 5000;

/** Per-user cache folder, as the XDG base directory specification says. */
export function defaultCacheDir(env: NodeJS.ProcessEnv): string {
	return join(env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'poster-node');
}

/** Path of an executable worker. Errors: `native-missing`, `native-no-cargo`, `native-no-nvcc`, `native-build`, the signal's reason. */
export async function ensureNative(options: NativeBuildOptions): Promise<string> {
	const { gpu } = options;
	if (options.binary !== undefined) return requireExecutable(options.binary);
	const built = await cachedPath(options, suffixOf(gpu));
	if (await isExecutable(built)) return built;
	try {
		await build(built, options);
	} catch (error) {
		if (gpu === undefined || !isPosterError(error) || !(await isRelease(options.sources))) throw error;
		const advice = `${releaseAdvice(gpu)}, and restart the node. Or use CPU slots.`;
		throw new PosterError(error.code, `this installation has no ${gpu} worker`, { cause: error, advice });
	}
	return built;
}

/** A package or an archive has its workers beside the launcher. Its service cannot build a missing one. */
function isRelease(sources: string): Promise<boolean> {
	return isExecutable(join(sources, '../bin/poster-native'));
}

export function releaseAdvice(gpu: GpuBackend): string {
	return `Install a package or an archive that was built with \`npm run release -- --gpu ${gpu}\``;
}

async function build(built: string, options: NativeBuildOptions): Promise<void> {
	const { gpu } = options;
	if (gpu === 'cuda') await requireNvcc();
	const flags = gpu === 'cuda' ? await nvccFlags(options.sources, process.env) : undefined;
	// Separate target folders, because a change of features rebuilds everything, including minutes of nvcc.
	// Cargo does not notice other flags for nvcc, so they get a folder of their own too.
	const variant = flags === undefined ? '' : `-${createHash('sha256').update(flags).digest('hex').slice(0, 8)}`;
	const target = join(options.cacheDir, `target${suffixOf(gpu)}${variant}`);
	await mkdir(target, { recursive: true });
	await cargoBuild(target, flags, options);
	await mkdir(join(built, '..'), { recursive: true });
	const temporary = `${built}.${process.pid}`;
	await copyFile(join(target, 'release', 'poster-native'), temporary);
	await rename(temporary, built);
}

/** Whether this installation has a GPU worker, or the tools to build one. Builds nothing. */
export async function gpuWorkerState(
	gpu: GpuBackend,
	env: NodeJS.ProcessEnv,
): Promise<'ready' | 'buildable' | { readonly obstacle: string }> {
	if (env[binaryVariable(gpu)]) return 'ready';
	const sources = join(import.meta.dirname, '../../../../native');
	const built = await cachedPath({ sources, cacheDir: defaultCacheDir(env) }, `-${gpu}`).catch(() => undefined);
	if (built === undefined) return { obstacle: 'its sources cannot be read' };
	if (await isExecutable(built)) return 'ready';
	for (const tool of gpu === 'cuda' ? ['nvcc', 'cargo'] : ['cargo'])
		if (!(await isInPath(tool, env))) return { obstacle: `${tool} is not in PATH` };
	if (gpu === 'cuda' && !(await isNvccRecent(env))) return { obstacle: 'nvcc is not of CUDA 11.8 or newer' };
	return 'buildable';
}

function suffixOf(gpu: GpuBackend | undefined): string {
	return gpu === undefined ? '' : `-${gpu}`;
}

async function cachedPath({ sources, cacheDir }: NativeBuildOptions, suffix: string): Promise<string> {
	return join(cacheDir, 'native', (await sourceHash(sources)).slice(0, 16), `poster-native${suffix}`);
}

async function isInPath(program: string, env: NodeJS.ProcessEnv): Promise<boolean> {
	const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
	for (const folder of folders) if (await isExecutable(join(folder, program))) return true;
	return false;
}

async function isExecutable(path: string): Promise<boolean> {
	try {
		await access(path, constants.X_OK);
		return (await stat(path)).isFile();
	} catch {
		return false;
	}
}

async function requireExecutable(path: string): Promise<string> {
	if (await isExecutable(path)) return path;
	throw new PosterError('native-missing', `${path} is not an executable file`, {
		advice:
			'POSTER_NATIVE, POSTER_NATIVE_CUDA and POSTER_NATIVE_OPENCL must name poster-native binaries; unset them to build from the sources.',
	});
}

/** Fails early. Cargo would notice a missing nvcc only after minutes of compiling. */
async function requireNvcc(): Promise<void> {
	if (await isInPath('nvcc', process.env)) return;
	throw new PosterError('native-no-nvcc', 'cannot build the GPU worker: nvcc is not in PATH', {
		advice:
			'Install the CUDA toolkit and put its bin folder into PATH, name a ready binary with POSTER_NATIVE_CUDA or [native] gpu_worker, set [native] gpu_backend = "opencl", or use CPU slots.',
	});
}

/** SHA-256 over path and content of every source file, in path order. */
async function sourceHash(sources: string): Promise<string> {
	const hash = createHash('sha256');
	const names = await readdir(sources, { recursive: true });
	for (const name of names.sort()) {
		const isInSkippedFolder = /(^|\/)(target|fuzz|tests)(\/|$)/.test(name);
		const isSource = /\.(rs|cuh?|toml|lock|json)$/.test(name);
		if (isInSkippedFolder || !isSource) continue;
		const path = join(sources, name);
		if ((await stat(path)).isFile()) hash.update(`${name}\0`).update(await readFile(path));
	}
	return hash.digest('hex');
}

async function cargoBuild(target: string, flags: string | undefined, options: NativeBuildOptions): Promise<void> {
	const { sources, gpu, onProgress, signal } = options;
	const lock = await readFile(join(sources, 'Cargo.lock'), 'utf8');
	const total = lock.split('[[package]]').length - 1;
	const features = gpu === undefined ? [] : ['--features', gpu];
	const args = ['build', '--release', '--locked', '-p', 'poster-native', ...features];
	args.push('--message-format', 'json-render-diagnostics');
	const compiler = gpu === 'cuda' ? await hostCompiler(process.env) : {};
	signal?.throwIfAborted();
	const cargo = spawn(...keepingNohup('cargo', args), {
		cwd: sources,
		env: { ...buildEnvironment(process.env), ...compiler, CARGO_TARGET_DIR: target, [NVCC_FLAGS]: flags },
		stdio: ['ignore', 'pipe', 'pipe'],
		// A process group lets the signal kill the compilers too. Without a signal, cargo receives the terminal's Ctrl-C.
		detached: signal !== undefined,
	});
	using _listener = signal && addAbortListener(signal, () => killGroup(cargo));
	const startedMs = performance.now();
	const elapsedMs = (): number => performance.now() - startedMs;
	const estimate = new BuildEstimate(total);
	const report = (): void => onProgress?.(estimate.report(elapsedMs()));
	using _timer = setInterval(report, PROGRESS_MS);
	let stderrTail = '';
	cargo.stderr.on('data', (chunk: Buffer) => {
		stderrTail = (stderrTail + chunk.toString()).slice(-8000);
	});
	const lines = createInterface({ input: cargo.stdout });
	lines.on('line', (line) => {
		// A wrapper script or a procedural macro may print other lines.
		const message = parseJson(line) as CargoMessage | undefined;
		if (message && estimate.record(message, elapsedMs())) report();
	});
	const [code] = await once(cargo, 'close').catch((cause: unknown) => {
		throw new PosterError('native-no-cargo', 'cargo could not be started', {
			cause,
			advice: 'Install Rust 1.100 or newer and a C compiler, or set POSTER_NATIVE to a ready poster-native binary.',
		});
	});
	signal?.throwIfAborted();
	if (code !== 0) {
		throw new PosterError('native-build', `cargo build of the native worker failed (exit ${code}):\n${stderrTail}`, {
			advice: `It needs ${BUILD_NEEDS[gpu ?? 'cpu']}.`,
		});
	}
}

/** Kills a detached child's process group. */
function killGroup({ pid }: ChildProcess): void {
	if (pid === undefined) return;
	try {
		process.kill(-pid, 'SIGKILL');
	} catch (error) {
		// The group has already exited.
		if (!hasCode(error, 'ESRCH')) throw error;
	}
}
