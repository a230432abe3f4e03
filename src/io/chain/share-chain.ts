/**
 * Gives three parts of a node their own chain port over one client. The ports differ in whose calls go first
 * (call-queue.ts), and in whether they read a miner's state through the cache (state-cache.ts).
 */
import type { Chain } from '../../ports/chain.ts';
import type { LotusChain } from './lotus-chain.ts';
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

export function shareChain(source: LotusChain): SharedChain {
	const cache = new StateCache();
	const noteOutage = (error: unknown): never => {
		// On a slow full node, optional reads time out at every head. Forgetting then would double the other reads.
		if (source.whyNoneServes?.state === 'down') cache.forgetHeadAnswers();
		throw error;
	};
	const heads: Chain['heads'] = async function* (signal) {
		for await (const changes of source.heads(signal)) {
			for (const { type, tipSet } of changes) if (type !== 'revert') cache.follow(tipSet);
			yield changes;
		}
	};
	const urgent = { ...wrapCalls(source.forPurpose('proving'), (call) => call.catch(noteOutage)), heads };
	const deferred = { ...wrapCalls(source.forPurpose('monitoring')), heads };
	return {
		submitting: urgent,
		following: { ...urgent, ...cache.reads({ source: urgent }) },
		monitoring: {
			...deferred,
			...cache.reads({ source: deferred, yieldToProving: () => source.yieldToProving() }),
		},
	};
}

/** Copies the methods of a class instance, and passes each result through `wrap`. */
function wrapCalls(source: StateSource, wrap = (call: Promise<unknown>) => call): StateSource {
	const properties = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(source) as object));
	const methods = properties
		.filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
		.map(([name, { value }]) => [name, (...args: unknown[]) => wrap(Reflect.apply(value, source, args))]);
	return Object.fromEntries(methods);
}
