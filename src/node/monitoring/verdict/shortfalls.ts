/**
 * Finds what the mesh cannot do for an attached lotus-miner, although it has slots that work. The adapter then
 * disconnects, so that Lotus uses its own prover (proving/requests/request-slots.ts).
 *
 * Invariant: too few slots cost the mesh only the deadline that does not fit. Lotus's own prover may be broken, so the
 * adapter returns for the next one.
 *
 * Example: one slot needs 20 epochs per proof. Deadline 7 has four partitions, and would end 81 epochs after its
 * challenge. The adapter leaves 2 epochs before that challenge, and returns when Lotus has landed the deadline.
 */
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { RETRY_EPOCHS } from '../../proving/requests/hand-back.ts';
import type { Shortfall } from '../../proving/requests/request-slots.ts';
import type { Member } from '../observations/members/members.ts';
import { callersFor } from './path/attached-software.ts';
import { type MinerPath, WINNING } from './path/miner-path.ts';
import { isSubmitting, type Situation } from './path/situation.ts';
import { NO_ABSENCE } from './planning/absence.ts';
import { Forecast } from './planning/forecast.ts';
import { outlooksOf, type WindowOutlook } from './planning/outlook.ts';
import { withoutAnswered } from './planning/plan.ts';
import { type Window, windowsOf } from './planning/windows.ts';

/** Lotus starts one epoch after the challenge, and must have noticed by then that the worker has left. */
const LEAD_EPOCHS = 2;

/** The deadline that a miner's software works on, or will start shortly. Lotus proves one deadline at a time. */
interface Current {
	readonly close: number;
	/** After this epoch, Lotus has probably sent its first requests. */
	readonly startEpoch: number;
	/** Since when the proofs would end only after the close. */
	readonly lateEpoch: number | undefined;
	readonly isLeftToSoftware: boolean;
}

export class ShortfallWatch {
	#current = new Map<ActorId, Current>();

	update(situation: Situation): ReadonlyMap<ActorId, Shortfall> {
		const forecast = new Forecast(situation, NO_ABSENCE, this.#unfinishedWindows(situation));
		const previous = this.#current;
		this.#current = new Map();
		const byClose = [...outlooksOf(forecast)].sort((a, b) => a.window.close - b.window.close);
		for (const outlook of byClose) {
			const { miner, close } = outlook.window;
			const fallback = callersFor(forecast.pathOf(miner), 'window').find(({ provesItself }) => provesItself)?.setup
				.window;
			if (fallback === undefined || this.#current.has(miner)) continue;
			const isKnown = fallback.hasBuiltin === true || fallback.otherWorkers > 0;
			const before = previous.get(miner);
			this.#current.set(miner, judge(situation, outlook, isKnown, before?.close === close ? before : undefined));
		}
		return new Map(
			situation.miners.map((miner) => {
				const isOverloaded = this.#current.get(miner)?.isLeftToSoftware ?? false;
				return [miner, { isOverloaded, broken: brokenKinds(forecast.pathOf(miner)) }];
			}),
		);
	}

	/** A window that is left to Lotus comes last, because it takes no slot, unless the mesh sends too. */
	#unfinishedWindows(situation: Situation): readonly Window[] {
		const { epoch } = situation;
		const isLeft = ({ miner, close }: Window): boolean => {
			const current = this.#current.get(miner);
			return current?.close === close && current.isLeftToSoftware && !isSubmitting(situation, miner);
		};
		return windowsOf(situation)
			.filter(({ challenge, partitions }) => epoch >= 0 && challenge - LEAD_EPOCHS <= epoch && partitions > 0)
			.filter(({ miner, close, summary }) => situation.requestsAnswered(miner, close) < summary.duePartitions)
			.map((window) => withoutAnswered(situation, window))
			.sort((a, b) => Number(isLeft(a)) - Number(isLeft(b)));
	}
}

/**
 * Until Lotus starts, it gets back a deadline that does not fit. Later, a hand-back discards the finished proofs. So
 * the mesh then keeps the deadline unless it would miss the close, and for longer than a prover takes to restart.
 *
 * If no member can read Lotus's config, its own prover may be off. The mesh then keeps whatever ends before the close.
 */
function judge(
	{ epoch, epochMs }: Situation,
	outlook: WindowOutlook,
	isFallbackKnown: boolean,
	before: Current | undefined,
): Current {
	const { window, problems, spareMs } = outlook;
	const missesClose = problems.includes('too-slow') && (spareMs ?? 0) < -limits.marginEpochs * epochMs;
	const isSlow = (isFallbackKnown ? problems.includes('too-slow') : missesClose) || problems.includes('slow-storage');
	const startEpoch = before?.startEpoch ?? Math.max(window.challenge, epoch);
	const lateEpoch = missesClose ? (before?.lateEpoch ?? epoch) : undefined;
	const isServed = epoch > startEpoch && !before?.isLeftToSoftware;
	const isLeftToSoftware = isServed ? epoch - (lateEpoch ?? epoch) >= RETRY_EPOCHS : isSlow;
	return { close: window.close, startEpoch, lateEpoch, isLeftToSoftware };
}

/** A prover needs its spool and its verifier for each proof, and this node verifies the proof again. */
function brokenKinds(path: MinerPath): Shortfall['broken'] {
	const self = path.situation.members.find((member) => member.self);
	if (self !== undefined && path.faults('verifier', self).length > 0) return ['window', 'winning'];
	const isBroken = (prover: Member): boolean =>
		path.faults('spool', prover).length > 0 || path.faults('verifier', prover).length > 0;
	const provers = path.members('prover').filter(({ state }) => state === 'up');
	const byKind = { window: provers, winning: provers.filter((one) => path.rehearsedSlots(one).includes(WINNING)) };
	return (['window', 'winning'] as const).filter((kind) => byKind[kind].length > 0 && byKind[kind].every(isBroken));
}
