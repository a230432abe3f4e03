/** Builds the service for proofs that outside systems request. */

import { isReachable, membersWith } from '../../core/membership/index.ts';
import type { State } from '../../core/poster.ts';
import { inspect } from '../../core/runtime/index.ts';
import { holdingsOf } from '../../core/sectors/index.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import { PosterError } from '../../domain/errors.ts';
import type { ActorId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { servedMiners } from '../base/config/served-miners.ts';
import type { LocalVanilla } from '../proving/gather/work-gather.ts';
import { RequestService } from '../proving/requests/request-service.ts';
import { RequestSlots } from '../proving/requests/request-slots.ts';
import { WindowRequests } from '../proving/requests/window-requests.ts';
import { verifies } from '../proving/workers/native-command.ts';
import type { Winning } from './build-winning.ts';
import type { Context } from './context.ts';

export interface Requests {
	/** The vanilla proofs that this node serves: those that callers supplied, or else those of its storage. */
	readonly vanilla: LocalVanilla;
	readonly createService: (winning: Winning | undefined) => Promise<RequestService>;
	/** Starts the periodic checks. The loop must be running. */
	readonly start: (winning: Winning | undefined) => void;
}

export function buildRequests(context: Context, storage: LocalVanilla | undefined): Requests {
	const { options, services, stack, state, values, hub, keeper, enqueue } = context;
	const { workers, book, clock, log, metrics } = services;
	const { self } = state.config;
	const slots = new RequestSlots(state, values, clock);
	const window = new WindowRequests({
		state,
		book,
		clock,
		enqueue,
		hasProver: ({ miner, proofType }) => slots.count('window', [proofType], miner) > 0,
	});
	const vanilla: LocalVanilla = {
		async *generate(request, signal) {
			const supplied = window.supplied(request);
			if (supplied !== undefined) yield supplied;
			else if (storage !== undefined) yield* storage.generate(request, signal);
			else throw new PosterError('no-storage', 'this node has no storage role');
		},
	};
	const createService = async (winning: Winning | undefined): Promise<RequestService> =>
		new RequestService({
			window,
			winning: winning?.requests,
			slots,
			verifiable: verifies(options.config) ? (await workers.verifier.keys()).map(({ proofType }) => proofType) : [],
			miners: () => servedMiners(keeper.current.roster, self).map(({ miner }) => miner),
			hasStorage: (miner) => membersWith(state, 'storage', miner).some((id) => id !== self || storage !== undefined),
			holds: (miner, sectors) => inspect(state, clock.now(), () => isHeld(state, miner, Bitfield.of(sectors))),
			clock,
			log,
			metrics,
		});
	const start = (winning: Winning | undefined): void => {
		const check = (): void => {
			cancel = clock.after(limits.requestCheckMs, check);
			slots.advertise(winning && { proofTypes: winning.provable(), miners: options.config.winning?.miners ?? null });
			window.check();
		};
		let cancel = clock.after(0, check);
		stack.defer(() => cancel());
		stack.defer(() => window.close());
		stack.defer(hub.subscribe(({ type }) => type === 'result-stored' && window.check()));
	};
	return { vanilla, createService, start };
}

function isHeld(state: State, miner: ActorId, sectors: Bitfield): boolean {
	const lacking = membersWith(state, 'storage', miner)
		.filter((id) => isReachable(state, id))
		.reduce((rest, id) => rest.subtract(holdingsOf(state, id, miner)?.intersect(rest) ?? Bitfield.empty), sectors);
	return lacking.size === 0;
}

/** Starts the server of [curio]. Other nodes do not load the gRPC library. */
export async function openCurio({ options, services, stack }: Context, service: RequestService): Promise<void> {
	const { curio } = options.config;
	if (curio === undefined) return;
	const { startCurioServer } = await import('../../compat/curio/server.ts');
	stack.use(await startCurioServer({ service, clock: services.clock, log: services.log }, curio));
}
