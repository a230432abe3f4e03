/**
 * Checks memory, cores and the open file limit at start-up, so that a shortage does not first show during a deadline.
 *
 * It also chooses the memory mode. Memory grows with the number of constraints of a slot's largest circuit. In `low`
 * mode, each slot is budgeted for the built-in prover alone. In `streaming` mode, it is budgeted for rust-fil-proofs,
 * so that it can fall back on that. `pinned` and `resident` mode add the parameters to these two budgets, and keep them
 * in memory.
 *
 * A reserve slot proves on the CPU what the others cannot finish. It is optional, and is dropped if memory is short.
 */

import { readFile } from 'node:fs/promises';
import { freemem, totalmem } from 'node:os';
import type { SlotFilter } from '../../../core/api.ts';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { constraints, GPU_DRIVER_BYTES, gpuBytesNeeded } from '../../../domain/proofs/circuit-size.ts';
import { circuitName } from '../../../domain/proofs/parameters.ts';
import type { PoStProofType } from '../../../domain/proofs/proof.ts';
import { tooSmall } from '../../../io/native/gpu/gpu-texts.ts';
import { type GpuNeed, hasRoomForStock, type MemoryMode, type ProverSlot } from '../../../ports/prover.ts';
import { bytesText } from '../../../text/format.ts';
import type { Config, ProverSlotConfig } from '../../base/config/config.ts';
import { coreList } from '../../base/config/values/cpu-list.ts';
import { unlessMissing } from '../../base/home/files.ts';
import { slotName } from './builtin-provers.ts';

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

/**
 * The memory of rust-fil-proofs, without the mapped parameters, which the kernel can evict. Measured: 2,090,305
 * constraints peaked at 2.51 GiB with 0.93 GiB of parameters. That extrapolates to 100 GB for a 32 GiB partition.
 */
const STOCK_BYTES_PER_CONSTRAINT = 800;
/**
 * The own engine peaks during its FFTs, at 11 GB for a 32 GiB partition. It holds two vectors, and the two chunks of
 * points that it reads meanwhile. A GPU slot needs the same, because any proof may find too little room on its card.
 */
const STREAMING_BYTES_PER_CONSTRAINT = 88;
/** Vanilla proofs and the verifying key. The MSMs hold one vector fewer than the FFTs, which leaves room for their buckets. */
const STREAMING_BASE_BYTES = 1e9;
/** An allowance for the GPU driver's memory on the host. */
const GPU_HOST_BYTES = 1e9;
/** The points that the own engine reads: 52 GB for a 32 GiB partition. */
const POINT_BYTES_PER_CONSTRAINT = 420;
/** A reserve slot and resident parameters leave the rest of the memory to the node, the system and the page cache. */
const OPTIONAL_SHARE = 0.9;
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
export function checkCores({ prover, winning }: Pick<Config, 'prover' | 'winning'>, { cores }: Machine): void {
	if (cores === undefined || prover === undefined) return;
	for (const { cpus } of [...prover.slots, ...prover.external, ...(winning ? [winning] : [])]) {
		const missing = cpus === undefined ? [] : [...coreList(cpus)].filter((core) => !cores.has(core));
		if (missing.length === 0) continue;
		throw new PosterError('prover-cores', `cpus = "${cpus}" includes core ${missing[0]}, which is not available`, {
			advice: `${cores.size} cores are available, as listed in ${CORES} (in a container, ${CONTAINER_CORES}). Correct or remove that cpus option.`,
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

/** By slot. */
export function gpuNeeds(workload: Workload): ReadonlyMap<string, GpuNeed> {
	const needs = new Map<string, GpuNeed>();
	for (const { slot, name, types } of builtInSlots(workload)) {
		const type = largest(types);
		if (type === undefined) continue;
		const bytes = gpuBytesNeeded(type, workload.config.proofs.engine);
		needs.set(name, { circuit: circuitName(type), bytes, freeBytes: slot.lockDir ? GPU_DRIVER_BYTES : bytes });
	}
	return needs;
}

/** Throws `prover-gpu-memory`. */
export function checkGpuMemory(slots: readonly Pick<ProverSlot, 'name' | 'gpu'>[], workload: Workload): void {
	for (const [name, need] of gpuNeeds(workload)) {
		const available = slots.find((slot) => slot.name === name)?.gpu?.memoryBytes ?? Infinity;
		if (available < need.bytes) throw tooSmall(name, available, need);
	}
}

/** Whether a reserve CPU slot for all proof types fits beside the configured slots. */
export function reserveFits(workload: Workload, machine: Machine): boolean {
	const reserve = slotBytes(workload.config, 'cpu', workload.proofTypes, 'low');
	return neededBytes(workload, 'low') + reserve <= OPTIONAL_SHARE * physicalBytes(workload, machine);
}

/** The memory without which the slots cannot prove at once. Reserve slots are left out. */
export function leastBytes(workload: Workload): number {
	const reserves = builtInSlots(workload).filter(({ slot }) => slot.reserve);
	const reserveBytes = sum(reserves.map(({ types }) => slotBytes(workload.config, 'cpu', types, 'low')));
	return neededBytes(workload, 'low') - reserveBytes;
}

/** The largest WindowPoSt type that a built-in slot proves. */
export function largestOwnType(workload: Workload): PoStProofType | undefined {
	return largest(builtInSlots(workload).flatMap(({ types }) => types));
}

/**
 * The fallback to rust-fil-proofs ranks above pinned parameters. A machine with room for that fallback also keeps the
 * parameters in its page cache, as long as no other program needs the memory.
 */
export function chooseMemoryMode(workload: Workload, machine: Machine): MemoryMode {
	const available = availableBytes(workload, machine);
	const physical = physicalBytes(workload, machine);
	// Resident parameters may be locked in memory, so they must fit beside Lotus or a sealing process.
	const free = Math.min(physical, machine.freeBytes ?? physical);
	if (workload.config.prover?.memoryMode !== 'low') {
		if (neededBytes(workload, 'resident') <= OPTIONAL_SHARE * free) return 'resident';
		if (neededBytes(workload, 'streaming') <= physical) return 'streaming';
		if (mayPin(workload) && neededBytes(workload, 'pinned') <= OPTIONAL_SHARE * free) return 'pinned';
	}
	const needed = neededBytes(workload, 'low');
	if (needed <= available) return workload.config.proofs.engine === 'stock' ? 'streaming' : 'low';
	const builtIn = builtInSlots(workload);
	const types = [...builtIn.map((slot) => slot.types), builtInWinning(workload)].flatMap((each) => largest(each) ?? []);
	const names = [...new Set(types.map(circuitName))].join(', ');
	throw new PosterError(
		'prover-memory',
		`the prover slots (${builtIn.length} for ${names}) need ${bytesText(needed)} of memory, but only ${bytesText(available)} are available`,
		{
			advice:
				'Use fewer slots, limit them to smaller sectors with proof_types, or raise [prover] memory_bytes. For 32 or 64 GiB sectors, allow 14 GB for each slot. With engine = "stock", a slot needs over 100 GB.',
			meta: { needed, available },
		},
	);
}

/**
 * Only a card proves faster than a disk delivers the parameters. Lotus or a sealer may need their memory later, even if
 * it is free now, so the operator must have granted it. Otherwise the page cache keeps them for as long as it can.
 */
function mayPin(workload: Workload): boolean {
	const { prover, proofs } = workload.config;
	const gpus = builtInSlots(workload).filter(({ slot, types }) => slot.kind === 'gpu' && types.length > 0);
	const isBesideSealer = gpus.some(({ slot }) => slot.lockDir !== undefined);
	return prover?.memoryBytes !== undefined && gpus.length > 0 && !isBesideSealer && proofs.engine !== 'stock';
}

/** The mode of one built-in slot on a machine that has chosen `mode`. */
export function modeOfSlot({ proofs }: Config, { kind, reserve }: ProverSlotConfig, mode: MemoryMode): MemoryMode {
	// The low mode would override the configured engine.
	if (proofs.engine === 'stock') return mode;
	return reserve || (mode === 'pinned' && kind === 'cpu') ? 'low' : mode;
}

/** Peak memory when all slots and WinningPoSt prove at once. */
function neededBytes(workload: Workload, mode: MemoryMode): number {
	const { config } = workload;
	const slots = builtInSlots(workload).map(({ slot, types }) => ({
		slot,
		types,
		mode: modeOfSlot(config, slot, mode),
	}));
	const own = sum(slots.map(({ slot, types, mode }) => slotBytes(config, slot.kind, types, mode)));
	// Resident parameters are pages of the file, which all slots share.
	const keepers = slots.filter(({ mode }) => mode === 'resident' || mode === 'pinned');
	const keptTypes = new Set(config.proofs.engine === 'stock' ? [] : keepers.flatMap(({ types }) => types));
	return own + sum([...keptTypes].map(pointBytes)) + stockBytes(builtInWinning(workload));
}

/** The memory that a slot shares with no other. */
function slotBytes(
	{ proofs: { engine } }: Config,
	kind: ProverSlotConfig['kind'],
	types: readonly PoStProofType[],
	mode: MemoryMode,
): number {
	const stock = stockBytes(types);
	if (engine === 'stock' || hasRoomForStock(mode)) return stock;
	const base = STREAMING_BASE_BYTES + (kind === 'gpu' ? GPU_HOST_BYTES : 0);
	return Math.min(stock, base + constraints(largest(types)) * STREAMING_BYTES_PER_CONSTRAINT);
}

/** The bytes of the parameter file that one proof of the own engine reads. */
export function pointBytes(type: PoStProofType): number {
	return constraints(type) * POINT_BYTES_PER_CONSTRAINT;
}

function stockBytes(types: readonly PoStProofType[]): number {
	return constraints(largest(types)) * STOCK_BYTES_PER_CONSTRAINT;
}

/** Slots of the native worker, each with the types that it proves. */
function builtInSlots({ config, proofTypes, slotFilters }: Workload) {
	return (config.prover?.slots ?? []).flatMap((slot, index) => {
		const filter = slotFilters.find((known) => known.slot === slotName(slot, index));
		const types = filter?.proofTypes ?? proofTypes;
		return slot.worker === undefined ? [{ slot, name: slotName(slot, index), types }] : [];
	});
}

/** WinningPoSt types of the built-in worker, which proves them on the CPU. */
function builtInWinning({ config, winning = [] }: Workload): readonly PoStProofType[] {
	return config.winning?.worker === undefined ? winning : [];
}

function availableBytes({ config }: Workload, { memoryBytes }: Machine): number {
	return config.prover?.memoryBytes ?? memoryBytes;
}

/** memory_bytes may exceed the RAM. That permits a start, but must not select a larger mode or another slot. */
function physicalBytes(workload: Workload, machine: Machine): number {
	return Math.min(availableBytes(workload, machine), machine.memoryBytes);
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
