import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STANDBY_KIND } from '../faults/index.ts';
import type { Loss } from '../lost-power.ts';
import type { Plan } from '../plan.ts';
import { judgeStandby, type Round } from './oracle.ts';

const layout = { caller: 'curio', softwareMachines: [{ name: 'store', stores: ['/b'] }] };

/** Deadline n opens at epoch 100n. */
function roundOf(deadline: number, meshMessages: number): Round {
	const open = 100 * deadline;
	const readyEpochs = new Map([[deadline, open]]);
	return { miner: 'f01000', deadline, challenge: open - 20, open, close: open + 60, meshMessages, readyEpochs };
}

const lossIn = (deadline: number, path = '/b') =>
	({ miner: 'f01000', sector: deadline, deadline, epoch: 100 * deadline + 10, places: [path] }) as Loss;

/** The fault begins after the first of four deadlines, and ends before the last. `sent` are those that the mesh has sent. */
function breaks(rule: string, place: string, losses: readonly Loss[], sent: readonly number[] = []): boolean {
	const plan = { layout, faults: [{ kind: STANDBY_KIND, place, epoch: 170, endEpoch: 330 }] } as unknown as Plan;
	const rounds = [1, 2, 3, 4].map((deadline) => roundOf(deadline, Number(sent.includes(deadline))));
	return judgeStandby(plan, { rounds, losses, notifications: [], calmEpoch: 370 }).some((one) => one.rule === rule);
}

test('a fault that no probe shows may cost its own sectors in one deadline', () => {
	const cases = [[lossIn(2)], [lossIn(3)], [lossIn(2), lossIn(3)], [lossIn(2, '/a')], [lossIn(1)], [lossIn(4)]];
	assert.deepEqual(
		cases.map((losses) => breaks('provenButLost', 'unreadable /b', losses)),
		[false, false, true, true, true, true],
	);
});

test('a dead machine may cost nothing', () => {
	assert.ok(breaks('provenButLost', 'killed store', [lossIn(2)]));
});

test('the mesh may send only between a fault and the calm after it', () => {
	assert.deepEqual(
		[1, 2, 3, 4].map((deadline) => breaks('needlessSend', 'killed store', [], [deadline])),
		[true, false, false, true],
	);
});
