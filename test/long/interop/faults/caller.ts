/** Connects the models of test/support/programs to a fault case. */
import { raceSignal } from 'race-signal';
import { sectorsOf } from '../../../support/lotus-recordings.ts';
import { type Answer, type Partition, Site, type Window } from '../../../support/programs/site.ts';
import { systemClock } from '../../../support/system-clock.ts';
import type { Rig } from './rig.ts';

/** One deadline or one block. */
export interface Duty {
	/** Three partitions, or the one sector of a block. */
	readonly wanted;
	/** Aborts when the deadline closes or the block is too late. */
	readonly signal: AbortSignal;
	/** Verifies a proof of the mesh. */
	accept(statement, proof: Uint8Array): Promise<void>;
	/** Records sectors that the mesh reported as unreadable. */
	skip(sectors: readonly number[]): void;
}

export interface Caller {
	/** From the caller's first attempt to the close. */
	readonly epochs: number;
	readonly env?: object;
	/** The config section of one more node that runs the adapter. */
	config(): Promise<object>;
	/** Resolves when the caller would use the mesh. */
	attach?(rig: Rig): Promise<unknown>;
	/** Resolves after the caller's next periodic check of the node. */
	checked?(): Promise<unknown>;
	/** Rejects when the caller gives up. */
	prove(duty: Duty): Promise<void>;
}

export const EPOCH_MS = 30_000;
/** The deadline of every duty. */
export const DEADLINE = { challenge: 0, open: 20, close: 80 };
/** The answer of the program's own prover, which is taken on trust. */
export const OWN_PROOF: Answer = { proof: new Uint8Array(), skipped: [] };

interface Options {
	/** The height at which the program begins to prove. */
	readonly startHeight: number;
	/** The most sectors in one request. Default: a partition of 2 KiB sectors. */
	readonly requestSectors?: number;
	ask(wanted, partition: number): Promise<Answer>;
	/** Whether the program gives up after it has reported this error. Default: yes. */
	isFinal?(error: Error): boolean;
}

/** Gives a model one deadline in real time. The program can read every sector, and there is no chain to send to. */
export class DutySite extends Site {
	readonly clock = { ...systemClock, sleep: (ms: number) => systemClock.sleep(ms, this.#duty.signal) };
	height: number;
	readonly #duty: Duty;
	readonly #options: Options;
	readonly #end = Promise.withResolvers<void>();
	/** The sectors that are proven or reported. */
	readonly #done = new Set<number>();

	constructor(duty: Duty, options: Options) {
		super();
		this.#duty = duty;
		this.#options = options;
		this.height = options.startHeight;
	}

	/** Resolves when the program has its proofs, and rejects when it gives up. */
	async run(program: { onHead(miner: number): void }): Promise<void> {
		const { wanted, signal } = this.#duty;
		using _heads = setInterval(() => {
			this.height++;
			program.onHead(wanted.miner);
		}, EPOCH_MS);
		program.onHead(wanted.miner);
		await raceSignal(this.#end.promise, signal);
	}

	windowsOf = (miner: number): Window[] => [{ miner, info: DEADLINE }];
	partitionsOf = (window: Window): Partition[] => [0, 1, 2].map((index) => ({ ...window, index }));
	dueSectors = ({ index }: Partition): number[] => [2 * index, 2 * index + 1];
	canRead = (): boolean => true;
	send = async (): Promise<void> => undefined;
	protected partitionSectors = (): number => this.#options.requestSectors ?? 2;
	protected statementOf = (_window: Window, sectors: number[]) => ({
		...this.#duty.wanted,
		sectors: sectorsOf(...sectors),
	});

	readonly warn = (error: Error): void => {
		if (this.#options.isFinal?.(error) ?? true) this.#end.reject(error);
	};

	protected async prove(wanted, partition: number): Promise<Answer> {
		const answer = await this.#options.ask(wanted, partition);
		if (answer.skipped.length > 0) this.#duty.skip(answer.skipped);
		else if (answer !== OWN_PROOF) await this.#duty.accept(wanted, answer.proof);
		this.#finish(answer.skipped);
		return answer;
	}

	/** The program keeps this proof. An invalid one has already ended the case. */
	protected isValid({ sectors }): boolean {
		this.#finish(sectors.map(({ number }) => number));
		return true;
	}

	#finish(sectors: readonly number[]): void {
		for (const sector of sectors) this.#done.add(sector);
		if (this.#done.size === this.#duty.wanted.sectors.length) this.#end.resolve();
	}
}
