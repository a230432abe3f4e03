/** Proves one partition locally, without a mesh: generates the vanilla proofs, checks them and computes the SNARK. */
import { join } from 'node:path';
import { PosterError } from '../../domain/errors.ts';
import { NativeChecker } from '../../io/native/proving/checker.ts';
import { NativeProverSlot } from '../../io/native/proving/prover.ts';
import { NativeVanillaSource } from '../../io/native/storage/vanilla-source.ts';
import { NativeChild } from '../../io/native/worker/native-child.ts';
import { createClock } from '../../io/observe/clock.ts';
import type { Log } from '../../ports/log.ts';
import type { PostStatement } from '../../ports/verifier.ts';

export interface DirectProver {
	readonly native: string;
	/** Empty folder. */
	readonly scratch: string;
	/** Storage folder. */
	readonly storage: string;
	readonly testParameters: string;
	readonly log: Log;
	/** Nice level of the workers. Default 10, as in a node. */
	readonly nice?: number;
}

/** Returns the 192-byte proof. Rejects with `demo-prove` for a bad sector, or with a worker's error. */
export async function proveDirectly(prover: DirectProver, statement: PostStatement): Promise<Uint8Array> {
	const { native, scratch, storage, testParameters, log, nice = 10 } = prover;
	const clock = createClock();
	const signal = new AbortController().signal;
	const child = (mode: string, ...args: readonly string[]): NativeChild =>
		new NativeChild(
			{ clock, log },
			{ command: [native, mode, ...args], env: process.env, scratch: join(scratch, mode), nice },
		);
	const source = new NativeVanillaSource(child('vanilla', '--storage', storage), clock);
	const checker = new NativeChecker(child('check'), clock);
	const worker = child('prove', '--params', testParameters, '--test-params', '--engine', 'own');
	const slot = new NativeProverSlot('demo', worker, clock);
	try {
		const session = await checker.begin(statement, join(scratch, 'spool'));
		for await (const generated of source.generate(statement, signal)) {
			const { sector } = generated;
			if ('failure' in generated)
				throw new PosterError(
					'demo-prove',
					`cannot generate the vanilla proof of sector ${sector}: ${generated.detail}`,
				);
			const verdict = await session.check(sector, generated.proof);
			if (!verdict.ok)
				throw new PosterError('demo-prove', `invalid vanilla proof for sector ${sector}: ${verdict.detail}`);
		}
		await session.finish();
		const made = await slot.prove({ statement, spool: session.spool }, () => undefined, signal);
		return made.proof;
	} finally {
		await Promise.all([source.close(), checker.close(), slot.close()]);
	}
}
