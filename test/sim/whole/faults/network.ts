/** Links that fail. A firewall drops packets without a word. */
import type { Role } from '../../../../src/domain/roster.ts';
import type { LinkFault } from '../../../support/fakes/memory-mesh.ts';
import type { Layout } from '../layout.ts';
import type { World } from '../world.ts';
import {
	allOf,
	anyMachine,
	type FaultKind,
	type FaultKinds,
	isActive,
	isAttached,
	type Repair,
	sharing,
	withRole,
} from './fault.ts';

function cut(world: World, from: readonly string[], to: readonly string[]): Repair {
	return allOf(from.flatMap((a) => to.map((b) => world.firewall(world.machine(a), world.machine(b)))));
}

/** For each machine with the first role, the other machines with the second. */
function linksOf(layout: Layout, from: Role, to: Role): [string, string[]][] {
	return withRole(from)(layout).map((name) => [name, withRole(to)(layout).filter((other) => other !== name)]);
}

const firewall = (from: Role, to: Role): FaultKind => ({
	places: (layout) => linksOf(layout, from, to).flatMap(([name, others]) => others.map((other) => `${name} ${other}`)),
	inject: (world, a, b) => cut(world, [a], [b]),
});

const othersThan = (world: World, names: readonly string[]): string[] =>
	anyMachine(world.layout).filter((name) => !names.includes(name));

/** Impairs the links between the first machine's site and the others. Seeds do not draw it. */
export function breakTunnel({ machines, network }: World, fault: LinkFault): Repair {
	const near = machines.filter(({ layout }) => layout.site === machines[0].layout.site);
	const far = machines.filter((machine) => !near.includes(machine));
	return allOf(near.flatMap((a) => far.map((b) => network.impair(a.id, b.id, fault))));
}

const TRAITS: Partial<FaultKind> = { codes: ['node-isolated', 'member-down'], passes: isActive };

export const NETWORK_FAULTS: FaultKinds = sharing(TRAITS, {
	'prover-storage-firewall': firewall('prover', 'storage'),
	'chain-storage-firewall': firewall('chain', 'storage'),
	'chain-prover-firewall': firewall('chain', 'prover'),
	'storage-subnet-firewall': {
		places: (layout) =>
			linksOf(layout, 'prover', 'storage').flatMap(([name, all]) => (all.length > 1 ? [name, ...all].join(' ') : [])),
		inject: (world, prover, ...storage) => cut(world, [prover], storage),
	},
	'cable-pulled': {
		places: anyMachine,
		inject: (world, name) =>
			allOf([cut(world, [name], othersThan(world, [name])), world.web.block(world.machine(name).host, '*')]),
	},
	'sites-split': {
		places({ machines }) {
			const remote = machines.filter(({ site }) => site !== machines[0].site);
			return remote.length === 0 ? [] : [remote.map(({ name }) => name).join(' ')];
		},
		inject: (world, ...remote) => cut(world, remote, othersThan(world, remote)),
	},
	'full-node-firewall': {
		places: withRole('chain'),
		codes: ['chain-lost', 'full-node-unusable'],
		blinds: isAttached,
		inject(world, name) {
			const machine = world.machine(name);
			return world.firewall(machine, world.chain.fullNodes[machine.layout.fullNodes?.[0] ?? 0]);
		},
	},
});
