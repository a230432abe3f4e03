/** Reads the config of a damocles-worker (damocles `damocles-worker/src/config.rs`, `sealing/config.rs`). */
import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { parseSectorSize } from '../../../../input/values.ts';
import { scanStores } from '../../../../miner-protocols/storage/store-paths.ts';
import { compact } from '../../../base/config/load/normalize.ts';
import { readCards } from '../../../base/config/resolve/gpus.ts';
import { miner, parsed } from '../../../base/config/schema/fields.ts';
import type { Findings, Source } from '../../common/findings.ts';
import { decodeAsRust, type ForeignFile, keysOf, notTaken, readForeignToml } from '../../common/foreign-file.ts';
import { keysLostInSlot, paramsOf, proverOf } from './processors.ts';

const Sealing = z.object({ allowed_miners: z.array(miner), allowed_sizes: z.array(parsed(parseSectorSize)) }).partial();
type Sealing = z.infer<typeof Sealing>;
const Thread = z.object({ location: z.string(), plan: z.string(), sealing: Sealing }).partial();
type Thread = z.infer<typeof Thread>;

const Processor = z.object({
	bin: z.string().optional(),
	args: z.array(z.string()).default(['processor', 'window_post']),
	envs: z.record(z.string(), z.string()).default({}),
	concurrent: z.int().default(1),
	stable_wait: z.string().default('5s'),
	cgroup: z.object({ cpuset: z.string().optional() }).optional(),
});

const patterns = z.array(z.string()).default([]);
const WorkerConfig = z.object({
	worker: z.object({ scan_persist_stores: patterns, ScanPersistStores: patterns }).prefault({}),
	attached: z.array(z.object({ location: z.string() })).default([]),
	processors: z.object({ window_post: z.array(Processor).default([]) }).prefault({}),
	sealing: Sealing.default({}),
	sealing_thread: z.array(Thread).default([]),
});

const PLANS = [undefined, 'sealer', 'snapup', 'rebuild', 'unseal', 'wdpost', 'niporep'];
/** The proving settings that `init` does not copy. It lists them in a note. */
const NOT_TAKEN =
	/^processors\.(limit.*\.window_post$|window_post\.(numa_preferred|locks|auto_restart|inherit_envs|cgroup\.group_name))/;

/** lotus-miner has [Sealing], with a capital letter. */
export function isWorkerConfig({ table }: ForeignFile): boolean {
	const hasSection = ['sector_manager', 'sealing_thread', 'worker', 'attached', 'processors'].some((k) => k in table);
	return hasSection || keysOf(table).some((key) => key.startsWith('sealing.allowed_'));
}

/**
 * Each [[sealing_thread]] of a worker has a "plan", its kind of work, and can be limited to some miners and sector
 * sizes. We learn the operator's miners from all threads. But only those with the plan `wdpost` prove, so only their
 * limits are copied to our slots.
 */
export async function readDamoclesWorker(
	foreign: ForeignFile,
	findings: Findings,
	env: NodeJS.ProcessEnv,
): Promise<Source> {
	const { file, table } = foreign;
	const folder = dirname(file);
	const { worker, attached, processors, sealing, sealing_thread } = decodeAsRust(foreign, WorkerConfig);
	const threads = await Promise.all(sealing_thread.map((thread) => effectiveThread(thread, sealing, folder)));
	const allowLists = threads.length === 0 ? [sealing] : threads;
	const provingThreads = threads.filter(({ plan }) => plan === 'wdpost');
	for (const { plan } of threads.filter((thread) => !PLANS.includes(thread.plan)))
		findings.notes.push(`${file} has the unknown plan "${plan}". Only threads with "wdpost" restrict the slots.`);
	const slotFilter = compact({
		miners: allowedByAny(provingThreads.map((thread) => thread.allowed_miners))?.map(minerAddress),
		proof_types: allowedByAny(provingThreads.map((thread) => thread.allowed_sizes))?.map((size) => `window-${size}`),
	});

	// Without an entry, the worker proves in its own process.
	const entries = processors.window_post.length > 0 ? processors.window_post : [Processor.parse({})];
	const windowProcessors = entries.map(({ stable_wait: readyTimeout, cgroup, ...entry }) => ({
		...entry,
		readyTimeout,
		weight: 1,
		options: compact({ cpus: cgroup?.cpuset || undefined, ...slotFilter }),
	}));
	const keys = keysOf(table);
	// An entry without `bin` becomes a built-in slot, which has no use for some of its settings.
	const hasStockProver = entries.some(({ bin }) => !bin);
	const lost = hasStockProver ? keysLostInSlot(keys.filter((key) => key.startsWith('processors.window_post.'))) : [];
	findings.notes.push(...notTaken(file, [...keys.filter((key) => NOT_TAKEN.test(key)), ...lost]));

	const scanned = await scanStores([...worker.scan_persist_stores, ...worker.ScanPersistStores]);
	const paths = [...attached.map(({ location }) => resolve(folder, location)), ...scanned];
	return {
		origin: file,
		miners: [...new Set(allowLists.flatMap((thread) => thread.allowed_miners ?? []))],
		sectorSizes: allowedByAny(allowLists.map((thread) => thread.allowed_sizes)),
		storage: paths.length === 0 ? undefined : { section: { paths }, paths },
		prover: proverOf(windowProcessors, folder, env, (await readCards(env)).cards),
		params: paramsOf(entries),
	};
}

/** A thread's keys replace those of [sealing]. The config.toml in its `location`, its "hot config", replaces both. */
async function effectiveThread(
	{ location, plan, sealing }: Thread,
	common: Sealing,
	folder: string,
): Promise<Sealing & Pick<Thread, 'plan'>> {
	const hot =
		location === undefined ? {} : decodeAsRust(await readForeignToml(resolve(folder, location, 'config.toml')), Thread);
	return { ...common, ...sealing, ...hot.sealing, plan: hot.plan ?? plan };
}

/** The union of the threads' lists. A missing or empty list allows everything, and the result is then undefined. */
function allowedByAny<T>(lists: readonly (readonly T[] | undefined)[]): T[] | undefined {
	if (lists.length === 0 || lists.some((list) => !list?.length)) return undefined;
	return [...new Set(lists.flatMap((list) => list ?? []))];
}
