/**
 * The folders here have one model of each miner program: its API, when it proves, what it repeats, and how it pays. A
 * model follows its own program's source, cites its lines, and shares no rule with the node. None declares recoveries.
 *
 * A model gets its clock, chain, disks and prover from a site. There are three:
 * - test/sim/whole/programs has virtual time, fees and restarts.
 * - test/long/interop/faults has real time and sockets, which show a frozen process or gRPC's choice of an address.
 * - curio/real has a repo for discovery, and real proofs on the embedded chain.
 *
 * test/whole/node/programs/programs.test.ts compares the node's predictions with what the models then do.
 */
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { DeadlineInfo } from '../../../src/domain/chain/chain.ts';
import type { Clock } from '../../../src/ports/clock.ts';
import type { PostStatement } from '../../../src/ports/verifier.ts';

/** A proof, or the sectors that the prover could not read. */
export interface Answer {
	readonly proof: Uint8Array | null;
	readonly skipped: readonly number[];
}

/** One occurrence of a miner's deadline. */
export interface Window {
	readonly miner: number;
	readonly info: DeadlineInfo;
}

export interface Partition extends Window {
	readonly index: number;
}

/** The content of one message. */
export interface Post extends Window {
	readonly partitions: readonly { readonly index: number; readonly skipped: Bitfield }[];
	readonly proofType: number;
	readonly proof: Uint8Array;
}

export abstract class Site {
	/** `MaxPartitionsPerPoStMessage` of lotus-miner and Damocles. The default is the miner actor's limit. */
	batchSize = 3;
	abstract readonly clock: Pick<Clock, 'now' | 'sleep' | 'nextTurn'>;
	abstract readonly height: number;
	/** Gets the error with which the program has given up a piece of work. */
	abstract readonly warn: (error: unknown) => void;

	/** The miner's deadlines that have not closed, in order. */
	abstract windowsOf(miner: number): Window[];
	abstract partitionsOf(window: Window): Partition[];
	/** The sectors for which the miner actor expects a proof. */
	abstract dueSectors(partition: Partition): number[];
	abstract canRead(miner: number, sector: number): boolean;
	abstract send(post: Post): Promise<void>;

	/** The most sectors in one call of `prove`. */
	protected abstract partitionSectors(miner: number): number;
	protected abstract statementOf(window: Window, sectors: readonly number[]): PostStatement;
	/** Gets a WindowPoSt or a WinningPoSt. */
	protected abstract prove(wanted: PostStatement, partition?: number): Promise<Answer>;
	protected abstract isValid(wanted: PostStatement, proof: Uint8Array | null): boolean | Promise<boolean>;

	get hasFullNode(): boolean {
		return true;
	}

	/** `BatchPartitions` in Lotus's wdpost_run.go, and `batchPartitions` in Damocles's poster/runner.go. */
	batchesOf(window: Window): Partition[][] {
		return [...Map.groupBy(this.partitionsOf(window), ({ index }) => Math.floor(index / this.batchSize)).values()];
	}

	/**
	 * Asks once for these sectors of a batch. As the chain expects, they are split into full proofs, whatever their
	 * partitions. All proofs run at once, and the program waits for every one, also after an error.
	 * There is no post if a proof is invalid or the prover has skipped sectors.
	 */
	async attempt(batch: readonly Partition[], sectors: readonly number[]): Promise<{ post?: Post; skipped: number[] }> {
		const { clock } = this;
		const [{ miner, info }] = batch;
		const good = Bitfield.of(sectors);
		const partitions = batch.flatMap((partition) => {
			const due = Bitfield.of(this.dueSectors(partition));
			return due.intersect(good).size === 0 ? [] : { index: partition.index, skipped: due.subtract(good) };
		});
		const wanted = chunksOf([...good], this.partitionSectors(miner)).map((chunk) => this.statementOf(batch[0], chunk));
		const calls = wanted.map((statement, index) => this.prove(statement, index));
		const results = await Promise.allSettled(calls);
		// A killed process gets no further turn, and so no result.
		await clock.nextTurn();
		const skipped = results.flatMap(({ value }) => value?.skipped ?? []);
		if (skipped.length > 0) return { skipped };
		const proofs = (await Promise.all(calls)).map(({ proof }) => proof);
		for (const [index, proof] of proofs.entries()) if (!(await this.isValid(wanted[index], proof))) return { skipped };
		return { post: { miner, info, partitions, proofType: wanted[0].proofType, proof: Buffer.concat(proofs) }, skipped };
	}
}

/** The sectors of each proof in a message. */
export function chunksOf(sectors: readonly number[], partitionSectors: number): number[][] {
	return [...Map.groupBy(sectors, (_, i) => Math.floor(i / partitionSectors)).values()];
}
