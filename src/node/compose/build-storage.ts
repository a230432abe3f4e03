/** Builds the storage role: the vanilla proof server, the prefetcher and the holdings scan. */

import { currentEpoch, longEpochMs, shortEpochMs } from '../../core/runtime/index.ts';
import { limits } from '../../domain/limits.ts';
import type { Clock } from '../../ports/clock.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import { LocalSectors } from '../monitoring/health/local-sectors.ts';
import { HoldingsWatch } from '../proving/storage/holdings-watch.ts';
import { PrefetchLoader } from '../proving/storage/prefetch-loader.ts';
import { VanillaServer } from '../proving/storage/vanilla-server.ts';
import type { Context } from './context.ts';

export interface Storage {
	readonly vanilla: VanillaServer;
	readonly prefetcher: PrefetchLoader;
}

/** Undefined without the storage role. */
export function buildStorage({
	options,
	services,
	stack,
	state,
	queries,
	health,
	enqueue,
}: Context): Storage | undefined {
	const { workers, clock, log, metrics, book } = services;
	const { storage } = options.config;
	if (workers.source === undefined) return undefined;
	const vanilla = new VanillaServer(
		{ source: workers.source, clock, log, metrics },
		{ cacheBytes: storage?.cacheBytes ?? 0, threads: storage?.threads, emit: enqueue },
	);
	stack.defer(() => vanilla.stop());
	const prefetcher = new PrefetchLoader({ book, log }, (works) => vanilla.prefetch(works));
	stack.defer(() => prefetcher.stop());
	const epoch = (): number => {
		const known = currentEpoch(state.clock, clock.now());
		// A mesh without a chain node knows no epoch, but must still retry failed sectors.
		return known >= 0 ? known : Math.floor(clock.now() / longEpochMs(state.clock));
	};
	stack.defer(onEachEpoch(clock, epoch, () => vanilla.epochPassed()));
	health.storage = new LocalSectors({ reader: vanilla, source: workers.source, clock }, queries);
	return { vanilla, prefetcher };
}

export function startHoldings({
	options,
	services,
	stack,
	keeper,
	rosterListeners,
	alarms,
	enqueue,
	state,
	health,
	fatal,
}: Context): void {
	const { workers, clock, log, net } = services;
	if (workers.source === undefined) return;
	const miners = () => servedMiners(keeper.current.roster, options.home.identity.id).map(({ miner }) => miner);
	const watch = new HoldingsWatch(
		{ source: workers.source, directory: net.directory, alarms, clock, log },
		{
			miners,
			enqueue,
			scanned: (miner, holdings) => health.storage?.scanned(miner, holdings),
			epochMs: () => shortEpochMs(state.clock),
		},
	);
	watch.start(fatal);
	rosterListeners.add(() => watch.rescan());
	stack.defer(() => watch.stop());
}

/** Calls `passed` after each epoch change. Returns a cancel function. */
function onEachEpoch(clock: Clock, current: () => number, passed: () => void): () => void {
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
