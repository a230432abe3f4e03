/**
 * Checks the miner software's part of a miner's path: it must reach an adapter, see its sectors and be able to pay.
 *
 * whole-path.ts adds these checks to those of the mesh's own parts. An adapter is the part of a node through which the
 * software requests proofs. In a component's name, `caller` means that software.
 *
 * Invariant: if the mesh cannot tell whether a fault will cost a proof, the check is unknown, and not failed.
 *
 * Example: the only adapter of f01000 is down. With Curio the check fails, because Curio requests every proof there.
 * With a lotus-miner whose own prover is on, it is unknown, because the mesh cannot test that prover.
 */

import { lacksFallback } from '../../programs/common/setup.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { Member } from '../observations/members/members.ts';
import { softwareOf } from './miner-software.ts';
import type { AttachedSoftware } from './path/attached-software.ts';
import { anyOf, type Check, failedBy } from './path/checks.ts';
import { unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isSubmitting, isUnfollowed } from './path/situation.ts';

export function adapterChecks(path: MinerPath): readonly Check[] {
	const { situation } = path;
	const checks = path.attached().flatMap((software) => attachedCheck(software) ?? []);
	// A member of release 0.6 raises only a warning if lotus-miner requests nothing. That miner must not be called
	// safe.
	const noRequests = path.incidents.find((incident) => incident.component === 'caller');
	if (noRequests !== undefined && !isSubmitting(situation, path.miner))
		checks.push(unknown('no-adapter', noRequests.detail, noRequests.fix));
	// Members before release 0.6 do not list their adapters.
	const olderMembers = situation.members.filter(({ profile }) => profile?.adapters === undefined);
	const faults = olderMembers.flatMap((member) => path.faults('adapter', member));
	if (faults.length > 0) checks.push(failedBy(faults) as Check);
	const lacksAdapter = provesOnRequest(path) && path.requesters().length === 0;
	if (lacksAdapter) checks.push(noAdapterDoubt(path, olderMembers[0]));
	return checks;
}

/** Undefined if the software's problem does not count against the miner's power. */
function attachedCheck(software: AttachedSoftware): Check | undefined {
	const { program, setup, provesItself, isSilent, needsWindow, adapters, verifierFaults } = software;
	if (verifierFaults.length > 0) return failedBy(verifierFaults);
	const check = anyOf(adapters.map((adapter) => adapter.check)) as Check;
	// A dead program that only asks for WinningPoSt costs no deadline. `deadSoftwareFaults` keeps its alarm critical.
	if (check.state === 'failed' && isSilent && !needsWindow) return undefined;
	if (check.state === 'passed' || !provesItself) return check;
	// From here on, no adapter is known to work, but lotus-miner may fall back to its own prover.
	if (!needsWindow) return undefined;
	const { hasBuiltin, otherWorkers } = setup.window;
	const reason =
		hasBuiltin || otherWorkers > 0
			? `${program.name} cannot use the mesh, and falls back to a prover that the mesh cannot test.`
			: `${program.name} cannot use the mesh. If its built-in prover is disabled, it proves nothing. No member can read its config.`;
	return unknown('no-adapter', reason, 'Run `poster-node alerts` for the cause.');
}

/** `older` is a member that does not list its adapters, and so may have one. */
function noAdapterDoubt(path: MinerPath, older: Member | undefined): Check {
	if (older !== undefined) {
		const advice = `If this lasts, upgrade ${older.name}.`;
		return unknown('earlier-release', `${older.name} has not listed its adapters.`, advice);
	}
	const { address } = path;
	const reason = `No member takes WindowPoSt requests for ${address}, so the mesh proves no deadline for it.`;
	return unknown('no-adapter', reason, 'Connect your miner software as docs/guides/attach.md describes.');
}

/**
 * Damocles leaves the reading to the mesh, but still skips the sectors that its own machine cannot see. The adapter
 * usually runs on that machine. If it cannot reach a storage node, the mounts of Damocles may be broken too.
 */
export function mountDoubt(path: MinerPath): Check | undefined {
	const managers = path.attached().filter(({ program }) => program.suppliesVanilla === 'never');
	const faultsOf = (holder: Member): Incident[] => managers.flatMap((one) => path.adapterLinkFaults(one, holder));
	const unreachable = path.members('storage').filter((holder) => faultsOf(holder).length > 0);
	const incidents = unreachable.flatMap(faultsOf);
	const [first] = incidents;
	if (first === undefined || path.sectorsLostWith(unreachable) === 0) return undefined;
	const reason = `${headline(first)}. If this also breaks the mounts of ${managers[0]?.program.name}, it cannot prove their sectors.`;
	return { ...unknown('state-unread', reason, first.fix), incidents };
}

/** A payment fault is a warning if it depends on timing or on unknown settings. It may still cost a proof. */
export function paymentDoubt(path: MinerPath): Check | undefined {
	const incidents = path.faults('caller-sender').filter(({ severity }) => severity === 'warning');
	const [first] = incidents;
	return first && { ...unknown('state-unread', first.detail, first.fix), incidents };
}

/** The alarms of miner software that does not answer. They stay critical in active mode, because blocks are lost. */
export function deadSoftwareFaults(path: MinerPath): readonly Incident[] {
	return path.attached().flatMap(({ isSilent, adapters }) => {
		const check = anyOf(adapters.map((adapter) => adapter.check));
		return isSilent && check?.state === 'failed' ? check.incidents : [];
	});
}

/** True if the miner needs the mesh's proofs, and the mesh makes one only when the miner software asks for it. */
export function provesOnRequest(path: MinerPath): boolean {
	const { situation, miner } = path;
	if (isSubmitting(situation, miner) || path.isOnlyWatched()) return false;
	// A prover in the mesh does not make the miner depend on it, unless the miner software is known to have none.
	if (path.isIndependent() && !lacksFallback(softwareOf(path).setup, 'window')) return false;
	if (situation.modeOf(miner) !== 'shadow') return true;
	// Shadow proofs need a chain node and a storage node.
	return isUnfollowed(situation, miner) || path.members('storage').length === 0;
}
