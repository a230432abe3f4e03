/** Serves the checks of `doctor` that depend on the settings. Only the node knows its flags, variables and mounts. */
import { PrometheusMetrics } from '../../../adapters/observe/metrics.ts';
import type { Log } from '../../../ports/log.ts';
import { ownRoles } from '../../base/config/roles.ts';
import { servedMiners } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import { ChainChecks } from './chain.ts';
import { type CheckResult, type ExaminedNode, run } from './finding.ts';
import { checkPaths } from './paths.ts';
import { checkRoles } from './roles.ts';
import { checkWorkers, type StartedWorkers } from './workers.ts';

/** The response of `POST /doctor`. */
export interface DoctorReport {
	readonly checks: readonly CheckResult[];
	/** Of the first full node that answered. */
	readonly head: { readonly timestamp: number } | undefined;
}

type DoctorParts = Needs<'home' | 'settings' | 'roster' | 'clock' | 'http' | 'control'> & StartedWorkers;
type Summaries = { summaries(): readonly Pick<MinerSummary, 'minerId' | 'proofType'>[] };

const ignore = (): void => undefined;
/** The clients of a check must not write into the node's log. */
const SILENT: Log = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => SILENT };

export function startDoctor(node: DoctorParts, health: Summaries): void {
	let running: Promise<DoctorReport> | undefined;
	node.control.routes.post('/doctor', async (context) => {
		running ??= examine(node, health).finally(() => {
			running = undefined;
		});
		return context.json(await running);
	});
}

async function examine(node: DoctorParts, health: Summaries): Promise<DoctorReport> {
	const [{ home, clock }, config, roster] = [node, node.settings.current, node.roster()];
	const miners = servedMiners(roster, home.identity.id);
	const running = { status: ownRoles(config, roster, home.identity.id) };
	const examined: ExaminedNode = { home, config, roster, miners, running };
	await using chain = new ChainChecks(examined, {
		clock,
		http: node.http,
		log: SILENT,
		metrics: new PrometheusMetrics(),
	});
	const checks = await Promise.all([
		Array.fromAsync(run('roles', checkRoles(examined))),
		Array.fromAsync(chain.all()),
		Array.fromAsync(run('storage', checkPaths(config.storage?.paths ?? [], true))),
	]);
	const workers = await Array.fromAsync(checkWorkers(config, node, chain.neededTypes(health.summaries())));
	return { checks: [...checks.flat(), ...workers], head: chain.head && { timestamp: chain.head.timestamp } };
}
