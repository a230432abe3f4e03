/**
 * Which caller meets which fault, in which set-up.
 *
 * Three failures are known to cost a proof and are marked unwinnable: a node that freezes before a block, Curio's
 * killed node, and the loss of Damocles' only copy. Each also runs with the setup that protects against it. The
 * manual's other such failures come from reading the programs' sources. The model of Curio reaches its second node
 * with grpc-js and two fixed addresses.
 */
import type { Caller } from './caller.ts';
import { curioCaller } from './curio-caller.ts';
import { extProverCaller, workerProverCaller } from './damocles-caller.ts';
import { type Fault, WINDOW_FAULTS, WINNING_FAULTS } from './faults.ts';
import { lotusCaller } from './lotus-caller.ts';
import type { Layout } from './rig.ts';

export interface Case {
	readonly name: string;
	readonly adapter: string;
	readonly faultName: string;
	readonly fault: Fault;
	readonly layout: Layout;
	readonly caller: (context, options) => Caller | Promise<Caller>;
	readonly options: { readonly kind: 'window' | 'winning' };
	/** Why no behaviour of a node could win the case. */
	readonly unwinnable?: string;
	/** A shorter budget, for a case that no budget would win. */
	readonly epochs?: number;
}

const CALLERS = {
	lotusWorker: lotusCaller,
	curio: curioCaller,
	damoclesWorker: workerProverCaller,
	damoclesExtProver: extProverCaller,
};

/** `setUp` names a difference from the plain set-up. `members` adds or replaces nodes. The rest goes to the caller. */
function cases(adapter: string, faults: string[], variant = {}): Case[] {
	const { setUp, members, unwinnable, epochs, kind = 'window', ...options } = variant;
	return faults.map((faultName) => {
		const fault = (kind === 'window' ? WINDOW_FAULTS : WINNING_FAULTS)[faultName];
		const layout = { ...fault.layout, members: { ...fault.layout.members, ...members } };
		const name = [adapter, kind, faultName, ...(setUp === undefined ? [] : [setUp])].join('/');
		const caller = CALLERS[adapter];
		return { name, adapter, faultName, fault, layout, caller, options: { kind, ...options }, unwinnable, epochs };
	});
}

const NODE_FAULTS = ['prover-outage', 'two-restarts', 'freeze'];
const STORAGE_LOSSES = ['dead-storage', 'empty-mount'];
const DAMOCLES_FAULTS = [...NODE_FAULTS, 'two-kills', 'kill', 'storage-outage', 'mount-outage', 'damaged-sector'];
const kind = 'winning';

export const CASES: readonly Case[] = [
	...cases('lotusWorker', [...NODE_FAULTS, 'kill', ...STORAGE_LOSSES]),
	...cases('lotusWorker', ['prover-outage'], { setUp: 'slow-fallback', needsMesh: true }),
	...cases('lotusWorker', ['kill', 'frozen-storage', ...STORAGE_LOSSES], { kind }),
	...cases('lotusWorker', ['slow-prover'], { kind, unoffered: true }),
	...cases('lotusWorker', ['freeze'], {
		kind,
		unwinnable:
			'Lotus gives a block to one worker and waits without a timeout. If that machine froze since the last check and stays frozen for an epoch, nothing on it can answer. With lotus_worker.winning = false, Lotus proves its blocks itself.',
	}),
	...cases('lotusWorker', ['freeze'], { kind, setUp: 'winning-off', section: { winning: false }, unoffered: true }),

	...cases('curio', [...NODE_FAULTS, ...STORAGE_LOSSES]),
	...cases('curio', ['kill'], {
		unwinnable:
			'Curio makes five attempts without a pause and then drops the partition, before a killed node can listen again. A second node under the same DNS name takes the retry.',
	}),
	...cases('curio', ['kill'], { setUp: 'second-node', members: { second: { adapter: true, slots: 1 } } }),

	...cases('damoclesWorker', DAMOCLES_FAULTS),
	...cases('damoclesWorker', STORAGE_LOSSES, {
		epochs: 4,
		unwinnable:
			"The mesh's only copy stays away. The manager serves no sector data to a worker and does not prove a job itself. A second storage node covers it.",
	}),
	...cases('damoclesWorker', STORAGE_LOSSES, { setUp: 'second-storage', members: { second: { storage: 'paths' } } }),

	...cases('damoclesExtProver', DAMOCLES_FAULTS),
	...cases('damoclesExtProver', STORAGE_LOSSES, {
		setUp: 'manager-stores',
		members: { gateway: { adapter: true, slots: 1, storage: 'damocles_config' } },
	}),
];

export const FAULT_NAMES = [...new Set(CASES.map(({ faultName }) => faultName))];
