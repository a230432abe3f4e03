/**
 * Gives three parts of a node their own chain port over one client. The ports differ in whose calls go first
 * (call-priority.ts), and in whether they read a miner's state through the cache (state-cache.ts).
 */
import type { Chain } from '../../ports/chain.ts';
import type { Clock } from '../../ports/clock.ts';
import { CallPriority } from './calls/call-priority.ts';
import type { Fault } from './calls/health.ts';
import { StateCache, type StateSource } from './state-cache.ts';

export interface SharedChain {
	/** For sending messages. Its calls have priority, and never use the cache. */
	readonly submitting: Chain;
	/**
	 * For following the deadlines. Its calls have priority. The cache serves the tipsets that its `heads` has yielded.
	 */
	readonly following: Chain;
	/** Its calls wait for those of the other two. It uses the same cache as `following`. */
	readonly monitoring: Chain;
}

export function shareChain(
	source: StateSource & { readonly whyNoneServes: Fault | undefined },
	clock: Clock,
): SharedChain {
	const priority = new CallPriority(clock);
	const cache = new StateCache();
	const noteOutage = (error: unknown): never => {
		// On a slow full node, optional reads time out at every head. Forgetting then would double the other reads.
		if (source.whyNoneServes?.state === 'down') cache.forgetHeadAnswers();
		throw error;
	};
	const urgent = wrapCalls(source, (call) => priority.proving(call).catch(noteOutage));
	const deferred = wrapCalls(source, (call) => priority.monitoring(call));
	const heads: Chain['heads'] = async function* (signal) {
		for await (const changes of source.heads(signal)) {
			for (const { type, tipSet } of changes) if (type !== 'revert') cache.follow(tipSet);
			yield changes;
		}
	};
	return {
		submitting: urgent,
		following: { ...urgent, ...cache.reads({ source: urgent }), heads },
		monitoring: {
			...deferred,
			...cache.reads({ source: deferred, yieldToProving: () => priority.monitoring(async () => undefined) }),
		},
	};
}

/** Copies the methods of a class instance, and passes each call through `run`. `heads` is a stream, so it is exempt. */
function wrapCalls(source: StateSource, run: (call: () => Promise<unknown>) => Promise<unknown>): StateSource {
	const properties = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(source) as object));
	const methods = properties
		.filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
		.map(([name, { value }]) => [name, (...args: unknown[]) => run(() => Reflect.apply(value, source, args))]);
	return { ...Object.fromEntries(methods), heads: (signal) => source.heads(signal) };
}
