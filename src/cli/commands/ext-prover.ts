/** `ext-prover` is a child process of Damocles that passes each request to the local node. */

import { setTimeout as sleep } from 'node:timers/promises';
import { z } from 'zod';
import { parseJson } from '../../codec/json-read.ts';
import { type Stage, serveExtProver } from '../../compat/damocles/ext-prover.ts';
import type { WindowBatch } from '../../compat/damocles/partitions.ts';
import { sectorField } from '../../compat/input.ts';
import { errorText } from '../../compat/ports.ts';
import { postJson } from '../../compat/rpc-client.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import { limits } from '../../domain/limits.ts';
import { openHome } from '../../node/base/home/home.ts';
import type { WindowProof } from '../../ports/proof-service.ts';
import { connectControl } from '../control-client.ts';

const RESPONSE = z.union([
	z.object({ proof: z.string().nullable(), skipped: z.array(sectorField).default([]) }),
	z.object({ error: z.object({ code: z.string(), message: z.string(), advice: z.string().nullable() }) }),
]);
const TRANSIENT = ['node-not-running', 'adapter-unreachable', 'request-no-prover', 'request-too-many'];

/** A wrong home is fatal. A stopped node is not, because the manager refuses to start without its ext-prover. */
export async function extProver(stage: Stage, { home }: { readonly home: string }): Promise<void> {
	await openHome(home);
	connectControl(home).catch(warn);
	const left = new AbortController();
	// The end of stdin does not cancel anything, so that a request can be piped in. The end of the parent does.
	const parent = process.ppid;
	const watch = setInterval(() => process.ppid === parent || left.abort(), limits.compatPollMs);
	try {
		await serveExtProver({
			stage,
			input: process.stdin,
			write: (line) => left.signal.aborted || process.stdout.write(`${line}\n`),
			prove: (task) => (stage === 'window_post' ? proveWindow : proveWinning)(home, task, left.signal),
		});
	} finally {
		clearInterval(watch);
	}
}

async function proveWindow(home: string, task: WindowBatch, signal: AbortSignal): Promise<WindowProof> {
	let giveUpMs: number | undefined;
	for (;;) {
		try {
			return await ask(home, '/window-post', task, signal);
		} catch (error) {
			if (!isPosterError(error, ...TRANSIENT)) throw error;
			if (giveUpMs === undefined) warn(error, ` Retrying for ${limits.extProverRetryMs / 1000} s.`);
			giveUpMs ??= performance.now() + limits.extProverRetryMs;
			if (performance.now() >= giveUpMs) throw error;
			await sleep(limits.compatPollMs, undefined, { signal });
		}
	}
}

function proveWinning(
	home: string,
	{ sectors: [sector], ...challenge }: WindowBatch,
	signal: AbortSignal,
): Promise<WindowProof> {
	return ask(home, '/winning-post', { ...challenge, sector: sector?.number, commR: sector?.commR }, signal);
}

/** Reconnects each time, because a restarted node has a new port and token. */
async function ask(home: string, path: string, json: object, signal: AbortSignal): Promise<WindowProof> {
	const access = (await connectControl(home)).access(path);
	const { body } = await postJson({ ...access, json, timeoutMs: limits.damoclesJobMs }, signal);
	const response = RESPONSE.parse(parseJson(body.toString()));
	if ('error' in response) {
		const { code, message, advice } = response.error;
		throw new PosterError(code, message, { advice: advice ?? undefined });
	}
	return { proof: response.proof === null ? null : Buffer.from(response.proof, 'base64'), skipped: response.skipped };
}

function warn(error: unknown, next = ''): void {
	process.stderr.write(`poster-node ext-prover: ${errorText(error)}${next}\n`);
}
