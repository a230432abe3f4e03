/** Keeps the history up to date in the background. */
import { isPosterError } from '../../domain/errors.ts';
import type { NodeId, WorkId } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { fetchStepTimes, type StepMs } from '../base/runtime/step-times.ts';
import { History } from '../monitoring/history/history.ts';
import { OutcomeObserver } from '../monitoring/history/observer.ts';
import { fetchChanges, HISTORY_CHANGES, historySources } from '../monitoring/history/replication.ts';
import type { Member, Members } from '../monitoring/inventory/members.ts';
import type { Context } from './context.ts';

export interface BuiltHistory {
	readonly history: History;
	/** Resolves when the stored rows are in memory. Proving does not wait for that. */
	readonly loaded: Promise<void>;
}

export function buildHistory(context: Context, members: Members): BuiltHistory {
	const { services, stack, state, hub, times, queries, keeper, fatal } = context;
	const { clock, log, store, net } = services;
	const { self } = state.config;
	const history = new History(store, clock);
	const observer = new OutcomeObserver(state, clock, history);
	const warn = (error: unknown): void => {
		if (isPosterError(error)) log.warn({ error, code: error.code }, 'cannot read or write the history');
		else fatal(error);
	};
	const loaded = history.load().catch(warn);
	const shutdown = new AbortController();
	const { signal } = shutdown;
	const sourcesAmong = (candidates: readonly Member[]): ReadonlySet<NodeId> =>
		historySources(
			candidates,
			keeper.current.roster.miners.map(({ miner }) => miner),
		);
	const timesOf = async (prover: NodeId, work: WorkId): Promise<StepMs> => {
		if (prover === self) return times.get(work);
		// The other members get the times from the sources.
		return !signal.aborted && sourcesAmong(members.list()).has(self) ? fetchStepTimes(net.streams, prover, work) : {};
	};
	const exchange = async (): Promise<void> => {
		const sources = sourcesAmong(members.list().filter(({ id }) => id !== self));
		await Promise.all([...sources].map((id) => fetchChanges(history, queries, id, signal)));
	};
	const save = (): Promise<void> => {
		observer.record();
		return history.save().catch(warn);
	};
	const repeat = async (step: () => Promise<void> | void, pauseMs: number = limits.historyPollMs): Promise<void> => {
		await loaded;
		while (!signal.aborted) {
			await step();
			await clock.sleep(pauseMs, signal).catch(() => undefined);
		}
	};
	stack.defer(hub.subscribe((event) => observer.onEvent(event)));
	queries.handle(HISTORY_CHANGES, (cursor) => loaded.then(() => history.changesAfter(cursor)));
	repeat(() => observer.watchChain(), limits.operationsPollMs).catch(fatal);
	// Separate loops, so that a slow peer delays neither saving nor shutdown.
	repeat(() => observer.addTimes(timesOf), limits.operationsPollMs).catch(fatal);
	repeat(exchange).catch(fatal);
	const saved = repeat(save).then(save).catch(fatal);
	stack.defer(() => {
		shutdown.abort();
		return saved;
	});
	return { history, loaded };
}
