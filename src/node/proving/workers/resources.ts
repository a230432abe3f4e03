/**
 * Checks memory, cores and the open file limit at start-up, so that a shortage does not first show during a deadline.
 */

import { readFile } from 'node:fs/promises';
import { freemem, totalmem } from 'node:os';
import type { SlotFilter } from '../../../core/api.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { circuitName } from '../../../domain/parameters.ts';
import type { PoStProofType } from '../../../domain/proof.ts';
import { bytesText } from '../../../domain/text.ts';
import type { MemoryMode, ProverSlot } from '../../../ports/prover.ts';
import type { Config } from '../../base/config/config.ts';
import { coreList } from '../../base/config/cpu-list.ts';
import { unlessMissing } from '../../base/home/files.ts';
import { hasSpare, slotName } from './builtin-provers.ts';

export interface Machine {
	/** The open file limit, if known. */
	readonly openFiles: number | undefined;
	/** Total memory, or the cgroup's limit if that is lower. */
	readonly memoryBytes: number;
	/** Memory that no program uses now, including the page cache. @default memoryBytes */
	readonly freeBytes?: number;
	/** The usable cores, if known. */
	readonly cores?: ReadonlySet<number> | undefined;
}

export interface Workload {
	readonly config: Config;
	/** Peers of the roster. */
	readonly members: number;
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
	/** WinningPoSt types that this node proves, one at a time. @default none */
	readonly winning?: readonly PoStProofType[];
}

/** Constraints per circuit. Memory use is proportional to them. */
const CONSTRAINTS: ReadonlyMap<PoStProofType, number> = new Map([
	[0, 90_750],
	[1, 230_670],
	[2, 300_630],
	[3, 370_590],
	[4, 391_314],
	[10, 21_866],
	[11, 64_266],
	[12, 85_466],
	[13, 125_279_217],
	[14, 129_887_900],
]);
/**
 * Excludes the mapped parameters, which the kernel can evict. Measured: 2,090,305 constraints peaked at 2.51 GiB with
 * 0.93 GiB of parameters. That extrapolates to 100 GB for a 32 GiB partition.
 */
const STOCK_BYTES_PER_CONSTRAINT = 800;
/** The own engine peaks during its FFTs: two vectors and the twiddle factors, 11 GB for a 32 GiB partition. */
const STREAMING_BYTES_PER_CONSTRAINT = 88;
/** Vanilla proofs, the verifying key and the threads' buckets. */
const STREAMING_BASE_BYTES = 1e9;
/** The decoded points that the own engine needs: 52 GB for a 32 GiB partition. */
const RESIDENT_BYTES_PER_CONSTRAINT = 420;
/** A witness that waits for its GPU: three 32-byte values per domain element and one per variable. */
const SYNTHESIS_BYTES_PER_CONSTRAINT = 136;
const SCALAR_BYTES = 32;
/** An allowance for the driver's context and the kernels' code. */
const GPU_DRIVER_BYTES = 2 ** 28;
const CORES = '/sys/devices/system/cpu/online';
/** The cgroup's cpuset, if there is one. */
const CONTAINER_CORES = '/sys/fs/cgroup/cpuset.cpus.effective';
/** Store, control API, logs and the pipes of the workers. */
const OWN_FILES = 256;
const FILES_PER_WORKER = 8;
const CONNECTIONS_PER_MEMBER = 2;

export async function thisMachine(): Promise<Machine> {
	const constrained = process.constrainedMemory();
	const memoryBytes = constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
	return { openFiles: await openFileLimit(), memoryBytes, freeBytes: freemem(), cores: await coresAllowed() };
}

/** Returns the fastest memory mode that fits. Throws `node-open-files` or `prover-memory`. */
export function checkResources(workload: Workload, machine: Machine): MemoryMode {
	checkOpenFiles(workload, machine);
	return chooseMemoryMode(workload, machine);
}

/**
 * Throws `prover-cores`. taskset ignores missing cores, so the slot would silently run too many threads on the rest.
 */
export function checkCores(config: Pick<Config, 'prover'>, { cores }: Machine): void {
	if (cores === undefined) return;
	for (const { cpus } of [...(config.prover?.slots ?? []), ...(config.prover?.external ?? [])]) {
		const missing = cpus === undefined ? [] : [...coreList(cpus)].filter((core) => !cores.has(core));
		if (missing.length === 0) continue;
		throw new PosterError('prover-cores', `cpus = "${cpus}" includes core ${missing[0]}, which is not available`, {
			advice: `${cores.size} cores are available, as listed in ${CORES} (in a container, ${CONTAINER_CORES}). Correct or remove the cpus option of that slot.`,
			meta: { missing: missing.length, cores: cores.size },
		});
	}
}

export function checkOpenFiles({ config, members }: Workload, { openFiles }: Machine): void {
	const { slots = [], external = [] } = config.prover ?? {};
	const connections = Math.min(CONNECTIONS_PER_MEMBER * members, limits.connections);
	const needed = OWN_FILES + connections + FILES_PER_WORKER * (slots.length + external.length);
	if (openFiles === undefined || openFiles >= needed) return;
	throw new PosterError('node-open-files', `this process may open ${openFiles} files, ${needed} are needed`, {
		advice: 'Raise the limit: `ulimit -n 65536` in the shell, LimitNOFILE=65536 in a systemd unit.',
		meta: { openFiles, needed },
	});
}

/** Throws `prover-gpu-memory`. bellperson's FFT holds two vectors on the device, and every engine may need that FFT. */
export function checkGpuMemory(slots: readonly Pick<ProverSlot, 'name' | 'gpu'>[], workload: Workload): void {
	for (const { name, types } of ownSlots(workload)) {
		const available = slots.find((slot) => slot.name === name)?.gpu?.memoryBytes;
		const type = largest(types);
		if (available === undefined || type === undefined) continue;
		const needed = 2 * SCALAR_BYTES * 2 ** Math.ceil(Math.log2(constraints(type))) + GPU_DRIVER_BYTES;
		if (needed <= available) continue;
		throw new PosterError(
			'prover-gpu-memory',
			`the GPU of ${name} has ${bytesText(available)} of memory, but ${circuitName(type)} needs ${bytesText(needed)}`,
			{
				advice: 'Use a larger GPU, limit the slot to smaller sectors with proof_types, or make it a CPU slot.',
				meta: { slot: name, needed, available },
			},
		);
	}
}

/** Drops the GPUs' spare slots unless there is memory for all of them. */
export function slotsInMemory(
	slots: readonly ProverSlot[],
	workload: Workload,
	machine: Machine,
): readonly ProverSlot[] {
	return slots.filter(({ spareOf }) => spareOf === undefined || hasRoomForSpares(workload, machine));
}

function hasRoomForSpares(workload: Workload, machine: Machine): boolean {
	return (
		neededBytes(workload, chooseMemoryMode(workload, machine)) + spareBytes(workload) <=
		availableBytes(workload, machine)
	);
}

function spareBytes(workload: Workload): number {
	const spares = ownSlots(workload).filter(({ slot }) => hasSpare(workload.config, slot));
	return sum(spares.map(({ types }) => constraints(largest(types)) * SYNTHESIS_BYTES_PER_CONSTRAINT));
}

export function chooseMemoryMode(workload: Workload, machine: Machine): MemoryMode {
	const available = availableBytes(workload, machine);
	// memory_bytes may exceed the RAM. That permits a start, but must not select a larger mode.
	const physical = Math.min(available, machine.memoryBytes);
	// The kernel cannot evict resident parameters, so they must fit beside Lotus or a sealing process.
	const free = Math.min(physical, machine.freeBytes ?? physical);
	// A GPU's spare slot gains more than resident parameters do.
	if (neededBytes(workload, 'resident') + spareBytes(workload) <= free) return 'resident';
	if (neededBytes(workload, 'streaming') <= physical) return 'streaming';
	const needed = neededBytes(workload, 'low');
	if (needed <= available) return workload.config.proofs.engine === 'stock' ? 'streaming' : 'low';
	const own = ownSlots(workload);
	const types = [...own.map((slot) => slot.types), ownWinning(workload)].flatMap((each) => largest(each) ?? []);
	const names = [...new Set(types.map(circuitName))].join(', ');
	throw new PosterError(
		'prover-memory',
		`the prover slots (${own.length} for ${names}) need ${bytesText(needed)} of memory, but only ${bytesText(available)} are available`,
		{
			advice:
				'Use fewer slots, limit them to smaller sectors with proof_types, lower [proofs] multiples_bytes, or raise [prover] memory_bytes. For 32 GiB sectors a CPU slot needs 12 GB. A GPU slot or engine = "stock" needs 100 GB.',
			meta: { needed, available },
		},
	);
}

/** Peak memory when all slots and WinningPoSt prove at once, without spare slots. */
function neededBytes(workload: Workload, mode: MemoryMode): number {
	const { engine, multiplesBytes } = workload.config.proofs;
	const slots = ownSlots(workload).map(({ slot, types }) => {
		const stock = stockBytes(types);
		if (engine === 'stock' || slot.kind === 'gpu' || mode === 'streaming') return stock;
		if (mode === 'low')
			return Math.min(stock, STREAMING_BASE_BYTES + constraints(largest(types)) * STREAMING_BYTES_PER_CONSTRAINT);
		return stock + sum(types.map((type) => constraints(type) * RESIDENT_BYTES_PER_CONSTRAINT + multiplesBytes));
	});
	const winning = ownWinning(workload);
	return sum(slots) + stockBytes(winning) + (engine === 'stock' ? 0 : winning.length * multiplesBytes);
}

function stockBytes(types: readonly PoStProofType[]): number {
	return constraints(largest(types)) * STOCK_BYTES_PER_CONSTRAINT;
}

/** Slots of the native worker, each with the types that it proves. */
function ownSlots({ config, proofTypes, slotFilters }: Workload) {
	return (config.prover?.slots ?? []).flatMap((slot, index) => {
		const filter = slotFilters.find((known) => known.slot === slotName(slot, index));
		const types = filter?.proofTypes ?? proofTypes;
		return slot.worker === undefined ? [{ slot, name: slotName(slot, index), types }] : [];
	});
}

/** WinningPoSt types of the built-in worker, which proves them on the CPU. */
function ownWinning({ config, winning = [] }: Workload): readonly PoStProofType[] {
	return config.winning?.worker === undefined ? winning : [];
}

function availableBytes({ config }: Workload, { memoryBytes }: Machine): number {
	return config.prover?.memoryBytes ?? memoryBytes;
}

function constraints(type: PoStProofType | undefined): number {
	return type === undefined ? 0 : (CONSTRAINTS.get(type) ?? 0);
}

function sum(values: readonly number[]): number {
	return values.reduce((total, value) => total + value, 0);
}

function largest(types: readonly PoStProofType[]): PoStProofType | undefined {
	return types.toSorted((a, b) => constraints(b) - constraints(a))[0];
}

/** The soft limit, which Node has raised to the hard one at its start. */
async function openFileLimit(): Promise<number | undefined> {
	if (process.platform !== 'linux') return undefined;
	const text = await readFile('/proc/self/limits', 'utf8');
	const soft = /^Max open files\s+(\d+|unlimited)/m.exec(text)?.[1];
	return soft === undefined || soft === 'unlimited' ? undefined : Number(soft);
}

async function coresAllowed(): Promise<ReadonlySet<number> | undefined> {
	const container = await unlessMissing(readFile(CONTAINER_CORES, 'utf8'), CONTAINER_CORES);
	const text = container?.trim() ? container : await unlessMissing(readFile(CORES, 'utf8'), CORES);
	return text === undefined ? undefined : coreList(text);
}
