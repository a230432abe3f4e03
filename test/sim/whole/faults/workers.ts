/** Workers, memory, spools and parameter files that fail. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { Role } from '../../../../src/domain/roster.ts';
import { WINDOW_TYPE } from '../fakes/disk.ts';
import type { Hardware, WorkerMode } from '../fakes/worker.ts';
import {
	allOf,
	always,
	type FaultKind,
	type FaultKinds,
	isActive,
	isAttached,
	type Repair,
	set,
	sparesAdapter,
	withRole,
} from './fault.ts';

const onHardware = (roles: readonly Role[], inject: (hardware: Hardware) => Repair): FaultKind => ({
	places: withRole(...roles),
	inject: (world, name) => inject(world.machine(name).hardware),
});

const onProver = (inject: (hardware: Hardware) => Repair): FaultKind => onHardware(['prover'], inject);

const outOfMemory = (mode: WorkerMode, ...roles: Role[]): FaultKind =>
	onHardware(roles, ({ starved }) => {
		starved.add(mode);
		return () => starved.delete(mode);
	});

function spoil(part: 'key' | 'parameters', change: (file: string) => void) {
	return (hardware: Hardware): Repair => {
		change(hardware.fileOf(WINDOW_TYPE, part));
		return () => hardware.fetchParameters();
	};
}

export const WORKER_FAULTS: FaultKinds = {
	'prover-out-of-memory': { ...outOfMemory('prove', 'prover'), passes: always },
	'checker-out-of-memory': { ...outOfMemory('check', 'prover'), passes: always },
	'verifier-out-of-memory': { ...outOfMemory('verify', 'prover', 'submitter'), passes: sparesAdapter },
	'reader-out-of-memory': { ...outOfMemory('vanilla', 'storage'), blinds: isAttached, passes: isActive },
	'prover-hangs': {
		...onProver((hardware) => set(hardware, 'proofs', 'endless')),
		needsProof: true,
		stallsProofs: true,
	},
	'prover-too-slow': {
		// Only a chain node knows how much time a proof has.
		places: (layout) => (withRole('chain')(layout).length > 0 ? withRole('prover')(layout) : []),
		needsProof: true,
		stallsProofs: true,
		inject(world, name) {
			const machine = world.machine(name);
			const restoreSpeed = set(machine.hardware, 'proveMs', 45 * 60_000);
			return allOf([restoreSpeed, () => machine.kill(), () => machine.start()]);
		},
	},
	'proofs-invalid': {
		...onProver((hardware) => set(hardware, 'proofs', 'invalid')),
		needsProof: true,
		lingers: true,
		passes: always,
	},
	'memory-short': { ...onProver((hardware) => set(hardware, 'freeBytes', 1e9)), isLatent: true },
	'spool-full': { ...onProver((hardware) => set(hardware, 'isSpoolFull', true)), passes: always },
	'params-deleted': onProver(spoil('parameters', rmSync)),
	'params-damaged': onProver(
		spoil('parameters', (file) => writeFileSync(file, readFileSync(file).fill(0, 9000, 9100))),
	),
	// A running verifier keeps its key.
	'key-deleted': { ...onHardware(['prover', 'submitter'], spoil('key', rmSync)), isLatent: true },
};
