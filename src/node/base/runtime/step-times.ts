/** The duration of each step of a partition on this node. Used only for reports such as `compute`. */
import { cborInteger, cborTuple, decodeCbor, encodeCbor } from '../../../codec/cbor.ts';
import { cborWorkId, hexBytes } from '../../../codec/mesh/wire.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { isPosterError } from '../../../domain/errors.ts';
import type { NodeId, WorkId } from '../../../domain/ids.ts';
import type { Streams } from '../../../ports/streams.ts';
import { asRequest } from './as-request.ts';

/** Jobs whose step timings are kept: two active deadlines of a large miner. */
const STEP_TIMES = 8 * 1024;
const TIMES_ANSWER_MS = 2_000;
export const TIMES_PROTOCOL = '/poster/times/1';
const ANSWER_BYTES = 256;

/**
 * The steps, in order. Each of the first four ends at this moment:
 * - `find`: the prover, which has claimed the partition, sends its first request to a storage node.
 * - `open`: the first vanilla proof arrives.
 * - `transfer`: the last one arrives.
 * - `check`: all of them are checked.
 *
 * `prove` computes the SNARK, and `verify` verifies it.
 */
export const COMPUTE_STEPS = ['find', 'open', 'transfer', 'check', 'prove', 'verify'] as const;
export type ComputeStep = (typeof COMPUTE_STEPS)[number];

/** Durations of the finished steps. */
export type StepMs = Readonly<Partial<Record<ComputeStep, number>>>;

export class StepTimes {
	readonly #times = new Map<WorkId, Partial<Record<ComputeStep, number>>>();
	readonly #onStep: (step: ComputeStep, ms: number) => void;

	/** `onStep` is called for each finished step. */
	constructor(onStep: (step: ComputeStep, ms: number) => void = () => undefined) {
		this.#onStep = onStep;
	}

	set(work: WorkId, step: ComputeStep, ms: number): void {
		const times = this.#times.get(work) ?? {};
		times[step] = Math.round(ms);
		this.#onStep(step, ms);
		setBounded(this.#times, work, times, STEP_TIMES);
	}

	get(work: WorkId): StepMs {
		return this.#times.get(work) ?? {};
	}

	all(): Readonly<Record<string, StepMs>> {
		return Object.fromEntries(this.#times);
	}

	serve(streams: Streams): void {
		streams.onCall(TIMES_PROTOCOL, ANSWER_BYTES, async (_peer, request) => {
			const work = asRequest(() => cborWorkId(decodeCbor(request, ANSWER_BYTES, 'work id'), 'work id'));
			const times = this.get(work);
			return encodeCbor(COMPUTE_STEPS.map((step) => times[step] ?? null));
		});
	}
}

/** Fetches a peer's timings. Returns none if the request fails. */
export async function fetchStepTimes(streams: Streams, peer: NodeId, work: WorkId): Promise<StepMs> {
	try {
		const options = { timeoutMs: TIMES_ANSWER_MS, maxResponseBytes: ANSWER_BYTES };
		const answer = await streams.call(peer, TIMES_PROTOCOL, encodeCbor(hexBytes(work)), options);
		const values = cborTuple(decodeCbor(answer, ANSWER_BYTES, 'times'), COMPUTE_STEPS.length, 'times');
		const times: Partial<Record<ComputeStep, number>> = {};
		for (const [index, step] of COMPUTE_STEPS.entries()) {
			const value = values[index];
			if (value !== null) times[step] = cborInteger(value, 0, Number.MAX_SAFE_INTEGER, step);
		}
		return times;
	} catch (error) {
		if (isPosterError(error)) return {};
		throw error;
	}
}
