/**
 * Estimates when the storage nodes have read each deadline's sectors, from the measured speed of their paths. A
 * deadline is assumed to use a node's paths in proportion to their sectors.
 *
 * Invariant: paths work in parallel, so a node takes as long as its slowest path. Deadlines that share that path wait
 * for each other, even if they belong to different miners.
 *
 * Example: store-1 has half of its sectors on /a, which reads 10 per second, and half on /b, which reads 2. For a
 * deadline with 1,200 sectors, /b needs 300 s for its 600. The reading ends then, and names /b.
 */
import type { DeadlineSummary, MinerSummary } from '../../observations/sectors/api.ts';
import { sharedSectors, soleSectors } from '../../observations/sectors/reports/holders.ts';
import { memoize } from '../path/memoize.ts';

export interface Reading {
	/** The path that finishes last. */
	readonly node: string;
	readonly path: string;
	readonly sectorsPerSecond: number;
	/** From now. */
	readonly endMs: number;
}

/** A storage node, represented by the path that takes longest. */
interface Reader extends Omit<Reading, 'endMs'> {
	/** When the path has read the deadlines placed so far. All its miners share this object. */
	readonly queue: { freeAtMs: number };
	/** The time that this path adds for each sector that the node reads from any path. 0 if it is not measured. */
	readonly msPerSector: number;
	/** Of the miner's sectors that have copies on several nodes, the fraction that this node has. */
	readonly sharedFraction: number;
}

/** The running storage nodes that have sectors of a miner. */
interface Readers {
	readonly present: readonly Reader[];
	/** Those of them that have sectors which another node has too. */
	readonly sharers: readonly Reader[];
	/** While all storage nodes are up, the shared sectors of the slowest one can be read elsewhere. */
	readonly isRedundant: boolean;
}

interface Finished {
	readonly reader: Reader;
	readonly endMs: number;
}

export interface ReadDemand {
	readonly summary: DeadlineSummary;
	/** The sectors to read, as a multiple of those that the deadline has. */
	readonly scale: number;
	readonly startMs: number;
	readonly closeMs: number;
}

export class ReadSchedule {
	/** The names of the members that are up. */
	readonly #present: ReadonlySet<string>;
	/** A cache that is filled at each miner's first deadline. */
	readonly #readers = memoize((miner: MinerSummary) => this.#findReaders(miner));
	/** By node and path. */
	readonly #queueOf = memoize((_key: string): Reader['queue'] => ({ freeAtMs: 0 }));

	constructor(present: readonly string[]) {
		this.#present = new Set(present);
	}

	/**
	 * Queues a deadline's reads behind those placed before, and returns the path that finishes last. Call it in order of
	 * the close. Undefined if nothing is read from a measured path.
	 */
	place(miner: MinerSummary, { summary, scale, startMs, closeMs }: ReadDemand): Reading | undefined {
		const { present, sharers, isRedundant } = this.#readers(miner);
		const shared = sharers.length === 0 ? 0 : sharedSectors(summary);
		const estimateEnd = (reader: Reader, sharedCount: number): Finished => {
			const sectors = (soleSectors(summary, reader.node) + sharedCount * reader.sharedFraction) * scale;
			const readMs = sectors * reader.msPerSector;
			return { reader, endMs: readMs === 0 ? 0 : Math.max(startMs, reader.queue.freeAtMs) + readMs };
		};
		// If a fast and a slow node have the same sectors, the fast one can serve them. So the slowest of the nodes that
		// share sectors reads only those that it alone has.
		const replaceable = isRedundant ? sharers.map((reader) => estimateEnd(reader, shared)) : [];
		const slowestSharer = replaceable.sort((a, b) => b.endMs - a.endMs)[0]?.reader;
		let last: Finished | undefined;
		for (const reader of present) {
			const reading = estimateEnd(reader, reader === slowestSharer ? 0 : shared);
			// Reads stop at the close, so a deadline that does not fit delays the next one only until then.
			if (reading.endMs > 0) reader.queue.freeAtMs = Math.min(reading.endMs, closeMs);
			if (reading.endMs > (last?.endMs ?? 0)) last = reading;
		}
		if (last === undefined) return undefined;
		const { node, path, sectorsPerSecond } = last.reader;
		return { node, path, sectorsPerSecond, endMs: last.endMs };
	}

	/** How long the deadline's sectors take on idle paths. Use it only on a schedule in which nothing is placed. */
	aloneMs(miner: MinerSummary, summary: DeadlineSummary, scale: number): number {
		return this.place(miner, { summary, scale, startMs: 0, closeMs: 0 })?.endMs ?? 0;
	}

	#findReaders(miner: MinerSummary): Readers {
		const all = readersOf(miner, this.#queueOf);
		const present = all.filter(({ node }) => this.#present.has(node));
		const sharers = present.filter(({ sharedFraction }) => sharedFraction > 0);
		return { present, sharers, isRedundant: present.length === all.length && sharers.length > 1 };
	}
}

function readersOf(miner: MinerSummary, queueOf: (key: string) => Reader['queue']): readonly Reader[] {
	const serving = miner.paths.filter(({ sectors, problem }) => sectors > 0 && problem === null);
	const shared = sharedSectors(miner);
	return [...Map.groupBy(serving, ({ node }) => node)].map(([node, paths]) => {
		const nodeSectors = paths.reduce((sum, { sectors }) => sum + sectors, 0);
		const timed = paths.map(({ path, sectors, speed }) => {
			const sectorsPerSecond = speed?.sectorsPerSecond ?? 0;
			const msPerSector = sectorsPerSecond > 0 ? (1000 * sectors) / nodeSectors / sectorsPerSecond : 0;
			return { path: path ?? '', sectorsPerSecond, msPerSector };
		});
		const slowest = timed.reduce((a, b) => (b.msPerSector > a.msPerSector ? b : a));
		const sharedFraction = shared > 0 ? Math.min(1, Math.max(0, nodeSectors - soleSectors(miner, node)) / shared) : 0;
		return { queue: queueOf(`${node}/${slowest.path}`), node, ...slowest, sharedFraction };
	});
}
