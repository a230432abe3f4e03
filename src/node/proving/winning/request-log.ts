/** Reports each WinningPoSt request of a caller when it has ended, also one that was refused. */
import { isPosterError } from '../../../domain/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ProofRequest } from '../../../ports/proof-service.ts';
import type { WinningSteps } from './winning-requests.ts';

export interface EndedRequest extends WinningSteps {
	readonly request: ProofRequest;
	readonly wallMs: number;
	readonly totalMs: number;
	/** The code is `cancelled` if the caller gave up. */
	readonly error?: { readonly code: string; readonly message: string };
}

export class WinningLog {
	listener: (ended: EndedRequest) => void = () => undefined;
	readonly #clock: Clock;

	constructor(clock: Clock) {
		this.#clock = clock;
	}

	async track<T>(request: ProofRequest, signal: AbortSignal, run: (steps: WinningSteps) => Promise<T>): Promise<T> {
		const wallMs = this.#clock.wallMs();
		const startedMs = this.#clock.now();
		const steps: WinningSteps = {};
		let failure: Pick<EndedRequest, 'error'> = {};
		try {
			return await run(steps);
		} catch (error) {
			const { code, message } = isPosterError(error)
				? error
				: { code: 'error', message: 'an unexpected error occurred' };
			failure = { error: signal.aborted ? { code: 'cancelled', message: 'the caller gave up' } : { code, message } };
			throw error;
		} finally {
			this.listener({ ...steps, ...failure, request, wallMs, totalMs: this.#clock.now() - startedMs });
		}
	}
}
