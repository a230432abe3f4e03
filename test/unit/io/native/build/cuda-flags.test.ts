import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { hostCompiler, nvccFlags } from '../../../../../src/io/native/build/cuda-flags.ts';
import { page } from '../../../../support/pages.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const SOURCES = resolve(import.meta.dirname, '../../../../../native');
/** What `nvcc --list-gpu-code` prints. */
const CUDA_12 = [50, 52, 53, 60, 61, 62, 70, 72, 75, 80, 86, 87, 89, 90];
const CUDA_12_9 = [...CUDA_12, 100, 101, 103, 120, 121];
const CUDA_13 = [75, 80, 86, 87, 88, 89, 90, 100, 103, 110, 120, 121];

async function compiled(t, known: readonly number[]): Promise<string[]> {
	const bin = temporaryFolder('poster-nvcc-', t);
	await writeFile(join(bin, 'nvcc'), `#!/bin/sh\nprintf 'sm_%s\\n' ${known.join(' ')}\n`, { mode: 0o755 });
	const flags = await nvccFlags(SOURCES, { PATH: bin });
	assert.match(flags, /--fatbin --gpu-architecture=sm_90 /);
	return [...flags.matchAll(/code=(sm_\d+)/g)].map(([, code]) => String(code)).sort();
}

test('the build compiles exactly the architectures that the docs promise for each CUDA version', async (t) => {
	const rows = [...page('development/prover').matchAll(/^\|[^|]+\| `(sm_\d+)` \| ([^|]+) \|$/gm)];
	const codes = (selected) => selected.map(([, code]) => code).sort();
	assert.deepEqual(await compiled(t, CUDA_12), codes(rows.filter(([, , toolkit]) => toolkit.startsWith('11.8'))));
	assert.deepEqual(await compiled(t, CUDA_12_9), codes(rows));
	assert.deepEqual(await compiled(t, CUDA_13), codes(rows.filter(([, , toolkit]) => toolkit.endsWith('or newer'))));
	assert.ok(codes(rows).includes('sm_70') && codes(rows).includes('sm_120'));
});

test('the build names the newest compiler that nvcc accepts, unless the environment names one', async (t) => {
	const PATH = temporaryFolder('poster-nvcc-', t);
	await writeFile(join(PATH, 'nvcc'), '#!/bin/sh\n[ "$2" = g++-12 ] || [ "$2" = g++-11 ]\n', { mode: 0o755 });
	assert.deepEqual(await hostCompiler({ PATH }), { CXX: 'g++-12', NVCC_CCBIN: 'g++-12' });
	assert.deepEqual(await hostCompiler({ PATH, NVCC_CCBIN: 'clang++' }), {});
});

test('the targets that Lotus was built for do not replace ours', async () => {
	assert.match(await nvccFlags(SOURCES, { PATH: '', EC_GPU_CUDA_NVCC_ARGS: '--fatbin -arch=sm_61' }), /code=sm_80/);
});
