/** All that the page knows of the node. The browser cannot load the node's code, so this file has only types. */
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import type { FleetPath } from '../../monitoring/observations/sectors/reports/fleet-paths.ts';
import type { DeadlineReport } from '../../monitoring/observations/sectors/reports/reports.ts';
import type { BlockTrend } from './block-trend.ts';
import type { PastDeadline, PastDetail } from './past.ts';
import type { Snapshot } from './snapshot.ts';
import type { Trend } from './trend.ts';

export type { DeadlineSummary, MinerSummary } from '../../monitoring/observations/sectors/api.ts';
export type { FleetPath } from '../../monitoring/observations/sectors/reports/fleet-paths.ts';
export type { DeadlineReport } from '../../monitoring/observations/sectors/reports/reports.ts';
export type { Connection } from '../control/connections.ts';
export type { Banner } from './banner.ts';
export type { BlockBar, BlockTrend } from './block-trend.ts';
export type { PastDeadline, PastDetail, Window } from './past.ts';
export type { Fault, PartitionBar, Snapshot } from './snapshot.ts';
export type { Trend, TrendPoint } from './trend.ts';

/** The answer of each path. The server and the page are both checked against it. */
export interface DashboardApi {
	'api/snapshot': Snapshot;
	'api/paths': readonly FleetPath[];
	[path: `api/miner/${string}`]: MinerSummary & { readonly paths: readonly FleetPath[] };
	[path: `api/deadline/${string}/${string}`]: DeadlineReport | { readonly error: string };
	'api/last-day': readonly PastDeadline[];
	[path: `api/past/${string}/${string}`]: PastDetail;
	[path: `api/trend/${string}`]: Trend;
	[path: `api/blocks/${string}`]: BlockTrend;
}
