/** Every rule of the oracle must be able to fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeAftermath, judgeHarm } from './oracle.ts';

const planOf = (...kinds) => ({
	layout: { miners: [{ id: 1000 }, { id: 1001 }] },
	faults: kinds.map((kind) => ({ kind })),
});
const said = (member, miner, state) => ({ member, miner, state, cause: null, reason: '' });
const page = (changes) => ({
	receiver: 'ops',
	epoch: 5,
	status: 'firing',
	id: 'a',
	severity: 'critical',
	text: '',
	...changes,
});

/** A lost disk that costs f01000 its deadline, and that the mesh reports as it should. */
const REPORTED = {
	verdicts: [said('a', 'f01000', 'at-risk'), said('a', 'f01001', 'safe'), said('b', 'f01000', 'unknown')],
	...{ verdictEpoch: 20, close: 100, lostPower: ['f01000'], lostBlocks: [], savedByCaller: [] },
	...{ sides: { ops: 1 }, notifications: [page()] },
};
const rulesOf = (changes, plan = planOf('disk-unmounted')) =>
	judgeHarm(plan, { ...REPORTED, ...changes }).map(({ rule }) => rule);

test('one member that calls a miner safe is wrong if its deadline is lost', () => {
	assert.deepEqual(rulesOf({}), []);
	assert.deepEqual(rulesOf({ verdicts: [...REPORTED.verdicts, said('c', 'f01000', 'safe')] }), ['falseSafe']);
});

test('a miner that came to no harm was not at risk, unless the harm comes later or its caller saved it', () => {
	const verdicts = [said('a', 'f01001', 'at-risk')];
	assert.deepEqual(rulesOf({ verdicts }), ['falseAtRisk']);
	assert.deepEqual(rulesOf({ verdicts }, planOf('token-emptied')), []);
	assert.deepEqual(rulesOf({ verdicts, savedByCaller: ['f01001'] }), []);
});

test('a loss needs a critical notification that is open at every receiver while there is time', () => {
	for (const notifications of [
		[],
		[page({ severity: 'warning' })],
		[page({ epoch: 71 })],
		[page(), page({ status: 'resolved' })],
	])
		assert.deepEqual(rulesOf({ notifications }), ['unnotified']);
	assert.deepEqual(rulesOf({ sides: { ops: 1, team: 1 } }), ['unnotified']);
	assert.deepEqual(rulesOf({ notifications: [page({ epoch: 70 })] }), []);
	assert.deepEqual(rulesOf({ notifications: [page({ epoch: 21 })], lostBlocks: ['f01000'] }), ['unnotified']);
});

test('each event and each side of a split may notify once, and a planned restart never', () => {
	const notifications = [page(), page({ id: 'b' })];
	assert.deepEqual(rulesOf({ notifications }), ['extraNotifications']);
	assert.deepEqual(rulesOf({ notifications, sides: { ops: 2 } }), []);
	assert.deepEqual(rulesOf({ notifications }, planOf('disk-unmounted', 'clock-ahead')), []);
	assert.deepEqual(rulesOf({ notifications }, planOf('disk-unmounted', 'planned-restart')), ['extraNotifications']);
});

test('after the repair every verdict is safe and every notification is resolved', () => {
	const count = (state, notifications) =>
		judgeAftermath(planOf('disk-unmounted'), { verdicts: [said('a', 'f01000', state)], notifications }, '').length;
	const resolved = [page(), page({ status: 'resolved' })];
	assert.deepEqual([count('safe', resolved), count('unknown', resolved), count('safe', [page()])], [0, 1, 1]);
});
