/** Connects the loop to the quarantine: records the input that crashed the core, and drops quarantined inputs. */
import type { Event } from '../../../core/api.ts';
import { Loop, type LoopOptions, type LoopPorts } from './loop.ts';
import type { Quarantine } from './quarantine.ts';

export interface GuardedLoopOptions extends Pick<LoopOptions, 'step' | 'run' | 'rest' | 'settled'> {
	/** The current chain height, or -1 if it is unknown. */
	readonly epoch: () => number;
	/** Shuts the node down with an error. */
	readonly fatal: (error: unknown) => void;
}

export interface GuardedLoop {
	readonly loop: Loop;
	readonly enqueue: (event: Event) => void;
}

export function guardedLoop(
	{ store, clock, log, metrics, quarantine }: LoopPorts & { readonly quarantine: Quarantine },
	{ epoch, fatal, ...options }: GuardedLoopOptions,
): GuardedLoop {
	const loop = new Loop(
		{ store, clock, log, metrics },
		{
			...options,
			safeMode: () => quarantine.crashes > 0,
			crashed: (event, error, suspects) => {
				log.error({ error, type: event.type, inputs: suspects.map(({ type }) => type) }, 'the core failed on an event');
				quarantine
					.blame(suspects, epoch())
					.catch((cause: unknown) => log.error({ error: cause }, 'cannot save the quarantine file'))
					.finally(() => fatal(error));
			},
			failed: fatal,
		},
	);
	const enqueue = (event: Event): void => {
		if (quarantine.holds(event)) metrics.count('poster_loop_dropped_total', { type: event.type });
		else loop.enqueue(event);
	};
	return { loop, enqueue };
}
