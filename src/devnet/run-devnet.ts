/** Runs the embedded chain with the native verifier. */

import { once } from 'node:events';
import { NativeVerifier } from '../io/native/proving/verifier.ts';
import { NativeChild } from '../io/native/worker/native-child.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import { type Devnet, type DevnetOptions, startDevnet } from './devnet.ts';

export interface RunDevnetOptions extends DevnetOptions {
	/** Executable `poster-native`. */
	readonly nativeBinary: string;
	/** Folder with the test verifying keys for disputes. They must match the provers' parameters. */
	readonly testParameters: string;
	/** Working directory of the native worker. It is emptied when the worker starts. */
	readonly scratch: string;
}

/** Runs until the signal aborts. Calls `started` once the API is listening. Rejects as `startDevnet` does. */
export async function runDevnet(
	options: RunDevnetOptions,
	ports: { readonly clock: Clock; readonly log: Log },
	started: (devnet: Devnet) => void,
	signal: AbortSignal,
): Promise<void> {
	const child = new NativeChild(ports, {
		command: [options.nativeBinary, 'verify', '--params', options.testParameters, '--test-params', '--threads', '1'],
		env: process.env,
		scratch: options.scratch,
		nice: 0,
	});
	const verifier = new NativeVerifier(child);
	await using stack = new AsyncDisposableStack();
	stack.defer(() => verifier.close());
	// Fail now if the keys are missing, rather than at the first dispute.
	await child.start(signal);
	const devnet = await startDevnet(options, { ...ports, verifier });
	stack.defer(() => devnet.close());
	started(devnet);
	if (!signal.aborted) await once(signal, 'abort');
}
