/** The state and services that the builders in this folder share. */

import type { Event } from '../../core/api.ts';
import type { State } from '../../core/poster.ts';
import type { Challenge } from '../../domain/work.ts';
import type { StartOptions } from '../base/config/start-options.ts';
import type { Inbound } from '../base/membership/inbound.ts';
import type { RosterKeeper } from '../base/membership/roster-keeper.ts';
import type { OperatorCommands } from '../base/messaging/operator-commands.ts';
import type { Queries } from '../base/messaging/queries.ts';
import type { SharedValues } from '../base/messaging/shared-values.ts';
import type { NodeAlarms } from '../base/runtime/alarms.ts';
import type { EventHub } from '../base/runtime/event-hub.ts';
import type { Loop } from '../base/runtime/loop.ts';
import type { StepTimes } from '../base/runtime/step-times.ts';
import type { Tasks } from '../base/runtime/tasks.ts';
import type { HealthMonitor } from '../monitoring/health/monitor.ts';
import type { DryRun, DryRunRequest } from '../proving/chain/dry-run.ts';
import type { DuePartitions } from '../proving/chain/due-partitions.ts';
import type { ChainFollower } from '../proving/chain/follower.ts';
import type { Submitter } from '../proving/chain/submitter.ts';
import type { MinerModes } from '../proving/modes/miner-modes.ts';
import type { Services } from './services.ts';

export interface Context {
	readonly options: StartOptions;
	readonly services: Services;
	/** Disposed in reverse order at shutdown. */
	readonly stack: AsyncDisposableStack;
	readonly state: State;
	readonly hub: EventHub;
	readonly alarms: NodeAlarms;
	readonly tasks: Tasks;
	readonly values: SharedValues;
	readonly queries: Queries;
	readonly operator: OperatorCommands;
	readonly health: HealthMonitor;
	readonly modes: MinerModes;
	readonly times: StepTimes;
	readonly inbound: Inbound;
	readonly keeper: RosterKeeper;
	/** Called after each roster change. */
	readonly rosterListeners: Set<() => void>;
	readonly loop: Loop;
	readonly enqueue: (event: Event) => void;
	readonly fatal: (error: unknown) => void;
}

/** The components that need a full node. */
export interface ChainParts {
	readonly follower: ChainFollower;
	readonly submitter: Submitter;
	readonly partitions: DuePartitions;
	readonly announce: (request: DryRunRequest) => Promise<DryRun>;
	/** Cancels a dry run that this node announced. */
	readonly withdraw: (challenge: Challenge) => void;
}
