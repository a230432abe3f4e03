/** The GPUs of one machine, and a worker that uses one of them as the CUDA worker does. The slot's health is the real one. */

import { PosterError } from '../../../../src/domain/errors.ts';
import { CardReader } from '../../../../src/io/native/gpu/cards.ts';
import { noGpu } from '../../../../src/io/native/gpu/gpu-texts.ts';
import type { GpuProbes } from '../../../../src/io/native/gpu/gpu-watch.ts';
import type { CardNumbers } from '../../../../src/node/proving/workers/card-numbers.ts';
import type { Clock } from '../../../../src/ports/clock.ts';
import { answerSmi, type FakeCard, type FakeDriver, freeMibOf, totalMibOf } from '../../../support/fakes/nvidia-smi.ts';

const CONTEXT_MIB = 256;
/** sppark's FFT of 2^27 scalars, with its tables. */
const FFT_MIB = 4_132;

/** Each fault returns its repair. */
export class Cards {
	readonly driver: FakeDriver = { cards: [{ uuid: 'GPU-aa' }, { uuid: 'GPU-bb' }] };
	hasSmi = true;
	/** The error of every kernel launch. No probe shows it. */
	kernelError: string | undefined;
	/** The UUID of the card of each attempt at a proof. */
	readonly used: string[] = [];

	/** A sealer takes the card's memory. */
	fill(index = 0, freeMib = 3_000): () => void {
		const card = this.driver.cards[index];
		const sealer = { pid: 4242, program: '/usr/local/bin/lotus-worker', usedMib: totalMibOf(card) - freeMib };
		return change(card, 'users', [sealer]);
	}

	lose(index = 0): () => void {
		return change(this.driver.cards[index], 'isLost', true);
	}

	/** As after a package upgrade. A running worker keeps its card. */
	breakDriver(): () => void {
		return change(this.driver, 'fault', 'mismatch');
	}

	reader(clock: Clock): CardReader {
		return new CardReader(clock, async (args) => {
			while (this.driver.fault === 'hangs') await clock.sleep(1_000);
			return this.hasSmi ? answerSmi(this.driver, args).text : undefined;
		});
	}

	/** The card that a new process gets with this CUDA_VISIBLE_DEVICES, or the driver's error. */
	open(id: string): FakeCard | string {
		if (this.driver.fault === 'mismatch')
			return 'CUDA error 803: system has unsupported display driver / cuda driver combination';
		const card = this.driver.cards.filter(({ isLost }) => !isLost).find(({ uuid }, at) => [uuid, `${at}`].includes(id));
		if (card === undefined) return 'CUDA error 100: no CUDA-capable device is detected';
		return freeMibOf(card) < CONTEXT_MIB ? 'CUDA error 2: out of memory' : card;
	}
}

/** It opens its card once per process, and exits after an error on the device. */
export class CardWorker {
	readonly probes: GpuProbes;
	readonly #cards: Cards;
	readonly #open: () => Promise<FakeCard | string>;
	#process: Promise<FakeCard | string>;

	constructor(slot: string, device: number, cards: Cards, numbers: CardNumbers) {
		this.#cards = cards;
		this.#open = async () => cards.open(await numbers.idOf(device));
		this.restart();
		const helloOf = (card: FakeCard | string) =>
			typeof card === 'string' ? noGpu(slot, card) : { memoryBytes: totalMibOf(card) * 2 ** 20 };
		this.probes = {
			status: () => numbers.status(device),
			hello: () => this.#process.then(helloOf),
			freshHello: () => this.#open().then(helloOf),
			replace: async () => this.restart(),
		};
	}

	restart(): void {
		this.#process = this.#open();
	}

	/** Rejects like a slot if the card cannot run a kernel now. */
	async launch(isFirst: boolean): Promise<void> {
		const card = await this.#process;
		if (typeof card === 'string') throw new PosterError('prover-failed', card, { meta: { code: 'no-gpu' } });
		if (isFirst) this.#cards.used.push(card.uuid);
		const isFull = freeMibOf(card) < CONTEXT_MIB + FFT_MIB;
		const error = card.isLost ? 'unknown error' : isFull ? 'out of memory' : this.#cards.kernelError;
		if (error === undefined) return;
		this.restart();
		throw new PosterError('prover-failed', error, { meta: { code: 'gpu-fallback' } });
	}
}

function change<T, K extends keyof T>(target: T, key: K, value: T[K]): () => void {
	target[key] = value;
	return () => {
		target[key] = undefined;
	};
}
