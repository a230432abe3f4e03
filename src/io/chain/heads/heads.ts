/**
 * An endless stream of head changes. It resubscribes after failures, fails over when a full node is down, syncing or
 * on a fork, and polls servers without WebSocket. Each restart begins with a `current` change, which invalidates
 * earlier heads. Timeouts scale with the block delay that the full node reports.
 *
 * Each round of `followHeads` chooses a full node, and yields its heads until the subscription ends or fails. The next
 * round tries the nodes in the configured order (`failover.endpoints`). But if the node failed before its second head,
 * the search goes on through the list (`failover.fromCurrent`), so that each node gets its turn.
 */

import { raceSignal } from 'race-signal';
import type { HeadChange, TipSet } from '../../../domain/chain/chain.ts';
import { isPosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { LastingError } from '../../../ports/lasting-error.ts';
import type { Telemetry } from '../../../ports/telemetry.ts';
import type { RpcEndpoint } from '../calls/rpc-endpoint.ts';
import type { Failover } from '../routing/failover.ts';
import { isMissingMethod, mayFailOver, timedOut } from '../rpc/errors.ts';
import type { ForkChoice } from './fork-choice.ts';
import { subscribeHeads } from './head-subscription.ts';

/** Resubscribe after this many epochs without a head change, including null rounds. */
export const HEAD_SILENCE_EPOCHS = 10;
/** Replaces `HEAD_SILENCE_EPOCHS` when there is a fallback full node. */
export const HEAD_STALL_EPOCHS = 4;
/** Lower bound on both head timeouts, for chains with short epochs. */
const HEAD_SILENCE_MIN_MS = 30_000;
/** Initial delay before resubscribing. It doubles after each failure. */
export const HEAD_RETRY_MS = 100;
/** Maximum delay before resubscribing: a sixth of an epoch. */
const HEAD_RETRY_MAX_MS = 5_000;
/** Bounds on the ChainHead polling interval for servers without WebSocket. */
const HEAD_POLL_MIN_MS = 100;
const HEAD_POLL_MAX_MS = 1_000;
/** Time spent polling before WebSocket is tried again. */
export const HEAD_POLL_PHASE_MS = 60_000;

export interface HeadsComponents extends Telemetry {
	readonly failover: Failover;
	readonly head: () => Promise<TipSet>;
	readonly forkChoice: ForkChoice;
	readonly blockDelaySeconds: () => Promise<number>;
}

/** The last polled head and when it was first seen. It outlasts a round, because a stall can span several. */
interface PollState {
	last: { readonly tipSet: TipSet; readonly since: number } | undefined;
}

/** Retries all full node failures until the signal aborts. */
export async function* followHeads(
	components: HeadsComponents,
	signal: AbortSignal,
): AsyncGenerator<readonly HeadChange[]> {
	const { clock, log, metrics, failover, forkChoice } = components;
	const polled: PollState = { last: undefined };
	/** Notifications since the last failure. */
	let received = 0;
	const outageLog = new LastingError(log, 'head subscription lost; resubscribing');
	let candidates = failover.fromCurrent;
	let failures = 0;
	while (!signal.aborted) {
		const impairedLast = candidates.toSorted((a, b) => Number(isImpaired(a)) - Number(isImpaired(b)));
		/** Aborts when this round must give way to another full node. That is not a failure. */
		const switched = await forkChoice.choose(impairedLast, signal);
		const endpoint = failover.current;
		const startedAt = clock.now();
		try {
			// A hung full node must not block shutdown.
			await raceSignal(failover.admit(endpoint), AbortSignal.any([signal, switched]));
			for await (const changes of subscribeOrPoll(components, endpoint, polled, AbortSignal.any([signal, switched]))) {
				received++;
				// Some servers send one head and disconnect every time, so only a second one shows that the error has ended.
				if (received > 1) outageLog.succeeded();
				yield changes;
			}
			failures = 0;
			// Return to the preferred endpoint once it is healthy.
			candidates = failover.endpoints;
		} catch (error) {
			polled.last = undefined;
			if (switched.aborted) candidates = failover.endpoints;
			if (signal.aborted || switched.aborted) continue;
			if (!isPosterError(error)) throw error;
			// Reset the backoff by uptime, not by frames: some servers send one head and disconnect every time.
			if (clock.now() - startedAt >= HEAD_RETRY_MAX_MS) failures = 0;
			metrics.count('poster_chain_head_subscriptions_lost_total', { reason: error.code });
			outageLog.failed(error, { url: endpoint.url });
			if (mayFailOver(error)) failover.leave(endpoint);
			await clock.sleep(Math.min(HEAD_RETRY_MS * 2 ** failures, HEAD_RETRY_MAX_MS), signal).catch(() => undefined);
			failures++;
			// If heads were arriving and then stopped, the whole chain may have stalled, so keep the configured order.
			candidates = received > 1 ? failover.endpoints : failover.fromCurrent;
			received = 0;
		}
	}
}

async function* subscribeOrPoll(
	components: HeadsComponents,
	endpoint: RpcEndpoint,
	polled: PollState,
	signal: AbortSignal,
): AsyncGenerator<readonly HeadChange[]> {
	const { clock, failover } = components;
	const isAlone = failover.endpoints.length === 1;
	const epochMs = (await raceSignal(components.blockDelaySeconds(), signal)) * 1000;
	const silenceEpochs = isAlone ? HEAD_SILENCE_EPOCHS : HEAD_STALL_EPOCHS;
	const silenceMs = Math.max(HEAD_SILENCE_MIN_MS, silenceEpochs * epochMs);
	try {
		// With several full nodes, the subscription ends regularly, so that we return to the preferred one.
		const end = isAlone ? Number.POSITIVE_INFINITY : clock.now() + limits.headCompareMs;
		for await (const changes of subscribeHeads(clock, endpoint, silenceMs, signal)) {
			// Calls have failed on this node and moved to another one. Its next head must not move them back.
			if (isImpaired(endpoint) && failover.current !== endpoint) break;
			// Read state from the node that sent the tipset. Another node may not have it yet.
			failover.prefer(endpoint);
			polled.last = undefined;
			yield changes;
			if (clock.now() >= end) break;
		}
	} catch (error) {
		if (!isPosterError(error, 'chain-no-websocket') && !isMissingMethod(error)) throw error;
		const intervalMs = Math.max(HEAD_POLL_MIN_MS, Math.min(epochMs / 4, HEAD_POLL_MAX_MS));
		yield* pollHeads(components, { url: endpoint.url, intervalMs, silenceMs }, polled, signal);
	}
}

/**
 * Polls ChainHead for `HEAD_POLL_PHASE_MS` and then returns, so that the caller retries WebSocket. Rejects if the
 * head stalls, like a silent subscription.
 */
async function* pollHeads(
	{ clock, head }: HeadsComponents,
	{ url, intervalMs, silenceMs }: { readonly url: string; readonly intervalMs: number; readonly silenceMs: number },
	polled: PollState,
	signal: AbortSignal,
): AsyncGenerator<readonly HeadChange[]> {
	const end = clock.now() + HEAD_POLL_PHASE_MS;
	while (!signal.aborted && clock.now() < end) {
		const tipSet = await raceSignal(head(), signal);
		const { last } = polled;
		// If the new head is not a child of the last one, the changes between them are unknown, so report `current`.
		if (last === undefined || last.tipSet.key.join() !== tipSet.key.join()) {
			const isChild = last?.tipSet.key.join() === tipSet.parents.join();
			yield [{ type: isChild ? 'apply' : 'current', tipSet }];
			polled.last = { tipSet, since: clock.now() };
		} else if (clock.now() - last.since >= silenceMs) {
			throw timedOut(url, 'ChainHead with a new head', silenceMs);
		}
		await clock.sleep(intervalMs, signal).catch(() => undefined);
	}
}

/** A full node that is down is not passed over, because the comparison of heads shows whether it is back. */
function isImpaired({ health }: RpcEndpoint): boolean {
	return ['degraded', 'unfit'].includes(health.status.state);
}
