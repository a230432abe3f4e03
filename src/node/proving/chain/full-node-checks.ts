/** Reports a weak or expired token, and a full node on a fork, before the next proof needs them. */
import type { LotusChain } from '../../../adapters/chain/lotus-chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';
import type { Tasks } from '../../base/runtime/tasks.ts';

export interface FullNodeCheckParts {
	readonly chain: LotusChain;
	readonly tasks: Tasks;
	readonly alarms: NodeAlarms;
}

/** Keeps the `chain-permission` and `full-nodes-disagree` alarms of each full node up to date. */
export function startFullNodeChecks({ chain, tasks, alarms }: FullNodeCheckParts, permission: string): void {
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
	tasks.every('full-node-tokens', limits.tokenCheckMs, async () => {
		await Promise.all([...chain.tokenChecks(permission)].map(([url, check]) => update(url, check)));
	});
	if (!chain.hasFallback) return;
	const pauseMs = (): number => Math.max(limits.headCheckMinMs, (chain.blockDelaySeconds * 1000) / 2);
	tasks.every('full-node-heads', pauseMs, async () => {
		const advice = 'Reconnect, upgrade or resync the full node with the lighter chain.';
		const forks = (await chain.compareHeads()).map(
			([url, heavier]) => [url, { reason: `${url} follows a lighter chain than ${heavier}`, advice }] as const,
		);
		alarms.replace('full-nodes-disagree', new Map(forks));
	});
}
