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
import type { ProverSlot } from '../../ports/prover.ts';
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
const BYTES_PER_CONSTRAINT = 800;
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

/** Throws `node-open-files`, `prover-memory`. */
export function checkResources(wanted: Wanted, machine: Machine): void {
	checkOpenFiles(wanted, machine);
	checkMemory(wanted, machine);
}

/** Bytes that one proof takes at its peak, beside the parameters. */
export function proofMemoryBytes(proofType: PoStProofType): number {
	return constraints(proofType) * BYTES_PER_CONSTRAINT;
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
	const spares = ownSlots(wanted).filter(({ slot }) => hasSpare(wanted.config, slot));
	const synthesised = spares.map(({ types }) => constraints(largest(types)) * SYNTHESIS_BYTES_PER_CONSTRAINT);
	return sum([memoryOf(wanted), ...synthesised]) <= availableBytes(wanted, machine);
}

function checkMemory(wanted: Wanted, machine: Machine): void {
	const needed = memoryOf(wanted);
	const available = availableBytes(wanted, machine);
	if (needed <= available) return;
	const own = ownSlots(wanted);
	const names = [...new Set(typesOf(wanted).map(circuitName))];
	throw new PosterError(
		'prover-memory',
		`${own.length} slots for ${names.join(', ')} need ${bytesText(needed)} of memory, there are ${bytesText(available)}`,
		{
			advice:
				'Use fewer slots, keep them for smaller sectors with proof_types, lower [proofs] multiples_bytes if it is set, or say with [prover] memory_bytes what they may take.',
			meta: { needed, available },
		},
	);
}

/** Slots of the native worker, each with the types that it proves. */
function ownSlots({ config, proofTypes, slotFilters }: Wanted) {
	return (config.prover?.slots ?? []).flatMap((slot, index) => {
		const filter = slotFilters.find((known) => known.slot === slotName(slot, index));
		const types = filter?.proofTypes ?? proofTypes;
		return slot.worker === undefined ? [{ slot, types }] : [];
	});
}

/** What may be proven at the same time, without spare slots. */
function typesOf(wanted: Wanted): readonly PoStProofType[] {
	const each = [...ownSlots(wanted).map(({ types }) => types), ownWinning(wanted)];
	return each.map(largest).filter((type) => type !== undefined);
}

/** Winning types of the native worker, which proves them on the processors. */
function ownWinning({ config, winning = [] }: Wanted): readonly PoStProofType[] {
	return config.winning?.worker === undefined ? winning : [];
}

/** Of all types: slots share them, and each type has as many as the config says at most. */
function multiplesMemory(wanted: Wanted): number {
	const { engine, multiplesBytes } = wanted.config.proofs;
	const proven = ownSlots(wanted).flatMap(({ slot, types }) => (slot.kind === 'cpu' ? types : []));
	return engine === 'stock' ? 0 : new Set([...proven, ...ownWinning(wanted)]).size * multiplesBytes;
}

function memoryOf(wanted: Wanted): number {
	return sum(typesOf(wanted).map(proofMemoryBytes)) + multiplesMemory(wanted);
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
	return types.toSorted((a, b) => proofMemoryBytes(b) - proofMemoryBytes(a))[0];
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
