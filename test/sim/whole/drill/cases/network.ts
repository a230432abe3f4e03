/** Links that fail. */
import { type Fault, simulated } from '../case.ts';

/** Proofs still reach the chain node through the third member. */
const chainFirewall = (role: string): Fault => ({
	codes: ['member-unreachable'],
	names: ['chain-1', `${role}-1`],
	isHarmless: true,
	inject: simulated(`chain-${role}-firewall`, `chain-1 ${role}-1`, /firewall/i),
});

export const NETWORK_FAULTS: Record<string, Fault> = {
	firewall: {
		codes: ['storage-unreachable'],
		names: ['prover-1', 'storage-1'],
		inject: simulated('prover-storage-firewall', 'prover-1 storage-1', /firewall/i),
	},
	'chain-storage-firewall': chainFirewall('storage'),
	'chain-prover-firewall': chainFirewall('prover'),
	'cable-pulled': {
		codes: ['member-down'],
		names: ['storage-1'],
		inject: simulated('cable-pulled', 'storage-1', /network/i),
	},
	'full-node-unreachable': {
		codes: ['chain-lost'],
		names: ['chain-1'],
		inject: simulated('full-node-firewall', 'chain-1', /full node/i),
	},
};
