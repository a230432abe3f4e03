/** Starts the storage role: the vanilla proof server, the prefetcher and the holdings scan. */
import { limits } from '../../../domain/limits.ts';
import type { Directory } from '../../../ports/directory.ts';
import type { VanillaSource } from '../../../ports/vanilla.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import type { ManifestStore } from '../chain/manifest-store.ts';
import { type HoldingsOptions, HoldingsWatch } from './holdings-watch.ts';
import type { LocalSource } from './local-source.ts';
import { followPaths } from './open-source.ts';
import { PrefetchLoader } from './prefetch-loader.ts';
import { VanillaServer } from './vanilla-server.ts';

export interface Storage {
	readonly source: VanillaSource;
	readonly vanilla: VanillaServer;
	readonly prefetcher: PrefetchLoader;
}

export function startStorage(
	node: Needs<'config' | 'clock' | 'log' | 'metrics' | 'core' | 'enqueue' | 'tasks' | 'stack'>,
	source: VanillaSource,
	manifestStore: ManifestStore,
): Storage {
	const { config, clock, log, metrics, core, enqueue, tasks, stack } = node;
	const vanilla = new VanillaServer(
		{ source, clock, log, metrics },
		{ cacheBytes: config.storage?.cacheBytes ?? 0, emit: enqueue },
	);
	stack.defer(() => vanilla.stop());
	const prefetcher = new PrefetchLoader({ manifestStore, log }, (works) => vanilla.prefetch(works));
	stack.defer(() => prefetcher.stop());
	let last: number | undefined;
	tasks.onChange('storage/retry', limits.tickMs, () => {
		// A mesh without a chain node knows no epoch, but must still retry failed sectors.
		const epoch = core.epoch() >= 0 ? core.epoch() : Math.floor(clock.now() / core.longEpochMs());
		if (epoch !== last) vanilla.epochPassed();
		last = epoch;
	});
	return { source, vanilla, prefetcher };
}

/** The caller starts the watch once the network runs. */
export function watchHoldings(
	node: Needs<'config' | 'settings' | 'clock' | 'log' | 'roster' | 'core' | 'enqueue' | 'alarms'> & {
		readonly workers: { readonly local?: LocalSource | undefined };
	},
	source: VanillaSource,
	directory: Directory,
	scanned: NonNullable<HoldingsOptions['scanned']>,
): HoldingsWatch {
	const { clock, log, roster, core, enqueue, alarms } = node;
	const miners = () => servedMinerIds(roster(), core.self);
	const blockMs = (): number => (node.config.winning === undefined ? Infinity : core.longEpochMs() / 2);
	const watch = new HoldingsWatch(
		{ source, directory, alarms, clock, log },
		{ miners, name: () => core.nameOf(core.self), enqueue, scanned, epochMs: () => core.shortEpochMs(), blockMs },
	);
	const { local } = node.workers;
	if (local !== undefined) followPaths(node.settings, local);
	local?.onSwitch(() => watch.rescan());
	return watch;
}
