/** Starts automatic recovery and the funds alarms on a submitter, and serves `recover` on every node. */

import { hasRole, isPresent, selfHasRole } from '../../core/membership/index.ts';
import { inspect } from '../../core/runtime/index.ts';
import { PosterError } from '../../domain/errors.ts';
import { type ActorId, actorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { hasSender } from '../../domain/roster.ts';
import { chooseMiner } from '../monitoring/health/reports.ts';
import type { Recover } from '../operations/control/recover.ts';
import { AutomaticRecovery } from '../operations/recovery/automatic.ts';
import { forwardRecover, RECOVER } from '../operations/recovery/forward.ts';
import { FundsWatch } from '../operations/recovery/funds-watch.ts';
import { ManualRecovery } from '../operations/recovery/manual.ts';
import type { ChainParts, Context } from './context.ts';

export function buildRecovery(context: Context, parts: ChainParts | undefined): Recover {
	const { state, keeper, queries } = context;
	if (parts !== undefined) startSubmitter(context, parts);
	return async (request) => {
		const { miners, peers } = keeper.current.roster;
		const named = request.miner === undefined ? undefined : actorId(request.miner);
		const miner = chooseMiner(
			miners.map((entry) => entry.miner),
			named,
		);
		const submitters = inspect(state, context.services.clock.now(), () =>
			peers.filter(({ id }) => hasRole(state, id, 'submitter', miner) && isPresent(state, id)),
		);
		return forwardRecover(queries, submitters, { ...request, miner });
	};
}

function startSubmitter(context: Context, { follower, submitter }: ChainParts): void {
	const {
		options: { config },
		services: { chain, clock, log },
		stack,
		state,
		health,
		keeper,
		alarms,
		queries,
		enqueue,
		fatal,
	} = context;
	if (chain === undefined || config.submitter === undefined) return;
	const stopping = new AbortController();
	const { signal } = stopping;
	stack.defer(() => stopping.abort());
	const signed = new Set(config.submitter.miners.map(({ miner }) => miner));
	const miners = (): readonly ActorId[] =>
		keeper.current.roster.miners
			.filter(hasSender)
			.map(({ miner }) => miner)
			.filter((miner) => signed.has(miner) && selfHasRole(state, 'submitter', miner));
	const ports = { chain, health, clock, log, state, enqueue };
	const manual = new ManualRecovery(ports, signal);
	queries.handle(RECOVER, (request) => {
		if (miners().includes(actorId(request.miner))) return manual.poll(request);
		throw new PosterError('wallet-not-allowed', 'the node has no sender or wallet for the miner', {
			advice: 'Set the sender in the roster, and add the miner to submitter.miners in config.toml.',
		});
	});
	const funds = new FundsWatch(ports, alarms, (miner) => submitter.lastEstimate(miner));
	const automatic = new AutomaticRecovery(ports);
	const follow = async (): Promise<void> => {
		for (let seen = -1; ; await clock.sleep(limits.recoveryPollMs, signal)) {
			const { head } = follower;
			if (head === undefined || head.height === seen) continue;
			seen = head.height;
			await funds.update(miners(), head);
			for (const miner of config.recovery.enabled ? miners() : []) {
				if (!funds.hasFeeDebt(miner)) automatic.run(miner, head.height, signal).catch(fatal);
			}
		}
	};
	follow().catch((error: unknown) => {
		if (!signal.aborted) fatal(error);
	});
}
