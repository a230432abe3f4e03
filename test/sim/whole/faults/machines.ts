/** Processes, homes and clocks that fail. */
import type { Role } from '../../../../src/domain/roster.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';
import type { World } from '../world.ts';
import { allOf, anyMachine, type FaultKind, type FaultKinds, type Repair, withRole } from './fault.ts';

const MINUTE_MS = 60_000;

function kill(world: World, ...names: string[]): Repair {
	const machines = names.map((name) => world.machine(name));
	for (const machine of machines) machine.kill();
	return allOf(machines.map((machine) => () => machine.start()));
}

const killed = (role: Role): FaultKind => ({ places: withRole(role), inject: kill });

const frozen = (role: Role): FaultKind => ({
	places: withRole(role),
	inject: (world, name) => world.machine(name).freeze(),
});

const clockOff = (offsetMs: number): FaultKind => ({
	places: anyMachine,
	inject(world, name) {
		world.machine(name).setClock(offsetMs);
		return () => world.machine(name).setClock(0);
	},
});

export const MACHINE_FAULTS: FaultKinds = {
	'prover-killed': killed('prover'),
	'storage-killed': killed('storage'),
	'chain-killed': killed('chain'),
	'relay-killed': killed('bootstrap'),
	'adapter-killed': {
		places: ({ machines }) => machines.filter(({ hasAdapter }) => hasAdapter).map(({ name }) => name),
		inject: kill,
	},
	'rack-lost': {
		places: (layout) => [withRole('storage')(layout)].filter(({ length }) => length > 1).map((all) => all.join(' ')),
		inject: kill,
	},
	'prover-frozen': frozen('prover'),
	'storage-frozen': frozen('storage'),
	'chain-frozen': frozen('chain'),
	'planned-restart': {
		places: anyMachine,
		isRoutine: true,
		async inject(world, name) {
			await world.machine(name).restart();
			return () => undefined;
		},
	},
	'store-replaced': {
		places: anyMachine,
		isRoutine: true,
		async inject(world, name) {
			const machine = world.machine(name);
			machine.kill();
			machine.store = new MemoryStore();
			await machine.start();
			return () => undefined;
		},
	},
	'clock-ahead': clockOff(10 * MINUTE_MS),
	'clock-behind': clockOff(-60 * MINUTE_MS),
};
