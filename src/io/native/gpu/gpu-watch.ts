/**
 * Gathers the evidence for a GPU slot's health. gpu-health.ts defines the states, and decides between them.
 *
 * `GpuSlot` reports how each job ended. A periodic probe also reads nvidia-smi and the worker's hello, which is the
 * `ready` frame in which it lists its cards. A worker sends that only at its start, so it takes a new process to find
 * out whether the driver still offers the card.
 */
import { PosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { GpuNeed } from '../../../ports/prover.ts';
import type { Card } from './cards.ts';
import { GPU_STATES, type GpuEvidence, type GpuHealth, nextHealth, STARTING } from './gpu-health.ts';
import { cardText, memoryFull, stranded, tooSmall, withSmi } from './gpu-texts.ts';

/** nvidia-smi could not open the driver. That says nothing about a process that has it open. */
const DRIVER_UNOPENED = 'Failed to initialize NVML';

/** What nvidia-smi shows of one card. Empty without nvidia-smi. */
export interface CardStatus {
	readonly card?: Card | undefined;
	readonly error?: string | undefined;
}

/** A worker that found a card when it started, or why it has none. */
export type GpuHello = { readonly pid?: number | undefined; readonly memoryBytes?: number | undefined } | PosterError;

/** Each call has a time limit, and none rejects. */
export interface GpuProbes {
	status(): Promise<CardStatus>;
	/** Asks the slot's worker. */
	hello(): Promise<GpuHello>;
	/** Asks a short-lived second worker. */
	freshHello(): Promise<GpuHello>;
	/** Ends the slot's worker, which lists its devices only once. The next `hello` is that of its successor. */
	replace(): Promise<void>;
}

/** For a third-party worker, which need not report a card. Only its jobs count. */
export const NO_PROBES: GpuProbes = {
	status: async () => ({}),
	hello: async () => ({}),
	freshHello: async () => ({}),
	replace: async () => undefined,
};

export class GpuWatch {
	health: GpuHealth = STARTING;
	readonly #slot: string;
	readonly #probes: GpuProbes;
	readonly #clock: Clock;
	readonly #epochMs: number;
	#need: GpuNeed | undefined;
	#device = { isBusy: (): boolean => false, changed: (): void => undefined };
	#probing: Promise<void> | undefined;
	#cancelProbe: () => void = () => undefined;
	#isClosed = false;

	constructor(slot: string, probes: GpuProbes, clock: Clock, epochMs: number) {
		this.#slot = slot;
		this.#probes = probes;
		this.#clock = clock;
		this.#epochMs = epochMs;
	}

	attach(device: { isBusy(): boolean; changed(): void }): void {
		this.#device = device;
	}

	/** Starts the worker and the probes. Resolves after the first probe. */
	async start(need: GpuNeed | undefined = this.#need): Promise<void> {
		this.#need = need;
		if (this.health.state === 'starting') await this.#probe();
	}

	/**
	 * Holds back a background job, such as a sample. A slot that shares a GPU lock with a sealer stays in service on a
	 * full card, because a real job may interrupt the sealer. A background job does not. So after a failure, it waits
	 * here until the memory is free.
	 */
	async untilRoom(signal: AbortSignal): Promise<void> {
		const { bytes = 0, freeBytes = 0 } = this.#need ?? {};
		// Only a slot that shares a lock needs less free memory than its circuit takes.
		const sharesLock = freeBytes < bytes;
		while (sharesLock && this.health.faults > 0 && !signal.aborted) {
			const { card } = await this.#probes.status();
			if ((card?.freeBytes ?? bytes) >= bytes) return;
			await this.#clock.sleep(this.#epochMs, signal).catch(() => undefined);
		}
	}

	async card(): Promise<Card | undefined> {
		return (await this.#probes.status()).card;
	}

	proved(): void {
		this.#apply({ type: 'proved' });
	}

	/** Takes a failure that may be the card's. Returns it with what nvidia-smi shows. */
	async failed(error: PosterError): Promise<PosterError> {
		const { card, error: smiError } = await this.#probes.status();
		const why = withSmi(error, card === undefined ? smiError : cardText(card));
		this.#apply(this.#memoryShortage(card) ?? { type: 'job-failed', why });
		return why;
	}

	close(): void {
		this.#isClosed = true;
		this.#cancelProbe();
	}

	#apply(evidence: GpuEvidence): void {
		if (this.#isClosed) return;
		const before = this.health;
		this.health = nextHealth(before, evidence);
		if (this.health.state !== before.state) this.#scheduleProbe();
		this.#device.changed();
	}

	#scheduleProbe(): void {
		this.#cancelProbe();
		if (this.#isClosed) return;
		const pauseMs = GPU_STATES[this.health.state].probeEpochs * this.#epochMs;
		this.#cancelProbe = this.#clock.after(pauseMs, () => void this.#probe());
	}

	#probe(): Promise<void> {
		const { state } = this.health;
		this.#probing ??= this.#examine(state).then((evidence) => {
			this.#probing = undefined;
			// A job that has changed the state meanwhile is newer evidence.
			if (evidence !== undefined && this.health.state === state) this.#apply(evidence);
			this.#scheduleProbe();
		});
		return this.#probing;
	}

	/** Returns undefined if there is no new evidence. */
	async #examine(state: GpuHealth['state']): Promise<GpuEvidence | undefined> {
		const { card, error: smiError } = await this.#probes.status();
		const hello = await this.#probes.hello();
		if (hello instanceof PosterError) {
			// A worker that fails to start is restarted anyway.
			if (hello.code !== 'prover-no-gpu') return this.#evidenceFromHello(hello, smiError);
			// The worker runs, but has found no card. A full card does that, since it has no room for a new context.
			const shortage = this.#memoryShortage(card);
			if (shortage !== undefined) return shortage;
			// The first hello is fresh. Later, only a new worker can show whether the card is back.
			return state === 'starting' ? this.#evidenceFromHello(hello, smiError) : this.#replaceWorker(smiError);
		}
		if (state === 'full') return this.#memoryShortage(card, hello.pid) ?? this.#evidenceFromHello(hello, smiError);
		if (card === undefined && state === 'stranded') return undefined;
		if (card === undefined && state === 'working') return this.#examineUnlisted(smiError);
		return this.#evidenceFromHello(hello, smiError);
	}

	/**
	 * The worker had a card when it started, but nvidia-smi does not list it now. So we start a second worker, and act
	 * only if that gets no card either. A busy device is left alone, because its job is a better test.
	 */
	async #examineUnlisted(smiError: string | undefined): Promise<GpuEvidence | undefined> {
		if (this.#device.isBusy() || this.#isClosed) return undefined;
		const secondHello = await this.#probes.freshHello();
		if (!(secondHello instanceof PosterError) || this.#device.isBusy()) return undefined;
		if (smiError?.includes(DRIVER_UNOPENED)) return { type: 'stranded', why: stranded(this.#slot, smiError) };
		return this.#replaceWorker(smiError);
	}

	async #replaceWorker(smiError: string | undefined): Promise<GpuEvidence> {
		await this.#probes.replace();
		return this.#evidenceFromHello(await this.#probes.hello(), smiError);
	}

	#evidenceFromHello(hello: GpuHello, smiError: string | undefined): GpuEvidence {
		if (hello instanceof PosterError) return { type: 'unusable', why: withSmi(hello, smiError) };
		const { memoryBytes = Infinity } = hello;
		if (this.#need === undefined || memoryBytes >= this.#need.bytes) return { type: 'probe-passed' };
		return { type: 'unusable', why: tooSmall(this.#slot, memoryBytes, this.#need) };
	}

	/**
	 * Returns `full` if the card is large enough, but other programs leave too little of it. The memory of the slot's own
	 * worker counts as free.
	 */
	#memoryShortage(card: Card | undefined, ownPid?: number): GpuEvidence | undefined {
		const need = this.#need;
		if (need === undefined || card?.freeBytes === undefined || (card.totalBytes ?? 0) < need.bytes) return undefined;
		const ownBytes = card.users.find(({ pid }) => pid === ownPid)?.usedBytes ?? 0;
		return card.freeBytes + ownBytes < need.freeBytes ? { type: 'full', why: memoryFull(card, need) } : undefined;
	}
}
