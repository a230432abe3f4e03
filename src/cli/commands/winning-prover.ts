/**
 * `winning-prover` is the `[[WinPost]]` ext-prover of a Damocles (Venus) miner. It exchanges JSON lines on stdin and
 * stdout and has the mesh compute each proof. It ignores the paths in a request, because the mesh locates the sector
 * itself.
 */
import { createInterface } from 'node:readline';
import { z } from 'zod';
import { parseJson } from '../../codec/json-read.ts';
import { PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { bytes32, winningType } from '../../node/entry/ext-prover.ts';
import { announceExtProver } from '../client/announce-ext-prover.ts';
import { connectControl } from '../client/control-client.ts';
import { type CommonOptions, exitWithStdout } from '../terminal/output.ts';

const READY = 'winning_post processor ready';

const Line = z.object({ id: z.int().min(0), task: z.unknown().optional() });
const Task = z.object({
	miner_id: z.int().min(0),
	proof_type: winningType,
	replicas: z.tuple([z.object({ sector_id: z.int().min(0), comm_r: bytes32 })]),
	seed: bytes32,
});
type Answer = { readonly output: { readonly proofs: readonly string[] } } | { readonly err_msg: string };

/** Resolves when stdin ends. Rejects `node-not-running`, `winning-line`. */
export async function winningProver({ home }: CommonOptions): Promise<void> {
	exitWithStdout();
	await connectControl(home);
	announceExtProver(home, 'winning');
	process.stdout.write(`${READY}\n`);
	try {
		for await (const line of createInterface({ input: process.stdin })) {
			const { id, task } = readLine(line);
			// Requests run concurrently. Each response carries its request's id.
			void prove(home, task).then((answer) => {
				process.stdout.write(`${JSON.stringify({ id, err_msg: null, output: null, ...answer })}\n`);
			});
		}
	} finally {
		// An open stdin would keep the process alive.
		process.stdin.destroy();
	}
}

/** Returns a failure as the request's error response. */
async function prove(home: string, given: unknown): Promise<Answer> {
	const task = Task.safeParse(given);
	if (!task.success) return { err_msg: z.prettifyError(task.error) };
	const { miner_id, proof_type, replicas, seed } = task.data;
	const [{ sector_id, comm_r }] = replicas;
	try {
		// Reconnect for each request, because a restarted node has a new port.
		const node = await connectControl(home);
		const { proof } = await node.post(
			'/winning-post',
			{ miner: miner_id, proofType: proof_type, randomness: seed, sector: sector_id, commR: comm_r },
			limits.winningMs + limits.controlAnswerMs,
		);
		return { output: { proofs: [proof] } };
	} catch (error) {
		if (!(error instanceof PosterError)) throw error;
		return { err_msg: [error.code, error.message, error.advice].join(': ') };
	}
}

/** A line without an id cannot be answered, so it is fatal. */
function readLine(line: string): z.infer<typeof Line> {
	const parsed = Line.safeParse(line.length > limits.externalLineBytes ? undefined : parseJson(line));
	if (parsed.success) return parsed.data;
	throw new PosterError('winning-line', 'a line on stdin is not a Damocles ext-prover request', {
		advice: 'See docs/proving.md#winningpost for the format.',
	});
}
