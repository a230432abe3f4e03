import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { isPosterError } from '../../../../../src/domain/errors.ts';
import { parseConfig } from '../../../../../src/node/base/config/config.ts';
import { coresOf } from '../../../../../src/node/base/config/cpu-list.ts';
import {
	checkCores,
	checkResources,
	slotsInMemory,
	thisMachine,
} from '../../../../../src/node/proving/workers/resources.ts';
import { FakeProverSlot } from '../../../../support/fakes/fake-prover.ts';

const GB = 1e9;
const plenty = { openFiles: 65_536, memoryBytes: 512 * GB };

function wanted(prover: string, proofTypes: readonly number[], members = 3) {
	const config = parseConfig(`[prover]\n${prover}`, '/etc/config.toml');
	return { config, members, proofTypes, slotFilters: [] };
}

test('slots that do not fit into memory are refused with advice', () => {
	const stock = '\n[proofs]\nengine = "stock"';
	checkResources(wanted(`slots = 4${stock}`, [10, 13]), plenty);
	assert.throws(
		() => checkResources(wanted(`slots = 6${stock}`, [10, 13]), plenty),
		(error) => {
			assert.ok(isPosterError(error, 'prover-memory'));
			assert.match(error.message, /6 for window 32GiB\) need 601\.3 GB of memory, but only 512\.0 GB/);
			assert.match(error.advice ?? '', /proof_types.*memory_bytes/);
			return true;
		},
	);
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
	assert.throws(() => mode('slots = [{ kind = "gpu" }]', 64), { code: 'prover-memory' });
});

test('each CPU slot and the winning prover need memory for their own multiples', () => {
	const config = (kind: string) =>
		parseConfig(
			`[prover]\nslots = [{ kind = "${kind}" }, { kind = "${kind}" }]\n[proofs]\nmultiples_bytes = 4000000000`,
			'/c',
		);
	const cpu = { ...wanted('', [10]), config: config('cpu') };
	assert.equal(checkResources(cpu, { ...plenty, memoryBytes: 8.1 * GB }), 'resident');
	assert.equal(checkResources(cpu, { ...plenty, memoryBytes: 8 * GB }), 'streaming');
	assert.throws(() => checkResources({ ...cpu, winning: [0] }, { ...plenty, memoryBytes: 4 * GB }), {
		advice: /multiples_bytes/,
	});
	checkResources({ ...cpu, config: config('gpu') }, { ...plenty, memoryBytes: GB });
});

test('small-sector slots and external provers need no memory for large sectors', () => {
	const small = wanted('slots = [{ proof_types = ["window-2KiB"] }]', [10, 13]);
	const filter = { slot: 'cpu-0', proofTypes: [10], miners: null, readsOwnStorage: false };
	checkResources({ ...small, slotFilters: [filter] }, { ...plenty, memoryBytes: GB });
	checkResources(wanted('slots = 0\nexternal = [{ bin = "/p" }]', [13]), { ...plenty, memoryBytes: GB });
	checkResources(wanted('slots = [{ worker = ["/w"] }]', [13]), { ...plenty, memoryBytes: GB });
});

/** Whether the spare slot of a GPU stays. */
const hasRoom = (...[want, machine]: Parameters<typeof checkResources>): boolean => {
	const slots = [new FakeProverSlot('gpu-0'), new FakeProverSlot('gpu-0-ahead', 'gpu-0')];
	return slotsInMemory(slots, want, machine).length === 2;
};

test('GPUs get spare slots only if all of them fit into memory', () => {
	const gpus = wanted('slots = [{ kind = "gpu" }, { kind = "cpu" }, { kind = "gpu" }]', [10, 13]);
	// Three proofs of 100.2 GB, and two that are synthesised: 17 GB each.
	assert.equal(hasRoom(gpus, { ...plenty, memoryBytes: 334 * GB }), false);
	assert.equal(hasRoom(gpus, { ...plenty, memoryBytes: 336 * GB }), true);
	checkResources(gpus, { ...plenty, memoryBytes: 334 * GB });
	const filters = ['gpu-0', 'gpu-2'].map((slot) => ({ slot, proofTypes: [10], miners: null, readsOwnStorage: false }));
	assert.equal(hasRoom({ ...gpus, slotFilters: filters }, { ...plenty, memoryBytes: 101 * GB }), true);
	const bounded = wanted('slots = [{ kind = "gpu" }]\nmemory_bytes = 110000000000', [13]);
	assert.equal(hasRoom(bounded, plenty), false);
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
