/** Builds the early warning: the health monitor, and its parts on storage nodes and chain nodes. */

import { isReachable, membersWith, nameOf, selfHasRole } from '../../core/membership/index.ts';
import type { State } from '../../core/poster.ts';
import { inspect, longEpochMs, shortEpochMs } from '../../core/runtime/index.ts';
import { holdingsOf } from '../../core/sectors/index.ts';
import { isPosterError, PosterError } from '../../domain/errors.ts';
import type { ActorId, NodeId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { isPublicNetwork } from '../../domain/network.ts';
import type { Chain } from '../../ports/chain.ts';
import type { RosterKeeper } from '../base/membership/roster-keeper.ts';
import { FullNodeWatch } from '../monitoring/health/full-node-watch.ts';
import { LocalMiners, notFollowed } from '../monitoring/health/local-miners.ts';
import type { MinerMembers } from '../monitoring/health/members.ts';
import { Precheck } from '../monitoring/health/precheck.ts';
import { CANCEL_DRY_RUN, DRY_RUN } from '../monitoring/health/wire.ts';
import { makeDryRun } from '../proving/chain/dry-run.ts';
import type { ChainParts, Context } from './context.ts';

/** The growth of the pause between the first polls. */
const RAMP = 1.2;

type Tasks = readonly (readonly [name: string, run: () => Promise<void>])[];

export function membersOf(state: State, keeper: RosterKeeper, now: () => number): MinerMembers {
	const { self } = state.config;
	const epochOf = (id: NodeId): number => state.peers.get(id)?.mark?.epoch ?? -1;
	return {
		self,
		miners: () => keeper.current.roster.miners.map(({ miner }) => miner),
		storage: (miner) =>
			inspect(state, now(), () =>
				membersWith(state, 'storage', miner).map((id) => ({
					id,
					name: nameOf(state, id),
					reachable: isReachable(state, id),
					listed: holdingsOf(state, id, miner),
				})),
			),
		chain: (miner) =>
			inspect(state, now(), () =>
				membersWith(state, 'chain', miner)
					.filter((id) => id !== self && isReachable(state, id))
					.sort((a, b) => epochOf(b) - epochOf(a)),
			),
		epochMs: () => longEpochMs(state.clock),
	};
}

/** Runs each task once per poll unless it is still running, so a hung disk or full node delays only its own task. */
export function startHealth(context: Context, chain: ChainParts | undefined): void {
	const { services, stack, state, health, fatal } = context;
	const { clock, log } = services;
	const stopping = new AbortController();
	const { signal } = stopping;
	stack.defer(() => stopping.abort(new PosterError('node-stopped', 'the node is shutting down')));
	const fixed: Tasks = [
		...(chain && services.chain ? watchChain(context, services.chain, chain, signal) : []),
		['recheck', async () => health.storage?.recheck()],
	];
	const running = new Set<string>();
	const failed = (task: string, error: unknown): void => {
		if (signal.aborted) return;
		if (isPosterError(error)) log.debug({ task, error, code: error.code }, 'a health poll failed');
		else fatal(error);
	};
	const run = async (): Promise<void> => {
		// The first polls come quickly, because the epoch duration and the peers are not yet known.
		for (let rampMs: number = limits.healthPollMinMs; ; rampMs = Math.min(rampMs * RAMP, limits.healthPollMaxMs)) {
			await clock.sleep(Math.max(limits.healthPollMinMs, Math.min(rampMs, shortEpochMs(state.clock))), signal);
			health.raiseAlarms();
			const miners: Tasks = health.ports.members
				.miners()
				.map((miner) => [`f0${miner}`, () => health.poll(miner, signal)]);
			for (const [name, task] of [...fixed, ...miners].filter(([one]) => !running.has(one))) {
				running.add(name);
				void task()
					.catch((error: unknown) => failed(name, error))
					.finally(() => running.delete(name));
			}
		}
	};
	run().catch((error: unknown) => failed('poll', error));
}

function watchChain(context: Context, chain: Chain, parts: ChainParts, signal: AbortSignal): Tasks {
	const {
		options,
		services: { clock },
		state,
		queries,
		health,
	} = context;
	const { members } = health.ports;
	const { follower } = parts;
	serveDryRunQueries(context, chain, parts);
	const fullNode = new FullNodeWatch(clock, {
		name: () => nameOf(state, members.self),
		head: () => (follower.status === 'following' ? follower.head : undefined),
		meshEpoch: () => state.clock.others?.epoch ?? -1,
		epochMs: () => members.epochMs(),
		isPublic: isPublicNetwork(state.config.network),
	});
	const ports = { chain, queries, members, clock, signal };
	health.local = new LocalMiners(ports, fullNode, (miner: ActorId) => follower.follows(miner));
	const precheck = new Precheck(ports, {
		health,
		sectorsPerMinute: options.config.precheck.sectorsPerMinute,
		isFollowing: () => selfHasRole(state, 'chain') && fullNode.isHealthy,
	});
	return [
		['network-version', () => fullNode.readVersion(chain)],
		['precheck', () => precheck.run()],
	];
}

function serveDryRunQueries({ state, queries }: Context, chain: Chain, parts: ChainParts): void {
	queries.handle(DRY_RUN, (request) => {
		if (!selfHasRole(state, 'chain', request.miner)) throw notFollowed(request.miner);
		return request.announce ? parts.announce(request) : makeDryRun(chain, parts.partitions, [request.miner], request);
	});
	queries.handle(CANCEL_DRY_RUN, (challenge) => {
		parts.withdraw(challenge);
		return null;
	});
}
