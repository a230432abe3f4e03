/** Fixed plans for standby. The oracle judges them like seeds, and their count of lost sectors also pins the best effort. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LONG, SWEPT, sweep } from '../../../support/sweep.ts';
import { STANDBY_KIND } from '../faults/index.ts';
import { type CallerKind, type Layout, range, type SoftwareMachine } from '../layout.ts';
import { play } from '../play.ts';
import { DEADLINES, drawLostParts, FIRST_CHALLENGE } from './plan.ts';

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

// The epochs count from the first challenge. lotus-miner reads at 1, Damocles at 10, and Curio at 20. A fault that no
// probe shows costs its sector in one deadline.
for (const [caller, place, from, to, lost = 0] of sweep(2, [
	['lotus', 'killed store-b', 0, 3],
	['lotus', 'stopped caller', 12.1, 12.2],
	['lotus', 'power-cut program-first', 12, 15],
	['curio', 'stopped caller', 21.1, 21.15],
	['curio', 'power-cut program-first', 18, 22],
	['lotus', 'cut-off gpu-1', 0, 70, 1],
	['lotus', 'killed gpu-1', 2, 30],
	['lotus', 'stopped caller', 0, 3],
	['curio', 'stopped caller', 15, 22],
	['curio', 'unreadable /a', 15, 85, 1],
	['damocles', 'detached /a', 5, 75, 1],
] as const)) {
	test(`standby beside ${caller} keeps what it can: ${place} from epoch ${from} to ${to}`, SWEPT, async () => {
		const fault = { kind: STANDBY_KIND, place, epoch: FIRST_CHALLENGE + from, endEpoch: FIRST_CHALLENGE + to };
		const layout = layoutOf(caller, FIRST_CHALLENGE - 10);
		const { findings, summary } = await play({ seed: 1, layout, faults: [fault], repair: 'by itself' });
		assert.deepEqual([findings, summary], [[], `${lost} sectors lost`]);
	});
}

// Few seeds draw such a race. Release 0.12 loses sectors in these plans.
for (const [seed, place, what] of [
	[1673, 'stopped caller', 'lotus-miner restarts between two probes'],
	[11797, 'power-cut program-first', 'Curio boots before our node'],
	[7857, 'killed server-2', 'the mesh has proven only a part of a batch with skips'],
] as const) {
	test(`standby keeps its sectors if ${what}`, LONG, async () => {
		const plan = drawLostParts(seed);
		assert.equal(plan.faults[0].place, place, 'the draw has changed, so this case needs a new seed');
		const { findings, summary } = await play(plan);
		assert.deepEqual([findings, summary], [[], '0 sectors lost']);
	});
}
