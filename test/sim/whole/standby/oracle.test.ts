import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STANDBY_KIND } from '../faults/index.ts';
import { range } from '../layout.ts';
import type { Plan } from '../plan.ts';
import { judgeStandby, type Outcome } from './oracle.ts';
import type { Round } from './rounds.ts';

/** Deadline n opens at epoch 100n. Its partition p has the sector p, and is whole at the opening unless `late` has it. */
function roundOf(deadline: number, { late = [], hasLanded = true, ...changes } = {}): Round {
	const open = 100 * deadline;
	const partitions = range(4).map((index) => {
		const provenEpoch = open + (late.includes(index) ? 53 : 0);
		return { sectors: [index], provenEpoch, wholeEpoch: provenEpoch, hasLanded };
	});
	const epochs = { challenge: open - 20, open, close: open + 60, blindEpochs: [] };
	return {
		miner: 'f01000',
		deadline,
		...epochs,
		partitions,
		meshMessages: 0,
		unread: new Set(),
		offered: new Set(),
		...changes,
	};
}

/** The fault begins after the first of four deadlines, and ends before the last. `lost` is lost at the opening + 5. */
function breaks(rule: string, round: Round, lost?: number, changes = {}, openCodes = []): boolean {
	const faults = [{ kind: STANDBY_KIND, place: 'unreadable /b', epoch: 170, endEpoch: 330 }];
	const plan = { layout: { caller: 'lotus' }, faults, ...changes } as unknown as Plan;
	const losses = [lost ?? []].flat().map((sector) => ({ ...round, sector, epoch: round.open + 5 }));
	const outcome = { rounds: [round], losses, notifications: [], calmEpoch: 370, endEpoch: 500, openCodes };
	return judgeStandby(plan, outcome as unknown as Outcome).some((one) => one.rule === rule);
}

const FIRST = { beforeCloseEpochs: 59 };

test('a proof must land if the mesh has it in time and can send', () => {
	const missed = (changes) => breaks('provenButMissed', roundOf(2, { hasLanded: false, ...changes }));
	const cases = [{}, { blindEpochs: [250] }, { blindEpochs: [255] }, { late: range(4) }, { hasLanded: true }];
	assert.deepEqual(cases.map(missed), [true, true, false, false, false]);
});

test('only `--before-close 59` promises a batch, and only one that is whole at the opening', () => {
	const lost = (changes, plan: object = FIRST) => breaks('wholeButLost', roundOf(2, changes), 1, plan);
	const cases = [{}, { late: [3] }, { late: [2] }, { blindEpochs: [201] }];
	assert.deepEqual([...cases.map((changes) => lost(changes)), lost({}, {})], [true, true, false, false, false]);
	assert.ok(lost({ late: [2] }, { ...FIRST, layout: { caller: 'curio' } }));
});

test('beside a sound program, only a sector that it could not read may be lost', () => {
	const rounds = [roundOf(1), roundOf(1, { unread: new Set([1]) }), roundOf(2)];
	const lost = (round: Round) => breaks('worseThanAlone', round, 1);
	assert.deepEqual(rounds.map(lost), [true, false, false]);
});

test('after a fault, a sector that the program has proven may be lost only with the last submitter of a begun batch', () => {
	const begun = { offered: new Set([1]), meshMessages: 1, hasLanded: false, blindEpochs: [258] };
	const lost = (changes) => breaks('worseThanAlone', roundOf(2, { ...begun, ...changes }), 1);
	const cases = [{}, { meshMessages: 0 }, { hasLanded: true }, { blindEpochs: [] }];
	assert.deepEqual(cases.map(lost), [false, true, true, true]);
});

test('by default, the mesh may send only between a fault and the calm after it', () => {
	const sent = (plan) =>
		range(4, 1).map((at) => breaks('needlessSend', roundOf(at, { meshMessages: 1 }), undefined, plan));
	assert.deepEqual(sent({}), [true, false, false, true]);
	assert.deepEqual(sent(FIRST), [false, false, false, false]);
});

test('after a loss, `sectors-faulty` must replace `sectors-at-risk`', () => {
	const isOpen = (code: string) => breaks('unresolved', roundOf(2), 1, {}, [code]);
	assert.deepEqual(['sectors-faulty', 'sectors-at-risk'].map(isOpen), [false, true]);
});
