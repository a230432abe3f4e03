/** Links that fail. */
import { LEAN } from '../layouts.ts';
import { FULL_NODE } from '../rig.ts';
import type { Fault } from '../trial.ts';

/** Proofs still reach the chain node through the third member. */
function chainFirewall(peer: string): Fault {
	return {
		layout: LEAN,
		codes: ['member-unreachable'],
		names: () => ['chain-1', peer],
		isHarmless: true,
		async inject(rig) {
			const open = rig.firewall('chain-1', peer);
			return (operator) => operator.told(/firewall/i, open);
		},
	};
}

export const NETWORK_FAULTS: Record<string, Fault> = {
	firewall: {
		layout: LEAN,
		codes: ['storage-unreachable'],
		names: () => ['prover-1', 'storage-1'],
		async inject(rig) {
			const open = rig.firewall('prover-1', 'storage-1');
			return (operator) => operator.told(/firewall/i, open);
		},
	},
	'chain-storage-firewall': chainFirewall('storage-1'),
	'chain-prover-firewall': chainFirewall('prover-1'),
	'cable-pulled': {
		layout: LEAN,
		codes: ['member-down'],
		names: () => ['storage-1'],
		async inject(rig) {
			const rules = ['chain-1', 'prover-1'].map((peer) => rig.firewall('storage-1', peer));
			return (operator) => operator.told(/network/i, () => rules.map((remove) => remove()));
		},
	},
	'full-node-unreachable': {
		layout: LEAN,
		codes: ['chain-lost'],
		names: () => ['chain-1'],
		async inject(rig) {
			const open = rig.firewall('chain-1', FULL_NODE);
			rig.links.cut('chain-1', FULL_NODE);
			return (operator) => operator.told(/full node/i, open);
		},
	},
};
