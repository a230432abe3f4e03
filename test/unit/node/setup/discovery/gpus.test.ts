/** The slots that `init` and a join write on a machine with NVIDIA cards. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig } from '../../../../../src/node/base/config/config.ts';
import { draftConfig } from '../../../../../src/node/setup/discovery/draft.ts';
import { saveConfig } from '../../../../../src/node/setup/discovery/save-config.ts';
import { surveyMachine } from '../../../../../src/node/setup/discovery/survey.ts';
import { NOTHING_TO_DISCOVER } from '../../../../support/cli.ts';
import { installSmi } from '../../../../support/fakes/nvidia-smi.ts';
import { temporaryFolder } from '../../../../support/temporary-folder.ts';

const root = temporaryFolder('poster-gpus-');

const A = { uuid: 'GPU-aa' };
const B = { uuid: 'GPU-bb' };
const SMALL = { uuid: 'GPU-cc', name: 'NVIDIA GeForce GTX 1650', totalMib: 4096 };
const FAST = { uuid: 'GPU-dd', name: 'NVIDIA GeForce RTX 4090' };
const ON_CARD_0 = 'CUDA_VISIBLE_DEVICES=0';
const IN_USE = { users: [{ pid: 0, program: 'lotus-worker', usedMib: 300 }] };
const CPU = { kind: 'cpu' };
const RESERVE = { kind: 'cpu', reserve: true };
const gpu = (device: number, lockDir?: string) => ({ kind: 'gpu', device, ...(lockDir && { lockDir }) });
const WORKER = { POSTER_NATIVE_CUDA: process.execPath };

/** One folder is the machine's PATH, cache, home and proc filesystem. The processes get the pids 0, 1 and so on. */
async function init({ cards = [A], fault, env = WORKER, flags = {}, tools = {}, processes = [] }) {
	const folder = mkdtempSync(join(root, 'machine-'));
	installSmi(folder, { cards, fault });
	for (const [name, output] of Object.entries<string>(tools))
		writeFileSync(join(folder, name), `#!/bin/sh\necho ${output}`, { mode: 0o755 });
	for (const [pid, { comm = 'lotus-worker', variables = [], exe = '', hasOwnTmp }] of processes.entries()) {
		const at = (name: string) => join(folder, String(pid), name);
		mkdirSync(at(hasOwnTmp ? 'root/tmp' : ''), { recursive: true });
		if (!hasOwnTmp) symlinkSync('/', at('root'));
		const environ = ['MINER_API_INFO=s3cret', ...variables, ''].join('\0');
		for (const [name, text] of Object.entries({ comm: `${comm}\n`, environ, exe })) writeFileSync(at(name), text);
	}
	const file = join(folder, 'config.toml');
	const own = { CUDA_VISIBLE_DEVICES: undefined, PATH: folder, XDG_CACHE_HOME: folder };
	const survey = await surveyMachine(flags, { ...NOTHING_TO_DISCOVER, ...own, ...env }, file);
	const machine = { memoryBytes: 2 ** 38 };
	const { layer, notes } = await draftConfig(survey, { file, roles: ['prover'], miners: [], machine, proc: folder });
	await saveConfig(file, layer);
	const { prover, native } = await loadConfig(file);
	assert.doesNotMatch(notes.join(), /s3cret/);
	return { slots: prover.slots, native, notes: notes.join('\n') };
}

const DAMOCLES = join(root, 'worker.toml');
writeFileSync(DAMOCLES, '[sealing]\nallowed_miners = [1000]\n[[processors.window_post]]\ncgroup.cpuset = "0"');

function damoclesWith(variables: string): { from: string[] } {
	const file = join(mkdtempSync(join(root, 'damocles-')), 'worker.toml');
	writeFileSync(file, `[sealing]\nallowed_miners = [1000]\n[[processors.window_post]]\nenvs = { ${variables} }`);
	return { from: [file] };
}

// biome-ignore format: a table
for (const [name, machine, slots, note] of [
	['no worker and no toolkit', { env: {}, cards: [A, B] }, [CPU], /Left out GPU 0, 1: .*nvcc is not in PATH.*--gpu cuda.*device = 1/],
	['--gpus all --slots 0 without a worker', { env: {}, flags: { gpus: 'all', slots: 0 } }, [gpu(0), RESERVE], /GPU 0 cannot prove yet/],
	['--gpus all with a small card and no worker', { env: {}, cards: [SMALL, A], flags: { gpus: 'all' } }, [gpu(1), RESERVE], /Left out GPU 0/],
	['a Damocles processor without a worker', { env: {}, flags: { from: [DAMOCLES] } }, [{ ...gpu(0), cpus: '0' }, RESERVE], /GPU 0 cannot prove yet/],
	['a named device without a worker', { env: {}, flags: { gpus: [0] } }, [gpu(0), RESERVE], /GPU 0 cannot prove yet/],
	['a toolkit without Rust', { env: {}, tools: { nvcc: 'sm_90' } }, [CPU], /cargo is not in PATH/],
	['an old toolkit', { env: {}, tools: { nvcc: 'sm_86', cargo: '' } }, [CPU], /CUDA 11.8/],
	['all build tools', { env: {}, tools: { nvcc: 'sm_90', cargo: '' } }, [gpu(0), RESERVE], /not built yet/],
	['a small card beside a large one', { cards: [SMALL, A] }, [gpu(1), RESERVE], /Left out GPU 0: .*GTX 1650 has 4096 MiB.* needs 4608 MiB/],
	['cards of 6 and 8 GB', { cards: [{ ...A, totalMib: 6144 }, { ...B, totalMib: 8192 }] }, [gpu(0), gpu(1), RESERVE], /^No miner software/],
	['a small card and small sectors', { cards: [SMALL], flags: { sectorSize: ['2KiB'] } }, [gpu(0), RESERVE], /^No miner software/],
	['a broken driver', { fault: 'mismatch' }, [CPU], /Driver\/library version mismatch.*Repair/],
	['a lost card', { cards: [{ ...A, isLost: true }, B] }, [gpu(1), RESERVE], /device handle for GPU0/],
	['an idle lotus-miner', { processes: [{ comm: 'lotus-miner' }] }, [gpu(0, '/tmp'), RESERVE], /^GPU 0 takes turns with lotus-miner/],
	['Damocles on the second card', { cards: [A, B], processes: [{ comm: 'damocles-worker', variables: ['TMPDIR=/var/tmp/', 'CUDA_VISIBLE_DEVICES=1'] }] }, [gpu(0), gpu(1, '/var/tmp'), RESERVE], /^GPU 1 takes turns/],
	['one Lotus on two cards', { cards: [A, B], processes: [{}] }, [gpu(0, '/tmp'), RESERVE], /Left out GPU 1: .*only one slot.*CUDA_VISIBLE_DEVICES.*device = 1/],
	['one Lotus on two named cards', { cards: [A, B], processes: [{}], flags: { gpus: 'all' } }, [gpu(0, '/tmp'), gpu(1), RESERVE], /GPU 1 may run out of memory: lotus-worker can use it/],
	['two locks on one card', { cards: [{ ...A, users: [{ pid: 1, program: 'lotus-worker', usedMib: 300 }] }], processes: [{ comm: 'lotus-miner' }, { variables: ['TMPDIR=/var/tmp'] }] }, [CPU], /Left out GPU 0: lotus-miner can use it .*another lock.*\/var\/tmp/],
	['Lotus without a GPU', { processes: [{ variables: ['BELLMAN_NO_GPU=1'] }] }, [gpu(0), RESERVE], /^$/],
	['Curio', { processes: [{ comm: 'curio' }] }, [CPU], /Left out GPU 0: .*Curio shares no lock. Keep it off/],
	['Curio on a named card', { processes: [{ comm: 'curio' }], flags: { gpus: [0] } }, [gpu(0), RESERVE], /Curio shares no lock. Keep it off/],
	['a SupraSeal build', { processes: [{ exe: '\0Bellperson  with SupraSeal is being used!\0' }] }, [CPU], /SupraSeal/],
	['a lock per card', { processes: [{ variables: ['BELLPERSON_GPUS_PER_LOCK=1'] }] }, [CPU], /GPUS_PER_LOCK/],
	['PreCommit2 on the GPU', { processes: [{ variables: ['FIL_PROOFS_USE_GPU_TREE_BUILDER=1'] }] }, [CPU], /PreCommit2/],
	['PreCommit2 on a named card', { processes: [{ variables: ['FIL_PROOFS_USE_GPU_COLUMN_BUILDER=1'] }], flags: { gpus: [0] } }, [gpu(0, '/tmp'), RESERVE], /PreCommit2/],
	['PreCommit2 on the CPU', { processes: [{ variables: ['FIL_PROOFS_USE_GPU_TREE_BUILDER=0'] }] }, [gpu(0, '/tmp'), RESERVE], /takes turns/],
	['Lotus in a container', { processes: [{ hasOwnTmp: true }] }, [CPU], /cannot reach its TMPDIR/],
	['the hidden Lotus of another user', { cards: [{ ...A, users: [{ pid: 7, program: '/usr/bin/lotus-worker', usedMib: 300 }] }] }, [CPU], /cannot read its TMPDIR. Set/],
	['Curio on card 0 of two that are alike', { cards: [A, B], processes: [{ comm: 'curio', variables: [ON_CARD_0] }] }, [gpu(1), RESERVE], /Left out GPU 0/],
	['Curio on card 0 of two that differ', { cards: [A, FAST], processes: [{ comm: 'curio', variables: [ON_CARD_0] }] }, [CPU], /Left out GPU 0.*\nLeft out GPU 1.*UUID/],
	['the same, in the order of the bus', { cards: [A, FAST], processes: [{ comm: 'curio', variables: [ON_CARD_0, 'CUDA_DEVICE_ORDER=PCI_BUS_ID'] }] }, [gpu(1), RESERVE], /Left out GPU 0/],
	['the same, by UUID', { cards: [A, FAST], processes: [{ comm: 'curio', variables: ['CUDA_VISIBLE_DEVICES=GPU-dd'] }] }, [gpu(0), RESERVE], /Left out GPU 1/],
	['a Lotus whose card 0 is seen to be the faster one', { cards: [A, { ...FAST, ...IN_USE }], processes: [{ variables: [ON_CARD_0] }] }, [gpu(0), gpu(1, '/tmp'), RESERVE], /^GPU 1 takes turns/],
	['a Damocles processor on card 1 of two that are alike', { cards: [A, B], flags: damoclesWith('CUDA_VISIBLE_DEVICES = "1"') }, [gpu(1), RESERVE], /^No miner software/m],
	['a Damocles processor on card 1 of two that differ', { cards: [A, FAST], flags: damoclesWith('CUDA_VISIBLE_DEVICES = "1"') }, [CPU], /Left out GPU 1: the cards differ/],
	['a Damocles processor on both of them', { cards: [A, FAST], flags: damoclesWith('CUDA_VISIBLE_DEVICES = "0,1"') }, [gpu(0), gpu(1), RESERVE], /^No miner software/m],
	['a Damocles processor that names a UUID', { cards: [A, FAST], flags: damoclesWith('CUDA_VISIBLE_DEVICES = "GPU-dd"') }, [gpu(1), RESERVE], /^No miner software/m],
	['a named card that the environment excludes', { cards: [A, B], env: { ...WORKER, CUDA_VISIBLE_DEVICES: '1' }, flags: { gpus: [0] } }, [gpu(0), RESERVE], /GPU 0 cannot prove yet: CUDA_VISIBLE_DEVICES excludes it/],
	['a Pascal card beside a newer one', { cards: [{ ...A, fields: { compute_cap: '6.1' } }, B] }, [gpu(1), RESERVE], /Left out GPU 0: .*older than Volta/],
] as const) {
	test(`the slots and the note for ${name}`, async () => {
		const written = await init(machine);
		assert.deepEqual(written.slots, slots);
		assert.match(written.notes, note);
	});
}

test('an archive with only the OpenCL worker uses that one', async () => {
	const { slots, native } = await init({ env: { POSTER_NATIVE_OPENCL: process.execPath } });
	assert.deepEqual([slots, native.gpuBackend], [[gpu(0), RESERVE], 'opencl']);
});

test('--gpus all quotes a failing nvidia-smi', async () => {
	const failed = init({ fault: 'mismatch', flags: { gpus: 'all' } });
	await assert.rejects(failed, { code: 'prover-no-gpu', message: /version mismatch/ });
});
