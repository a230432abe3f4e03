/** The shared services on which every feature builds. None of them can stop the node. */

import type { Event } from '../../core/api.ts';
import type { CoreReader } from '../../core/reader.ts';
import type { Roster } from '../../domain/roster.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Http } from '../../ports/http.ts';
import type { Log } from '../../ports/log.ts';
import type { Machine } from '../../ports/machine.ts';
import type { Mesh } from '../../ports/mesh.ts';
import type { Metrics } from '../../ports/metrics.ts';
import type { Random } from '../../ports/random.ts';
import type { Store } from '../../ports/store.ts';
import type { Streams } from '../../ports/streams.ts';
import type { LiveConfig } from './config/reload/live-config.ts';
import type { StartOptions } from './config/reload/start-options.ts';
import type { ControlServer } from './control/server.ts';
import type { Notices } from './messaging/notices.ts';
import type { OperatorCommands } from './messaging/operator-commands.ts';
import type { Queries } from './messaging/queries.ts';
import type { SharedValues } from './messaging/shared-values.ts';
import type { NodeAlarms } from './runtime/alarms.ts';
import type { EventHub } from './runtime/event-hub.ts';
import type { StepTimes } from './runtime/step-times.ts';
import type { Tasks } from './runtime/tasks.ts';

export interface NodeBase extends Pick<StartOptions, 'home' | 'config' | 'version'> {
	/** The config in force, which a reload changes. `config` stays the config of the start. */
	readonly settings: LiveConfig;
	readonly clock: Clock;
	readonly random: Random;
	readonly http: Http;
	readonly machine: Machine;
	readonly log: Log;
	readonly metrics: Metrics;
	readonly store: Store;
	readonly mesh: Mesh;
	readonly streams: Streams;
	readonly roster: () => Roster;
	readonly core: CoreReader;
	/** The only way to change the core. */
	readonly enqueue: (event: Event) => void;
	/** Passes decisions and alarms to the log, the metrics and `/events`. */
	readonly hub: EventHub;
	readonly alarms: NodeAlarms;
	readonly tasks: Tasks;
	/** How long each step of a partition took on this node. */
	readonly times: StepTimes;
	/** Small values that are replicated to every member. */
	readonly values: SharedValues;
	/** Tells the members that the answer to a query has changed. */
	readonly notices: Notices;
	/** Requests to one member. */
	readonly queries: Queries;
	/** Commands and settings that an operator key has signed. */
	readonly operator: OperatorCommands;
	readonly control: ControlServer;
	/** Disposed in reverse order at shutdown. */
	readonly stack: AsyncDisposableStack;
}

/** The services that one feature uses. */
export type Needs<Name extends keyof NodeBase> = Pick<NodeBase, Name>;
