/**
 * Fits the CUDA build to the installed nvcc: the architectures in native/.cargo/config.toml, because CUDA 13 refuses to
 * compile for Volta, and the C++ compiler.
 */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { assert } from '../../../domain/errors.ts';

/** ec-gpu-gen passes this variable to nvcc. sppark asks nvcc for its architectures by itself. */
export const NVCC_FLAGS = 'EC_GPU_CUDA_NVCC_ARGS';

/** It needs CUDA 12.8. The workspace leaves it out, so that plain cargo works with older toolkits. */
const BLACKWELL = '--generate-code=arch=compute_120,code=sm_120';

/** The flags for those of our architectures that nvcc knows. */
export async function nvccFlags(sources: string, env: NodeJS.ProcessEnv): Promise<string> {
	const config = await readFile(join(sources, '.cargo', 'config.toml'), 'utf8');
	const flags = new RegExp(`^${NVCC_FLAGS} = "(.+)"$`, 'm').exec(config)?.[1];
	assert(flags !== undefined, 'the workspace sets the flags of nvcc');
	// If nvcc is broken, the build shows its error.
	const known = await knownCodes(env);
	if (known === undefined) return flags;
	const isKnown = (flag: string): boolean => {
		const code = /code=(sm_\d+)$/.exec(flag)?.[1];
		return code === undefined || known.includes(code);
	};
	return [...flags.split(' '), BLACKWELL].filter(isKnown).join(' ');
}

/** nvcc refuses a GCC that is newer than itself. CUDA 12.6 takes GCC 13 at most, and CUDA 11.8 takes GCC 11. */
const HOST_COMPILERS = ['g++', 'g++-15', 'g++-14', 'g++-13', 'g++-12', 'g++-11'];

/**
 * The variables that name the first compiler which nvcc accepts. sppark reads one, and bellperson's nvcc the other.
 * Empty if the environment names a compiler, or if none works: the build then shows nvcc's error.
 */
export async function hostCompiler(env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
	for (const compiler of env['NVCC_CCBIN'] ? [] : HOST_COMPILERS) {
		const args = ['-ccbin', compiler, '-E', '-x', 'cu', '/dev/null', '-o', '/dev/null'];
		const accepted = await promisify(execFile)('nvcc', args, { env }).catch(() => undefined);
		if (accepted) return { CXX: compiler, NVCC_CCBIN: compiler };
	}
	return {};
}

/** The flags need `sm_90`, which came with CUDA 11.8. */
export async function isNvccRecent(env: NodeJS.ProcessEnv): Promise<boolean> {
	return (await knownCodes(env))?.includes('sm_90') === true;
}

async function knownCodes(env: NodeJS.ProcessEnv): Promise<string[] | undefined> {
	const listed = await promisify(execFile)('nvcc', ['--list-gpu-code'], { env }).catch(() => undefined);
	return listed?.stdout.split(/\s+/);
}
