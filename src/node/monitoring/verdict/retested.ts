/** An alarm can vanish without a repair, because its node has restarted. Only a check that has run since shows health. */

import { minerAddress } from '../../../codec/chain/address.ts';
import type { Component } from '../../../domain/path.ts';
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

/** False while a check that could raise the incident again has no result. */
export function isRetested(incident: Incident, situation: Situation): boolean {
	const { component, nodes, node } = incident;
	const { members, epoch } = situation;
	const miners = situation.miners.filter((miner) => overlap([minerAddress(miner)], minersOf(incident)));
	if (component === 'sectors' || component === 'power' || component === 'plan') {
		return miners.every((miner) => {
			const path = new MinerPath(situation, miner);
			if (component === 'sectors' && path.members('storage').length === 0) return false;
			const evidence = fromSummary(path, epoch);
			return evidence.state === 'passed' || evidence.doubt === 'no-sectors';
		});
	}
	const holder = members.find(({ name }) => name === node)?.id;
	const isOwed = ({ step, target, passed }: Outcome): boolean =>
		passed === null &&
		component !== null &&
		!!STEPS[component]?.includes(step) &&
		(step !== 'storage' || target === holder);
	const reporters = members.filter(({ name, state }) => nodes.includes(name) && state === 'up');
	return !reporters.some(({ id }) => miners.some((miner) => situation.outcomes(id, miner).some(isOwed)));
}
