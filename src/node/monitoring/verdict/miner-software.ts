/**
 * What a verdict requires of the miner software itself, with or without an adapter.
 *
 * Invariant: if a member is set up to probe miner software that may send proofs, "safe" needs a passed probe
 * from a member that is not down. A dead member raises no alarm, so its silence proves nothing.
 *
 * Example: f01000 is in standby mode, and only chain-1 probes its Curio. When chain-1 goes down, the verdict is
 * unknown: "No member checks Curio while chain-1 is down."
 */
import { type Component, SOFTWARE } from '../../../domain/monitoring/path.ts';
import { countOf } from '../../../text/format.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Member } from '../observations/members/members.ts';
import { findSoftware, type ProvingSoftware } from '../observations/miner-software/find-software.ts';
import { unconfirmedWorkers } from '../observations/miner-software/probes/machine-workers.ts';
import type { Part } from '../observations/miner-software/probes/software-faults.ts';
import type { Check } from './path/checks.ts';
import { unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isSubmitting, softwareSends } from './path/situation.ts';

/** An adapter notices the death of its program first, so its alarm can stand for the outage. */
const OUTAGE: readonly (Component | null)[] = [...SOFTWARE, 'adapter'];

export function softwareOf({ situation, miner }: MinerPath): ProvingSoftware {
	return findSoftware(situation.members, situation.setupOf, miner);
}

/** The members whose config lets them probe this part of the miner software, whether they run or not. */
export function probersOf({ situation, miner }: MinerPath, part: Part): readonly Member[] {
	return situation.members.filter(({ profile }) =>
		profile?.software?.some(({ miners, probes }) => miners.includes(miner) && probes.includes(part)),
	);
}

/** True while an alarm reports that a machine of the miner software, or its full node, has failed. */
export function hasSoftwareOutage(path: MinerPath): boolean {
	return SOFTWARE.some((part) => path.faults(part).length > 0);
}

/** True if the miner software still proves, but has lost a machine that alone serves some sectors. */
export function makesSoftwareSkip({ component, count }: Incident): boolean {
	return component === 'caller-process' && count !== undefined;
}

/** True for an outage of the miner software while the mesh sends the proofs that it omits. */
export function isCoveredOutage({ situation, miner }: MinerPath, incident: Incident): boolean {
	if (!OUTAGE.includes(incident.component) || !isSubmitting(situation, miner)) return false;
	// A program that still proves lands its skips, unless the mesh is faster.
	return !(makesSoftwareSkip(incident) && softwareSends(situation, miner) && situation.isMeshSlower(miner));
}

/**
 * Undefined if each probed part has passed and no needed worker is unconfirmed. Also if an alarm already reports an
 * outage, and after a take-over.
 */
export function probeDoubt(path: MinerPath): Check | undefined {
	const { situation, miner } = path;
	if (!softwareSends(situation, miner) || hasSoftwareOutage(path)) return undefined;
	for (const part of SOFTWARE) {
		const probers = probersOf(path, part);
		const running = probers.filter(({ state }) => state !== 'down');
		const first = running[0] ?? probers[0];
		if (first === undefined) continue;
		if (running.some(({ id }) => situation.hasPassedProbe(id, part, miner))) continue;
		const { name } = softwareOf(path).program;
		const what = part === 'caller-process' ? name : `the full node of ${name}`;
		if (running.length === 0) {
			const advice = `Start ${first.name}, or copy its [[miner_software]] to another member.`;
			const state = first.profile?.draining ? 'drained' : 'down';
			return unknown('member-absent', `No member checks ${what} while ${first.name} is ${state}.`, advice);
		}
		const advice = 'If this lasts, `poster-node alerts` shows the cause.';
		return unknown('unconfirmed', `${first.name} has not confirmed that ${what} works.`, advice);
	}
	const restart = unconfirmedWorkers(softwareOf(path), situation.probedMachines(miner), path.summary);
	return restart && unknown('state-unread', restart.reason, restart.advice);
}

/** Standby exists for the day when the miner software dies, and sectors that we read through it vanish with it. */
export function proxyDoubt(path: MinerPath): Check | undefined {
	const count = path.summary?.onlyProxied ?? 0;
	if (count === 0 || path.situation.modeOf(path.miner) !== 'standby') return undefined;
	const { kind, program } = softwareOf(path);
	const name = kind === undefined ? 'your miner software' : program.name;
	const reason = `The mesh reads ${countOf(count, 'sector')} only through ${name}, so it cannot stand in if ${name} dies.`;
	const advice = 'Run a storage node on each machine that has these sectors, or mount their disks on a storage node.';
	return unknown('state-unread', reason, advice);
}
