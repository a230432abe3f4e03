/** Reads the config of a damocles-worker (damocles `damocles-worker/src/config.rs`, `sealing/config.rs`). */
import { dirname, resolve } from 'node:path';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { scanStores } from '../../../../compat/storage/store-paths.ts';
import { parseSectorSize } from '../../../../input/values.ts';
import { compact } from '../../../base/config/load/normalize.ts';
import { findGpus } from '../../../base/config/resolve/gpus.ts';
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
	const all = threads.length === 0 ? [sealing] : threads;
	const provers = threads.filter(({ plan }) => plan === 'wdpost');
	for (const { plan } of threads.filter((thread) => !PLANS.includes(thread.plan)))
		findings.notes.push(`${file} has the unknown plan "${plan}". Only threads with "wdpost" restrict the slots.`);
	const filter = compact({
		miners: allowedByAny(provers.map((thread) => thread.allowed_miners))?.map(minerAddress),
		proof_types: allowedByAny(provers.map((thread) => thread.allowed_sizes))?.map((size) => `window-${size}`),
	});
	// Without an entry, the worker proves in its own process.
	const entries = processors.window_post.length > 0 ? processors.window_post : [Processor.parse({})];
	const window = entries.map(({ stable_wait: readyTimeout, cgroup, ...entry }) => ({
		...entry,
		readyTimeout,
		weight: 1,
		options: compact({ cpus: cgroup?.cpuset || undefined, ...filter }),
	}));
	const keys = keysOf(table);
	const own = entries.some(({ bin }) => !bin) ? keys.filter((key) => key.startsWith('processors.window_post.')) : [];
	findings.notes.push(...notTaken(file, [...keys.filter((key) => NOT_TAKEN.test(key)), ...keysLostInSlot(own)]));
	const scanned = await scanStores([...worker.scan_persist_stores, ...worker.ScanPersistStores]);
	const paths = [...attached.map(({ location }) => resolve(folder, location)), ...scanned];
	return {
		origin: file,
		miners: [...new Set(all.flatMap((thread) => thread.allowed_miners ?? []))],
		sectorSizes: allowedByAny(all.map((thread) => thread.allowed_sizes)),
		storage: paths.length === 0 ? undefined : { section: { paths }, paths },
		prover: proverOf(window, folder, env, await findGpus(env)),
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
