/** Every rule of the oracle must be able to fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unannounced } from './lost-power.ts';
import { countMessages, isFailure, judgeAftermath, judgeHarm, judgeKnownLoss } from './oracle.ts';

const planOf = (...kinds) => ({
	layout: { machines: [], miners: [{ id: 1000 }, { id: 1001 }] },
	faults: kinds.map((kind) => ({ kind, place: '/mnt/a', epoch: 0 })),
});
const said = (member, miner, state) => ({ member, miner, state, cause: null, reason: '' });
const page = (changes) => ({
	receiver: 'ops',
	epoch: 5,
	status: 'firing',
	id: 'a',
	severity: 'critical',
	text: '/mnt/a',
	...changes,
});

const resolve = (epoch, id = 'a') => page({ status: 'resolved', epoch, id });
const WITH_OLD = { ...planOf('disk-unmounted'), old: { kind: 'dead-server', place: 'old-server', epoch: -34 } };
const OLD_PAGE = page({ id: 'old', epoch: -25, text: 'old-server' });

/** A lost disk that costs f01000 its deadline, and that the mesh reports as it should. */
const REPORTED = {
	verdicts: [said('a', 'f01000', 'at-risk'), said('a', 'f01001', 'safe'), said('b', 'f01000', 'unknown')],
	laterVerdicts: [said('b', 'f01000', 'unknown')],
	informed: ['a'],
	repairEpoch: 112,
	challenge: 21,
	close: 100,
	lostPower: ['f01000'],
	lostBlocks: [],
	savedByCaller: [],
	sides: { ops: 1 },
	notifications: [page()],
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

test('a fault of the mesh must cost no power of miner software that can prove by itself', () => {
	const layout = { caller: 'lotus', machines: [{ hasAdapter: true }], miners: [{ id: 1000, mode: 'watch' }] };
	const rules = (kind, more = {}) => rulesOf({}, { ...planOf(kind), layout: { ...layout, ...more } });
	assert.deepEqual(rules('params-damaged'), ['worseThanAlone']);
	assert.deepEqual([rules('disk-unmounted'), rules('params-damaged', { hasNoBuiltin: true })], [[], []]);
	const count = (more) => rules('params-damaged', more).length;
	const active = (isChangingOver: boolean) => ({ miners: [{ id: 1000, isChangingOver }] });
	assert.deepEqual(
		[{ caller: 'curio' }, { caller: 'curio', machines: [] }, active(false), active(true)].map(count),
		[0, 1, 0, 1],
	);
});

test('a fault that passes in time must cost no power, however well it was reported', () => {
	const plan = { ...planOf('mount-stale'), repair: 'by itself', passEpoch: 60 };
	assert.deepEqual([rulesOf({}, plan), rulesOf({ lostPower: [] }, plan)], [['needlessLoss'], []]);
});

test('a member that can know must not keep saying unknown', () => {
	assert.deepEqual(rulesOf({ informed: ['b'] }), ['falseSafe']);
	assert.deepEqual(rulesOf({ informed: ['b'], laterVerdicts: [said('b', 'f01000', 'at-risk')] }), []);
	const { layout, faults } = planOf('full-node-killed');
	assert.deepEqual(rulesOf({ informed: ['b'] }, { layout: { ...layout, caller: 'curio' }, faults }), []);
});

test('a loss needs a critical notification that follows the fault, names it, and leaves time to act', () => {
	for (const changes of [{ severity: 'warning' }, { epoch: 21 }, { text: '/mnt/b' }])
		assert.deepEqual(rulesOf({ notifications: [page(changes)] }), ['unnotified']);
	assert.deepEqual(rulesOf({ notifications: [page({ text: '', consequences: [{ code: 'sectors-at-risk' }] })] }), []);
	assert.deepEqual(rulesOf({ notifications: [page({ epoch: -1 })] }), ['unnotified', 'needlessPage']);
	assert.deepEqual(rulesOf({ sides: { ops: 1, team: 1 } }), ['unnotified']);
	const at = (epoch, lostBlocks = []) =>
		rulesOf({ notifications: [page({ epoch })], lostBlocks }, planOf('spool-full'));
	assert.deepEqual([at(70), at(71), at(21, ['f01000'])], [[], ['unnotified'], ['unnotified']]);
});

test('old trouble and a new fault each need their own message', () => {
	assert.deepEqual(rulesOf({ notifications: [OLD_PAGE, page()] }, WITH_OLD), []);
	for (const notifications of [[page()], [OLD_PAGE], [OLD_PAGE, { ...OLD_PAGE, epoch: 5 }]])
		assert.deepEqual(rulesOf({ notifications }, WITH_OLD), ['unnotified']);
});

test('a covered fault needs a warning', () => {
	const covered = { verdicts: [], lostPower: [] };
	assert.deepEqual(rulesOf({ ...covered, notifications: [page({ severity: 'warning' })] }), []);
	assert.deepEqual(rulesOf({ ...covered, notifications: [] }), ['unnotified']);
});

test('a fault that lasts is not resolved, unless another message takes over', () => {
	const after = (...more) => rulesOf({ notifications: [page(), ...more] });
	assert.deepEqual(after(resolve(100)), ['falseResolved']);
	assert.deepEqual(after(resolve(100), page({ epoch: 101 })), ['falseResolved']);
	assert.deepEqual(after(resolve(100), page({ epoch: 101, id: 'b' })), []);
	assert.deepEqual(after(resolve(112)), []);
	assert.deepEqual(rulesOf({ notifications: [OLD_PAGE, page(), resolve(50, 'old')] }, WITH_OLD), ['falseResolved']);
});

test('a fault that flaps may be resolved once', () => {
	const once = [page(), resolve(10), page({ epoch: 25 })];
	assert.deepEqual(rulesOf({ notifications: once }, planOf('mount-flaps')), []);
	assert.deepEqual(rulesOf({ notifications: [...once, resolve(30)] }, planOf('mount-flaps')), ['falseResolved']);
});

test('no power is lost before the printed time runs out, or after a repair within it', () => {
	const timed = { notifications: [page({ epochsLeft: 50 })], isRepairedInTime: true, repairEpoch: 54 };
	assert.deepEqual(rulesOf(timed), ['falseTimeLeft']);
	assert.deepEqual(rulesOf({ ...timed, lostPower: [] }), []);
	assert.deepEqual(rulesOf({ notifications: [page({ epochsLeft: 50 })] }), []);
	assert.deepEqual(rulesOf({ notifications: [page({ epochsLeft: 2_000 })] }), ['falseTimeLeft']);
});

test('a wrong verdict or a page without a fault fails a seed, and one further page for a fault does not', () => {
	const fails = (changes, plan?) => rulesOf(changes, plan).some((rule) => isFailure({ rule }));
	assert.ok(fails({ verdicts: [said('a', 'f01001', 'at-risk')] }));
	assert.ok(fails({ verdicts: [], lostPower: [] }, planOf('planned-restart')));
	assert.ok(!fails({ notifications: [page(), page()] }));
	assert.ok(fails({ notifications: [page(), page(), page()] }));
});

test('the first page of old trouble counts against the budget, and only a later one as a repeat', () => {
	const pages = [page(), page(), { ...OLD_PAGE, epoch: 5 }];
	const after = (earlier) => rulesOf({ notifications: [earlier, ...pages] }, WITH_OLD);
	assert.deepEqual(after({ ...OLD_PAGE, severity: 'warning' }), ['extraNotifications']);
	assert.deepEqual(after(OLD_PAGE), ['repeatedPage']);
});

test('the first messages count for each receiver and side', () => {
	const notifications = [OLD_PAGE, page(), page(), resolve(9), page({ epoch: 20 }), page({ receiver: 'team' })];
	assert.equal(countMessages(WITH_OLD, { notifications, sides: { ops: 1, team: 1 } }), 1.5);
	assert.equal(countMessages(WITH_OLD, { notifications, sides: { ops: 2, team: 1 } }), 1);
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
		judgeAftermath(
			planOf('disk-unmounted'),
			{ verdicts: [said('a', 'f01000', state)], notifications, lostPower: [] },
			'',
		).length;
	const resolved = [page(), page({ status: 'resolved' })];
	assert.deepEqual([count('safe', resolved), count('unknown', resolved), count('safe', [page()])], [0, 1, 1]);
});

test('a loss excuses neither the message of another miner nor a repaired threat', () => {
	const count = (miner, cause) => {
		const verdicts = [{ ...said('a', 'f01000', 'at-risk'), cause }];
		const notifications = [page({ code: 'sectors-at-risk', text: miner })];
		return judgeAftermath(planOf('disk-unmounted'), { verdicts, notifications, lostPower: ['f01000'] }, '').length;
	};
	assert.deepEqual(
		[count('f01000', 'sectors-faulty'), count('f01001', 'sectors-faulty'), count('f01000', 'sectors-at-risk')],
		[0, 1, 1],
	);
});

test('when acknowledged harm happens, the lost power pages, and a further page is counted', () => {
	const loss = page({ code: 'sectors-faulty' });
	assert.deepEqual(judgeKnownLoss([loss, { ...loss, receiver: 'team' }, page({ severity: 'warning' })]), []);
	for (const fired of [[loss, loss], [page({ code: 'deadline-at-risk' })]])
		assert.deepEqual(judgeKnownLoss(fired).map(isFailure), [false]);
	assert.deepEqual(judgeKnownLoss([loss, loss, loss]).map(isFailure), [true]);
});

test('a lost sector needs an open critical page that counts it, at most ten epochs later', () => {
	const loss = { miner: 'f01000', sector: 1, deadline: 7, epoch: 50, places: ['/mnt/a'], faulty: 2, active: 8 };
	const losses = [loss, { ...loss, sector: 2 }];
	const isAnnounced = (fields, ...later) =>
		unannounced(losses, [page({ miners: ['f01000'], ...fields }), ...later]).length === 0;
	const stake = (sectors) => ({ verdicts: [{ miner: 'f01000', powerBytes: sectors * 2 ** 35 }] });
	for (const [right, ...flaws] of [
		[{ code: 'sectors-at-risk', path: '/mnt/a', count: 2 }, { path: '/mnt/b' }, { count: 1 }],
		[{ code: 'deadline-at-risk', deadline: 7 }, { deadline: 6 }, { miners: ['f01001'] }],
		[{ code: 'sectors-faulty', count: 2, epoch: 60 }, { count: 1 }, { epoch: 5 }],
		[{ code: 'member-down', ...stake(8) }, stake(7)],
	]) {
		assert.ok(isAnnounced(right), right.code);
		for (const flaw of [...flaws, { severity: 'warning' }, { epoch: 61 }])
			assert.ok(!isAnnounced({ ...right, ...flaw }), JSON.stringify(flaw));
	}
	assert.ok(!isAnnounced({ code: 'member-down', ...stake(8) }, resolve(40)));
});
