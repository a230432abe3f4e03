/** Restores the core and builds its loop, the recorder, the roster keeper and the inbound statement filter. */

import type { CoreConfig, Effect } from '../../core/api.ts';
import { step } from '../../core/poster.ts';
import { currentEpoch } from '../../core/runtime/index.ts';
import { limits } from '../../domain/limits.ts';
import type { Roster } from '../../domain/roster.ts';
import { configuredEpochMs, configuredRoles } from '../base/config/config.ts';
import { missingRoles } from '../base/config/roles.ts';
import type { StartOptions } from '../base/config/start-options.ts';
import { Inbound } from '../base/membership/inbound.ts';
import { loadRoster, type SignedRoster } from '../base/membership/roster-file.ts';
import { RosterKeeper } from '../base/membership/roster-keeper.ts';
import { OperatorCommands } from '../base/messaging/operator-commands.ts';
import { Queries } from '../base/messaging/queries.ts';
import { SharedValues } from '../base/messaging/shared-values.ts';
import { openRecorder } from '../base/recorder/recorder.ts';
import { NodeAlarms } from '../base/runtime/alarms.ts';
import { EventHub } from '../base/runtime/event-hub.ts';
import { guardedLoop } from '../base/runtime/guarded-loop.ts';
import { StepTimes } from '../base/runtime/step-times.ts';
import { startCore } from '../base/runtime/stored-entries.ts';
import { Tasks } from '../base/runtime/tasks.ts';
import { HealthMonitor } from '../monitoring/health/monitor.ts';
import { MinerModes } from '../proving/modes/miner-modes.ts';
import { membersOf } from './build-health.ts';
import type { Context } from './context.ts';
import type { Services } from './services.ts';

const SECOND_MS = 1000;
/** An incarnation is a u32 on the wire. */
const MAX_INCARNATION = 2 ** 32 - 1;

export interface ContextOptions {
	readonly run: (effect: Effect) => void;
	/** Shuts the node down with an error. */
	readonly fatal: (error: unknown) => void;
}

export interface OpenedContext {
	readonly context: Context;
	/** Keys of the stored entries that were set aside. */
	readonly aside: readonly string[];
}

/** The caller starts the loop. */
export async function openContext(
	options: StartOptions,
	services: Services,
	stack: AsyncDisposableStack,
	{ run, fatal }: ContextOptions,
): Promise<OpenedContext> {
	const { clock, log, metrics, quarantine, net, wallet } = services;
	const { home } = options;
	const roster = await loadRoster(home);
	const { state, aside } = await startCore(services, coreConfig(options, services, roster));
	const recorder = openRecorder(options, services, state);
	stack.defer(() => recorder.close());
	const { loop, enqueue } = guardedLoop(services, {
		step: (event, now) => recorder.watch(event, now, () => step(state, event, now)),
		rest: () => recorder.rest(),
		run,
		epoch: () => currentEpoch(state.clock, clock.now()),
		fatal,
	});
	const inbound = new Inbound(
		{ identity: home.identity, clock, metrics },
		{ network: roster.roster.network, quarantined: (hash) => quarantine.has(hash), enqueue },
		roster.roster,
	);
	const hub = new EventHub(
		clock,
		log,
		metrics,
		(work) => (state.partitions.get(work) ?? state.recoveries.get(work))?.item,
	);
	const alarms = new NodeAlarms(hub);
	const rosterListeners = new Set<() => void>();
	const changed = (newest: Roster): void => {
		inbound.setRoster(newest);
		wallet?.setRoster(newest);
		alarms.replace('role-missing', missingRoles(options.config, newest, home.identity.id));
		for (const listener of rosterListeners) listener();
	};
	const keeper = new RosterKeeper({ home, mesh: net.mesh, log, enqueue, changed, moved: fatal }, roster);
	const times = new StepTimes((step, ms) => metrics.observe('poster_step_seconds', ms / SECOND_MS, { step }));
	const tasks = stack.use(new Tasks({ clock, log, alarms }));
	const values = stack.use(new SharedValues(state, clock, enqueue));
	const queries = new Queries(net.streams, home.identity.id, () => keeper.current.roster);
	const operator = await OperatorCommands.open({
		...services,
		...home,
		...{ tasks },
		values,
		queries,
		roster: () => keeper.current.roster,
	});
	const context = {
		options,
		services,
		stack,
		state,
		hub,
		alarms,
		tasks,
		values,
		queries,
		operator: stack.use(operator),
		modes: new MinerModes(operator),
		health: new HealthMonitor({
			queries,
			streams: net.streams,
			members: membersOf(state, keeper, () => clock.now()),
			alarms,
			metrics,
		}),
		times,
		inbound,
		keeper,
		rosterListeners,
		loop,
		enqueue,
		fatal,
	};
	return { context, aside };
}

function coreConfig({ home, config }: StartOptions, services: Services, { roster, hash }: SignedRoster): CoreConfig {
	const { workers, proofTypes, slotFilters, keysHash, blockDelaySeconds } = services;
	return {
		self: home.identity.id,
		network: roster.network,
		roster,
		rosterHash: hash,
		roles: configuredRoles(config),
		slots: workers.slots.map(({ name }) => name),
		slotFilters,
		proofTypes,
		keys: keysHash,
		epochMs: configuredEpochMs(config, roster.network) ?? null,
		epochMsGuess: (blockDelaySeconds ?? limits.epochSecondsGuess) * SECOND_MS,
		firstIncarnation: Math.min(Math.max(1, Math.floor(services.clock.wallMs() / SECOND_MS)), MAX_INCARNATION),
	};
}
