/**
 * The line protocol of `poster-node ext-prover`, which Damocles runs as a child process (pkg/extproc in
 * damocles-manager). Each request is one JSON line on stdin, and each response one on stdout.
 *
 * Damocles never restarts its child, so a bad request must not end the process. The paths in a request are never
 * opened: the mesh locates the sectors itself.
 */
import { z } from 'zod';
import { parseJson } from '../../../../codec/json-read.ts';
import { isPosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { invalidRequest, minerField, parseRequest, sectorField } from '../../../../miner-protocols/input.ts';
import { errorText } from '../../../../miner-protocols/ports.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { WindowProof } from '../../../../ports/proof-service.ts';
import type { WindowBatch } from './partitions.ts';
import { BUDGET_MS, bytes32, windowType, winningType } from './task.ts';

export type Stage = 'window_post' | 'winning_post';

export interface ExtProverOptions {
	readonly stage: Stage;
	readonly input: AsyncIterable<Buffer>;
	readonly write: (line: string) => void;
	readonly prove: (task: WindowBatch) => Promise<WindowProof>;
}

const TRANSIENT = [
	...['node-not-running', 'node-stopped', 'adapter-unreachable', 'request-no-prover', 'request-too-many'],
	// A restarted node scans its storage first.
	'winning-no-holder',
];
const NEWLINE = 10;
const LINE = z.object({ id: z.int().min(0), task: z.unknown().optional() });
const REPLICAS = z.array(
	z
		.object({ sector_id: sectorField, comm_r: bytes32, sealed_file: z.string().default('') })
		.transform(({ sector_id, comm_r, sealed_file }) => ({
			number: sector_id,
			commR: comm_r,
			updated: /\/update\/[^/]+$/.test(sealed_file),
		})),
);
const TASKS = {
	window_post: z.object({ miner_id: minerField, proof_type: windowType, replicas: REPLICAS.min(1), seed: bytes32 }),
	winning_post: z.object({
		miner_id: minerField,
		proof_type: winningType,
		replicas: REPLICAS.length(1),
		seed: bytes32,
	}),
};

/** Runs requests concurrently. Resolves when the input has ended and all are answered. */
export async function serveExtProver(options: ExtProverOptions): Promise<void> {
	const { stage, input, write } = options;
	const running = new Set<Promise<unknown>>();
	write(`${stage} processor ready`);
	for await (const line of linesOf(input)) {
		if (line.trim() === '') continue;
		const answered: Promise<unknown> = answer(options, line).then((response) => {
			write(JSON.stringify(response));
			running.delete(answered);
		});
		running.add(answered);
		if (running.size >= limits.extProverRequests) await Promise.race(running);
	}
	await Promise.all(running);
}

/**
 * Damocles never repeats a failed request (modules/poster/runner.go), so a restart of the node would lose the proof. We
 * therefore retry after `TRANSIENT` errors until the proof would be too late.
 */
export async function retryUntilLate<T>(
	stage: Stage,
	ask: () => Promise<T>,
	{ clock, warn }: { readonly clock: Clock; readonly warn: (text: string) => void },
	signal: AbortSignal,
): Promise<T> {
	const lateMs = clock.now() + (stage === 'window_post' ? BUDGET_MS : limits.winningMs);
	let lastCode = '';
	for (;;) {
		try {
			return await ask();
		} catch (error) {
			const leftMs = lateMs - clock.now();
			if (!isPosterError(error, ...TRANSIENT) || leftMs <= 0) throw error;
			if (error.code !== lastCode) warn(`${errorText(error)} Retrying for ${Math.ceil(leftMs / 1000)} s.`);
			lastCode = error.code;
			await clock.sleep(limits.adapterPollMs, signal);
		}
	}
}

async function answer({ stage, prove }: ExtProverOptions, line: string): Promise<object> {
	const request = LINE.safeParse(parseJson(line)).data;
	// A malformed or truncated line still needs a response. Damocles writes the id first, so we look for it there. The
	// fallback 0 does no harm: Damocles starts its ids at 1, and only logs such a response.
	const id = request?.id ?? Number(/^\{\s*"id":\s*(\d{1,15})\b/.exec(line)?.[1] ?? 0);
	try {
		if (request === undefined) {
			throw invalidRequest(`expected one JSON object with id and task, of at most ${limits.adapterMessageBytes} bytes`);
		}
		const { miner_id, proof_type, replicas, seed } = parseRequest(TASKS[stage], request.task);
		const { proof, skipped } = await prove({
			miner: miner_id,
			proofType: proof_type,
			randomness: seed,
			sectors: replicas,
		});
		// Both the Go manager and the Rust worker read bytes as an array. Only the manager reads base64.
		const proofs = proof === null ? [] : [[...proof]];
		return { id, err_msg: null, output: stage === 'window_post' ? { proofs, faults: skipped } : { proofs } };
	} catch (error) {
		return { id, err_msg: errorText(error), output: null };
	}
}

/** Truncates a line that is too long. */
async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<string> {
	const parts: Buffer[] = [];
	let room: number = limits.adapterMessageBytes;
	for await (const chunk of input) {
		for (let start = 0; start < chunk.length;) {
			const end = chunk.indexOf(NEWLINE, start);
			const part = chunk.subarray(start, end < 0 ? undefined : end);
			if (room > 0) parts.push(part.subarray(0, room));
			room -= part.length;
			if (end < 0) break;
			yield Buffer.concat(parts.splice(0)).toString();
			room = limits.adapterMessageBytes;
			start = end + 1;
		}
	}
	yield Buffer.concat(parts).toString();
}
