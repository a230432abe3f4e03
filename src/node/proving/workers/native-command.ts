/** Finds the native worker: from the config, from the environment, or by building it. */
import { resolve } from 'node:path';
import { binaryVariable, defaultCacheDir, ensureNative, type GpuBackend } from '../../../io/native/build/build.ts';
import type { Log } from '../../../ports/log.ts';
import { type Config, configuredRoles } from '../../base/config/config.ts';
import { fromEnv } from '../../base/config/values/environment.ts';
import { parsePath } from '../../base/config/values/paths.ts';
import { makeFolder } from '../../base/home/files.ts';
import { attachedPrograms } from '../../programs/index.ts';

export const BUILD_MESSAGE = 'building the native worker';
const NATIVE_SOURCES = resolve(import.meta.dirname, '../../../../native');

/** A relay-only node needs no worker and no keys. */
export function verifies(config: Config): boolean {
	return configuredRoles(config).length > 0 || config.winning !== undefined || attachedPrograms(config).length > 0;
}

/** Rejects like `ensureNative`. */
export async function nativeCommand(config: Config, log: Log, signal: AbortSignal): Promise<readonly string[]> {
	if (config.native.worker !== undefined) return config.native.worker;
	if (!verifies(config)) return ['poster-native'];
	return [await built(undefined, log, signal)];
}

/** The GPU build; undefined where no GPU slot needs it. Rejects like `ensureNative`. */
export async function gpuCommand(
	config: Config,
	log: Log,
	signal: AbortSignal,
): Promise<readonly string[] | undefined> {
	const slots = config.prover?.slots ?? [];
	if (!slots.some(({ kind, worker }) => kind === 'gpu' && worker === undefined)) return undefined;
	return config.native.gpuWorker ?? [await built(config.native.gpuBackend, log, signal)];
}

async function built(gpu: GpuBackend | undefined, log: Log, signal: AbortSignal): Promise<string> {
	const binary = fromEnv(process.env, binaryVariable(gpu), parsePath);
	const cacheDir = defaultCacheDir(process.env);
	if (binary === undefined) await makeFolder(cacheDir);
	return ensureNative({
		sources: NATIVE_SOURCES,
		cacheDir,
		gpu,
		binary,
		signal,
		onProgress: ({ done, total, leftMs }) => log.info({ done, total, leftMs, gpu }, BUILD_MESSAGE),
	});
}
