/** Serves the checks of `doctor` that depend on the settings. Only the node knows its flags, variables and mounts. */

import { PrometheusMetrics } from '../../../io/observe/metrics.ts';
import type { Log } from '../../../ports/log.ts';
import type { MinerSoftware } from '../../base/config/resolve/miner-software.ts';
import { serve } from '../../base/control/routes.ts';
import type { Needs } from '../../base/node-base.ts';
import { workersOf } from '../../monitoring/observations/miner-software/probes/machine-workers.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { ChainChecks } from './chain.ts';
import { checkSettings } from './checks.ts';
import type { CheckResult } from './finding.ts';
import type { StartedWorkers } from './workers.ts';

/** The response of `POST /doctor`. */
export interface DoctorReport {
	readonly checks: readonly CheckResult[];
	/** Of the first full node that answered. */
	readonly head: { readonly timestamp: number } | undefined;
}

type DoctorParts = Needs<'home' | 'settings' | 'roster' | 'clock' | 'http' | 'control' | 'values' | 'machine'> &
	StartedWorkers;
type Summaries = { summaries(): readonly MinerSummary[] };

const ignore = (): void => undefined;
/** The clients of a check must not write into the node's log. */
const SILENT: Log = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => SILENT };

export function startDoctor(node: DoctorParts, health: Summaries) {
	let running: Promise<DoctorReport> | undefined;
	return serve(node.control, {
		'POST /doctor': () => {
			running ??= examine(node, health).finally(() => {
				running = undefined;
			});
			return running;
		},
	});
}

async function examine(node: DoctorParts, health: Summaries): Promise<DoctorReport> {
	const { home, clock, http } = node;
	const examined = { home, config: node.settings.current, roster: node.roster(), isStopped: false };
	await using chain = new ChainChecks(examined, { clock, http, log: SILENT, metrics: new PrometheusMetrics() });
	const miners = health.summaries();
	const reported = { miners, workersOf: (record: MinerSoftware) => workersOf(record, node, miners).workers };
	const checks = await Array.fromAsync(checkSettings(examined, chain, node, reported));
	return { checks, head: chain.head && { timestamp: chain.head.timestamp } };
}
