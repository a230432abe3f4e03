/**
 * Refuses at start what cannot work: fewer open files than the mesh needs connections, less memory than the slots need
 * for their proofs. Found out in the middle of a deadline it would cost the proof.
 */
import { readFile } from 'node:fs/promises';
import { totalmem } from 'node:os';
import type { SlotFilter } from '../../core/api.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { circuitName } from '../../domain/parameters.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import type { MemoryMode, ProverSlot } from '../../ports/prover.ts';
import type { Config } from '../config/config.ts';
import { coreList } from '../config/cpu-list.ts';
import { unlessMissing } from '../home/files.ts';
import { bytesText } from '../runtime/bytes-text.ts';
import { hasSpare, slotName } from './builtin-provers.ts';

export interface Machine {
	/** Most files that this process may have open; undefined where the system does not tell. */
	readonly openFiles: number | undefined;
	/** Of the machine, or of the control group that this process lives in. */
	readonly memoryBytes: number;
	/** Absent where the system does not tell. */
	readonly cores?: ReadonlySet<number> | undefined;
}

export interface Wanted {
	readonly config: Config;
	/** Peers of the roster. */
	readonly members: number;
	readonly proofTypes: readonly PoStProofType[];
	readonly slotFilters: readonly SlotFilter[];
	/** What this node proves of winning PoSt, one at a time. @default nothing */
	readonly winning?: readonly PoStProofType[];
}

/** Constraints of a circuit, which the memory of its proof grows with. */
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
 * Beside the mapped parameters, which the system may drop: measured on a proof of 2,090,305 constraints, whose peak was
 * 2.51 GiB with 0.93 GiB of parameters. A 32 GiB partition follows from it: 100 GB.
 */
const STOCK_BYTES_PER_CONSTRAINT = 800;
/** The own engine peaks during its FFTs: two vectors and the twiddle factors, 11 GB for a 32 GiB partition. */
const STREAMING_BYTES_PER_CONSTRAINT = 88;
/** Vanilla proofs, the verifying key and the threads' buckets. */
const STREAMING_BASE_BYTES = 1e9;
/** The decoded points that the own engine needs: 52 GB for a 32 GiB partition. */
const RESIDENT_BYTES_PER_CONSTRAINT = 420;
/** A proof that waits for its GPU: three words of 32 bytes a row, to the next power of two, and one a variable. */
const SYNTHESIS_BYTES_PER_CONSTRAINT = 136;
const CORES = '/sys/devices/system/cpu/online';
/** Cores of a container, where it was given some. */
const CONTAINER_CORES = '/sys/fs/cgroup/cpuset.cpus.effective';
/** Store, control API, logs and the pipes of the workers. */
const OWN_FILES = 256;
const FILES_PER_WORKER = 8;
const CONNECTIONS_PER_MEMBER = 2;

export async function thisMachine(): Promise<Machine> {
	const constrained = process.constrainedMemory();
	const memoryBytes = constrained > 0 ? Math.min(constrained, totalmem()) : totalmem();
	return { openFiles: await openFileLimit(), memoryBytes, cores: await coresAllowed() };
}

/** Returns the fastest memory mode that fits. Throws `node-open-files` or `prover-memory`. */
export function checkResources(wanted: Wanted, machine: Machine): MemoryMode {
	checkOpenFiles(wanted, machine);
	return chooseMemoryMode(wanted, machine);
}

/**
 * Throws `prover-cores`. The system would take the cores of a list that are there, and as many threads as the list names
 * would share them: asked before any worker is started.
 */
export function checkCores(config: Pick<Config, 'prover'>, { cores }: Machine): void {
	if (cores === undefined) return;
	for (const { cpus } of [...(config.prover?.slots ?? []), ...(config.prover?.external ?? [])]) {
		const missing = cpus === undefined ? [] : [...coreList(cpus)].filter((core) => !cores.has(core));
		if (missing.length === 0) continue;
		throw new PosterError(
			'prover-cores',
			`cpus = "${cpus}" names cores that are not there: ${missing[0]} is the first`,
			{
				advice: `${cores.size} cores may be used here: \`cat ${CORES}\`, and in a container \`cat ${CONTAINER_CORES}\`, list them. Correct cpus of that slot, or leave it out.`,
				meta: { missing: missing.length, cores: cores.size },
			},
		);
	}
}

function checkOpenFiles({ config, members }: Wanted, { openFiles }: Machine): void {
	const { slots = [], external = [] } = config.prover ?? {};
	const connections = Math.min(CONNECTIONS_PER_MEMBER * members, limits.connections);
	const needed = OWN_FILES + connections + FILES_PER_WORKER * (slots.length + external.length);
	if (openFiles === undefined || openFiles >= needed) return;
	throw new PosterError('node-open-files', `this process may open ${openFiles} files, ${needed} are needed`, {
		advice: 'Raise the limit: `ulimit -n 65536` in the shell, LimitNOFILE=65536 in a systemd unit.',
		meta: { openFiles, needed },
	});
}

/** The slots without the spare ones of GPUs, unless there is memory for all of them. */
export function slotsInMemory(slots: readonly ProverSlot[], wanted: Wanted, machine: Machine): readonly ProverSlot[] {
	return slots.filter(({ spareOf }) => spareOf === undefined || hasRoomForSpares(wanted, machine));
}

function hasRoomForSpares(wanted: Wanted, machine: Machine): boolean {
	return neededBytes(wanted, chooseMemoryMode(wanted, machine)) + spareBytes(wanted) <= availableBytes(wanted, machine);
}

function spareBytes(wanted: Wanted): number {
	const spares = ownSlots(wanted).filter(({ slot }) => hasSpare(wanted.config, slot));
	return sum(spares.map(({ types }) => constraints(largest(types)) * SYNTHESIS_BYTES_PER_CONSTRAINT));
}

function chooseMemoryMode(wanted: Wanted, machine: Machine): MemoryMode {
	const available = availableBytes(wanted, machine);
	// A GPU's spare slot gains more than resident parameters do.
	if (neededBytes(wanted, 'resident') + spareBytes(wanted) <= available) return 'resident';
	if (neededBytes(wanted, 'streaming') <= available) return 'streaming';
	const needed = neededBytes(wanted, 'low');
	if (needed <= available) return 'low';
	const own = ownSlots(wanted);
	const types = [...own.map((slot) => slot.types), ownWinning(wanted)].flatMap((each) => largest(each) ?? []);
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
function neededBytes(wanted: Wanted, mode: MemoryMode): number {
	const { engine, multiplesBytes } = wanted.config.proofs;
	const slots = ownSlots(wanted).map(({ slot, types }) => {
		const stock = stockBytes(types);
		if (engine === 'stock' || slot.kind === 'gpu' || mode === 'streaming') return stock;
		if (mode === 'low')
			return Math.min(stock, STREAMING_BASE_BYTES + constraints(largest(types)) * STREAMING_BYTES_PER_CONSTRAINT);
		return stock + sum(types.map((type) => constraints(type) * RESIDENT_BYTES_PER_CONSTRAINT + multiplesBytes));
	});
	const winning = ownWinning(wanted);
	return sum(slots) + stockBytes(winning) + (engine === 'stock' ? 0 : winning.length * multiplesBytes);
}

function stockBytes(types: readonly PoStProofType[]): number {
	return constraints(largest(types)) * STOCK_BYTES_PER_CONSTRAINT;
}

/** Slots of the native worker, each with the types that it proves. */
function ownSlots({ config, proofTypes, slotFilters }: Wanted) {
	return (config.prover?.slots ?? []).flatMap((slot, index) => {
		const filter = slotFilters.find((known) => known.slot === slotName(slot, index));
		const types = filter?.proofTypes ?? proofTypes;
		return slot.worker === undefined ? [{ slot, types }] : [];
	});
}

/** Winning types of the native worker, which proves them on the processors. */
function ownWinning({ config, winning = [] }: Wanted): readonly PoStProofType[] {
	return config.winning?.worker === undefined ? winning : [];
}

function availableBytes({ config }: Wanted, { memoryBytes }: Machine): number {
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
