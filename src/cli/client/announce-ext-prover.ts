/** Tells the local node that a Damocles ext-prover is running. */
import { limits } from '../../domain/limits.ts';
import { findControl } from './control-client.ts';

/** The first announcement comes after one interval, so a request that is piped in by hand makes none. */
export function announceExtProver(home: string, kind: 'window' | 'winning'): void {
	const announce = async (): Promise<unknown> => (await findControl(home))?.post('/ext-prover', { kind });
	// The node may be stopped, or run a release without this route. No failure may end the ext-prover.
	const timer = setInterval(() => void announce().catch(() => undefined), limits.extProverAnnounceMs).unref();
	process.stdin.once('end', () => clearInterval(timer));
}
