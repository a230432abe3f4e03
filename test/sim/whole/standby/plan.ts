/**
 * Draws a site in standby mode over several consecutive deadlines, whose miner software loses parts. The failures of the
 * mesh beside healthy software are in ../table.
 */
import { Random } from '../../common/random.ts';
import { STANDBY_KIND } from '../faults/index.ts';
import { WAYS } from '../faults/parts.ts';
import { type Layout, type MachineLayout, type MinerLayout, range } from '../layout.ts';
import type { Plan, PlannedFault } from '../plan.ts';
import { withSoftwareMachines } from '../software-machines.ts';

export const DEADLINES = range(7, 1);
export const FIRST_CHALLENGE = 2880 + 60 - 20;
/** Probes and programs count in seconds, so their races need the epochs of mainnet. */
const EPOCH_MS = 30_000;
/** From a few seconds to over two deadlines. */
const OUTAGE_EPOCHS = [0.05, 0.2, 1, 3, 12, 25, 40, 70, 130];
/** Nobody proves during a power cut, so a longer one would cost the deadline whatever standby does. */
const POWER_CUT_EPOCHS = 6;
/** After a challenge: around the reads of lotus-miner, of Damocles and of Curio, and during Curio's proof. */
const MOMENTS = [-10, -1, 0, 1, 9, 19, 20, 22];
/** The `--before-close` with which standby sends from one epoch after the opening. */
export const SENDS_FIRST = 59;
/** The epochs after each challenge. Three in a row at the opening, or two near the close, are beyond what standby promises. */
const NULL_ROUNDS = [[], [], [], [0], [19], [20], [21], [20, 21], [77], [78]];
/** From the mesh's first sample proof to the first fault or challenge. */
const START_EPOCHS = 10;

/** Adds a setting and null rounds. They have their own stream, so a change to them keeps the found cases. */
export function drawStandbyPlan(seed: number): Plan {
	const random = Random.of(seed, 'standby-settings');
	const plan = drawLostParts(seed);
	const beforeCloseEpochs = random.chance(600) ? SENDS_FIRST : undefined;
	const nullRounds = random.pick(NULL_ROUNDS).flatMap((at) => DEADLINES.map((_, i) => FIRST_CHALLENGE + 60 * i + at));
	return { ...plan, layout: { ...plan.layout, nullRounds }, beforeCloseEpochs };
}

/** Adds what the operator does in the deadline of the first fault: an upgrade, a change-over and perhaps its way back, or both. */
export function withSteps(plan: Plan): Plan {
	const random = Random.of(plan.seed, 'standby-steps');
	const { layout, faults } = plan;
	const challenge = FIRST_CHALLENGE + (faults[0].epoch < FIRST_CHALLENGE + 40 ? 0 : 60);
	const moment = (): number => challenge + random.pick([-5, 2, 12, 21, 24, 45]);
	const steps = [];
	// An attached program depends on its adapter's node.
	if (!layout.machines[0].hasAdapter && random.chance(400)) steps.push({ step: 'upgrade', epoch: moment() });
	if (random.chance(600)) {
		const epoch = moment();
		steps.push({ step: 'active', epoch });
		if (random.chance(300)) steps.push({ step: 'standby', epoch: epoch + random.pick([30, 60]) });
	}
	return { ...plan, steps };
}

/** The mesh has the default setting. */
export function drawLostParts(seed: number): Plan {
	const random = Random.of(seed, 'standby');
	const layout = drawLayout(random);
	// Some sites have a healthy deadline first, from which the mesh learns the program's usual time.
	const challenge = FIRST_CHALLENGE + random.pick([0, 0, 0, 60]);
	const faults = [drawFault(random, layout, Object.keys(WAYS), challenge)];
	const second = drawFault(random, layout, ['killed', 'stopped'], challenge + random.pick([0, 0, 60]));
	const isLasting = second.endEpoch - second.epoch > 1;
	if (random.chance(400) && isLasting && second.place !== faults[0].place) faults.push(second);
	faults.sort((a, b) => a.epoch - b.epoch);
	const sampleEpochs = layout.machines[0].proveMs / EPOCH_MS;
	const startEpoch = Math.floor(Math.min(faults[0].epoch, FIRST_CHALLENGE) - sampleEpochs) - START_EPOCHS;
	return { seed, layout: { ...layout, startEpoch }, faults, repair: 'by itself' };
}

function drawFault(random: Random, layout: Layout, ways: readonly string[], challenge: number): PlannedFault {
	const possible = ways.filter((way) => WAYS[way].targets(layout).length > 0);
	// A lost machine is the usual fault.
	const way = possible.includes('killed') && random.chance(300) ? 'killed' : random.pick(possible);
	const moment = random.chance(600) ? random.pick(MOMENTS) : random.between(-20, 39);
	const epoch = challenge + moment + random.pick([0, 0.4, 0.9]);
	// A fault that no probe shows is repaired before or after the program reads the deadline after the one that revealed it.
	const revealed = challenge + (moment > (layout.caller === 'curio' ? 19 : 0) ? 60 : 0);
	const outageEpochs = Math.min(random.pick(OUTAGE_EPOCHS), way === 'power-cut' ? POWER_CUT_EPOCHS : Infinity);
	const endEpoch = WAYS[way].isShown ? epoch + outageEpochs : revealed + random.between(30, 90);
	const place = `${way} ${random.pick(WAYS[way].targets(layout))}`;
	return { kind: STANDBY_KIND, place, epoch, endEpoch };
}

/** The mesh may be slower or faster than the program. Both have their proofs before standby usually sends. */
function drawLayout(random: Random): Layout {
	const partitionSectors = 4;
	const caller = random.pick(
		random.chance(800) ? (['lotus', 'curio'] as const) : (['damocles', 'ext-prover'] as const),
	);
	const ids = range(random.pick([1, 1, 2]), 1000);
	const size = partitionSectors * (ids.length === 1 ? random.pick([1, 2, 3, 4]) : 1);
	const miners = ids.map(
		(id, index): MinerLayout => ({
			id,
			mode: 'standby',
			periodOffset: index * random.pick([0, 30]),
			partitionSectors,
			deadlines: Object.fromEntries(DEADLINES.map((deadline, at) => [deadline, range(size, at * size)])),
		}),
	);
	const storage = drawStorage(random, miners, size);
	const hasAdapter = random.chance(200);
	// For all partitions of a deadline, which opens after 20 epochs. With an adapter, the mesh proves for both.
	const meshEpochs = random.between(4, hasAdapter ? 12 : 36);
	const main: MachineLayout = {
		name: 'main',
		roles: ['chain', 'submitter', 'prover'],
		slots: 1,
		proveMs: (meshEpochs * EPOCH_MS) / ((ids.length * size) / partitionSectors),
		receivers: ['ops'],
		hasRecord: true,
		hasAdapter,
	};
	// The first disk is in the main machine. Another submitter knows the program only through the mesh.
	const [first, second, ...others] = storage;
	const spare = random.chance(300) && { roles: ['chain', 'submitter', 'storage'] as const, fullNodes: [1] };
	const machines = [
		{ ...main, roles: [...main.roles, 'storage' as const], disks: first.disks },
		{ ...second, ...spare },
		...others,
	];
	const times = { startEpoch: 0, epochMs: EPOCH_MS, proveMs: random.between(4, 16) * EPOCH_MS };
	return withSoftwareMachines(random, { caller, machines, miners, ...times });
}

/**
 * Sectors alternate between the disks, or they fill them in sealing order. Then the first disk has a part of each
 * deadline, and the other disks take turns.
 */
function drawStorage(random: Random, miners: readonly MinerLayout[], size: number): MachineLayout[] {
	const count = random.pick([2, 2, 3]);
	const isInOrder = random.chance(500);
	const diskOf = (sector: number): number => {
		if (!isInOrder) return sector % count;
		return sector % size < size / 4 ? 0 : 1 + (Math.floor(sector / size) % (count - 1));
	};
	return range(count).map((disk) => {
		const sectors = range(DEADLINES.length * size).filter((sector) => diskOf(sector) === disk);
		const held = Object.fromEntries(miners.map(({ id }) => [id, sectors]));
		return { name: `storage-${disk}`, roles: ['storage'], disks: { [`/mnt/d${disk}`]: held } };
	});
}
