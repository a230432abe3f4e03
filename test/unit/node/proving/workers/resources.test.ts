import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { memoryFields } from '../../../../../src/io/native/proving/prove-frames.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { coresOf } from '../../../../../src/node/base/config/values/cpu-list.ts';
import { enginesOf } from '../../../../../src/node/proving/prover/engine-choice.ts';
import {
	checkCores,
	checkResources,
	modeOfSlot,
	reserveFits,
	thisMachine,
} from '../../../../../src/node/proving/workers/resources.ts';

const GB = 1e9;
const plenty = { openFiles: 65_536, memoryBytes: 512 * GB };

function wanted(prover: string, proofTypes: readonly number[], members = 3) {
	const config = parseConfig(`[prover]\n${prover}`, '/etc/config.toml');
	return { config, members, proofTypes, slotFilters: [] };
}

test('slots that do not fit into memory are refused with advice', () => {
	const stock = '\n[proofs]\nengine = "stock"';
	checkResources(wanted(`slots = 4${stock}`, [10, 13]), plenty);
	assert.throws(() => checkResources(wanted(`slots = 6${stock}`, [10, 13]), plenty), {
		code: 'prover-memory',
		message: /6 for window 32GiB\) need 601\.3 GB of memory, but only 512\.0 GB/,
		advice: /proof_types.*memory_bytes/,
	});
	checkResources(wanted('slots = 6', [10]), { ...plenty, memoryBytes: GB });
	checkResources(wanted(`slots = 6\nmemory_bytes = 700000000000${stock}`, [13]), plenty);
});

test('a 32 GiB CPU slot gets the fastest memory mode that fits, and is refused below 12 GB', () => {
	const mode = (prover, gb) => checkResources(wanted(prover, [13]), { ...plenty, memoryBytes: gb * GB });
	assert.deepEqual(
		[13, 22, 100, 137, 256].map((gb) => mode('slots = 1', gb)),
		['low', 'low', 'low', 'streaming', 'resident'],
	);
	assert.equal(mode('slots = 1\nmemory_bytes = 16000000000', 256), 'low');
	assert.throws(() => mode('slots = 1', 11), { code: 'prover-memory', message: /need 12\.0 GB/ });
	assert.throws(() => mode('slots = 2', 22), { code: 'prover-memory' });
});

const GPU = '{ kind = "gpu" }';
const withGb = (gb: number) => ({ ...plenty, memoryBytes: gb * GB });

test('one GPU proves 32 and 64 GiB sectors in 24 GB, and has the stock engine as fallback only where that fits', () => {
	for (const type of [13, 14]) {
		const gpu = { ...wanted(`slots = [${GPU}]`, [type]), winning: [type - 10] };
		const modes = [14, 24, 32, 64, 128, 256].map((gb) => checkResources(gpu, withGb(gb)));
		assert.deepEqual(modes, ['low', 'low', 'low', 'low', 'streaming', 'resident']);
		assert.throws(() => checkResources(gpu, withGb(12)), { code: 'prover-memory', advice: /14 GB for each slot/ });
	}
});

test('resident parameters count once, however many slots use them', () => {
	// Three slots of 100.2 GB and 52.6 GB of points, in nine tenths of the memory.
	const three = wanted(`slots = [${GPU}, {}, {}]`, [13]);
	assert.equal(checkResources(three, withGb(393)), 'resident');
	assert.equal(checkResources(three, withGb(392)), 'streaming');
});

test('a reserve slot counts in the low mode, so that the GPU keeps its fallback', () => {
	assert.equal(checkResources(wanted(`slots = [${GPU}, { reserve = true }]`, [13]), withGb(128)), 'streaming');
	assert.equal(checkResources(wanted(`slots = [${GPU}, {}]`, [13]), withGb(128)), 'low');
});

test('a reserve slot fits beside one GPU in 32 GB, unless memory_bytes or the stock engine forbid it', () => {
	const fits = (prover, gb) => reserveFits(wanted(prover, [13]), withGb(gb));
	assert.ok(fits(`slots = [${GPU}]`, 32));
	assert.ok(!fits(`slots = [${GPU}]`, 26));
	assert.ok(!fits(`slots = [${GPU}, ${GPU}]`, 32));
	assert.ok(!fits(`slots = [${GPU}]\nmemory_bytes = 20000000000`, 64));
	assert.ok(!fits(`slots = [${GPU}]\nmemory_bytes = 200000000000`, 20));
	assert.ok(!fits(`slots = [${GPU}]\n[proofs]\nengine = "stock"`, 128));
});

test('small-sector slots and external provers need no memory for large sectors', () => {
	const small = wanted('slots = [{ proof_types = ["window-2KiB"] }]', [10, 13]);
	const filter = { slot: 'cpu-0', proofTypes: [10], miners: null, readsOwnStorage: false };
	checkResources({ ...small, slotFilters: [filter] }, { ...plenty, memoryBytes: GB });
	checkResources(wanted('slots = 0\nexternal = [{ bin = "/p" }]', [13]), { ...plenty, memoryBytes: GB });
	checkResources(wanted('slots = [{ worker = ["/w"] }]', [13]), { ...plenty, memoryBytes: GB });
});

/** What Linux leaves of 96 GiB. */
const OF_96_GIB = { ...withGb(101), freeBytes: 98 * GB };

test('a card beside its reserve slot can lock the parameters in 96 GiB, and has no rust-fil-proofs there', () => {
	for (const type of [13, 14]) {
		const gpu = {
			...wanted(`slots = [${GPU}, { reserve = true }]\nmemory_bytes = "96 GiB"`, [type]),
			winning: [type - 10],
		};
		const mode = checkResources(gpu, OF_96_GIB);
		const [card, reserve] = gpu.config.prover.slots.map((slot) => modeOfSlot(gpu.config, slot, mode));
		assert.deepEqual([card, reserve].map(memoryFields), [{ memory: 'resident', fallback: false }, { memory: 'low' }]);
		const worker = { memory: card, gpu: { memoryBytes: 24 * GB, kernels: ['sppark', 'bellperson'] } };
		assert.deepEqual(enginesOf(worker, type), ['sppark', 'bellperson']);
	}
});

test('parameters are pinned only for a card, in granted and free memory that no fallback needs', () => {
	const mode = (slots, machine, granted = 'memory_bytes = "200 GiB"') =>
		checkResources(wanted(`slots = ${slots}\n${granted}`, [13]), machine);
	const small = withGb(96);
	assert.equal(mode(`[${GPU}]`, small, ''), 'low');
	// A slot of 13.0 GB and 52.6 GB of points, in nine tenths of the free and of the granted memory.
	assert.equal(mode(`[${GPU}]`, { ...small, freeBytes: 73 * GB }), 'pinned');
	assert.equal(mode(`[${GPU}]`, { ...small, freeBytes: 72 * GB }), 'low');
	assert.equal(mode(`[${GPU}]`, small, 'memory_bytes = "68 GiB"'), 'pinned');
	assert.equal(mode(`[${GPU}]`, small, 'memory_bytes = "67 GiB"'), 'low');
	const withReserve = `[${GPU}, { reserve = true }]`;
	assert.equal(mode(withReserve, small, 'memory_bytes = "81 GiB"'), 'pinned');
	assert.equal(mode(withReserve, small, 'memory_bytes = "80 GiB"'), 'low');
	const fitsFallback = withGb(135);
	assert.equal(mode(`[${GPU}]`, fitsFallback), 'streaming');
	assert.equal(mode(`[${GPU}, ${GPU}]`, fitsFallback), 'pinned');
	assert.equal(mode(`[${GPU}, {}]`, fitsFallback), 'pinned');
	assert.equal(mode('1', small), 'low');
	assert.equal(mode('[{ kind = "gpu", lock_dir = "/tmp" }]', small), 'low');
	assert.equal(mode(`[${GPU}]\nmemory_mode = "low"`, small), 'low');
});

test('a slot’s filter still applies after a slot with a custom worker', () => {
	const slots = 'slots = [{ worker = ["/w"] }, { proof_types = ["window-2KiB"] }]';
	const filter = { slot: 'cpu-1', proofTypes: [10], miners: null, readsOwnStorage: false };
	checkResources({ ...wanted(slots, [10, 13]), slotFilters: [filter] }, { ...plenty, memoryBytes: GB });
});

test('a CPU list with missing cores is refused', () => {
	const machine = { ...plenty, cores: new Set([0, 1, 4]) };
	checkCores(wanted('slots = [{ cpus = "0-1,4" }, {}]', []).config, machine);
	for (const prover of [
		'slots = [{}, { cpus = "0-999" }]',
		'slots = [{ cpus = "1,4-5" }]',
		'slots = 0\nexternal = [{ bin = "/p", cpus = "2" }]',
	]) {
		assert.throws(() => checkCores(wanted(prover, []).config, machine), {
			code: 'prover-cores',
			advice: /^3 cores are available/,
		});
		checkCores(wanted(prover, []).config, plenty);
	}
});

test('WinningPoSt counts toward memory unless it has a custom worker', () => {
	const machine = { ...plenty, memoryBytes: 0.1 * GB };
	checkResources(wanted('slots = 1', [10]), machine);
	const proving = { ...wanted('slots = 1', [10]), winning: [0, 3] };
	assert.throws(() => checkResources(proving, machine), { code: 'prover-memory' });
	checkResources(proving, { ...machine, memoryBytes: 0.4 * GB });
	const elsewhere = parseConfig('[prover]\nslots = 1\n[winning]\nworker = ["/w"]', '/etc/config.toml');
	checkResources({ ...proving, config: elsewhere }, machine);
});

test('a low open file limit is refused, and an unknown one is accepted', () => {
	checkResources(wanted('', [10], 100), { ...plenty, openFiles: 464 });
	assert.throws(() => checkResources(wanted('', [10], 100), { ...plenty, openFiles: 463 }), {
		code: 'node-open-files',
	});
	checkResources(wanted('', [10], 100), { ...plenty, openFiles: undefined });
});

test('thisMachine reports memory and, on Linux, open files and cores', async () => {
	const { memoryBytes, openFiles, cores } = await thisMachine();
	assert.ok(memoryBytes > GB / 4);
	if (existsSync('/sys/devices/system/cpu/online')) assert.ok((cores?.size ?? 0) >= availableParallelism());
	if (process.platform === 'linux') {
		assert.ok((await readFile('/proc/self/limits', 'utf8')).includes(`${openFiles ?? 'unlimited'}`));
	}
});

test('a CPU list is validated and sets the thread count', () => {
	assert.equal(coresOf('0-7,16'), 9);
	assert.equal(coresOf('0,0-1'), 2);
	assert.equal(coresOf(undefined), undefined);
	assert.throws(() => parseConfig('[prover]\nslots = [{ cpus = "all" }]', '/c'), /expected a CPU list/);
	assert.throws(() => parseConfig('[prover]\nslots = [{ cpus = "0-1,7-3" }]', '/c'), /ranges must be ascending/);
});

test('the memory mode never counts on memory that the machine lacks or that other programs use', () => {
	const mode = (prover, gb, free = gb) =>
		checkResources(wanted(prover, [13]), { ...plenty, memoryBytes: gb * GB, freeBytes: free * GB });
	// Release 0.1 started on a small machine only with an overstated memory_bytes.
	assert.equal(mode('memory_bytes = 200000000000', 64), 'low');
	assert.equal(mode('slots = 1', 256, 60), 'streaming');
	// The low mode would override the configured engine.
	assert.equal(mode('memory_bytes = 200000000000\n[proofs]\nengine = "stock"', 64), 'streaming');
});
