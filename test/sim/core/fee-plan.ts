/**
 * What `--fees` adds to a plan: prices, limits, balances and sectors that cannot be proven. Amounts are in attoFIL. Most
 * are drawn near the price of some message, because that is where a fee rule can be wrong.
 *
 * Without `--fees`, messages are free and a partition has six sectors. With it, meshes have 2 to 8 nodes, no member
 * lies, and half of the seeds have none of the faults of faults.ts. Each seed draws:
 * - partitions of 6 to 2,349 sectors that expire on 1 to 300 days;
 * - sometimes 1 to 2,000 lost sectors, and up to 1,000 faulty ones with `--recoveries`, side by side or spread;
 * - whether full nodes list their mpool one head late, and whether congestion fills a whole tipset or only 18% of it
 *   with distinct messages;
 * - a base fee from 100 attoFIL to 4 nanoFIL, and a fee limit and a balance that are often near the price of a proof;
 * - up to three of: a base fee spike, competing premiums, full nodes that do not relay, late files, a new limit and a
 *   new sender.
 *
 * With `--recoveries` too, a run lasts three deadlines. Sectors that are declared during the first one become due in
 * the third, where the chain verifies their proof.
 *
 * The chain follows Lotus in effective premiums, nonce order, balance reservation, replace-by-fee, out-of-gas failures
 * and estimates, which lag and run after the sender's pending messages.
 * The base fee moves by at most 12.5% per epoch.
 *
 * The model omits:
 * - any effect of premiums or of our messages on the base fee, and the noise and timeouts of estimates;
 * - a later nonce that pays for an earlier one, and the mpool's limits on nonce gaps and low fee caps;
 * - a small balance together with the faults of faults.ts, and deposits or withdrawals;
 * - limits that differ between submitters, and a roster that reaches them at different times;
 * - fee debt, fault fees and `--attached`.
 */
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { Random } from '../common/random.ts';
import type { Fault } from './faults.ts';
import { gasLimitFor, LEAST_PREMIUM, proofGas } from './gas.ts';
import { challengeEpoch, closeEpoch, openEpoch, type Plan, sectorsFrom, sectorsOf, WINDOW } from './plan.ts';

/** The deadline whose fault cutoff falls in a slot's window is this many after it. */
export const RECOVERY_AHEAD = 2;

export interface FeePlan {
	/** Outside spikes. */
	readonly baseFee: number;
	/** The operator's limit per message, until a fault changes it. */
	readonly maxFee: number;
	/** Of each miner's first sender. A later sender has `AMPLE_BALANCE`. */
	readonly balance: number;
	/** Sectors whose files are gone. */
	readonly lost: Bitfield;
	/** Sectors that are faulty on chain at the start, and become readable before their fault cutoff. */
	readonly faulty: Bitfield;
	/** In congestion, the blocks of a tipset all hold the same messages. */
	readonly isSparse?: boolean;
	/** A proxy blocks the list of the head's messages. No seed draws this, because F3 does not hold then. */
	readonly isHeadHidden?: boolean;
	/** A full node lists its mpool as it was at the previous head. */
	readonly isPoolLate?: boolean;
}

export type FeeFault =
	/** The base fee stays at this peak. It climbs before `at` and sinks after `until`. */
	| { readonly kind: 'spike'; readonly at: number; readonly until: number; readonly baseFee: number }
	/** Other messages fill the blocks and pay this premium. */
	| { readonly kind: 'congestion'; readonly at: number; readonly until: number; readonly premium: number }
	/** These machines' full nodes accept messages, but send none to their peers. */
	| { readonly kind: 'no-relay'; readonly at: number; readonly until: number; readonly nodes: readonly number[] }
	/** The files of `count` new sectors from `first` on are still being copied. */
	| {
			readonly kind: 'late-files';
			readonly at: 0;
			readonly until: number;
			readonly first: number;
			readonly count: number;
			/** The disk shows recent writes, or the chain shows the sectors as new. */
			readonly shownBy: 'disk' | 'chain';
	  }
	/** The operator changes the fee limit of every submitter. */
	| { readonly kind: 'limit'; readonly at: number; readonly maxFee: number }
	/** The roster gives every miner a new sender. */
	| { readonly kind: 'sender'; readonly at: number };

const FIL = 1e18;
const NANO_FIL = 1e9;
export const AMPLE_BALANCE = 1_000 * FIL;
export const PARTITION_SECTORS = [6, 200, 1_000, 2_349, 2_349];
const SKIPS = [1, 1, 2, 10, 11, 300, 2_000];
const BASE_FEES = [100, 0.001 * NANO_FIL, 0.1 * NANO_FIL, NANO_FIL, NANO_FIL, 4 * NANO_FIL];
/** In percent of a message's price. */
const NEAR = [50, 80, 95, 105, 120, 150, 200, 300, 600];
const KINDS = [
	'spike',
	'spike',
	'spike',
	'congestion',
	'congestion',
	'no-relay',
	'late-files',
	'limit',
	'sender',
] as const;

/** The stride applies only to a plan without mainnet's sector numbers. */
export function drawLayout(random: Random): Pick<Plan, 'stride' | 'expiry'> {
	const expiry = { days: random.pick([1, 10, 60, 60, 300]), isMixed: random.chance(500) };
	return { expiry, stride: random.chance(150) ? random.pick([4, 32]) : 1 };
}

export function withFees(plan: Plan, random: Random): Plan {
	// Most trouble meets one deadline of the first miner, so that the kinds of trouble combine.
	const deadline = plan.recoveries && random.chance(750) ? RECOVERY_AHEAD : random.between(0, plan.deadlines - 1);
	const partition = (): readonly number[] => sectorsOf(plan, 0, deadline, random.between(0, (plan.due?.[0] ?? 1) - 1));
	// The faulty sectors begin a partition, the late ones follow, and the lost ones end it. One always stays healthy.
	const few = Math.min(12, plan.sectors / 3);
	const other = Random.of(plan.seed, 'full nodes and disks');
	const drawLost = (all: readonly number[], count: number): readonly number[] => {
		const step = other.chance(500) ? 1 : Math.floor((all.length - 2 * few - 1) / count);
		return Array.from({ length: count }, (_, i) => all.at(-1 - i * step));
	};
	const struck = random.chance(350) ? partition() : null;
	const lost = Bitfield.of(struck ? drawLost(struck, Math.min(random.pick(SKIPS), plan.sectors - 2 * few - 1)) : []);
	// A disk that returns brings back many sectors. They follow the late ones.
	const isLarge = plan.recoveries === true && plan.sectors >= 1_000 && other.chance(300);
	const count = other.pick([74, 74, 1_000]);
	const step = other.pick([1, 2, 12]);
	const returned = sectorsOf(plan, 0, RECOVERY_AHEAD, 0).filter((_, i) => isLarge && i > 2 * few && i % step === 0);
	const faulty = drawFaulty(plan, few, random).union(Bitfield.of(returned.slice(0, count)).subtract(lost));

	const priced = struck ?? sectorsOf(plan, 0, deadline, 0);
	const gas = (): number => {
		const recovering = Bitfield.of(plan.recoveries === true && random.chance(500) ? [priced[0], ...faulty] : []);
		return gasLimitFor(proofGas(plan, Bitfield.of(priced), lost, recovering));
	};
	const near = (amount: number): number => Math.ceil((amount * random.pick(NEAR)) / 100);
	const baseFee = random.pick(BASE_FEES);
	const price = baseFee + 2 * Number(LEAST_PREMIUM);
	const maxFee = random.chance(500) ? near(gas() * price) : random.pick([0.08 * FIL, 0.5 * FIL, FIL]);
	const messages = plan.partitions * plan.deadlines;
	// Other faults waste messages, and the oracle cannot tell what they leave of a small balance.
	const isPoor = plan.faults.length === 0 && random.chance(400);
	const balance = isPoor ? near(messages * (random.chance(500) ? gas() * price : maxFee / 4)) : AMPLE_BALANCE;

	const open = openEpoch(plan, 0, deadline);
	const close = closeEpoch(plan, 0, deadline);
	const ms = (from: number, to: number): number => random.between(from * plan.epochMs, to * plan.epochMs);
	const span = () => {
		const at = ms(challengeEpoch(plan, 0, deadline), random.chance(600) ? open + 3 : close - 5);
		return { at, until: at + (random.chance(500) ? ms(3, 40) : ms(WINDOW, 2 * WINDOW)) };
	};
	const submitters = plan.machines.flatMap(({ roles }, i) => (roles.includes('submitter') ? [i] : []));
	const draw = (kind: FeeFault['kind']): FeeFault => {
		switch (kind) {
			case 'spike':
				return { kind, ...span(), baseFee: Math.max(2 * baseFee, near(maxFee / gas())) };
			case 'congestion':
				return { kind, ...span(), premium: random.chance(400) ? 0.2 * NANO_FIL : near(maxFee / gas() / 3) };
			case 'no-relay':
				return { kind, ...span(), nodes: random.some(submitters, random.between(1, submitters.length)) };
			case 'late-files':
				return {
					kind,
					at: 0,
					until: random.chance(600) ? ms(open + 4, close - 22) : ms(open - 15, close),
					first: partition()[few],
					count: random.pick([1, 1, 2, few]),
					shownBy: random.pick(['disk', 'chain']),
				};
			case 'limit':
				return { kind, at: ms(open - WINDOW, close), maxFee: Math.ceil(maxFee * random.pick([0.1, 0.5, 4, 20])) };
			case 'sender':
				return { kind, at: span().at };
		}
	};
	// Late files often come alone, because other trouble ends the wait for them.
	const kinds = random.chance(150) ? ['late-files' as const] : random.some(KINDS, random.between(1, 3));
	const added = [...new Set(kinds)].map(draw);
	// A base fee that jumps has no place among real prices.
	const kept = plan.faults.filter(({ kind }) => kind !== 'base-fee');
	const faults: readonly Fault[] = [...kept, ...added.map((fault) => ({ ...fault, at: Math.max(0, fault.at) }))];
	const fees = { baseFee, maxFee, balance, lost, faulty, isSparse: other.chance(500), isPoolLate: other.chance(300) };
	return { ...plan, fees, faults: faults.toSorted((a, b) => a.at - b.at) };
}

/** Up to `most` sectors in one or two partitions of each miner. */
function drawFaulty(plan: Plan, most: number, random: Random): Bitfield {
	const sectors = (plan.recoveries ? (plan.due ?? []) : []).flatMap((due, miner) => {
		const partitions = Array.from({ length: due }, (_, p) => sectorsOf(plan, miner, RECOVERY_AHEAD, p));
		return random.some(partitions, random.pick([1, 1, 2])).flatMap((all) => all.slice(0, random.pick([1, 2, most])));
	});
	return Bitfield.of(sectors);
}

export function lateFilesOf(plan: Plan): { readonly sectors: Bitfield; readonly until: number } {
	const { first = 0, count = 0, until = 0 } = plan.faults.find((fault) => fault.kind === 'late-files') ?? {};
	return { sectors: Bitfield.of(sectorsFrom(plan, first, count)), until };
}

export function describeFees({ fees, sectors, stride, expiry }: Plan): string {
	return JSON.stringify({ ...fees, sectors, stride, expiry, lost: fees.lost.size, faulty: fees.faulty.size });
}
