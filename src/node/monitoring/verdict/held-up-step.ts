/**
 * How long a repair may take depends on which step of a deadline's work waits for it. A prover must be back in time to
 * compute the proofs, but a submitter only in time to send them. This file finds that step for a fault, and
 * time-left.ts then asks the forecast how late it can begin. planning/forecast.ts defines the steps.
 *
 * Invariant: a step that the miner software tries only once counts as `start`, because a later repair saves nothing.
 *
 * Example: a disk is gone. After a take-over the mesh waits for it, so the step is `reading`. A watched lotus-miner skips
 * its sectors at the challenge, so the step is `start`.
 */
import { limits } from '../../../domain/limits.ts';
import type { Component } from '../../../domain/monitoring/path.ts';
import { hostsOf, membersAtFault } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Member } from '../observations/members/members.ts';
import { dueSectors } from '../observations/sectors/chain/due-sectors.ts';
import { makesSoftwareSkip } from './miner-software.ts';
import { isSubmitting, softwareSends } from './path/situation.ts';
import { type Absence, NO_ABSENCE } from './planning/absence.ts';
import type { Forecast, Step } from './planning/forecast.ts';
import { stepWithoutAdapter, stepWithoutSectors, stepWithoutSlots } from './planning/needs.ts';
import type { PlannedPath } from './planning/planned-path.ts';
import type { Window } from './planning/windows.ts';

const PROVING: readonly (Component | null)[] = ['params', 'slot', 'spool', 'capacity', 'plan'];
const SENDING: readonly (Component | null)[] = ['submitter', 'signers', 'sender', 'message'];
/** The miner software keeps running during these faults. In a component's name, `caller` means that software. */
const NEEDS_NO_RESTART: readonly (Component | null)[] = ['caller-full-node', 'full-node', 'head', 'caller-sender'];

/** For a fault that hides sectors. The step depends on how many of them a window has. */
export function readingStep(forecast: Forecast, path: PlannedPath, cause: Incident): (window: Window) => Step {
	const isTakenOver = !softwareSends(path.situation, path.miner);
	const step = isTakenOver ? 'reading' : stepWithoutSectors(path, knownAbsences(forecast, path, cause));
	return (window) => (step === 'reading' && isSentWithoutHold(path, cause, window) ? 'early-reading' : step);
}

/**
 * If the miner software has stopped together with the disks, it skips no sectors, which leaves more time. This returns
 * what is known to have stopped with each member at fault. A silent member may only be cut off from the network, so its
 * machine counts as off only if the others probe the miner software, and get no answer either.
 */
function knownAbsences(
	{ situation, machineOf }: Forecast,
	{ miner }: PlannedPath,
	cause: Incident,
): readonly Absence[] {
	const probed = situation.probedMachines(miner);
	if (probed.length === 0 || probed.some(({ isUp }) => isUp)) return [];
	const names = membersAtFault(cause);
	const members = situation.members.filter(({ name }) => names.includes(name));
	return members.map((one) => (one.state === 'up' ? NO_ABSENCE : machineOf(one)));
}

/**
 * The mesh normally holds back a proof that skips sectors, in case they return. But if a working storage node has
 * refused only a few, the proof is sent at the opening, and the repair must come before that.
 */
function isSentWithoutHold(path: PlannedPath, { component, error, node }: Incident, { summary }: Window): boolean {
	if (component !== 'sectors') return false;
	const isOffline = error === 'stream-not-connected' || path.faults('path').some((one) => one.node === node);
	const countLimit = limits.manySkips * summary.duePartitions;
	const shareLimit = (dueSectors(summary) * limits.manySkipsPermille) / 1000;
	return !isOffline && summary.atRisk <= Math.min(countLimit, shareLimit);
}

/** For a fault that stops whole proofs or their messages. */
export function provingStep(path: PlannedPath, cause: Incident): Step {
	if (SENDING.includes(cause.component)) return 'sending';
	if (makesSoftwareGiveUp(path, cause)) return 'start';
	if (cause.component === 'caller-sender' || !path.needsMeshProofs())
		return NEEDS_NO_RESTART.includes(cause.component) ? 'running-software' : 'software';
	if (stopsAdapter(path, cause)) return stepWithoutAdapter(path);
	return stopsOnlySlots(path, cause) ? stepWithoutSlots(path) : 'proving';
}

/** True if the miner software does not try again after this fault. */
function makesSoftwareGiveUp(path: PlannedPath, cause: Incident): boolean {
	const { givesUpOn } = path.software().program;
	if (cause.component === 'caller-sender') return givesUpOn.includes('send');
	if (makesSoftwareSkip(cause)) return true;
	return givesUpOn.includes('proof') && path.requesters().some(({ verifierFaults }) => verifierFaults.includes(cause));
}

function stopsAdapter(path: PlannedPath, cause: Incident): boolean {
	if (cause.component !== 'member' && cause.component !== 'adapter') return false;
	const hosts = path.requesters().flatMap(({ adapters }) => adapters.map(({ member }) => member));
	return happensOnAny(cause, hosts);
}

/** A member that is down stops more than its slots if the mesh also needs it to send the proofs. */
function stopsOnlySlots(path: PlannedPath, cause: Incident): boolean {
	if (cause.component !== 'member') return PROVING.includes(cause.component);
	if (!isSubmitting(path.situation, path.miner)) return true;
	return !happensOnAny(cause, [...path.members('chain'), ...path.members('submitter')]);
}

function happensOnAny(cause: Incident, members: readonly Member[]): boolean {
	return members.some(({ name }) => hostsOf(cause).includes(name));
}
