/** What the adapters need from a node, and the loop of those that poll their miner software. */
import { isPosterError } from '../domain/errors.ts';
import type { ActorId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { Clock } from '../ports/clock.ts';
import type { Http } from '../ports/http.ts';
import type { Log } from '../ports/log.ts';
import type { ProofService } from '../ports/proof-service.ts';
import { safeText } from '../text/safe-text.ts';
import type { Adapter, AdapterList } from './adapter-list.ts';

/** A starting node has this long to find provers before their absence raises an alarm. */
export const ADAPTER_START_MS = 30_000;

export interface AdapterPorts {
	readonly service: ProofService;
	readonly clock: Clock;
	readonly log: Log;
	readonly http: Pick<Http, 'post' | 'listen'>;
	readonly tasks: { every(name: string, pauseMs: () => number, task: () => Promise<void>, until: AbortSignal): void };
	readonly adapters: AdapterList;
	/** A sentence that says why lotus-miner cannot make this proof without the mesh, if that is known. */
	readonly whyNoFallback?: (miner: ActorId, kind: 'window' | 'winning') => string | undefined;
}

/** One line for the other system's log. */
export function errorText(error: unknown): string {
	if (!isPosterError(error)) return safeText(error instanceof Error ? error.message : String(error));
	return safeText(`${error.code}: ${error.message}${error.advice === undefined ? '' : `. ${error.advice}`}`);
}

/**
 * The loop of the adapters for lotus-miner and Damocles. It repeats `step` until the signal aborts, and keeps the
 * adapter's alarm raised while the step fails. `effect` gives a last sentence for the alarm, about the consequences.
 */
export function poll(
	{ clock, tasks, adapters }: AdapterPorts,
	adapter: Adapter,
	step: () => Promise<void>,
	signal: AbortSignal,
	effect: () => string = () => '',
): void {
	const startedMs = clock.now();
	let pauseMs: number = limits.adapterPollMs;
	adapter.connecting = true;
	const succeeded = (): void => {
		adapter.connecting = false;
		adapters.report(adapter);
	};
	const failed = (error: unknown): void => {
		if (signal.aborted) return;
		adapter.connecting = true;
		const lacksProver = isPosterError(error, 'request-no-prover');
		if (!lacksProver) pauseMs = limits.adapterRetryMs;
		// The miner software proves by itself while the slots make their first proof, and while a deadline does not fit.
		// The first is no fault, and the plan has its own alarm for the second.
		if (lacksProver && error.meta['isExpected'] === true) {
			adapters.report(adapter);
			return;
		}
		if (lacksProver && clock.now() - startedMs < ADAPTER_START_MS) return;

		const { message, advice = 'See docs/adapters.md.' } = isPosterError(error) ? error : { message: errorText(error) };
		// A program that does not answer may only be restarting, so its alarm gets a grace period. With `isAnswering`, the
		// error comes from reading sectors through the program, and gets none.
		const isSilent = isPosterError(error, 'adapter-unreachable') && error.meta['isAnswering'] !== true;
		const title = isSilent ? `${adapters.programName(adapter)} does not answer` : 'The adapter takes no requests';
		adapters.report(adapter, {
			reason: `${title}: ${message.replace(/\.$/, '')}.${isSilent ? '' : effect()}`,
			...(isSilent && { title, graceEpochs: limits.restartEpochs }),
			advice,
			...(isPosterError(error) && { code: error.code }),
		});
	};
	const attempt = (): Promise<void> => {
		pauseMs = limits.adapterPollMs;
		return step().then(succeeded, failed);
	};
	tasks.every(adapter.name, () => pauseMs, attempt, signal);
}
