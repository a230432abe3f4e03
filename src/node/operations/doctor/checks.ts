/** The one list of the checks of a node's settings. A running node runs it itself, and `doctor` runs it for a config file. */
import type { OwnRoles } from '../../base/config/resolve/roles.ts';
import type { MinerSummary } from '../../monitoring/observations/sectors/api.ts';
import type { ChainChecks } from './chain.ts';
import { type CheckResult, type ExaminedNode, ok, run } from './finding.ts';
import { checkGpus } from './gpu-driver.ts';
import { checkPaths } from './paths.ts';
import { checkRoles } from './roles.ts';
import { checkSoftware, type WorkersOf } from './software.ts';
import { checkMemory, checkParameters, type StartedWorkers } from './workers.ts';

/** What a running node knows beyond its config file. */
interface Reported extends Partial<OwnRoles> {
	readonly miners?: readonly Pick<MinerSummary, 'minerId' | 'proofType'>[];
	readonly workersOf?: WorkersOf;
}

/** `started` is undefined if the workers cannot start. */
export async function* checkSettings(
	node: ExaminedNode,
	chain: ChainChecks,
	started: StartedWorkers | undefined,
	reported: Reported | undefined,
): AsyncGenerator<CheckResult> {
	// A hung path and a hung full node must not add up their timeouts.
	const ofChain = Array.fromAsync(checkChain(chain));
	const epoch = Promise.allSettled([ofChain]).then(() => chain.head?.height ?? -1);
	const parallel = [
		Array.fromAsync(run('roles', checkRoles(node, reported))),
		ofChain,
		Array.fromAsync(run('storage', checkPaths(node))),
		Array.fromAsync(run('software', checkSoftware(node, chain.http, reported?.workersOf, epoch))),
	];
	yield* (await Promise.all(parallel)).flat();
	if (started === undefined) return;
	yield* run('parameters', checkParameters(node.config, started, chain.neededTypes(reported?.miners ?? [])));
	yield* run('memory', checkMemory(node.config, started));
	yield* run('gpu', checkGpus(started.workers, node));
	// `openWorkers` fails if this limit is too low, so nothing is left to check here.
	yield* run('open-files', [ok('the limit is high enough')]);
}

async function* checkChain(chain: ChainChecks): AsyncGenerator<CheckResult> {
	yield* run('full-node', chain.fullNodes());
	yield* run('token', chain.tokens());
	yield* run('miner', chain.miners());
	yield* run('sender', chain.senders());
}
