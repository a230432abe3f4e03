/**
 * What a verdict says about lotus-miner's own prover. If the mesh cannot prove, its adapter disconnects, and
 * lotus-miner proves by itself. This is called handing the deadline back.
 *
 * Invariant: the fallback never makes a miner safe, because the mesh cannot test it.
 *
 * Example: the only prover of f01000 dies. The miner is at risk, with the fallback `available`. Once the adapter has
 * disconnected, the fallback is `in-use`. If the prover returns while the adapter stays away, the verdict is unknown.
 */
import { stoppedRoles } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import { type Unknown, unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';

/** `stopping` are the incidents that stop whole proofs. Lotus's prover helps only if one is the fault of a member. */
export function fallbackOf(path: MinerPath, stopping: readonly Incident[]): Verdict['fallback'] {
	const software = path.requesters().find(({ provesItself }) => provesItself);
	if (software === undefined) return undefined;
	if (software.hasLeft) return 'in-use';
	return stopping.some((one) => stoppedRoles(one) !== undefined) ? 'available' : undefined;
}

/** After a hand-back the mesh may pass every check, but the deadline depends on a prover that the mesh cannot test. */
export function handBackDoubt(path: MinerPath): Unknown | undefined {
	const alarm = path.faults('capacity').find(({ code }) => code === 'adapter-disconnected');
	if (alarm === undefined || fallbackOf(path, []) !== 'in-use') return undefined;
	return unknown('no-adapter', alarm.detail, alarm.fix);
}
