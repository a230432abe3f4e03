/**
 * Draws a provider and its faults from a seed.
 *
 * Each seed draws a layout: 1 to 40 miners with their modes, the roles of each machine, relays, members that serve
 * only some miners, single or mirrored copies, sites, full nodes, miner software, and the members that notify. Half of
 * the layouts have sectors in consecutive deadlines.
 *
 * An epoch takes 6 s, so a delay that the node counts in seconds spans five times as many epochs as on mainnet. One
 * such delay holds back an alarm until its cause is known, so the simulator may see one notification where mainnet
 * would get two. A seed that stalls the miner software's prover, or repairs it at the last moment, has 30 s epochs,
 * because a request's time does not follow the epoch. The pre-check reads as many sectors per epoch as on mainnet. No
 * layout has more than one full partition. With more, or with one and no chain node, silent damage can stay unseen for
 * longer than `falseSafe` allows.
 *
 * A change to the draw or to the list of faults changes every seed.
 */
import type { Role } from '../../../src/domain/roster.ts';
import { drawNullRounds, drawSectorNumbers, FULL_PARTITION } from '../common/mainnet.ts';
import { Random } from '../common/random.ts';
import { ENGINE_FAULTS } from './faults/engines.ts';
import { FAULTS } from './faults/index.ts';
import { WORKER_FAULTS } from './faults/workers.ts';
import { CALLER_KINDS, type Layout, type MachineLayout, type MinerLayout, range, serves, submits } from './layout.ts';
import { LATER, OLD_TROUBLES } from './old-trouble.ts';
import { withSoftwareMachines } from './software-machines.ts';

export interface PlannedFault {
	readonly kind: string;
	readonly place: string;
	readonly epoch: number;
}

export interface Plan {
	readonly seed: number;
	readonly layout: Layout;
	/** It is notified long before the faults, and never repaired. */
	readonly old?: PlannedFault & { readonly answer?: 'ack' | 'mute' };
	/** A new sector is on the chain from this epoch. Its files arrive just before the first fault. */
	readonly sealEpoch?: number;
	/** One or two, in order. */
	readonly faults: readonly PlannedFault[];
	/** When the faults are repaired. Without a printed time, the repair follows the proofs, and without proofs the close. */
	readonly repair: 'before the printed time' | 'after the proofs' | 'after the close' | 'by itself';
	/** When a fault passes by itself. The proofs still have enough time then. */
	readonly passEpoch?: number;
}

/** The index of every miner's next deadline. Its challenge follows the verdicts. */
export const DUE = 1;
/** From the last fault to the verdicts. */
export const VERDICT_EPOCHS = 20;
/** From the start to the first event. */
export const START_EPOCHS = 8;
/** From old trouble to the first fault. Its notification takes at most half of them. */
export const OLD_EPOCHS = 34;
export const CHALLENGE = 2880 + DUE * 60 - 20;
/** A fault that flaps begins this much earlier. */
const FLAP_EPOCHS = 12;
const OPEN = CHALLENGE + 20;
export const CLOSE = OPEN + 60;
/** After a fault has passed, the mesh gets this long beside its proofs: to reconnect, to gather and to send. */
const SLACK_EPOCHS = 16;
const PROOF_EPOCHS = 2;
const SEAL_EPOCHS = 10;
const EPOCH_MS = 6_000;
const OFTEN_PROVING = { rehearsal: { proof_interval_epochs: 6 } };
/** The default pre-check reads this much in five minutes, which have as many epochs as one minute has here. */
const MAINNET_PRECHECK = { precheck: { sectors_per_minute: 6_000 } };

export function drawPlan(seed: number): Plan {
	const random = Random.of(seed, 'whole');
	const kinds = Object.keys(FAULTS);
	// Consecutive seeds take the kinds in turn, so that one turn of seeds has them all.
	const kind = kinds[seed % kinds.length];
	const hasOld = seed % 5 < 3;
	const last = CHALLENGE - 1 - VERDICT_EPOCHS;
	const gap = !hasOld && random.chance(500) ? random.pick([0, 3, 10]) : undefined;
	const first = last - (FAULTS[kind].flaps ? FLAP_EPOCHS : (gap ?? 0));
	const mainnet = Random.of(seed, 'mainnet');
	let layout: Layout;
	const software = Random.of(seed, 'software');
	const changeOver = Random.of(seed, 'change-over');
	do {
		layout = perhapsChangingOver(changeOver, perhapsDetached(software, drawLayout(random, mainnet)));
		if (FAULTS[kind].needsParts) layout = withSoftwareMachines(software, layout);
	} while (FAULTS[kind].places(layout).length === 0 || (hasOld && !hasChainNode(layout)));
	const faults = [{ kind, place: random.pick(FAULTS[kind].places(layout)), epoch: first }];
	const taken = faults[0].place.split(' ');
	while (gap !== undefined && faults.length < 2) {
		const other = random.pick(kinds.filter((one) => !FAULTS[one].flaps));
		const free = FAULTS[other].places(layout).filter((place) => !place.split(' ').some((word) => taken.includes(word)));
		if (free.length > 0) faults.push({ kind: other, place: random.pick(free), epoch: last });
	}
	const config = { ...MAINNET_PRECHECK, ...(faults.some((fault) => FAULTS[fault.kind].needsProof) && OFTEN_PROVING) };
	const old = hasOld ? drawOld(random, first - OLD_EPOCHS) : undefined;
	layout = OLD_TROUBLES[old?.kind]?.extend?.(layout) ?? layout;
	const machines = layout.machines.map((machine) => ({ ...machine, config }));
	const sealEpoch = random.chance(250) ? first - SEAL_EPOCHS : undefined;
	const startEpoch = (old?.epoch ?? sealEpoch ?? first) - START_EPOCHS;
	// One fault can hide another, for which the printed time then cannot hold.
	const isTimed = faults.length === 1 && random.chance(400);
	// Provers assume that a caller's request has the time of mainnet, and order it, choose its engine and call its
	// proof overdue by that.
	const usesRequestTime = (isTimed && kind in { ...WORKER_FAULTS, ...ENGINE_FAULTS }) || FAULTS[kind].stallsProofs;
	const hasDelays = faults.some(({ kind, place }) => FAULTS[kind].needsRealEpochs?.(...place.split(' ')));
	const epochMs = hasDelays || (layout.caller !== undefined && usesRequestTime) ? 30_000 : EPOCH_MS;
	if (isTimed && FAULTS[kind].passes?.(layout, ...taken) && random.chance(600)) {
		const passing = { faults: [{ ...faults[0], epoch: CHALLENGE - 1 }], passEpoch: drawPassEpoch(random, layout) };
		return { seed, layout: { ...layout, machines, startEpoch, epochMs }, old, ...passing, repair: 'by itself' };
	}
	const repair = isTimed ? 'before the printed time' : random.chance(200) ? 'after the close' : 'after the proofs';
	return { seed, layout: { ...layout, machines, startEpoch, epochMs }, old, sealEpoch, faults, repair };
}

/** One prover must be able to make every proof that is due. */
function drawPassEpoch(random: Random, { miners, machines }: Layout): number {
	const partitions = miners.reduce((sum, { partitionSectors }) => sum + (partitionSectors ? 2 : 1), 0);
	const { slots } = machines.find(({ roles }) => roles.includes('prover'));
	const last = CLOSE - SLACK_EPOCHS - PROOF_EPOCHS * Math.ceil(partitions / slots);
	return random.pick([last, random.between(CHALLENGE + 2, last)]);
}

const hasChainNode = ({ machines }: Layout): boolean => machines.some(({ roles }) => roles.includes('chain'));

function drawOld(random: Random, epoch: number): Plan['old'] {
	const [kind, { member }] = random.pick(Object.entries(OLD_TROUBLES));
	return { kind, place: member ?? 'f01000', epoch, answer: random.pick([undefined, 'ack', member && 'mute']) };
}

/** `mainnet` draws the sector numbers, and the null rounds around the next deadline. */
function drawLayout(random: Random, mainnet: Random): Layout {
	const caller = random.chance(600) ? random.pick([...CALLER_KINDS, 'lotus', 'curio'] as const) : undefined;
	const hasChain = caller === undefined || random.chance(850);
	const count = random.chance(15) ? random.pick([12, 40]) : random.pick([1, 1, 1, 1, 2, 2, 3]);
	const isConsecutive = random.chance(500);
	const modes = caller === undefined ? ['active'] : ATTACHED_MODES;
	const miners = range(count, 1000).map((id, index) => {
		const size = index === 0 && random.chance(20) ? FULL_PARTITION : 6;
		const halves = size === 6 && count <= 3 && random.chance(300) ? { partitionSectors: 3 } : {};
		const numbers = drawSectorNumbers(mainnet, size + 8, size);
		const next = isConsecutive && { [DUE + 1]: numbers.slice(size + 2) };
		const deadlines = { [DUE]: numbers.slice(0, size), ...next, [LATER]: numbers.slice(size, size + 2) };
		return { id, mode: hasChain ? random.pick(modes) : 'shadow', deadlines, ...halves };
	});
	const machines = withDuties(random, drawMachines(random, miners, hasChain), caller !== undefined);
	const hasWinning = caller !== undefined && caller !== 'damocles' && random.chance(600);
	const hasRepo = caller === 'lotus' && machines.some(({ hasAdapter, disks }) => hasAdapter && disks);
	const hasNoBuiltin = hasRepo && random.chance(500);
	const nullRounds = drawNullRounds(mainnet, [CHALLENGE, OPEN, CLOSE]);
	const chain = { startEpoch: 0, epochMs: EPOCH_MS, hasManyHeads: true, nullRounds };
	return { machines, miners, caller, hasWinning, hasNoBuiltin, ...chain };
}

/**
 * The guides start without an adapter. The node that would run it has only the record, and the caller proves by itself.
 * Provers have no work in watch mode then, so those miners get shadow proofs.
 */
function perhapsDetached(random: Random, layout: Layout): Layout {
	if (layout.caller === undefined || !hasChainNode(layout) || !random.chance(350)) return layout;
	const machines = layout.machines.map((one) => ({ ...one, hasAdapter: false, hasRecord: one.hasAdapter }));
	const miners = layout.miners.map((one): MinerLayout => (one.mode === 'watch' ? { ...one, mode: 'shadow' } : one));
	return { ...layout, machines, miners, hasWinning: false, hasNoBuiltin: false };
}

/** The operator has made these miners active, and has yet to turn the old WindowPoSt off. */
function perhapsChangingOver(random: Random, layout: Layout): Layout {
	if (!layout.machines.some(({ hasRecord }) => hasRecord) || !random.chance(700)) return layout;
	const changed = (one: MinerLayout): MinerLayout => ({ ...one, mode: 'active', isChangingOver: true });
	return { ...layout, miners: layout.miners.map((one) => (submits(one) ? changed(one) : one)) };
}

const ATTACHED_MODES = ['watch', 'watch', 'watch', 'watch', 'shadow', 'standby', 'active'] as const;

/** Every miner gets each role that it needs. Some roles then share a machine. */
function drawMachines(random: Random, miners: readonly MinerLayout[], hasChain: boolean): MachineLayout[] {
	const ids = miners.map(({ id }) => id);
	/** The last of several machines may serve only some miners. */
	const group = (role: Role, count: number): MachineLayout[] =>
		range(count, 1).map((number) => {
			const isDedicated = count > 1 && number === count && ids.length > 1 && random.chance(400);
			const some = isDedicated && { miners: random.some(ids, Math.floor(ids.length / 2)) };
			return { name: `${role}-${number}`, roles: [role], ...some };
		});
	const hasFallback = random.chance(300);
	const chain = group('chain', hasChain ? random.pick([1, 1, 2]) : 0).map((machine, index) => ({
		...machine,
		roles: miners.some((one) => submits(one) && serves(machine, one.id)) ? ['chain', 'submitter'] : ['chain'],
		fullNodes: hasFallback ? [index, 1 - index] : [index],
		hasKeyFiles: random.chance(400),
	}));
	// One prover alone can finish the deadline early.
	const slots = Math.max(random.pick([1, 1, 2]), Math.ceil(miners.length / 5));
	const provers = group('prover', random.pick([1, 1, 2])).map((machine) => ({ ...machine, slots }));
	const storage = withDisks(random, group('storage', random.pick([1, 2, 2, 2, 3])), miners);
	const relays = random.chance(300) ? [{ name: 'relay-1', roles: ['bootstrap'] }] : [];
	const machines = [...chain, ...storage, ...provers, ...relays] as MachineLayout[];
	for (let merges = random.pick([0, 0, 1, 1, 2]); merges > 0; merges--) {
		const [a, b] = random.some(machines, 2);
		if (
			b === undefined ||
			a.miners ||
			b.miners ||
			b.roles.some((role) => role === 'bootstrap' || a.roles.includes(role))
		)
			continue;
		machines[machines.indexOf(a)] = { ...b, ...a, roles: [...a.roles, ...b.roles] };
		machines.splice(machines.indexOf(b), 1);
	}
	return machines;
}

/** Sectors are spread over the miner's storage nodes, once or twice. The miners share a disk, or each has its own. */
function withDisks(random: Random, storage: readonly MachineLayout[], miners: readonly MinerLayout[]): MachineLayout[] {
	const copies = random.chance(600) ? 2 : 1;
	const isShared = random.chance(400);
	return storage.map((machine) => {
		const disks = {};
		for (const { id, deadlines } of miners.filter((miner) => serves(machine, miner.id))) {
			const holders = storage.filter((one) => serves(one, id));
			const sectors = Object.values(deadlines).flatMap((all) =>
				all.filter((_, at) => range(copies, at).some((turn) => holders[turn % holders.length] === machine)),
			);
			const path = `/mnt/${machine.name}/${isShared ? 'all' : `f0${id}`}`;
			disks[path] = { ...disks[path], [id]: sectors };
		}
		return { ...machine, disks };
	});
}

/** Adds the sites, the receivers and the adapter. */
function withDuties(random: Random, machines: readonly MachineLayout[], hasCaller: boolean): MachineLayout[] {
	const remote = random.chance(300) ? random.some(machines.slice(1), random.between(1, 3)) : [];
	const notifiers = {
		ops: random.some(machines, random.between(1, 3)),
		team: random.some(machines, random.pick([0, 0, 1])),
	};
	const adapter = random.pick(machines.filter(({ roles, miners }) => !miners && !roles.includes('bootstrap')));
	return machines.map((machine) => ({
		...machine,
		site: remote.includes(machine) ? 'remote' : 'main',
		receivers: Object.keys(notifiers).filter((receiver) => notifiers[receiver].includes(machine)),
		hasAdapter: hasCaller && machine === adapter,
	}));
}

/** Two plans with the same text have the same layout. */
export function describeLayout(layout: Layout): string {
	const { machines, miners, caller, softwareMachines = [], hasWinning, hasNoBuiltin } = layout;
	const modes = Object.entries(Object.groupBy(miners, ({ mode }) => mode)).map(
		([mode, all]) => `${all.length} ${mode}`,
	);
	const [first] = miners[0].deadlines[DUE];
	const holders = machines.flatMap(({ disks = {} }) =>
		Object.values(disks).filter((disk) => disk[1000]?.includes(first)),
	);
	const parts = machines.map(
		({ name, roles, site = 'main', miners: served, disks, receivers = [], hasAdapter, hasRecord }) => {
			const words = [
				...roles.filter((role) => !name.startsWith(role)),
				...(site === 'main' ? [] : [site]),
				...(served
					? [
							`for ${served
								.map((id) => `f0${id}`)
								.slice(0, 3)
								.join()}`,
						]
					: []),
				...(Object.keys(disks ?? {}).length > 1 ? ['disk per miner'] : []),
				...(hasAdapter ? ['adapter'] : []),
				...(hasRecord ? ['record'] : []),
				...receivers.map((receiver) => `notifies ${receiver}`),
			];
			return words.length === 0 ? name : `${name} (${words.join(', ')})`;
		},
	);
	const traits = [
		holders.length > 1 ? 'mirrored' : 'single copies',
		...(miners[0].deadlines[DUE + 1] ? ['consecutive deadlines'] : []),
		caller ?? 'no caller',
		...softwareMachines.map(
			({ name, stores = [], proves }) => `its ${name} (${[...stores, proves ?? []].flat().join(', ')})`,
		),
		...(hasNoBuiltin ? ['no built-in prover'] : []),
		...(hasWinning ? ['blocks'] : []),
	];
	return [modes.join(' + '), ...traits, ...parts].join('; ');
}

export function describeFaults(plan: Plan): string {
	const { layout, old, sealEpoch, faults, repair, passEpoch } = plan;
	const describe = ({ kind, place, epoch }: PlannedFault): string => `${kind} (${place}) at ${epoch}`;
	const before = [old && describe(old), old?.answer, sealEpoch && `a new sector at ${sealEpoch}`].filter(Boolean);
	const steps = [...before, ...faults.map(describe), `the repair ${repair}${passEpoch ? ` at ${passEpoch}` : ''}`];
	return `${steps.join(', then ')}; null rounds: ${layout.nullRounds?.join(', ') || 'none'}`;
}
