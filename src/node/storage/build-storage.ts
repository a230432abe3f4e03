/** Puts the storage role of a node together: what serves vanilla proofs, and what has them opened ahead. */
import { currentEpoch } from '../../core/runtime/index.ts';
import type { Epoch } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Context } from '../runtime/context.ts';
import { PrefetchLoader } from './prefetch-loader.ts';
import { VanillaServer } from './vanilla-server.ts';

export interface Storage {
	readonly vanilla: VanillaServer;
	readonly ahead: PrefetchLoader;
}

/** Undefined without the storage role. */
export function buildStorage({ options, outside, stack, state, enqueue }: Context): Storage | undefined {
	const { workers, clock, log, metrics, book } = outside;
	const { storage } = options.config;
	if (workers.source === undefined) return undefined;
	const vanilla = new VanillaServer(
		{ source: workers.source, clock, log, metrics },
		{ cacheBytes: storage?.cacheBytes ?? 0, threads: storage?.threads, emit: enqueue },
	);
	stack.defer(() => vanilla.stop());
	const ahead = new PrefetchLoader({ book, log }, (works) => vanilla.prefetch(works));
	stack.defer(() => ahead.stop());
	const epoch = (): Epoch => currentEpoch(state.clock, clock.now());
	stack.defer(onEachEpoch(clock, epoch, () => vanilla.epochPassed()));
	return { vanilla, ahead };
}

/** Calls `passed` once after each change of the epoch; the returned function ends it. */
function onEachEpoch(clock: Clock, current: () => Epoch, passed: () => void): () => void {
	let last = current();
	let cancel = (): void => undefined;
	const look = (): void => {
		const now = current();
		if (now !== last) passed();
		last = now;
		cancel = clock.after(limits.tickMs, look);
	};
	look();
	return () => cancel();
}
