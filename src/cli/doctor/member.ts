/** The node that `doctor` examines, apart from its config. */
import type { Roster } from '../../domain/roster.ts';
import type { Home } from '../../node/base/home/home.ts';
import type { StatusReport } from '../../node/operations/control/api.ts';
import type { ControlClient } from '../control-client.ts';

export interface Running {
	readonly control: ControlClient;
	readonly status: StatusReport;
}

export interface Member {
	readonly home: Home;
	readonly roster: Roster;
	/** Undefined while the node is stopped. */
	readonly running: Running | undefined;
}
