/** Builds the prover role: slots, their benchmarks, and the pause for WinningPoSt. */
import { ownEstimates } from '../../core/slots/index.ts';
import { PosterError } from '../../domain/errors.ts';
import type { WorkItem } from '../../domain/work.ts';
import type { Spool } from '../../ports/vanilla.ts';
import type { Gatherer } from '../proving/gather/gatherer.ts';
import { SlotBenchmark } from '../proving/prover/measure.ts';
import type { PausedMs } from '../proving/prover/proof-stopwatch.ts';
import { Proving } from '../proving/prover/proving.ts';
import { takesSamples } from '../proving/prover/slot-filters.ts';
import { WindowPause } from '../proving/winning/window-pause.ts';
import type { Context } from './context.ts';

export interface BuiltProving {
	readonly proving: Proving;
	readonly pause: WindowPause;
	/** Watches the slots and measures them. */
	readonly start: () => void;
}

/** `gatherer`: undefined without the prover role. */
export function buildProving(
	{ services, stack, state, hub, times, enqueue, fatal }: Context,
	gatherer: Gatherer | undefined,
): BuiltProving {
	const { clock, log, metrics, book, workers, proofTimes, proofTypes, slotFilters } = services;
	const pause: WindowPause = new WindowPause(clock, workers.slots, (slots) => proving.onPaused(slots));
	const pausedMs: PausedMs = (slot) => pause.pausedMs(slot);
	const measuring = new SlotBenchmark(
		{ ...workers, clock, log, metrics },
		{
			proofTypes,
			known: ownEstimates(state).map(({ proofType }) => proofType),
			takes: (slot, proofType) => takesSamples(slotFilters, slot, proofType),
			learn: (slot, proofType, done) => proofTimes.learn(slot, proofType, done),
			pausedMs,
			enqueue,
		},
	);
	stack.defer(() => measuring.stop());
	const spool = async (work: WorkItem, signal: AbortSignal): Promise<Spool> => {
		if (gatherer === undefined) throw new PosterError('spool-missing', 'this node has no prover role');
		return gatherer.spool(work, signal);
	};
	const proving = new Proving(
		{ slots: measuring.slots, verifier: workers.verifier, book, clock, log },
		{ spool, times, proofTimes, enqueue, pausedMs, progressed: hub },
	);
	const start = (): void => {
		proving.watchSlots();
		proofTimes.watch((slot, estimate) => enqueue({ type: 'slot-time', slot, estimate }));
		measuring.start(fatal);
	};
	return { proving, pause, start };
}
