/** Tests the verdict on snapshots of a mesh. Each test starts from a healthy one, and changes evidence or alarms. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../../../src/domain/limits.ts';
import { NodeAlarms } from '../../../../../src/node/base/runtime/alarms.ts';
import { delaysFor } from '../../../../../src/node/monitoring/alarms/delays.ts';
import { incidentsOf } from '../../../../../src/node/monitoring/alarms/describe.ts';
import { Judge, PROOF_PENDING_EPOCHS } from '../../../../../src/node/monitoring/verdict/judge.ts';
import { PLAN_ALARM_EPOCHS } from '../../../../../src/node/monitoring/verdict/plan-watch.ts';
import { plan } from '../../../../../src/node/monitoring/verdict/planning/plan.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { MINUTE, member, minerWith, prover, situationOf } from '../../../../support/operations.ts';

const EPOCH_MS = 30_000;
const START_MS = 45_000;
const POWER = 2349 * 2 ** 35;
const idOf = (name) => `12D3KooW${name}`;

/** A mesh in which every step passed a minute ago. Deadline 0 has one partition and closes at epoch 160. */
function meshOf(others = [prover('a', 10)], summaries = [minerWith(1000, { 0: 1 })]) {
	const clock = new ManualClock();
	const alarms = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const gauges = new Map();
	const metrics = { gauge: (name, value, labels) => gauges.set([name, ...Object.values(labels)].join(' '), value) };
	const base = situationOf(summaries, others);
	const slots = [{ name: 'gpu0', device: 'gpu', miners: null, proofTypes: [13] }];
	const members = base.members.map((one) => ({
		...one,
		profile: {
			roles: one.roles,
			submits: [1000, 2000],
			slots,
			reserves: [],
			adapters: [],
			pathLists: [],
			rehearsal: { enabled: true, proves: true },
		},
	}));
	const requiredSteps = ({ roles }) => [
		...(roles.includes('submitter') ? [['submission', 'f3sender']] : []),
		...(roles.includes('prover') ? [['proof', 'gpu0'], ['spool', ''], ...reads] : []),
	];
	const reads = members.filter(({ roles }) => roles.includes('storage')).map(({ id }) => ['storage', id]);
	const steps = new Map(
		members.map((one) => [
			one.id,
			requiredSteps(one).map(([step, target]) => ({
				step,
				target,
				passed: true,
				wallMs: -MINUTE,
				validMs: 10 * MINUTE,
			})),
		]),
	);
	const state = { ...base, members, inRoster: true, synced: true, outcomes: (id) => steps.get(id) };
	let reported = [];
	const judge = new Judge({ clock, alarms, metrics });
	const judged = () => judge.judge({ ...state, incidents: reported }, delaysFor(EPOCH_MS, START_MS));
	return {
		state,
		steps,
		gauges,
		verdicts: () => judged().verdicts,
		severityOf: (id) => judged().incidents.find((incident) => incident.id === id).severity,
		member: (name) => members.find((one) => one.name === name),
		step: (name, step, target) =>
			steps.get(idOf(name)).find((one) => one.step === step && (target === undefined || one.target === idOf(target))),
		raise(node, code, subject, facts = {}) {
			const miner = /^f0\d+$/.test(subject) && { miner: subject };
			const [incident] = incidentsOf([{ code, subject, facts: { ...miner, ...facts } }], node, String, 0);
			reported = [...reported, incident];
			return incident;
		},
		verdict: () => judged().verdicts[0],
		/** Lets `ms` pass, and returns the codes of the alarms that the judge itself has raised. */
		after(ms) {
			judged();
			clock.advance(ms);
			judged();
			return alarms.list().map(({ code }) => code);
		},
	};
}

const twoProvers = () => [prover('a', 10), prover('b', 10)];

function mirroredMesh(provers) {
	const miner = minerWith(1000, { 0: 1 });
	for (const counts of [miner, ...miner.deadlines]) counts.lostWith = {};
	miner.paths = ['store', 'mirror'].map((node) => ({ node, sectors: 2349, problem: null }));
	return meshOf([member('mirror', ['storage']), ...provers], [miner]);
}

function cutOff(mesh, name, holder) {
	mesh.step(name, 'storage', holder).passed = false;
	return mesh.raise(name, 'storage-unreachable', holder, { node: holder });
}

function attach(mesh, name, caller, lastRequestWallMs = null) {
	const adapter = { caller, name: caller, miners: null, window: true, winning: false, lastRequestWallMs };
	mesh.member(name).profile.adapters.push(adapter);
}

test('a miner is safe when every step has passed, and its evidence is as old as the oldest step', () => {
	const mesh = meshOf();
	mesh.step('a', 'proof').wallMs = -5 * MINUTE;
	assert.partialDeepStrictEqual(mesh.verdict(), { miner: 'f01000', state: 'safe', evidenceAgeMs: 5 * MINUTE });
	assert.deepEqual([...mesh.gauges.values()], [1, 0, 0, 300]);
	mesh.state.miners = [];
	mesh.verdicts();
	assert.deepEqual([...mesh.gauges.values()], [0, 0, 0, 0]);
});

test('the verdict is unknown if any rehearsal step is missing, untried, failed or old', () => {
	const changes = [
		[{ passed: null }, 'rehearsal-pending'],
		[{ passed: false }, 'unconfirmed'],
		[{ wallMs: -10 * MINUTE }, 'evidence-stale'],
	];
	for (const [name, step] of ['a/storage', 'a/spool', 'a/proof', 'chain/submission'].map((one) => one.split('/'))) {
		const missing = step === 'spool' ? [] : [[{ step: 'later-release' }, 'rehearsal-pending']];
		for (const [change, usual] of [...changes, ...missing]) {
			const mesh = meshOf();
			Object.assign(mesh.step(name, step), change);
			const cause = step === 'proof' && change.passed === null ? 'proof-pending' : usual;
			assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause, evidenceAgeMs: null }, step);
		}
	}
});

/** The expected doubt, the change that causes it, and whether it raises `verdict-unknown`. */
// biome-ignore format: one row per case
const DOUBTS = [
	['not-synced', ({ state }) => (state.synced = false), true],
	['not-synced', ({ state }) => (state.inRoster = false), true],
	['member-absent', (mesh) => (mesh.member('a').state = 'draining'), true],
	['member-absent', (mesh) => (mesh.member('store').state = 'down'), true],
	['rehearsal-off', (mesh) => (mesh.member('chain').profile.rehearsal.enabled = false), false],
	['rehearsal-off', (mesh) => (mesh.member('a').profile.rehearsal.proves = false), false],
	['rehearsal-pending', (mesh) => (mesh.member('a').profile = null), true],
	['role-missing', (mesh) => (mesh.member('chain').profile.submits = []), true],
	['role-missing', ({ state }) => Object.assign(state.summaries[0], { lostWith: {}, holders: [] }) && state.members.splice(1, 1), true],
	['state-unread', ({ state }) => (state.summaries = []), true],
	['state-unread', ({ state }) => (state.epoch = 21), true],
	['no-sectors', ({ state }) => (state.summaries = [minerWith(1000, {})]), false],
	['rehearsal-pending', (mesh) => (mesh.step('a', 'spool').passed = null), true],
] as const;

test('an unknown verdict names its cause, and raises an alarm if it lasts, unless the operator chose it', () => {
	for (const [cause, change, isAlarm] of DOUBTS) {
		const mesh = meshOf();
		change(mesh);
		assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause }, String(change));
		// The plan's alarm comes first if it lacks a submitter.
		if (mesh.member('chain').profile.submits.length === 0) continue;
		assert.deepEqual(mesh.after(limits.unknownAlarmEpochs * EPOCH_MS - 1), [], String(change));
		assert.deepEqual(mesh.after(1), isAlarm ? ['verdict-unknown'] : [], String(change));
	}
});

test('the verdict says that a member without a profile may have just joined', () => {
	const mesh = meshOf();
	mesh.member('a').profile = null;
	assert.match(mesh.verdict().reason, /just joined/);
});

test("the alarm waits longer for a slot's first proof, and a brief restart does not shorten that wait", () => {
	for (const change of [
		(mesh) => (mesh.step('a', 'proof').passed = null),
		(mesh) => (mesh.member('a').record.estimates = []),
	]) {
		const mesh = meshOf();
		change(mesh);
		assert.deepEqual([mesh.after(PROOF_PENDING_EPOCHS * EPOCH_MS - 2), mesh.verdict().cause], [[], 'proof-pending']);
		mesh.member('chain').state = 'down';
		assert.deepEqual(mesh.after(1), []);
		mesh.member('chain').state = 'up';
		assert.deepEqual(mesh.after(1), ['verdict-unknown']);
	}
});

test('a miner is safe despite a member that does not rehearse, if a tested member has the same role', () => {
	const mesh = meshOf(twoProvers());
	mesh.member('a').profile = null;
	assert.equal(mesh.verdict().state, 'safe');
});

test('the age of evidence allows for the clock offset of the member that reported it', () => {
	const mesh = meshOf();
	for (const outcome of mesh.steps.get(idOf('a'))) outcome.wallMs -= 60 * MINUTE;
	mesh.member('a').clockOffsetMs = -60 * MINUTE;
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'safe', evidenceAgeMs: MINUTE });
});

const failStep = (mesh, step) => {
	mesh.step('a', step).passed = false;
	return mesh.raise('a', 'rehearsal-failed', step);
};
const PROVER_FAULTS = [
	(mesh) => cutOff(mesh, 'a', 'store'),
	(mesh) => failStep(mesh, 'proof'),
	(mesh) => failStep(mesh, 'spool'),
	(mesh) => mesh.raise('a', 'spool-unusable', '/spool'),
	(mesh) => mesh.raise('a', 'params-unusable', 'window.params'),
	(mesh) => mesh.raise('a', 'slot-fails', 'gpu0'),
	(mesh) => {
		mesh.member('a').state = 'down';
		return mesh.raise('chain', 'member-down', 'a');
	},
];

test('a fault of the only prover is critical, and the time left ends when proving must start', () => {
	for (const fault of PROVER_FAULTS) {
		const mesh = meshOf();
		const { id, code, fix } = fault(mesh);
		// The close is 160 epochs away. The proof takes 20, the margin 8 and the restart 2.
		const stakes = { powerBytes: POWER, epochsLeft: 130, leftMs: 65 * MINUTE };
		assert.partialDeepStrictEqual(mesh.verdict(), { state: 'at-risk', cause: code, advice: fix, ...stakes });
		assert.equal(mesh.severityOf(id), 'critical');
		assert.deepEqual(mesh.after(PLAN_ALARM_EPOCHS * EPOCH_MS), ['plan-does-not-fit'], code);
	}
});

test("a prover's fault is a warning if another prover has passed, and stays one while a member restarts", () => {
	for (const fault of PROVER_FAULTS) {
		const mesh = meshOf(twoProvers());
		const { id, code } = fault(mesh);
		assert.partialDeepStrictEqual(mesh.verdict(), { state: 'safe', warnings: [id] }, code);
		mesh.member('chain').state = 'down';
		assert.equal(mesh.verdict().state, 'unknown');
		assert.equal(mesh.severityOf(id), 'warning');
	}
});

test('an untested substitute does not lower the severity of a fault', () => {
	const mesh = meshOf(twoProvers());
	mesh.step('b', 'proof').passed = null;
	const { id } = mesh.raise('a', 'spool-unusable', '/spool');
	assert.deepEqual([mesh.verdict().state, mesh.severityOf(id)], ['unknown', 'critical']);
});

test('a miner is at risk if no single prover reaches all its sectors', () => {
	const miner = minerWith(1000, { 0: 1 });
	for (const counts of [miner, miner.deadlines[0]]) counts.lostWith = { store: 2000, other: 349 };
	const mesh = meshOf([member('other', ['storage']), ...twoProvers()], [miner]);
	cutOff(mesh, 'a', 'store');
	assert.equal(mesh.verdict().state, 'safe');
	cutOff(mesh, 'b', 'other');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'at-risk', powerBytes: 349 * 2 ** 35 });
});

test('a mirror covers an unreachable storage node, and then the plan needs it', () => {
	const mesh = mirroredMesh([prover('a', 10)]);
	cutOff(mesh, 'a', 'store');
	assert.equal(mesh.verdict().state, 'safe');
	assert.deepEqual([plan(mesh.state, {}).fits, plan(mesh.state, { lose: 'mirror' }).fits], [true, false]);
	cutOff(mesh, 'a', 'mirror');
	assert.equal(mesh.verdict().state, 'at-risk');
});

test('a lost path is a risk only if sectors are left without a copy', () => {
	const mesh = meshOf();
	const { id } = mesh.raise('store', 'storage-unavailable', '/mnt/a', { node: 'store', path: '/mnt/a' });
	const answer = () => [mesh.verdict().state, mesh.severityOf(id)];
	assert.deepEqual(answer(), ['safe', 'warning']);
	mesh.state.summaries[0].atRisk = 2349;
	assert.deepEqual(answer(), ['unknown', 'warning'], 'its node restarts');
	mesh.raise('chain', 'sectors-at-risk', 'f01000', { node: 'store', path: '/mnt/a', powerBytes: 3, deadline: 0 });
	assert.deepEqual(answer(), ['at-risk', 'critical']);
	assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'storage-unavailable', powerBytes: POWER, epochsLeft: 130 });
});

test('a bad token stops a submitter, and a bad token file does not', () => {
	const stateWith = (facts) => {
		const mesh = meshOf();
		mesh.raise('chain', 'chain-permission', 'ws://full', facts);
		return mesh.verdict().state;
	};
	assert.deepEqual([{}, { component: 'token-file', severity: 'warning' }].map(stateWith), ['at-risk', 'safe']);
});

test('a failed WinningPoSt is not covered by the WindowPoSt slots', () => {
	const mesh = meshOf(twoProvers());
	mesh.steps.get(idOf('a')).push({ ...mesh.step('a', 'proof'), target: 'winning', passed: false });
	mesh.raise('a', 'rehearsal-failed', 'winning');
	assert.equal(mesh.verdict().state, 'at-risk');
});

test('a critical incident puts only its own miner at risk, and the verdict names the root cause', () => {
	const mesh = meshOf(twoProvers(), [minerWith(1000, { 0: 1, 5: 2 }), minerWith(2000, { 9: 1 })]);
	const late = mesh.raise('chain', 'deadline-at-risk', 'work', { miner: 'f01000', deadline: 5, partition: 0 });
	const [first, second] = mesh.verdicts();
	assert.partialDeepStrictEqual(first, { cause: 'deadline-at-risk', powerBytes: 2 * POWER, epochsLeft: 430 });
	assert.equal(second.state, 'safe');
	const root = mesh.raise('chain', 'submission-fails', 'work', { miner: 'f01000', deadline: 5, partition: 0 });
	mesh.verdict();
	assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'submission-fails', causes: [root.id, late.id] });
});

test('a fault that stops every proof sets the cause, power and time left, despite a few faulty sectors', () => {
	const times = { infeasible: 130, 'role-missing': 130, 'sender-blocked': 150, 'submission-stuck': 150 };
	for (const [code, epochsLeft] of Object.entries(times)) {
		const mesh = meshOf();
		mesh.raise('chain', 'sectors-faulty', 'f01000', { powerBytes: 3, epochsLeft: 2000 });
		mesh.raise('chain', 'sectors-at-risk', 'f01000', { powerBytes: 4, deadline: 0 });
		assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'sectors-at-risk', powerBytes: 4, epochsLeft: 78 });
		mesh.raise('chain', code, 'f01000');
		assert.partialDeepStrictEqual(mesh.verdict(), { cause: code, powerBytes: POWER, epochsLeft });
	}
});

test('a watched lotus-miner without a prover of its own needs an adapter', () => {
	const mesh = meshOf();
	const { setupOf, members } = mesh.state;
	mesh.state.modeOf = () => 'watch';
	for (const { profile } of members) profile.adapters = [];
	members[0].profile.software = [{ program: 'lotus', miners: [1000], probes: [] }];
	assert.equal(mesh.verdict().state, 'safe');
	mesh.state.setupOf = () => ({ ...setupOf(), window: { hasBuiltin: false, otherWorkers: 0 } });
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause: 'no-adapter' });
});

test('the time left runs down while no full node delivers heads', () => {
	const mesh = meshOf();
	mesh.raise('chain', 'chain-lost', 'chain');
	mesh.after(10 * EPOCH_MS);
	assert.equal(mesh.verdict().epochsLeft, 120);
});

test("a stuck message puts all of a miner's power at risk, even if it is grouped with another miner's", () => {
	const mesh = meshOf(twoProvers(), [minerWith(1000, { 0: 1 }), minerWith(2000, { 9: 1 })]);
	mesh.raise('chain', 'sectors-faulty', 'f01000', { powerBytes: 3, epochsLeft: 2000 });
	mesh.raise('chain', 'submission-stuck', 'f3b/1', { miner: 'f02000' }).sinceWallMs = -1;
	mesh.raise('chain', 'submission-stuck', 'f3a/1', { miner: 'f01000' });
	assert.partialDeepStrictEqual(mesh.verdict(), { powerBytes: POWER, epochsLeft: 150 });
});

test('the verdict says if Curio has never called, and its missing requests put all power at risk', () => {
	const mesh = meshOf();
	mesh.state.modeOf = () => 'watch';
	attach(mesh, 'a', 'curio');
	assert.match(mesh.verdict().reason, /Curio has sent no request/);
	mesh.raise('chain', 'sectors-at-risk', 'f01000', { powerBytes: 4, deadline: 0 });
	mesh.raise('chain', 'requests-missing', 'f01000');
	assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'requests-missing', powerBytes: POWER, epochsLeft: 130 });
});

test('a watched miner is unknown, not at risk, while the mesh has no full node', () => {
	const mesh = meshOf();
	mesh.state.modeOf = () => 'watch';
	attach(mesh, 'a', 'damocles');
	mesh.raise('chain', 'chain-permission', 'ws://full');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause: 'state-unread' });
});

test("a mirror does not replace the link to the member that has Curio's vanilla proofs", () => {
	const mesh = mirroredMesh([prover('a', 10)]);
	mesh.state.modeOf = () => 'watch';
	attach(mesh, 'store', 'curio', 0);
	cutOff(mesh, 'a', 'store');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'at-risk', cause: 'storage-unreachable' });
});

/** f01000 is recorded as a miner of `program`. The mesh also has a Curio adapter, which takes requests for any miner. */
function besideCurio(program, mode) {
	const mesh = meshOf([prover('a', 10), member('gateway', [])]);
	mesh.state.modeOf = () => mode;
	mesh.member('chain').profile.software = [{ program, miners: [1000], probes: [] }];
	attach(mesh, 'gateway', 'curio', 0);
	return mesh;
}

test("Curio's vanilla proofs do not cover a broken link for a miner of Damocles", () => {
	const mesh = besideCurio('damocles', 'watch');
	attach(mesh, 'chain', 'damocles', 0);
	const { id } = cutOff(mesh, 'a', 'store');
	assert.deepEqual([mesh.verdict().state, mesh.severityOf(id)], ['at-risk', 'critical']);
});

test("a miner of lotus-miner depends on Curio's adapter only once its own WindowPoSt is off", () => {
	const mesh = besideCurio('lotus', 'shadow');
	mesh.raise('gateway', 'adapter-disconnected', 'curio');
	assert.equal(mesh.verdict().state, 'safe');
	const { setupOf } = mesh.state;
	mesh.state.setupOf = (program) => ({ ...setupOf(), isOff: program === 'lotus' });
	assert.equal(mesh.verdict().state, 'at-risk');
});

test('a lost block puts no power at risk', () => {
	const mesh = meshOf();
	const { id } = mesh.raise('chain', 'block-lost', 'f01000');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'safe', warnings: [id] });
});

test('fee debt has no power at risk and no time left, and does not hide a fault that has', () => {
	const mesh = meshOf();
	mesh.raise('chain', 'fee-debt', 'f01000');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'at-risk', powerBytes: null, epochsLeft: null });
	mesh.raise('chain', 'sectors-at-risk', 'f01000', { powerBytes: 4, deadline: 0 });
	assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'sectors-at-risk', powerBytes: 4, epochsLeft: 78 });
});

test('shadow mode needs no submitter, and a mesh without a chain node needs its provers, its storage and an adapter', () => {
	const mesh = meshOf();
	mesh.step('chain', 'submission').passed = null;
	mesh.state.modeOf = () => 'shadow';
	assert.equal(mesh.verdict().state, 'safe');
	Object.assign(mesh.state, { epoch: -1, summaries: [], members: mesh.state.members.slice(1) });
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause: 'no-adapter' });
	attach(mesh, 'a', 'damocles');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'safe', evidenceAgeMs: MINUTE, requestsOnly: true });
	cutOff(mesh, 'a', 'store');
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'at-risk', powerBytes: null, leftMs: null });
});

test('an adapter that fails is a risk if its caller cannot prove by itself and has no other', () => {
	for (const [caller, state, severity] of [
		['curio', 'at-risk', 'critical'],
		['damocles', 'at-risk', 'critical'],
		['lotus', 'unknown', 'warning'],
	]) {
		const mesh = meshOf(twoProvers());
		mesh.state.modeOf = () => 'watch';
		attach(mesh, 'a', caller, 0);
		assert.equal(mesh.verdict().state, 'safe');
		assert.deepEqual(plan(mesh.state, { lose: 'a' }).tightest.problems, ['no-adapter']);
		const { id } = mesh.raise('a', 'adapter-disconnected', caller, caller === 'lotus' ? { severity: 'warning' } : {});
		assert.deepEqual([mesh.verdict().state, mesh.severityOf(id)], [state, severity], caller);
		attach(mesh, 'b', caller);
		assert.equal(mesh.verdict().state, caller === 'curio' ? 'at-risk' : 'safe', 'Curio has never called the spare');
	}
});

test('a member stands in for a lost one only once it has passed its rehearsal', () => {
	const mesh = meshOf(twoProvers());
	mesh.step('b', 'storage').passed = null;
	assert.deepEqual([plan(mesh.state, {}).tightest.slots, plan(mesh.state, { lose: 'a' }).fits], [2, false]);
});

test("a verdict shows only its own miner's power", () => {
	const mesh = meshOf(twoProvers(), [minerWith(1000, { 0: 1 }), minerWith(2000, { 9: 3 })]);
	mesh.raise('chain', 'chain-stalled', 'chain', { miner: 'f01000,f02000', powerBytes: 3 * POWER });
	assert.deepEqual(
		mesh.verdicts().map(({ powerBytes }) => powerBytes),
		[POWER, 3 * POWER],
	);
});

test('a plan that does not fit is an alarm once it lasts, and clears with the repair', () => {
	const mesh = meshOf([prover('a', 10), prover('b', 10, { slots: 0 })], [minerWith(1000, { 0: 4, 9: 1 })]);
	assert.partialDeepStrictEqual(mesh.verdict(), { state: 'unknown', cause: 'unconfirmed' });
	assert.deepEqual(mesh.after(PLAN_ALARM_EPOCHS * EPOCH_MS - 1), []);
	assert.deepEqual(mesh.after(1), ['plan-does-not-fit']);
	assert.partialDeepStrictEqual(mesh.verdict(), { cause: 'plan-does-not-fit', powerBytes: 4 * POWER, epochsLeft: 78 });
	mesh.member('store').state = 'draining';
	assert.deepEqual(mesh.after(1), ['plan-does-not-fit'], 'a restart does not clear it');
	mesh.member('store').state = 'up';
	mesh.member('b').slots = 1;
	assert.deepEqual([mesh.after(0), mesh.verdict().state], [[], 'safe']);
});

test('a plan raises no alarm while a member restarts, starts or is not timed', () => {
	const changes = [
		(b) => (b.state = 'draining'),
		(b) => (b.state = 'down'),
		(b) => Object.assign(b.profile, { slots: [], startedWallMs: 1 - START_MS }),
		(b) => (b.record.estimates = []),
	];
	for (const change of changes) {
		const mesh = meshOf(twoProvers(), [minerWith(1000, { 0: 4 })]);
		change(mesh.member('b'));
		assert.deepEqual([mesh.after(10 * MINUTE), mesh.verdict().state], [[], 'unknown'], String(change));
	}
});

test('a lost sector does not make an untimed prover raise the alarm of the plan', () => {
	const miner = minerWith(1000, { 0: 4 });
	miner.deadlines[0].atRisk = 1;
	const mesh = meshOf(twoProvers(), [miner]);
	mesh.member('b').record.estimates = [];
	assert.deepEqual([mesh.after(10 * MINUTE), mesh.after(10 * MINUTE)], [[], []]);
});

test('a plan is reused while nothing changes', () => {
	const mesh = meshOf();
	let plans = 0;
	Object.assign(mesh.state, { epoch: 90, summaries: [{ ...mesh.state.summaries[0], epoch: 90 }] });
	mesh.state.proofsMade = () => 0 * plans++;
	mesh.after(EPOCH_MS - 1);
	assert.equal(plans, 1);
	mesh.after(1);
	assert.equal(plans, 2);
});

test('without its GPU, a miner is safe only if the plan fits the reserve slot, and the verdict says so', () => {
	const verdictWith = (times) => {
		const mesh = meshOf();
		const reserves = [{ name: 'reserve-1', miners: null, proofTypes: [13], times }];
		Object.assign(mesh.member('a').profile, { slots: [], reserves });
		mesh.steps.get(idOf('a')).push({ ...mesh.step('a', 'proof'), target: 'reserve-1' });
		mesh.raise('a', 'slot-out-of-service', 'gpu0');
		return mesh.verdict();
	};
	const fast = verdictWith([{ proofType: 13, p95Ms: 30 * MINUTE }]);
	assert.deepEqual([fast.state, fast.warnings.length], ['safe', 1]);
	assert.match(fast.reason, /only with a reserve slot/);
	for (const times of [[], [{ proofType: 13, p95Ms: 40 * MINUTE }]])
		assert.partialDeepStrictEqual(verdictWith(times), { state: 'at-risk', cause: 'slot-out-of-service' });
});

test('a slot that fails for the sector size of one miner still counts for another', () => {
	const mesh = meshOf([prover('a', 10)], [minerWith(1000, { 0: 1 }), minerWith(2000, { 9: 1 })]);
	const failed = (outcome) => (outcome.step === 'proof' ? { ...outcome, passed: false } : outcome);
	mesh.state.outcomes = (id, miner) => (miner === 2000 ? mesh.steps.get(id).map(failed) : mesh.steps.get(id));
	mesh.raise('a', 'slot-fails', 'gpu0');
	const states = mesh.verdicts().map(({ state }) => state);
	assert.deepEqual(states, ['safe', 'at-risk']);
});

test('a safe verdict names a critical alarm that is open for its miner', () => {
	const mesh = meshOf();
	mesh.raise('a', 'block-lost', 'f01000', { reason: 'The proof was late.' });
	assert.equal(mesh.verdict().state, 'safe');
	assert.match(mesh.verdict().despite, /block.*f01000/i);
});

test('a safe verdict does not name a fault that is critical only for another miner', () => {
	const provers = [prover('a', 10), prover('b', 10, { miners: [1000] })];
	const mesh = meshOf(provers, [minerWith(1000, { 0: 1 }), minerWith(2000, { 9: 1 })]);
	mesh.member('a').state = 'down';
	mesh.raise('chain', 'member-down', 'a');
	const shown = mesh.verdicts().map(({ state, despite }) => despite ?? state);
	assert.deepEqual(shown, ['safe', 'at-risk']);
});

test("a fault of the mesh's sender is only a warning for a miner in watch mode", () => {
	const mesh = meshOf();
	mesh.state.modeOf = () => 'watch';
	attach(mesh, 'a', 'lotus');
	const { id } = mesh.raise('chain', 'sender-refused', 'f01000', { reason: 'The wallet is locked.' });
	assert.deepEqual([mesh.verdict().state, mesh.severityOf(id)], ['safe', 'warning']);
});

test('in standby, sectors that the mesh reads only through the miner software are not safe', () => {
	const mesh = meshOf(undefined, [{ ...minerWith(1000, { 0: 1 }), onlyProxied: 107 }]);
	assert.equal(mesh.verdict().state, 'safe');
	mesh.state.modeOf = () => 'standby';
	assert.equal(mesh.verdict().state, 'unknown');
	assert.match(mesh.verdict().reason, /107 sectors only through your miner software/);
	assert.deepEqual(mesh.after(30 * MINUTE), ['verdict-unknown']);
});

test('the fix for missing blocks names no commands if the miner software is unknown', () => {
	const { fix } = meshOf().raise('chain', 'blocks-missing', 'f01000');
	assert.match(fix, /does not know which miner software/);
	assert.doesNotMatch(fix, /lotus|curio|sophon/i);
});
