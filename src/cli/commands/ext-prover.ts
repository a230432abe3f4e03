/**
 * `ext-prover` is a child process of Damocles. It reads proof requests as JSON lines on stdin, passes each to the local
 * node's control API, and writes the answer to stdout.
 */

import '../process/no-fast-api-calls.ts';
import { z } from 'zod';
import { parseJson } from '../../codec/json-read.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { createClock } from '../../io/observe/clock.ts';
import { sectorField } from '../../miner-protocols/input.ts';
import { errorText } from '../../miner-protocols/ports.ts';
import { postJson } from '../../miner-protocols/rpc-client.ts';
import { loadConfig } from '../../node/entry/config.ts';
import { retryUntilLate, type Stage, serveExtProver, type WindowBatch } from '../../node/entry/ext-prover.ts';
import { ControlErrorBody, openHome } from '../../node/entry/home.ts';
import type { WindowProof } from '../../ports/proof-service.ts';
import { announceExtProver } from '../client/announce-ext-prover.ts';
import { connectControl, errorOf } from '../client/control-client.ts';
import { exitWithStdout } from '../terminal/output.ts';

const RESPONSE = z.union([
	z.object({ proof: z.string().nullable(), skipped: z.array(sectorField).default([]) }),
	ControlErrorBody,
]);
const NO_STORAGE =
	'this node has no [storage] section, so a storage node that fails makes its sectors faulty. Set storage.damocles_config.';

/** A wrong home is fatal. A stopped node is not, because the manager refuses to start without its ext-prover. */
export async function extProver(stage: Stage, { home }: { readonly home: string }): Promise<void> {
	exitWithStdout();
	const { paths } = await openHome(home).catch(adviseOwner);
	// These checks only warn, so the start does not wait for them.
	Promise.all([
		loadConfig(paths.config).then(({ storage }) => storage ?? warn(NO_STORAGE)),
		connectControl(home),
	]).catch((error: unknown) => warn(errorText(error)));
	announceExtProver(home, stage === 'window_post' ? 'window' : 'winning');
	const clock = createClock();
	const parentExited = new AbortController();
	const { signal } = parentExited;
	// The end of stdin does not cancel anything, so that a request can be piped in. The end of the parent does.
	const parent = process.ppid;
	const parentCheck = setInterval(() => process.ppid === parent || parentExited.abort(), limits.adapterPollMs);
	try {
		await serveExtProver({
			stage,
			input: process.stdin,
			write: (line) => signal.aborted || process.stdout.write(`${line}\n`),
			prove: (task) => retryUntilLate(stage, () => requestProof(home, stage, task, signal), { clock, warn }, signal),
		});
	} finally {
		clearInterval(parentCheck);
	}
}

/** The usual advice for another user's home is sudo, but the manager starts this command. */
function adviseOwner(error: unknown): never {
	if (!isPosterError(error) || error.meta['code'] !== 'EACCES') throw error;
	const advice = "Give the home to the manager's user, as docs/service.md#run-as-another-user describes.";
	throw new PosterError(error.code, error.message, { advice, meta: error.meta });
}

/** Reconnects each time, because a restarted node has a new port and token. */
async function requestProof(home: string, stage: Stage, task: WindowBatch, signal: AbortSignal): Promise<WindowProof> {
	const { sectors, ...challenge } = task;
	const winningRequest = { ...challenge, sector: sectors[0]?.number, commR: sectors[0]?.commR };
	const [path, json] = stage === 'window_post' ? ['/window-post', task] : ['/winning-post', winningRequest];
	const access = (await connectControl(home)).access(path);
	const { body } = await postJson({ ...access, json, timeoutMs: limits.damoclesJobMs }, signal);
	const response = RESPONSE.parse(parseJson(body.toString()));
	if ('error' in response) throw errorOf(response);
	return { proof: response.proof === null ? null : Buffer.from(response.proof, 'base64'), skipped: response.skipped };
}

function warn(text: string): void {
	process.stderr.write(`poster-node ext-prover: ${text}\n`);
}
