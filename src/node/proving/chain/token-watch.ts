/** Reports a token that is too weak, expired or revoked, before the next proof needs it. */
import type { LotusChain } from '../../../adapters/chain/lotus-chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';

export interface TokenWatchParts {
	readonly chain: LotusChain;
	readonly clock: Clock;
	readonly alarms: NodeAlarms;
}

/** Keeps the `chain-permission` alarm of each full node up to date until the signal aborts. */
export async function watchTokens(
	{ chain, clock, alarms }: TokenWatchParts,
	permission: string,
	signal: AbortSignal,
): Promise<void> {
	const update = async (url: string, check: () => Promise<void>): Promise<void> => {
		try {
			await check();
			alarms.clear('chain-permission', url);
		} catch (error) {
			if (!isPosterError(error)) throw error;
			// An outage says nothing about the token, so the alarm stays as it is.
			if (error.code !== 'chain-permission') return;
			alarms.raise('chain-permission', url, { permission, reason: error.message, advice: error.advice ?? '' });
		}
	};
	while (!signal.aborted) {
		await Promise.all([...chain.tokenChecks(permission)].map(([url, check]) => update(url, check)));
		await clock.sleep(limits.tokenCheckMs, signal).catch(() => undefined);
	}
}
