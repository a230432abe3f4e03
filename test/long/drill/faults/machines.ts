/** Processes, memory and clocks that fail. */
import { chmod } from 'node:fs/promises';
import { BUILT_IN, type Layout, LEAN, LONG_EPOCHS, REDUNDANT } from '../layouts.ts';
import { killWorkers, type WorkerMode } from '../machine.ts';
import type { Fault } from '../trial.ts';

const MINUTE_MS = 60_000;

export function killed(node: string, layout: Layout): Fault {
	return {
		layout,
		codes: ['member-down'],
		names: () => [node],
		isHarmless: layout === REDUNDANT,
		async inject(rig) {
			await rig.node(node).kill();
			return (operator) => operator.told(/start/i, () => rig.start(node));
		},
	};
}

function outOfMemory(node: string, mode: WorkerMode, layout: Layout, code: string, worker: RegExp): Fault {
	return {
		layout,
		codes: [code, 'rehearsal-failed'],
		names: () => [node, worker, /memory/i],
		async inject(rig) {
			await rig.machine(node).limitMemory(mode);
			await killWorkers(rig.node(node).process.pid, mode);
			return (operator) => operator.told(/memory/i, () => rig.machine(node).freeMemory(mode));
		},
	};
}

function clockOff(node: string, offsetMs: number): Fault {
	return {
		layout: LEAN,
		codes: ['clock-skew'],
		names: () => [node],
		isHarmless: true,
		async inject(rig) {
			await rig.machine(node).setClock(offsetMs);
			return (operator) => operator.told(/clock|NTP|timedatectl/i, () => rig.machine(node).setClock(0));
		},
	};
}

export const MACHINE_FAULTS: Record<string, Fault> = {
	'prover-frozen': {
		layout: LONG_EPOCHS,
		codes: ['member-down'],
		names: () => ['prover-1'],
		async inject(rig) {
			const node = rig.node('prover-1');
			node.process.kill('SIGSTOP');
			return (operator) => operator.told(/start/i, () => node.kill().then(() => rig.start(node.name)));
		},
	},
	'storage-killed': killed('storage-1', LEAN),
	'prover-killed': killed('prover-1', LEAN),
	'submitter-killed': killed('chain-1', LEAN),
	'spare-prover-retired': {
		...killed('prover-1', REDUNDANT),
		// The mesh loses a member for good, so no other case can use it.
		layout: { ...REDUNDANT },
		async inject(rig) {
			await rig.node('prover-1').kill();
			return (operator) => operator.runs('roster remove', 'chain-1');
		},
	},
	'prover-out-of-memory': outOfMemory('prover-1', 'prove', BUILT_IN, 'slot-out-of-service', /cpu-0/),
	'verifier-out-of-memory': outOfMemory('chain-1', 'verify', LEAN, 'verifier-unavailable', /verif/),
	'reader-out-of-memory': outOfMemory('storage-1', 'vanilla', LEAN, 'storage-unavailable', /worker/),
	'worker-not-executable': {
		layout: BUILT_IN,
		codes: ['slot-out-of-service', 'rehearsal-failed'],
		names: (rig) => ['prover-1', rig.machine('prover-1').worker],
		async inject(rig) {
			const { worker } = rig.machine('prover-1');
			await chmod(worker, 0o644);
			await killWorkers(rig.node('prover-1').process.pid, 'prove');
			return (operator) => operator.told(/chmod|executable|install/i, () => chmod(worker, 0o755));
		},
	},
	'clock-ahead': clockOff('prover-1', 10 * MINUTE_MS),
	'clock-behind': clockOff('chain-1', -60 * MINUTE_MS),
};
