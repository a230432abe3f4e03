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
import type { Member } from '../observations/members/members.ts';
import type { Check } from './path/checks.ts';
import { type Unknown, unknown } from './path/evidence.ts';
import type { MinerPath } from './path/miner-path.ts';
import { isStorageFault } from './threats.ts';

/** The alarms of these components appear whenever the mesh loses sight of sectors, whatever the cause. */
const ABOUT_SECTORS = ['sectors', 'plan', 'read', 'path'];

/** An alarm about sectors is judged by its cause. Any other alarm that has a cause is a threat of its own. */
export function mayOnlyHideSectors(path: MinerPath, incident: Incident, pathCheck: Check): boolean {
	// The cause may be listed under another miner of the same node.
	const cause = path.situation.incidents.find(({ id }) => id === incident.causedBy) ?? incident;
	if (cause !== incident && !ABOUT_SECTORS.includes(incident.component ?? '')) return false;
	return (
		cutsOffOnlyChainNode(path, cause, pathCheck) || mayHaveHiddenCopy(path, cause) || stopsOnlyMeshReads(path, cause)
	);
}

/**
 * A chain node cannot reach a storage node, but whoever reads the sectors still may.
 *
 * A chain node reports this as a broken `connection`. If it also proves, it reports a broken `link` too, and that is
 * listed as the cause. Such a link is a real threat only if the miner's proofs need it.
 */
function cutsOffOnlyChainNode(path: MinerPath, fault: Incident, pathCheck: Check): boolean {
	if (fault.component === 'connection') return true;
	if (fault.component !== 'link') return false;
	const cutsOffEveryReader =
		!path.isReadBySoftware() && path.members('prover').every(({ name }) => fault.nodes.includes(name));
	const breaksPath = pathCheck.state === 'failed' && pathCheck.incidents.includes(fault);
	if (cutsOffEveryReader || breaksPath) return false;
	return path.incidents.some(({ component, causedBy }) => component === 'connection' && causedBy === fault.id);
}

/**
 * A disk of store-1 has failed, and the chain node finds no other copy. But it cannot reach store-2 at the moment, so
 * it does not know whether store-2 has one.
 */
function mayHaveHiddenCopy(path: MinerPath, fault: Incident): boolean {
	if (fault.component !== 'sectors' && !isStorageFault(path, fault)) return false;
	const otherHolders = path.members('storage').filter(({ name }) => !hostsOf(fault).includes(name));
	const isCutOff = ({ name }: Member): boolean =>
		path.incidents.some(({ component, node }) => component === 'connection' && node === name);
	return otherHolders.some(isCutOff);
}

/**
 * A storage node's worker has died, or the roster has taken its storage role. The mesh then cannot read its sectors.
 * The disks are intact, so miner software that reads them itself still proves.
 */
function stopsOnlyMeshReads(path: MinerPath, fault: Incident): boolean {
	const softwareReadsDisks = path.isReadBySoftware() || path.isIndependent();
	if (!softwareReadsDisks || fault.node === undefined) return false;
	if (fault.component === 'reader') return true;
	const hasStorageRole = path.members('storage').some(({ name }) => hostsOf(fault).includes(name));
	return !hasStorageRole && (fault.component === 'sectors' || fault.component === 'path');
}

export function hiddenSectorsDoubt(incidents: readonly Incident[]): Unknown | undefined {
	const [cause] = incidents;
	return cause && { ...unknown('state-unread', `${headline(cause)}.`, cause.fix), incidents };
}
