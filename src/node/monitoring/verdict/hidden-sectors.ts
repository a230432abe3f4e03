/**
 * Tells sectors that the mesh cannot see from sectors that cannot be proven. The chain node counts the copies, but
 * the provers or the miner software read them, and they may reach a disk that the chain node cannot.
 *
 * Invariant: a threat that may only hide sectors makes the verdict unknown. By itself it gives neither "at risk" nor
 * "safe".
 *
 * Example: a firewall cuts chain-1 off from store-1, so chain-1 reports 300 sectors without a copy. The provers still
 * fetch those sectors from store-1. The verdict is unknown, and names the broken connection.
 */
import { hostsOf } from '../alarms/faults.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import type { Check } from './path/checks.ts';
import { type Unknown, unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isStorageFault } from './threats.ts';

/**
 * True in three cases, also for the alarms about sectors that follow from them:
 * - Only a chain node's connection is broken.
 * - A storage node has a fault, and a chain node cannot reach a second one, which may have copies.
 * - The miner software reads the disks itself, and a storage node has lost only its worker or its role.
 */
export function mayOnlyHideSectors(path: MinerPath, incident: Incident, pathCheck: Check): boolean {
	// The cause may be listed under another miner of the same node.
	const root = path.situation.incidents.find(({ id }) => id === incident.causedBy) ?? incident;
	const isConsequence = incident !== root;
	const concernsSectors = ['sectors', 'plan', 'read', 'path'].includes(incident.component ?? '');
	if (isConsequence && !concernsSectors) return false;
	const { component, node } = root;
	if (isChainNodeLinkFault(path, root, pathCheck) || mayHaveHiddenCopy(path, root)) return true;
	// Miner software that reads the disks itself needs neither the storage node's worker nor its storage role.
	const softwareReadsDisks = path.isReadBySoftware() || path.isIndependent();
	if (!softwareReadsDisks || node === undefined) return false;
	const hasStorageRole = path.members('storage').some(({ name }) => hostsOf(root).includes(name));
	if (component === 'reader') return true;
	return !hasStorageRole && (component === 'sectors' || component === 'path');
}

/**
 * True if only a chain node's connection is broken. A chain node that also proves reports that as a prover's broken
 * link. Such a link counts here too, unless the miner's proofs depend on it.
 */
function isChainNodeLinkFault(path: MinerPath, fault: Incident, pathCheck: Check): boolean {
	if (fault.component !== 'link') return fault.component === 'connection';
	const affectsEveryReader =
		!path.isReadBySoftware() && path.members('prover').every(({ name }) => fault.nodes.includes(name));
	const isNeeded = affectsEveryReader || (pathCheck.state === 'failed' && pathCheck.incidents.includes(fault));
	if (isNeeded) return false;
	return path.incidents.some(({ component, causedBy }) => component === 'connection' && causedBy === fault.id);
}

/**
 * A storage node has a fault while a chain node cannot reach a second one. That one may have copies of the sectors.
 */
function mayHaveHiddenCopy(path: MinerPath, fault: Incident): boolean {
	const cutsOffOtherHolder = ({ component, node }: Incident): boolean =>
		component === 'connection' &&
		path.members('storage').some(({ name }) => name === node && !hostsOf(fault).includes(name));
	return (fault.component === 'sectors' || isStorageFault(path, fault)) && path.incidents.some(cutsOffOtherHolder);
}

export function hiddenSectorsDoubt(incidents: readonly Incident[]): Unknown | undefined {
	const [cause] = incidents;
	return cause && { ...unknown('state-unread', `${headline(cause)}.`, cause.fix), incidents };
}
