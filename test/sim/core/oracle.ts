/**
 * Decides from the plan alone whether a partition could have been proven. The oracle is conservative: if it finds
 * enough time, a miss is a protocol bug. Otherwise it names the faults that excuse the miss.
 *
 * A miss breaks L2 only if the healthy nodes had time for all due work. So drawn seeds say little about overload, and
 * an excuse can hide a regression. The tests of fleet.ts accept no such excuse.
 */

import { LONE_ANNOUNCER_EPOCHS, LONE_ANNOUNCER_MS } from '../../../src/core/deadlines/quorum.ts';
import { FIRST_SYNC_MS } from '../../../src/core/membership/identity.ts';
import { SYNC_TIMEOUT_MS } from '../../../src/core/sync/anti-entropy.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { limits } from '../../../src/domain/limits.ts';
import { FAULT_CLASSES, type Fault, type FaultClass, type FaultKind } from './faults.ts';
import { REPUBLISH_EPOCHS } from './full-node.ts';
import { extend, intersect, lasting, NEVER, type Spans, spans, subtract, union } from './intervals.ts';
import { challengeEpoch, closeEpoch, LOOKBACK, type Machine, type Plan, sectorsOf, WINDOW } from './plan.ts';
import { SLOWEST_PERMILLE, STRAGGLER_FACTOR } from './prover.ts';

/** After a start: connections and the first sync. */
const BOOT_MS = FIRST_SYNC_MS + 5_000;
/** Time to redial and sync after a split, allowing one failed exchange. */
const HEAL_MS = 5_000 + limits.syncMs + SYNC_TIMEOUT_MS;
/** Lease timeout, probe, and the wait of the last rank. */
const TAKEOVER_MS = limits.leaseMs + limits.probeMs + limits.rankSteps * limits.rankStepMs;
/** Time to gather a partition, including failed holders. */
const GATHER_MS = 2 * limits.gatherStallMs;
/** Clocks may run 10% slow. */
const SKEW_PERMILLE = 1_100;
/** Epochs from result to inclusion, allowing one failed or lost message. Submitter turns are extra. */
const INCLUSION_EPOCHS = 6;
/** Epochs to detect a stuck message and replace it twice. */
const FEE_EPOCHS = limits.stuckEpochs + 2 * limits.turnEpochs;

/** The fault that excuses a miss, or `several`. */
export type Excuse = FaultClass | 'fees' | 'several';

/** Null if the partition could have been proven and submitted despite the faults. */
export function excuseFor(plan: Plan, miner: number, deadline: number, partition: number): Excuse | null {
	const sectors = Bitfield.of(sectorsOf(plan, miner, deadline, partition));
	const mode = plan.attached?.[miner]?.mode;
	const sendEpochs = mode?.mode === 'standby' ? mode.beforeCloseEpochs : WINDOW;
	const span = [challengeEpoch(plan, miner, deadline), closeEpoch(plan, miner, deadline), sendEpochs] as const;
	if (isPossible(plan, plan.faults, sectors, span)) return null;
	for (const name of FAULT_CLASSES) {
		const without = plan.faults.filter(({ kind }) => CLASS_OF[kind] !== name);
		if (without.length < plan.faults.length && isPossible(plan, without, sectors, span)) return name;
	}
	return 'several';
}

/**
 * Null if a healthy holder was reachable from challenge to close and the honest provers had capacity for everything
 * due. Without that capacity, a liar's result may be the only one.
 */
export function excuseForSkip(plan: Plan, miner: number, deadline: number, sector: number): Excuse | null {
	const close = closeEpoch(plan, miner, deadline) * plan.epochMs;
	const view = new View(plan, plan.faults, [0, close]);
	const undisturbed = plan.machines.some((_, node) => {
		if (plan.holdings[node]?.has(sector) !== true || view.lies(node)) return false;
		const good = plan.machines.map((__, other) => (other === node ? view.storing(node) : view.cutFree(node, other)));
		return good.every((set) => set.length === 1 && set[0]?.[0] === 0 && set[0][1] === close);
	});
	const span = [challengeEpoch(plan, miner, deadline), closeEpoch(plan, miner, deadline)] as const;
	const isFair = undisturbed && !plan.faults.some(({ kind }) => CLASS_OF[kind] === 'loss');
	return isFair && isPossible(plan, plan.faults, Bitfield.of([sector]), span) ? null : 'several';
}

/** Epochs for a check, the wait behind proofs, and three recovery messages with their turns. */
const RECOVERY_EPOCHS = 30;

/** True if one honest submitter could send for long enough between the two epochs. */
export function couldDeclare(plan: Plan, from: number, cutoff: number): boolean {
	const view = new View(plan, plan.faults, [from * plan.epochMs, cutoff * plan.epochMs]);
	return view
		.honest('submitter')
		.some((node) => lasting(view.submitting(node), RECOVERY_EPOCHS * plan.epochMs).length > 0);
}

/** True if the sectors could be proven between the epochs, and the proof sent while it is `payable`. */
export function isPossible(
	plan: Plan,
	faults: readonly Fault[],
	sectors: Bitfield,
	[challenge, close, sendEpochs = WINDOW]: readonly [number, number, number?],
	payable: Spans = [[0, plan.endMs]],
): boolean {
	const closeMs = close * plan.epochMs;
	const view = new View(plan, faults, [(challenge + 2) * plan.epochMs, closeMs]);
	const submitMs = submitEpochs({ ...plan, faults }) * plan.epochMs;
	const from = Math.max(challenge + LOOKBACK + limits.submitDelayEpochs, close - sendEpochs) * plan.epochMs;
	return view.provingsOf(sectors).some(({ proven, provers }) =>
		view.honest('submitter').some((submitter) => {
			// The prover must survive long enough to deliver the result.
			const heard = provers.map((prover) => view.together(prover, submitter));
			const together = heard.reduce(intersect, intersect(payable, view.submitting(submitter)));
			return lasting(intersect(together, spans([Math.max(from, proven), closeMs])), submitMs).length > 0;
		}),
	);
}

/** Epochs from a result to its inclusion, with every honest submitter's turn and the queue of messages. */
export function submitEpochs(plan: Plan): number {
	const submitters = new View(plan, plan.faults, [0, plan.endMs]).honest('submitter').length;
	const fallbacks = Math.max(0, submitters - 1) * limits.turnEpochs;
	return INCLUSION_EPOCHS + fallbacks + Math.ceil((plan.partitions * plan.miners) / 4);
}

/** A group of provers and the time by which it proves everything due. */
interface Proving {
	readonly proven: number;
	readonly provers: readonly number[];
}

/** The healthy intervals of machines and links under a subset of the faults. */
class View {
	readonly #plan: Plan;
	readonly #faults: readonly Fault[];
	readonly #all: Spans;
	readonly #liars: ReadonlySet<number>;
	readonly #memo = new Map<string, Spans>();

	constructor(plan: Plan, faults: readonly Fault[], window: readonly [number, number]) {
		this.#plan = plan;
		this.#faults = faults;
		this.#all = spans(window);
		this.#liars = new Set(faults.flatMap((fault) => (fault.kind === 'byzantine' ? [fault.node] : [])));
	}

	lies(node: number): boolean {
		return this.#liars.has(node);
	}

	honest(role: Machine['roles'][number]): readonly number[] {
		return this.#plan.machines.flatMap(({ roles, slots }, i) =>
			roles.includes(role) && !this.lies(i) && (role !== 'prover' || slots > 0) ? [i] : [],
		);
	}

	#once(key: string, make: () => Spans): Spans {
		const known = this.#memo.get(key);
		if (known !== undefined) return known;
		const made = make();
		this.#memo.set(key, made);
		return made;
	}

	/** The intervals affected by these kinds of fault, including recovery time. */
	#bad(afterMs: number, isMeant: (fault: Fault) => boolean): Spans {
		const { endMs } = this.#plan;
		return extend(
			spans(
				...this.#faults.flatMap((fault): Spans => {
					if (!isMeant(fault)) return [];
					const until = 'until' in fault ? (fault.until ?? endMs) : fault.at + 1;
					return [[fault.at, until]];
				}),
			),
			afterMs,
		);
	}

	#badNode(node: number, afterMs: number, kinds: readonly FaultKind[]): Spans {
		return this.#bad(afterMs, (fault) => 'node' in fault && fault.node === node && kinds.includes(fault.kind));
	}

	/** When the machine is running, can write and can use its links. */
	up(node: number): Spans {
		return this.#once(`up/${node}`, () => {
			const gone = this.#badNode(node, BOOT_MS + HEAL_MS, ['crash', 'drain', 'signal', 'power', 'pause', 'disk-loss']);
			const stalled = this.#badNode(node, HEAL_MS, ['disk']);
			// A network storm affects every machine.
			const weather = this.#bad(HEAL_MS, ({ kind }) => kind === 'weather');
			return subtract(this.#all, union(gone, stalled, weather));
		});
	}

	cutFree(a: number, b: number): Spans {
		const [low, high] = a < b ? [a, b] : [b, a];
		return this.#once(`link/${low}/${high}`, () =>
			subtract(
				this.#all,
				this.#bad(HEAL_MS, (fault) => separates(fault, low, high)),
			),
		);
	}

	/** When both machines are up and can reach each other. */
	together(a: number, b: number): Spans {
		if (a === b) return this.up(a);
		return intersect(intersect(this.up(a), this.up(b)), this.cutFree(a, b));
	}

	storing(node: number): Spans {
		const kinds = ['storage-slow', 'storage-refuse', 'storage-lie', 'storage-offline'] as const;
		return subtract(this.up(node), this.#badNode(node, 2 * this.#plan.epochMs + GATHER_MS, kinds));
	}

	proving(node: number): Spans {
		const kinds = ['straggle', 'hang', 'wrong-proof', 'child-crash', 'slot-loss'] as const;
		const spoiled = this.#badNode(node, 0, kinds);
		return subtract(this.up(node), spoiled);
	}

	/** When the machine has a healthy full node and the chain includes messages. */
	submitting(node: number): Spans {
		return this.#once(`submit/${node}`, () => {
			const { epochMs } = this.#plan;
			const lost = this.#badNode(node, 3 * epochMs, ['outage', 'stale']);
			const forks = this.#bad(0, ({ kind }) => kind === 'reorg');
			const depths = this.#faults.flatMap((fault) => (fault.kind === 'reorg' ? [fault.depth] : []));
			const reorgs = extend(forks, (Math.max(0, ...depths) + limits.confirmationEpochs) * epochMs);
			const rounds = this.#bad(5 * epochMs, ({ kind }) => kind === 'null-rounds');
			const fees = this.#bad(FEE_EPOCHS * epochMs, ({ kind }) => kind === 'base-fee' || kind === 'out-of-gas');
			const pools = this.#bad(FEE_EPOCHS * epochMs, ({ kind }) => kind === 'pool-loss' || kind === 'pool-wipe');
			const isMute = (fault: Fault): boolean => fault.kind === 'no-relay' && fault.nodes.includes(node);
			const mute = this.#bad(REPUBLISH_EPOCHS * epochMs, isMute);
			return subtract(this.up(node), union(lost, reorgs, rounds, fees, pools, mute));
		});
	}

	/** When the prover can get announcements and manifests from a chain node. */
	#informed(prover: number): Spans {
		return union(...this.honest('chain').map((node) => this.together(prover, node)));
	}

	/** When all the sectors are available. */
	#supplied(prover: number, sectors: Bitfield): Spans {
		const storages = this.honest('storage');
		return [...sectors].reduce((sum: Spans, sector) => {
			const holders = storages.filter((node) => this.#plan.holdings[node]?.has(sector) === true);
			const key = `supply/${prover}/${holders.join()}`;
			const supply = this.#once(key, () =>
				union(NEVER, ...holders.map((holder) => intersect(this.storing(holder), this.together(prover, holder)))),
			);
			return intersect(sum, supply);
		}, this.#all);
	}

	/** Groups of provers, and when they have proven all that is due, if nobody else helps. */
	provingsOf(sectors: Bitfield): readonly Proving[] {
		const able = this.honest('prover').map((prover) => ({
			prover,
			free: intersect(this.proving(prover), intersect(this.#informed(prover), this.#supplied(prover, sectors))),
		}));
		const starts = new Set(able.flatMap(({ free }) => free.map(([from]) => from)));
		return [...starts].flatMap((from) => {
			const there = able
				.flatMap(({ prover, free }) =>
					free.filter(([a, b]) => a <= from && from < b).map(([, until]) => ({ prover, until })),
				)
				.sort((a, b) => b.until - a.until);
			return there.flatMap(({ prover }) => this.#grow(from, prover, there));
		});
	}

	/** Grows groups around one prover, adding the longest-connected peers first. */
	#grow(
		from: number,
		first: number,
		there: readonly { readonly prover: number; readonly until: number }[],
	): readonly Proving[] {
		const { machines } = this.#plan;
		const found: Proving[] = [];
		const provers: number[] = [];
		let slots = 0;
		let end = Number.MAX_SAFE_INTEGER;
		for (const { prover, until } of [...there.filter((one) => one.prover === first), ...there]) {
			if (provers.includes(prover)) continue;
			const hears = provers.every((other) =>
				this.together(prover, other).some(([a, b]) => a <= from && Math.min(end, until) <= b),
			);
			if (!hears) continue;
			provers.push(prover);
			slots += machines[prover]?.slots ?? 0;
			end = Math.min(end, until);
			const proven = from + this.#provingMs(slots);
			if (proven <= end) found.push({ proven, provers: [...provers] });
		}
		return found;
	}

	/** The time to prove everything due on this many slots. */
	#provingMs(slots: number): number {
		const { partitions, miners, deadlines, proveMs, epochMs } = this.#plan;
		const { strayPermille = 0 } = this.#plan;
		const mayStray = strayPermille > 0 || this.#faults.some(({ kind }) => kind === 'straggle');
		const strays = mayStray ? STRAGGLER_FACTOR : 1;
		const oneMs = Math.ceil((proveMs * SLOWEST_PERMILLE * SKEW_PERMILLE) / 1_000_000);
		const claimMs = TAKEOVER_MS + LONE_ANNOUNCER_EPOCHS * epochMs + LONE_ANNOUNCER_MS;
		// In standby mode a partition is proven for the mesh and again for the caller.
		const standby = this.#plan.attached?.filter(({ mode }) => mode.mode === 'standby').length ?? 0;
		return (
			claimMs +
			GATHER_MS +
			Math.ceil((partitions * (miners + standby) * deadlines) / Math.max(1, slots)) * oneMs * strays
		);
	}
}

function separates(fault: Fault, a: number, b: number): boolean {
	switch (fault.kind) {
		case 'split':
		case 'flap':
			return fault.side.includes(a) !== fault.side.includes(b);
		case 'cut':
			return (fault.from.includes(a) && fault.to.includes(b)) || (fault.from.includes(b) && fault.to.includes(a));
		default:
			return false;
	}
}

export const CLASS_OF: Readonly<Record<FaultKind, FaultClass | 'fees'>> = {
	spike: 'fees',
	congestion: 'fees',
	'no-relay': 'fees',
	'late-files': 'fees',
	limit: 'fees',
	sender: 'fees',
	'empty-sender': 'fees',
	'lost-sectors': 'storage',
	crash: 'crash',
	drain: 'crash',
	signal: 'crash',
	power: 'power',
	pause: 'pause',
	split: 'split',
	flap: 'split',
	cut: 'split',
	weather: 'loss',
	clock: 'clock',
	disk: 'disk',
	'disk-loss': 'disk-loss',
	'null-rounds': 'chain',
	outage: 'chain',
	stale: 'chain',
	reorg: 'reorg',
	'pool-loss': 'pool',
	'pool-wipe': 'pool',
	foreign: 'pool',
	'base-fee': 'pool',
	'out-of-gas': 'pool',
	straggle: 'straggler',
	hang: 'prover',
	'wrong-proof': 'prover',
	'child-crash': 'prover',
	'slot-loss': 'prover',
	'storage-slow': 'storage',
	'storage-refuse': 'storage',
	'storage-lie': 'storage',
	'storage-offline': 'storage',
	byzantine: 'byzantine',
};
