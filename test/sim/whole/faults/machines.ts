/** Processes, homes and clocks that fail. */
import type { Role } from '../../../../src/domain/roster.ts';
import { MemoryStore } from '../../../support/fakes/memory-store.ts';
import type { World } from '../world.ts';
import {
	allOf,
	anyMachine,
	type FaultKind,
	type FaultKinds,
	flap,
	type Repair,
	set,
	sharing,
	sparesAdapter,
	withRole,
} from './fault.ts';

const MINUTE_MS = 60_000;

function kill(world: World, ...names: string[]): Repair {
	const machines = names.map((name) => world.machine(name));
	for (const machine of machines) machine.kill();
	return allOf(machines.map((machine) => () => machine.start()));
}

const killed = (role: Role): FaultKind => ({ places: withRole(role), passes: sparesAdapter, inject: kill });

const frozen = (role: Role): FaultKind => ({
	places: withRole(role),
	passes: sparesAdapter,
	inject: (world, name) => world.machine(name).freeze(),
});

const clockOff = (offsetMs: number): FaultKind => ({
	places: anyMachine,
	inject(world, name) {
		world.machine(name).setClock(offsetMs);
		return () => world.machine(name).setClock(0);
	},
});

const TRAITS: Partial<FaultKind> = { codes: ['node-isolated'] };

export const MACHINE_FAULTS: FaultKinds = sharing(TRAITS, {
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
	// No run is long enough for a proof, or for a notification of its own.
	'prover-crash-loop': {
		places: (layout) =>
			withRole('prover')({ ...layout, machines: layout.machines.filter((one) => !one.receivers?.length) }),
		flaps: true,
		isLatent: true,
		inject(world, name) {
			const machine = world.machine(name);
			const crash = () => machine.kill();
			const boot = () => machine.boot();
			const restoreSpeed = set(machine.hardware, 'proveMs', 5 * world.layout.epochMs);
			return allOf([flap(world, 4, 0.2, crash, boot), restoreSpeed, crash, () => machine.start()]);
		},
	},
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
});
