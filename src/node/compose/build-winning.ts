/** Builds the WinningPoSt client and server. */
import { join } from 'node:path';
import { connectedPeers, membersWith } from '../../core/membership/index.ts';
import type { State } from '../../core/poster.ts';
import { inspect } from '../../core/runtime/index.ts';
import { holdersOf } from '../../core/sectors/index.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type { ActorId, NodeId } from '../../domain/ids.ts';
import type { PoStProofType } from '../../domain/proof.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import { makeFolder } from '../base/home/files.ts';
import type { LocalVanilla } from '../proving/gather/work-gather.ts';
import { budgetWindowMs, EpochBudget } from '../proving/winning/epoch-budget.ts';
import type { WindowPause } from '../proving/winning/window-pause.ts';
import { WinningProver } from '../proving/winning/winning-prover.ts';
import { WinningRequests } from '../proving/winning/winning-requests.ts';
import { WinningServer } from '../proving/winning/winning-server.ts';
import type { Context } from './context.ts';

export interface Winning {
	readonly requests: WinningRequests;
	/** The types that this node can prove at once. */
	readonly provable: () => readonly PoStProofType[];
	readonly serve: (fatal: (error: unknown) => void) => void;
}

export interface WinningParts {
	/** Undefined without the storage role. */
	readonly local: LocalVanilla | undefined;
	readonly pause: WindowPause;
}

/** Undefined without [winning]. */
export async function buildWinning(context: Context, { local, pause }: WinningParts): Promise<Winning | undefined> {
	const { options, services, stack, state, keeper, enqueue } = context;
	const { config, home } = options;
	const { workers, winningTypes, net, proofTimes, clock, log, metrics } = services;
	if (config.winning === undefined || winningTypes === undefined || workers.checker === undefined) return undefined;
	const self = home.identity.id;
	const folder = join(config.spool.path ?? home.paths.spool, 'winning');
	await makeFolder(folder);
	const { miners, perEpoch } = config.winning;
	const budget = (): EpochBudget => new EpochBudget(clock, perEpoch, () => budgetWindowMs(state.clock));
	const prover =
		workers.winning === undefined || winningTypes.provable.length === 0
			? undefined
			: new WinningProver(
					{ slot: workers.winning, checker: workers.checker, sample: workers.sample, pause, proofTimes, clock, log },
					{ proofTypes: winningTypes.provable, folder, enqueue },
				);
	if (prover !== undefined) stack.defer(() => prover.stop());
	const worksFor = (id: NodeId, miner: ActorId): boolean =>
		servedMiners(keeper.current.roster, id).some((served) => served.miner === miner);
	const server = new WinningServer({
		local,
		prover,
		budget: budget(),
		serves: (peer, miner) =>
			worksFor(peer, miner) && worksFor(self, miner) && (miners === undefined || miners.includes(miner)),
		clock,
		metrics,
	});
	const requests = new WinningRequests({
		self,
		streams: net.streams,
		checker: workers.checker,
		verifier: workers.verifier,
		local,
		prover,
		budget: budget(),
		proofTypes: winningTypes.verifiable,
		holders: ({ miner, sector }) => {
			const known = inspect(state, clock.now(), () => holdersOf(state, miner, Bitfield.of([sector.number])));
			// Members whose holdings do not list the sector are asked last.
			return reachable(state, [...new Set([...known, ...membersWith(state, 'storage', miner)])]);
		},
		provers: (miner) => reachable(state, membersWith(state, 'prover', miner)),
		folder,
		clock,
		log,
		metrics,
	});
	const serve = (fatal: (error: unknown) => void): void => {
		if (local !== undefined || prover !== undefined) server.serveOn(net.streams);
		prover?.start(fatal);
	};
	return { requests, provable: () => prover?.warmTypes() ?? [], serve };
}

/** This node first, then the connected ones. */
function reachable(state: State, ids: readonly NodeId[]): readonly NodeId[] {
	const connected = connectedPeers(state);
	const { self } = state.config;
	return [...ids.filter((id) => id === self), ...ids.filter((id) => id !== self && connected.includes(id))];
}
