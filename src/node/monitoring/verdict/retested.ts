/**
 * Decides whether an incident that has vanished may be announced as resolved. A node forgets its alarms when it
 * restarts, so an alarm can vanish without a repair.
 *
 * Invariant: an incident does not count as retested while a check that could raise it again still awaits its result.
 *
 * Example: a slot of prover-1 makes invalid proofs, and the operator restarts the node. The alarm is gone, but the
 * rehearsal's `proof` step has `passed: null`. The resolve waits until that step has run.
 */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Component } from '../../../domain/monitoring/path.ts';
import { minersOf, overlap } from '../alarms/faults.ts';
import type { Incident } from '../alarms/incident.ts';
import type { Outcome } from '../observations/rehearsal/evidence.ts';
import { fromSummary } from './path/evidence.ts';
import { MinerPath } from './path/miner-path.ts';
import type { Situation } from './path/situation.ts';

/** The steps of the rehearsal that find a component's faults. */
const STEPS: Readonly<Partial<Record<Component, readonly string[]>>> = {
	params: ['params', 'proof'],
	verifier: ['params'],
	slot: ['proof'],
	spool: ['spool'],
	link: ['storage'],
	read: ['storage'],
	submitter: ['submission'],
	sender: ['submission'],
};

export function isRetested(incident: Incident, situation: Situation): boolean {
	const { component, nodes, node } = incident;
	const { members, epoch } = situation;
	const miners = situation.miners.filter((miner) => overlap([minerAddress(miner)], minersOf(incident)));
	if (component === 'sectors' || component === 'power' || component === 'plan') {
		return miners.every((miner) => {
			const path = new MinerPath(situation, miner);
			// Without a storage node no sector counts as at risk, so removing that role would look like a repair.
			if (component === 'sectors' && path.members('storage').length === 0) return false;
			const evidence = fromSummary(path, epoch);
			return evidence.state === 'passed' || evidence.doubt === 'no-sectors';
		});
	}
	const storageNode = members.find(({ name }) => name === node)?.id;
	const steps = component === null ? undefined : STEPS[component];
	const isPending = ({ step, target, passed }: Outcome): boolean => {
		if (passed !== null) return false;
		if (!steps?.includes(step)) return false;
		// A prover has one `storage` step for each storage node. Only the one that failed matters.
		return step !== 'storage' || target === storageNode;
	};
	const reporters = members.filter(({ name, state }) => nodes.includes(name) && state === 'up');
	return !reporters.some(({ id }) => miners.some((miner) => situation.outcomes(id, miner).some(isPending)));
}
