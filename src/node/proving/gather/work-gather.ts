/**
 * Fetches one partition's vanilla proofs from several peers, checks them and writes them to a spool. Each peer's share
 * runs independently, so a failing peer affects only its own. The core decides whom to ask.
 *
 * The spool is the file from which a slot later proves. The check worker writes each valid proof into it, during a
 * session that all shares use. A share reports its sectors in `gathered` events, and finishes with `gather-ended`. If
 * the spool or the check worker fails, one `gather-lost` ends them all.
 */

import type { Manifest } from '../../../codec/mesh/manifest.ts';
import type { SectorChallenge, VanillaRequest } from '../../../codec/mesh/vanilla.ts';
import type { VanillaRecord } from '../../../codec/mesh/vanilla-wire.ts';
import type { EventOf, GatherShare } from '../../../core/api.ts';
import { isPosterError, PosterError } from '../../../domain/errors.ts';
import type { NodeId, SectorNumber } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { proofShape } from '../../../domain/proofs/proof.ts';
import type { WorkItem } from '../../../domain/work.ts';
import type { Log } from '../../../ports/log.ts';
import type { Semaphore } from '../../../ports/semaphore.ts';
import type { SpoolSession, VanillaChecker } from '../../../ports/vanilla.ts';
import type { Needs } from '../../base/node-base.ts';
import { SectorBatch } from './sector-batch.ts';
import type { SpoolFolder } from './spool-folder.ts';
import { pullVanilla } from './vanilla-stream.ts';

/** Pending checks per stream (0.8 MB) before reading pauses. */
export const GATHER_CHECKS = 32;
/** Invalid proofs per stream before the remaining sectors are requested elsewhere. A check costs 25 ms. */
export const GATHER_FORGED = 16;

/** The sectors that one peer is asked for. */
type Share = Pick<GatherShare, 'peer' | 'sectors'>;

export type GatherEvent = EventOf<'gathered' | 'gather-ended' | 'gather-lost'>;

/** This node's own storage, see VanillaServer. */
export interface LocalVanilla {
	generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<readonly VanillaRecord[]>;
}

export interface GatherPorts extends Needs<'streams' | 'clock' | 'log' | 'metrics'> {
	readonly checker: VanillaChecker;
	/** Undefined on a node without the storage role. */
	readonly local: LocalVanilla | undefined;
	readonly spools: SpoolFolder;
	/** Called for an unexpected error. */
	readonly fatal: (error: unknown) => void;
}

/** Stage durations for reports. The stages overlap, so each is measured between two events. */
export interface GatherTimes {
	/** From the first request to the first sector. */
	readonly openMs: number;
	/** From the first sector to the last. */
	readonly transferMs: number;
	/** From the last sector to the end of its check. */
	readonly checkMs: number;
}

export interface WorkGatherOptions {
	readonly work: Pick<WorkItem, 'id' | keyof SectorChallenge>;
	readonly manifest: Promise<Manifest>;
	/** Resolves when an earlier gather of this partition has closed the spool. */
	readonly before: Promise<void> | undefined;
	readonly self: NodeId;
	/** Limits concurrent streams across all gathers. */
	readonly streams: Semaphore;
	readonly emit: (event: GatherEvent) => void;
}

export class WorkGather {
	readonly #ports: GatherPorts;
	readonly #options: WorkGatherOptions;
	readonly #log: Log;
	readonly #stop = new AbortController();
	/** The sectors whose checked vanilla proof is in the spool. */
	readonly #spooled = new Set<SectorNumber>();
	readonly #shares = new Set<Promise<void>>();
	#session: Promise<SpoolSession> | undefined;
	#stopped: Promise<void> | undefined;
	/** The error behind `gather-lost`. */
	lost: PosterError | undefined;
	readonly #startedAtMs: number;
	#firstSectorAtMs = 0;
	#lastSectorAtMs = 0;
	#lastCheckAtMs = 0;

	constructor(ports: GatherPorts, options: WorkGatherOptions) {
		this.#ports = ports;
		this.#options = options;
		this.#log = ports.log.child({ work: options.work.id });
		this.#startedAtMs = ports.clock.now();
		// `#openSession` reports the rejection.
		options.manifest.catch(() => undefined);
	}

	get times(): GatherTimes {
		const ms = (from: number, to: number): number => Math.max(0, to - from);
		return {
			openMs: ms(this.#startedAtMs, this.#firstSectorAtMs),
			transferMs: ms(this.#firstSectorAtMs, this.#lastSectorAtMs),
			checkMs: ms(this.#lastSectorAtMs, this.#lastCheckAtMs),
		};
	}

	get isFetching(): boolean {
		return this.#shares.size > 0;
	}

	/** Starts more shares. Each ends with `gather-ended`, unless `gather-lost` ends them all. */
	add(shares: readonly Share[]): void {
		for (const share of shares) {
			const run = this.#fetchShare(share)
				.catch(this.#ports.fatal)
				.finally(() => this.#shares.delete(run));
			this.#shares.add(run);
		}
	}

	/** Closes the spool so that the prover can read it. A later share reopens it. */
	async finish(): Promise<void> {
		const session = await this.#sharedSession();
		await session.finish();
		this.#session = undefined;
	}

	/**
	 * Stops all shares and emits no further events. Only the first call's arguments apply. Both concern the spool.
	 */
	stop(keepsFile: boolean, staysReserved = false): Promise<void> {
		this.#stop.abort(new PosterError('gather-stopped', 'gathering was stopped'));
		this.#stopped ??= this.#close(keepsFile, staysReserved);
		return this.#stopped;
	}

	async #close(keepsFile: boolean, staysReserved: boolean): Promise<void> {
		await Promise.all(this.#shares);
		const { spools } = this.#ports;
		try {
			const session = await this.#session;
			if (keepsFile) await session?.finish();
			else await session?.drop();
		} catch (cause) {
			// The checker exited or the spool was never created. A resumed spool is checked again, so this is safe.
			this.#log.debug({ error: cause }, 'cannot close the spool session');
		}
		if (staysReserved) return;
		await spools.release(this.#options.work.id, keepsFile).catch((cause: unknown) => {
			this.#log.error({ error: cause }, 'cannot delete a spool file');
		});
	}

	async #fetchShare({ peer, sectors }: Share): Promise<void> {
		const batch = new SectorBatch(this.#ports.clock, (outcomes) => {
			this.#emit({ type: 'gathered', work: this.#options.work.id, peer, ...outcomes });
		});
		let code: string | null = null;
		try {
			const session = await this.#sharedSession();
			const manifest = await this.#options.manifest;
			const wanted = manifest.filter(({ number }) => sectors.has(number) && !this.#spooled.has(number));
			if (wanted.length > 0) await this.#stream(session, peer, wanted, batch);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			// These failures are this node's own, so asking another peer would not help.
			if (/^(spool|check|manifest)-/.test(error.code)) {
				this.#failLocally(error);
				return;
			}
			code = error.code;
			if (!this.#stop.signal.aborted) this.#log.info({ peer, error }, 'vanilla proof stream failed');
		}
		batch.flush();
		this.#emit({ type: 'gather-ended', work: this.#options.work.id, peer, code });
	}

	#emit(event: GatherEvent): void {
		if (!this.#stop.signal.aborted) this.#options.emit(event);
	}

	#sharedSession(): Promise<SpoolSession> {
		this.#session ??= this.#openSession();
		return this.#session;
	}

	async #openSession(): Promise<SpoolSession> {
		const { checker, spools, clock } = this.#ports;
		const { work, before, self } = this.#options;
		const { id, proofType, miner, randomness } = work;
		const sectors = await this.#options.manifest;
		await before;
		await spools.reserve(id, sectors.length * proofShape(proofType).vanillaBytes);
		const session = await checker.begin({ proofType, miner, randomness, sectors }, spools.path(id));
		// An earlier gather may have left valid proofs in the spool. Report them as if this node had delivered them.
		const kept = new SectorBatch(clock, (outcomes) => {
			this.#emit({ type: 'gathered', work: id, peer: self, ...outcomes });
		});
		for (const sector of session.resumed) {
			if (this.#spooled.has(sector)) continue;
			this.#spooled.add(sector);
			kept.add(sector);
		}
		kept.flush();
		return session;
	}

	async #stream(session: SpoolSession, peer: NodeId, sectors: Manifest, batch: SectorBatch): Promise<void> {
		const { proofType, miner, randomness } = this.#options.work;
		const request = { proofType, miner, randomness, sectors };
		const awaited = new Set(sectors.map(({ number }) => number));
		const checks = new ShareChecks(session, (sector, code) => this.#onChecked(peer, sector, code, batch));
		const { self, streams } = this.#options;
		const releasePermit = peer === self ? undefined : await this.#acquirePermit(streams);
		try {
			for await (const records of this.#records(peer, request)) {
				this.#lastSectorAtMs = this.#ports.clock.now();
				this.#firstSectorAtMs ||= this.#lastSectorAtMs;
				for (const record of records) {
					if (!awaited.delete(record.sector)) {
						throw new PosterError('bad-vanilla-stream', `sector ${record.sector} was not requested or was sent twice`);
					}
					if ('proof' in record) await checks.add(record.sector, record.proof);
					else batch.add(record.sector, record.failure);
				}
			}
		} finally {
			releasePermit?.();
			await checks.settled();
		}
		checks.throwIfFailed();
	}

	/**
	 * A slow stream releases its permit after `gatherPermitMs` and keeps running, so that a stalled or busy holder does
	 * not block requests to others.
	 */
	async #acquirePermit(streams: Semaphore): Promise<() => void> {
		const release = await streams.acquire(this.#stop.signal);
		let isHeld = true;
		const releasePermit = (): void => {
			if (isHeld) release();
			isHeld = false;
		};
		const stopWaiting = this.#ports.clock.after(limits.gatherPermitMs, releasePermit);
		return () => {
			stopWaiting();
			releasePermit();
		};
	}

	#records(peer: NodeId, request: VanillaRequest): AsyncIterable<readonly VanillaRecord[]> {
		const { streams, local } = this.#ports;
		if (peer !== this.#options.self) return pullVanilla(streams, peer, request, this.#stop.signal);
		if (local === undefined) throw new PosterError('no-storage', 'this node has no storage role');
		return local.generate(request, this.#stop.signal);
	}

	#onChecked(peer: NodeId, sector: SectorNumber, code: string | undefined, batch: SectorBatch): void {
		const { metrics, clock } = this.#ports;
		this.#lastCheckAtMs = clock.now();
		metrics.count('poster_gather_sectors_total', { outcome: code ?? 'ok' });
		const isValid = code === undefined;
		if (isValid) this.#spooled.add(sector);
		else this.#log.warn({ peer, sector, code }, 'peer sent an invalid vanilla proof');
		batch.add(sector, code);
	}

	/** Reports a local failure that affects every share. The listener stops the gather. */
	#failLocally(error: PosterError): void {
		if (this.#stop.signal.aborted) return;
		this.lost = error;
		this.#log.error({ error }, 'cannot check or spool vanilla proofs');
		this.#emit({ type: 'gather-lost', work: this.#options.work.id, code: error.code });
	}
}

/** Runs a bounded number of checks for one share and keeps the first error. */
export class ShareChecks {
	readonly #session: Pick<SpoolSession, 'check'>;
	readonly #report: (sector: SectorNumber, code: string | undefined) => void;
	readonly #running = new Set<Promise<void>>();
	#failure: unknown;
	#invalidCount = 0;
	#onFinished = (): void => undefined;

	constructor(session: Pick<SpoolSession, 'check'>, report: (sector: SectorNumber, code: string | undefined) => void) {
		this.#session = session;
		this.#report = report;
	}

	/** Resolves when another check may start. */
	async add(sector: SectorNumber, proof: Uint8Array): Promise<void> {
		const check = this.#check(sector, proof).then(() => {
			this.#running.delete(check);
			this.#onFinished();
		});
		this.#running.add(check);
		if (this.#running.size >= GATHER_CHECKS) {
			// `Promise.race` would attach a handler to every running check, for every proof.
			await new Promise<void>((resolve) => {
				this.#onFinished = resolve;
			});
		}
		this.throwIfFailed();
	}

	async settled(): Promise<void> {
		await Promise.all(this.#running);
	}

	throwIfFailed(): void {
		if (this.#failure !== undefined) throw this.#failure;
	}

	async #check(sector: SectorNumber, proof: Uint8Array): Promise<void> {
		try {
			const verdict = await this.#session.check(sector, proof);
			// `duplicate` means that another stream delivered the sector first.
			if (verdict.ok || verdict.code === 'duplicate') this.#report(sector, undefined);
			else this.#onInvalid(sector, verdict.code);
		} catch (cause) {
			this.#failure ??= cause;
		}
	}

	#onInvalid(sector: SectorNumber, code: string): void {
		this.#report(sector, code);
		this.#invalidCount++;
		if (this.#invalidCount < GATHER_FORGED) return;
		this.#failure ??= new PosterError('vanilla-forged', `the peer sent ${this.#invalidCount} invalid vanilla proofs`);
	}
}
