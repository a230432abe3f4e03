/** What a verdict says about lotus-miner's own prover, which stands in for a mesh that cannot prove. */
import { stoppedRoles } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Verdict } from './api.ts';
import { type Unknown, unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';

/** `stopping` are the incidents that cost the miner whole proofs. Lotus's prover covers those of the mesh's members. */
export function fallbackOf(path: MinerPath, stopping: readonly Incident[]): Verdict['fallback'] {
	const caller = path.callers().find(({ needsWindow, provesItself }) => needsWindow && provesItself);
	if (caller === undefined) return undefined;
	if (caller.hasLeft) return 'in-use';
	return stopping.some((one) => stoppedRoles(one) !== undefined) ? 'available' : undefined;
}

/** After a hand-back the mesh may pass every check, but the deadline depends on a prover that the mesh cannot test. */
export function handBackDoubt(path: MinerPath): Unknown | undefined {
	const alarm = path.faults('capacity').find(({ code }) => code === 'adapter-disconnected');
	if (alarm === undefined || fallbackOf(path, []) !== 'in-use') return undefined;
	return unknown('no-adapter', alarm.detail, alarm.fix);
}

/** True if lotus-miner is known to have another prover, and has been left to it. The mesh's proof times then do not matter. */
export function usesKnownFallback(path: MinerPath): boolean {
	return path.callers().some(({ needsWindow, provesItself, hasLeft, setup: { window } }) => {
		const isKnown = window.hasBuiltin === true || window.otherWorkers > 0;
		return needsWindow && provesItself && hasLeft && isKnown;
	});
}
