/** Reports a weak token, a full node that could not take over, and one on a fork, before the next proof needs them. */
import type { LotusChain } from '../../../adapters/chain/lotus-chain.ts';
import { expected } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { NodeAlarms } from '../../base/runtime/alarms.ts';
import type { Tasks } from '../../base/runtime/tasks.ts';

export interface FullNodeCheckParts {
	readonly chain: LotusChain;
	readonly tasks: Tasks;
	readonly alarms: NodeAlarms;
}

/** Keeps the alarms of each full node up to date. With a single one, `chain-lost` and `sender-refused` cover the rest. */
export function startFullNodeChecks(
	{ chain, tasks, alarms }: FullNodeCheckParts,
	permission: string,
	senders: () => readonly string[] = () => [],
): void {
	/** The full nodes that failed their last check. One failure may be a restart. */
	const failing = new Set<string>();
	const update = async (url: string, check: () => Promise<void>): Promise<void> => {
		const error = await check().catch(expected);
		if (!error) {
			failing.delete(url);
			alarms.clear('chain-permission', url);
			alarms.clear('full-node-unusable', url);
			return;
		}
		const facts = { reason: error.message, advice: error.advice ?? '' };
		// An outage says nothing about the token, so that alarm stays as it is.
		if (error.code === 'chain-permission') alarms.raise('chain-permission', url, { permission, ...facts });
		else if (chain.hasFallback && failing.has(url)) alarms.raise('full-node-unusable', url, facts);
		failing.add(url);
	};
	tasks.every('full-node-checks', limits.tokenCheckMs, async () => {
		const checks = chain.checks(permission, chain.hasFallback ? senders() : []);
		await Promise.all([...checks].map(([url, check]) => update(url, check)));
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
