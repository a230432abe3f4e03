/** Processes, memory, parameter files and clocks that fail. */
import { allOf, set } from '../../faults/fault.ts';
import { FAULTS } from '../../faults/index.ts';
import type { Layout } from '../../layout.ts';
import { type Fault, fixedByCommand, simulated } from '../case.ts';
import { KEY_FILES, LEAN, LONG_EPOCHS, REDUNDANT } from '../layouts.ts';

const WORKER = '/opt/poster-native';

export const killed = (role: string, layout: Layout = LEAN): Fault => ({
	layout,
	codes: ['member-down'],
	names: [`${role}-1`],
	inject: simulated(`${role}-killed`, `${role}-1`, /start/i),
});

const outOfMemory = (worker: string, node: string, code: string, name: RegExp): Fault => ({
	codes: [code, 'rehearsal-failed'],
	names: [node, name, /memory/i],
	inject: simulated(`${worker}-out-of-memory`, node, /memory/i),
});

const clockOff = (kind: string, node: string): Fault => ({
	codes: ['clock-skew'],
	names: [node],
	isHarmless: true,
	inject: simulated(kind, node, /clock|NTP|timedatectl/i),
});

/** The simulator has test parameters, which `params fetch` cannot download. */
const badParameters = (kind: string): Fault => ({
	layout: KEY_FILES,
	codes: ['params-unusable'],
	names: (world) => ['prover-1', world.machine('prover-1').hardware.params],
	inject: simulated(kind, 'prover-1', /Copy the file from another member/),
});

export const MACHINE_FAULTS: Record<string, Fault> = {
	'prover-frozen': {
		...killed('prover', LONG_EPOCHS),
		async inject(world) {
			const machine = world.machine('prover-1');
			const thaw = await FAULTS['prover-frozen'].inject(world, machine.name);
			return (operator) => operator.told(/start/i, allOf([() => machine.kill(), thaw, () => machine.start()]));
		},
	},
	'storage-killed': killed('storage'),
	'prover-killed': killed('prover'),
	'submitter-killed': killed('chain'),
	'spare-prover-retired': {
		...killed('prover', REDUNDANT),
		isHarmless: true,
		inject: fixedByCommand('prover-killed', 'prover-1', 'roster remove'),
	},
	'prover-out-of-memory': outOfMemory('prover', 'prover-1', 'slot-out-of-service', /cpu-0/),
	'verifier-out-of-memory': outOfMemory('verifier', 'chain-1', 'verifier-unavailable', /verif/),
	'reader-out-of-memory': outOfMemory('reader', 'storage-1', 'storage-unavailable', /worker/),
	'worker-not-executable': {
		codes: ['slot-out-of-service', 'rehearsal-failed'],
		names: ['prover-1', WORKER],
		async inject(world) {
			const repair = set(world.machine('prover-1').hardware, 'forbiddenProgram', WORKER);
			return (operator) => operator.told(/chmod|executable|install/i, repair);
		},
	},
	'params-damaged': {
		...badParameters('params-damaged'),
		// Only a whole proof reads the damaged part, and a node makes one when it starts.
		async inject(world) {
			const repair = await badParameters('params-damaged').inject(world);
			await world.machine('prover-1').restart();
			return repair;
		},
	},
	'params-deleted': badParameters('params-deleted'),
	'clock-ahead': clockOff('clock-ahead', 'prover-1'),
	'clock-behind': clockOff('clock-behind', 'chain-1'),
};
