/** Fake vanilla ports. A test can make any sector fail, hang or crash the worker. */
import { closeSync, ftruncateSync, openSync, readSync, rmSync, statSync, writeSync } from 'node:fs';
import { raceSignal } from 'race-signal';
import type { CommittedSector } from '../../../src/codec/mesh/manifest.ts';
import type { SectorFailure, VanillaRequest } from '../../../src/codec/mesh/vanilla.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { PosterError } from '../../../src/domain/errors.ts';
import type { ActorId, SectorNumber } from '../../../src/domain/ids.ts';
import { proofShape } from '../../../src/domain/proofs/proof.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type {
	CheckVerdict,
	Holdings,
	Spool,
	SpoolSession,
	VanillaChecker,
	VanillaResult,
	VanillaSource,
} from '../../../src/ports/vanilla.ts';
import { systemClock } from '../system-clock.ts';
import { fakeVanilla, wrongStatement } from './fake-proofs.ts';

export class FakeVanillaSource implements VanillaSource {
	readonly #miner: ActorId;
	readonly #sectors: ReadonlyMap<SectorNumber, CommittedSector>;
	/** Unreadable sectors, with the failure to report. */
	readonly failures = new Map<SectorNumber, SectorFailure>();
	/** Sectors that crash the worker. */
	readonly fatal = new Set<SectorNumber>();
	/** Sectors whose reads hang. The rest of their job completes. */
	readonly hung = new Set<SectorNumber>();
	readonly #death = Promise.withResolvers<never>();
	/** Storage path indexes by sector. The default is the first path. */
	readonly folders = new Map<SectorNumber, number>();
	/** Every sector read, in order. */
	readonly attempts: SectorNumber[] = [];
	#gate: PromiseWithResolvers<void> | undefined;
	#closed = false;

	constructor(miner: ActorId, sectors: readonly CommittedSector[]) {
		this.#miner = miner;
		this.#sectors = new Map(sectors.map((sector) => [sector.number, sector]));
	}

	/** Blocks all reads until `release`. */
	hold(): void {
		this.#gate ??= Promise.withResolvers<void>();
	}

	release(): void {
		this.#gate?.resolve();
		this.#gate = undefined;
	}

	/** Simulates a worker crash during hung reads. Its replacement can read those sectors. */
	die(): void {
		this.hung.clear();
		this.#death.reject(new PosterError('vanilla-unavailable', 'the worker died'));
	}

	async *generate(request: VanillaRequest, signal: AbortSignal): AsyncIterable<VanillaResult> {
		for (const sector of request.sectors) {
			await this.#gate?.promise;
			signal.throwIfAborted();
			if (this.#closed) throw new PosterError('vanilla-unavailable', 'closed');
			this.attempts.push(sector.number);
			if (this.hung.has(sector.number)) continue;
			if (this.fatal.has(sector.number)) throw new PosterError('vanilla-unavailable', 'the worker died');
			yield this.#opened(request, sector);
		}
		if (request.sectors.some(({ number }) => this.hung.has(number))) await raceSignal(this.#death.promise, signal);
	}

	#opened(request: VanillaRequest, { number, commR }: CommittedSector): VanillaResult {
		const held = request.miner === this.#miner ? this.#sectors.get(number) : undefined;
		const failure = this.failures.get(number) ?? (held === undefined ? 'missing' : undefined);
		if (failure !== undefined) return { sector: number, failure, detail: 'as the test asked' };
		if (held?.commR !== commR) return { sector: number, failure: 'mismatch', detail: 'another commitment' };
		return { sector: number, proof: fakeVanilla(request, held) };
	}

	async holdings(miner: ActorId): Promise<Holdings> {
		if (this.#closed) throw new PosterError('vanilla-unavailable', 'closed');
		return { pages: new Map(miner === this.#miner ? [[0, Bitfield.of(this.#sectors.keys())]] : []), problems: [] };
	}

	folderOf(miner: ActorId, sector: SectorNumber): number | undefined {
		if (miner !== this.#miner || !this.#sectors.has(sector)) return undefined;
		return this.folders.get(sector) ?? 0;
	}

	async close(): Promise<void> {
		this.#closed = true;
	}
}

export class FakeChecker implements VanillaChecker {
	#closed = false;
	/** Errors for the next checks, one each. */
	readonly failNext: Error[] = [];
	/** Sessions that are open. */
	readonly sessions = new Set<SpoolSession>();
	/** Blobs being checked now, and the most at any time. */
	checking = 0;
	mostChecking = 0;
	#gate: PromiseWithResolvers<void> | undefined;
	readonly #clock: Clock;

	constructor(clock: Clock = systemClock) {
		this.#clock = clock;
	}

	hold(): void {
		this.#gate ??= Promise.withResolvers<void>();
	}

	release(): void {
		this.#gate?.resolve();
		this.#gate = undefined;
	}

	async begin(request: VanillaRequest, path: string): Promise<SpoolSession> {
		if (this.#closed) throw new PosterError('check-unavailable', 'closed');
		const wrong = wrongStatement(request);
		if (wrong !== undefined) throw new PosterError('check-refused', wrong, { meta: { code: wrong } });
		if ([...this.sessions].some(({ spool }) => spool.path === path)) {
			throw new PosterError('spool-io', 'the spool is in use');
		}
		const session: SpoolSession = new FakeSession(request, path, {
			check: () => this.#check(),
			nextTurn: () => this.#clock.nextTurn(),
			over: () => this.sessions.delete(session),
		});
		this.sessions.add(session);
		return session;
	}

	async #check(): Promise<() => void> {
		this.checking++;
		this.mostChecking = Math.max(this.mostChecking, this.checking);
		await this.#gate?.promise;
		const failure = this.failNext.shift();
		if (failure !== undefined) {
			this.checking--;
			throw failure;
		}
		return () => {
			this.checking--;
		};
	}

	async close(): Promise<void> {
		this.#closed = true;
	}
}

interface SessionOwner {
	check(): Promise<() => void>;
	/** Yields, as the wait for a real worker's response would. */
	nextTurn(): Promise<void>;
	over(): void;
}

class FakeSession implements SpoolSession {
	readonly spool: Spool;
	readonly resumed: SectorNumber[] = [];
	readonly #request: VanillaRequest;
	readonly #owner: SessionOwner;
	readonly #good = new Set<SectorNumber>();
	readonly #bytes: number;
	readonly #file: number;
	#open = true;

	constructor(request: VanillaRequest, path: string, owner: SessionOwner) {
		this.#request = request;
		this.#owner = owner;
		this.#bytes = proofShape(request.proofType).vanillaBytes;
		const slots = new Map(request.sectors.map(({ number }, slot) => [number, slot]));
		this.spool = { path, slotOf: (sector) => slots.get(sector) ?? -1 };
		try {
			const exists = statSync(path, { throwIfNoEntry: false }) !== undefined;
			this.#file = openSync(path, exists ? 'r+' : 'w+', 0o600);
			ftruncateSync(this.#file, this.#bytes * request.sectors.length);
		} catch (cause) {
			throw new PosterError('spool-io', 'the spool cannot be made', { cause });
		}
		for (const sector of request.sectors) {
			const kept = new Uint8Array(this.#bytes);
			readSync(this.#file, kept, 0, this.#bytes, this.#bytes * this.spool.slotOf(sector.number));
			if (Buffer.compare(kept, fakeVanilla(request, sector)) !== 0) continue;
			this.resumed.push(sector.number);
			this.#good.add(sector.number);
		}
	}

	async check(number: SectorNumber, proof: Uint8Array): Promise<CheckVerdict> {
		const done = await this.#owner.check();
		try {
			if (!this.#open) throw new PosterError('check-unavailable', 'the session is over');
			const slot = this.spool.slotOf(number);
			const sector = this.#request.sectors[slot];
			if (sector === undefined) return refused('not-asked');
			if (proof.length !== this.#bytes) return refused('length');
			if (Buffer.compare(proof, fakeVanilla(this.#request, sector)) !== 0) return refused('merkle');
			if (this.#good.has(number)) return refused('duplicate');
			writeSync(this.#file, proof, 0, proof.length, slot * this.#bytes);
			this.#good.add(number);
			return { ok: true };
		} finally {
			done();
		}
	}

	async finish(): Promise<void> {
		if (!this.#open) throw new PosterError('check-unavailable', 'the session is over');
		await this.#owner.nextTurn();
		this.#close();
	}

	async drop(): Promise<void> {
		await this.#owner.nextTurn();
		if (this.#open) this.#close();
		rmSync(this.spool.path, { force: true });
	}

	#close(): void {
		this.#open = false;
		closeSync(this.#file);
		this.#owner.over();
	}
}

function refused(code: string): CheckVerdict {
	return { ok: false, code, detail: 'as a fake sees it' };
}
