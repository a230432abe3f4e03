/** Small fixed plans for standby, which the oracle judges like seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG, SWEPT, sweep } from '../../../support/sweep.ts';
import { STANDBY_KIND } from '../faults/index.ts';
import { type CallerKind, type Layout, range, type SoftwareMachine } from '../layout.ts';
import { play } from '../play.ts';
import { DEADLINES, drawStandbyPlan, FIRST_CHALLENGE } from './plan.ts';

const PARTS: Partial<Record<CallerKind, readonly SoftwareMachine[]>> = {
	lotus: [
		{ name: 'store-b', stores: ['/b'] },
		{ name: 'store-c', stores: ['/c'] },
		{ name: 'gpu-1', proves: 'window' },
	],
	curio: [
		{ name: 'store-a', stores: ['/a'], proves: 'window', startMs: 1_000 },
		{ name: 'store-b', stores: ['/b', '/c'], proves: 'window', startMs: 4_000 },
	],
};

/** Each deadline has a sector on /a. Its other sector is on /b or /c in turn, so that one deadline reveals only one of them. */
function layoutOf(caller: CallerKind, startEpoch: number): Layout {
	const sectors = range(2 * DEADLINES.length);
	const stored = (...rests: number[]) => ({ 1000: sectors.filter((sector) => rests.includes(sector % 4)) });
	const deadlines = Object.fromEntries(DEADLINES.map((deadline, at) => [deadline, range(2, 2 * at)]));
	const machine = {
		name: 'main',
		roles: ['chain', 'submitter', 'prover', 'storage'],
		disks: { '/a': stored(0, 2), '/b': stored(1), '/c': stored(3) },
		receivers: ['ops'],
		hasRecord: true,
	} as const;
	const miners = [{ id: 1000, mode: 'standby', deadlines }] as const;
	return { caller, softwareMachines: PARTS[caller], machines: [machine], miners, startEpoch, proveMs: 5 * 30_000 };
}

// The epochs count from the first challenge. lotus-miner reads at 1, Damocles at 10, and Curio at 20.
for (const [caller, place, from, to] of sweep(2, [
	['lotus', 'killed store-b', 0, 3],
	['lotus', 'stopped caller', 12.1, 12.2],
	['lotus', 'power-cut program-first', 12, 15],
	['curio', 'stopped caller', 21.1, 21.15],
	['curio', 'power-cut program-first', 18, 22],
	['lotus', 'cut-off gpu-1', 0, 70],
	['lotus', 'killed gpu-1', 2, 30],
	['lotus', 'stopped caller', 0, 3],
	['curio', 'stopped caller', 15, 22],
	['curio', 'unreadable /a', 15, 85],
	['damocles', 'detached /a', 5, 75],
] as const)) {
	test(`standby beside ${caller} keeps what it can: ${place} from epoch ${from} to ${to}`, SWEPT, async () => {
		const fault = { kind: STANDBY_KIND, place, epoch: FIRST_CHALLENGE + from, endEpoch: FIRST_CHALLENGE + to };
		const layout = layoutOf(caller, FIRST_CHALLENGE - 10);
		const { findings } = await play({ seed: 1, layout, faults: [fault], repair: 'by itself' });
		assert.deepEqual(findings, []);
	});
}

// Release 0.12 loses proven sectors in each of these plans. Few seeds draw such a race.
for (const [seed, place, what] of [
	[1673, 'stopped caller', 'lotus-miner restarts between two probes'],
	[11797, 'power-cut program-first', 'Curio boots before our node'],
	[7857, 'killed server-2', 'the mesh has proven only a part of a batch with skips'],
] as const) {
	test(`standby keeps its proven sectors if ${what}`, LONG, async () => {
		const plan = drawStandbyPlan(seed);
		assert.equal(plan.faults[0].place, place, 'the draw has changed, so this case needs a new seed');
		assert.deepEqual((await play(plan)).findings, []);
	});
}
