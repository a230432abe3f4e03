/** Runs a one-shot command of the native worker, which prints one JSON object per line (docs/development/worker-protocol.md). */
import { spawn } from 'node:child_process';
import { addAbortListener, once } from 'node:events';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { parseJson } from '../../../codec/json-read.ts';
import { PosterError } from '../../../domain/errors.ts';
import { workerEnvironment } from '../environment.ts';
import { keepingNohup } from '../nohup.ts';

/** The folder defaults to that of this process, and `env` adds to its variables. */
export interface OneShotOptions {
	readonly cwd?: string;
	readonly env?: NodeJS.ProcessEnv;
}

/** Rejects `native-command` with the reason and the advice that the worker gave, or the signal's reason. */
export async function runNative(
	native: string,
	args: readonly string[],
	onLine: (line: Readonly<Record<string, unknown>>) => void = () => undefined,
	signal?: AbortSignal,
	{ cwd, env }: OneShotOptions = {},
): Promise<void> {
	signal?.throwIfAborted();
	const place = { cwd, env: { ...workerEnvironment(process.env), ...env } };
	const child = spawn(...keepingNohup(native, args), { ...place, stdio: ['ignore', 'pipe', 'pipe'] });
	using _ = signal && addAbortListener(signal, () => child.kill('SIGKILL'));
	let failure: { reason?: unknown; advice?: unknown } | undefined;
	createInterface({ input: child.stdout }).on('line', (raw) => {
		// A wrapper script or a GPU driver may print other lines.
		const line = parseJson(raw) as Record<string, unknown> | null | undefined;
		if (typeof line !== 'object' || line === null) return;
		if (line['error'] === undefined) onLine(line);
		else failure = line['error'] as { reason?: unknown; advice?: unknown };
	});
	const closed = once(child, 'close').catch((cause: Error) => {
		throw new PosterError('native-command', `${native} cannot be run: ${cause.message}`, {
			cause,
			advice:
				'POSTER_NATIVE must name a poster-native binary made for this machine; unset it to build from the sources.',
		});
	});
	const [[code], complaint] = await Promise.all([closed, text(child.stderr)]);
	signal?.throwIfAborted();
	if (code === 0) return;
	const reason = typeof failure?.reason === 'string' ? failure.reason : complaint.trim();
	throw new PosterError('native-command', `poster-native ${args[0]} failed (exit ${code}): ${reason}`, {
		...(typeof failure?.advice === 'string' && { advice: failure.advice }),
	});
}
