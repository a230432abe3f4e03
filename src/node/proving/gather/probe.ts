/**
 * The rehearsal's test of gathering. It fetches a few sectors from one storage node, through the same streams, check
 * worker and spool folder as a partition, and discards them.
 */
import { raceSignal } from 'race-signal';
import type { VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { SectorFault } from '../../../core/api.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import { expected, type PosterError } from '../../../domain/errors.ts';
import { type NodeId, workIdOf } from '../../../domain/ids.ts';
import type { Log } from '../../../ports/log.ts';
import type { Random } from '../../../ports/random.ts';
import { Semaphore } from '../../../ports/semaphore.ts';
import type { VanillaChecker } from '../../../ports/vanilla.ts';
import { type GatherPorts, type LocalVanilla, WorkGather } from './work-gather.ts';

export interface Probe {
	readonly peer: NodeId;
	readonly request: VanillaRequest;
	/** Takes the place of this node's storage. */
	readonly local?: LocalVanilla;
	readonly signal: AbortSignal;
}

export interface ProbeResult {
	readonly ok: Bitfield;
	readonly failed: readonly SectorFault[];
	/** The code with which the stream failed. */
	readonly streamError: string | null;
	/** A failure of the spool or the check worker. */
	readonly localError: PosterError | undefined;
	/** What the probe was waiting for when its signal aborted. */
	readonly waitedFor: 'checker' | 'holder' | null;
}

export async function runProbe(
	ports: GatherPorts & { readonly random: Random },
	self: NodeId,
	probe: Probe,
): Promise<ProbeResult> {
	const { peer, request, local = ports.local, signal } = probe;
	const ended = Promise.withResolvers<void>();
	const checker = new WatchedChecker(ports.checker);
	const found = { ok: Bitfield.empty, failed: [] as SectorFault[], streamError: null as string | null };
	// The gather metrics describe partitions only.
	const metrics = { ...ports.metrics, count: () => undefined };
	const spools = ports.spools.unaccounted();
	const probePorts = { ...ports, log: quiet(ports.log), checker, local, metrics, spools, fatal: ended.reject };
	const gather = new WorkGather(probePorts, {
		work: { ...request, id: workIdOf(ports.random.bytes(32).toString('hex')) },
		manifest: Promise.resolve(request.sectors.map((sector) => ({ updated: false, ...sector }))),
		before: undefined,
		self,
		streams: new Semaphore(1),
		emit: (event) => {
			if (event.type === 'gather-ended') found.streamError = event.code;
			if (event.type !== 'gathered') return ended.resolve();
			found.ok = found.ok.union(event.ok);
			found.failed.push(...event.failed);
		},
	});
	gather.add([{ peer, sectors: Bitfield.of(request.sectors.map(({ number }) => number)) }]);
	// Resolves to the error of the spool or the check worker, if there is one.
	const finished = ended.promise.then(async () => gather.lost ?? (await gather.finish().catch(expected)) ?? undefined);
	// After an abort nobody awaits it, and its rejection must not count as unhandled.
	finished.catch(() => undefined);
	try {
		const localError = await raceSignal(finished, signal);
		await raceSignal(gather.stop(false), signal);
		return { ...found, localError, waitedFor: null };
	} catch (error) {
		if (!signal.aborted) throw error;
		return { ...found, localError: undefined, waitedFor: checker.pending > 0 ? 'checker' : 'holder' };
	} finally {
		// A hung check worker delays this until the worker is killed.
		void gather.stop(false);
	}
}

/** A probe repeats every epoch while it fails, and its caller reports the failure once. */
function quiet(log: Log): Log {
	const debug: Log['debug'] = (fields, message) => log.debug(fields, message);
	return { debug, info: debug, warn: debug, error: debug, child: (fields) => quiet(log.child(fields)) };
}

/** Counts the calls that the check worker has not answered. */
class WatchedChecker implements VanillaChecker {
	pending = 0;
	readonly #checker: VanillaChecker;

	constructor(checker: VanillaChecker) {
		this.#checker = checker;
	}

	async begin(request: VanillaRequest, path: string): ReturnType<VanillaChecker['begin']> {
		// A missing folder may be an unmounted disk, which the probe must not hide.
		const session = await this.#watch(this.#checker.begin(request, path, false));
		return {
			spool: session.spool,
			resumed: session.resumed,
			check: (sector, proof) => this.#watch(session.check(sector, proof)),
			finish: () => this.#watch(session.finish()),
			drop: () => this.#watch(session.drop()),
		};
	}

	close(): Promise<void> {
		return this.#checker.close();
	}

	#watch<T>(call: Promise<T>): Promise<T> {
		this.pending++;
		return call.finally(() => this.pending--);
	}
}
