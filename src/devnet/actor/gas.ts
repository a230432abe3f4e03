/**
 * Simplified gas: a fixed amount per outcome, message storage, and the actor's work on sectors. The amounts are fitted to
 * the measurements in docs/development/benchmarks.md. The real chain meters every instruction. The node's own model in
 * `domain/chain/gas.ts` must share no code with this file, or tests could not find its errors.
 */
import { Bitfield } from '../../domain/bitfield.ts';
import { min } from '../../domain/chain/fees.ts';
import type { Message } from '../../domain/chain/message.ts';

export type GasClass =
	'send' | 'refused' | 'post-recorded' | 'post-verified' | 'declare-faults' | 'declare-recovered' | 'dispute';

/** What a call did to the sectors of its partitions. */
export interface SectorWork {
	/** All sectors of the partitions. */
	readonly sectors: Bitfield;
	/** The sectors that became faulty. */
	readonly faults?: Bitfield;
	/** The sectors whose recovery was declared or retracted. */
	readonly marked?: Bitfield;
	/** The sectors whose power returned. The actor verifies a proof that has any. */
	readonly recovered?: Bitfield;
	/** The day on which a sector expires. */
	readonly dayOf: (sector: number) => number;
}

const GAS: Readonly<Record<GasClass, number>> = {
	send: 1_200_000,
	refused: 3_150_000,
	'post-recorded': 19_150_000,
	'post-verified': 136_300_000,
	'declare-faults': 9_600_000,
	'declare-recovered': 14_600_000,
	dispute: 155_700_000,
};
/** On-chain message storage (ref-fvm price list: 1,300 gas for each byte). */
const GAS_PER_BYTE = 1300;
/** The assumed size of a message without its parameters. */
const ENVELOPE_BYTES = 200;
/**
 * Gas for each run of consecutive sector numbers, because the partition's bitfields are decoded and written run by run.
 * `base` is always paid, `bit` is for each bit that the gap between runs takes, and `changed` is added if the call names
 * sectors.
 */
const RUN = { base: 4_700, bit: 680, changed: 1_000 };
/** Gas to load sectors from their tree of width 32: for each leaf, further branch and sector. */
const LOAD = { leaf: 1_120_000, branch: 500_000, sector: 17_500 };
/** Gas to move sectors in the expiration queue, which has one entry per day in a tree of width 16. */
const QUEUE = { day: 2_720_000, leaf: 3_300_000, sharedDay: 800_000, run: 200 };
/**
 * Gas to declare or retract recoveries: once (`base`), and per sector. `run` is per run of marked or faulted sectors.
 */
const MARK = { base: 900_000, sector: 15_500, run: 18_000 };
/** Gas for new faults: once (`base`), which includes the call to the power actor, and per sector. */
const FAULT = { base: 11_800_000, sector: 38_000 };
const RECOVERED_SECTOR_GAS = 85_000;
/** ref-fvm price list, `verify_post_lookup`. */
const VERIFIED_SECTOR_GAS = 43_780;

export function gasOf(kind: GasClass, message: Pick<Message, 'params'>, work?: SectorWork): number {
	return GAS[kind] + storageGas(message) + (work === undefined ? 0 : sectorGas(work));
}

function sectorGas(work: SectorWork): number {
	const { sectors, faults = Bitfield.empty, marked = Bitfield.empty, recovered = Bitfield.empty } = work;
	const named = faults.union(marked);
	const numberSpan = (sectors.bounds.at(-1) ?? 1) - (sectors.bounds[0] ?? 0);
	const gapBits = Math.log2(numberSpan) - Math.log2(sectors.size || 1);
	let gas = Math.round(RUN.base + RUN.bit * gapBits) * sectors.runCount + MARK.run * named.runCount;
	if (named.size > 0) gas += RUN.changed * sectors.runCount;
	if (marked.size > 0) gas += MARK.base + MARK.sector * marked.size;
	if (faults.size > 0) gas += FAULT.base + FAULT.sector * faults.size + queueGas(faults, work, 0);
	if (recovered.size === 0) return gas + loadGas(named);
	gas += RECOVERED_SECTOR_GAS * recovered.size + queueGas(recovered, work, QUEUE.sharedDay);
	return gas + loadGas(sectors) + VERIFIED_SECTOR_GAS * sectors.size;
}

function loadGas(sectors: Bitfield): number {
	const leaves = parentsOf(sectors, 32);
	const furtherBranches = Math.max(0, parentsOf(leaves, 32).size - 1);
	return LOAD.sector * sectors.size + LOAD.leaf * leaves.size + LOAD.branch * furtherBranches;
}

/** `sharedDayGas` is the extra cost of a day that has several of the moved sectors. */
function queueGas(moved: Bitfield, { sectors, dayOf }: SectorWork, sharedDayGas: number): number {
	const days = new Set([...moved].map(dayOf));
	const sharedDays = Math.min(days.size, moved.size - days.size);
	const dayGas = QUEUE.day + QUEUE.run * sectors.runCount;
	return dayGas * days.size + QUEUE.leaf * parentsOf(days, 16).size + sharedDayGas * sharedDays;
}

function parentsOf(children: Iterable<number>, width: number): ReadonlySet<number> {
	return new Set([...children].map((child) => Math.floor(child / width)));
}

/** The unused gas that is burnt if the limit is over 110% of the gas used. Source: Lotus `chain/vm/burn.go`. */
export function overestimationGas(used: bigint, limit: bigint): bigint {
	const over = min(limit - (11n * used) / 10n, used);
	return over <= 0n ? 0n : ((limit - used) * over) / used;
}

/** The minimum gas limit for inclusion. */
export function storageGas(message: Pick<Message, 'params'>): number {
	return GAS_PER_BYTE * (ENVELOPE_BYTES + message.params.length);
}
