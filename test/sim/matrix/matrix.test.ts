/**
 * Breaks every component of the proving path, alone and in pairs, and judges the verdicts and notifications.
 * A pair runs in one of its three orders. `MATRIX=all` runs all three, and `MATRIX=TEXT` the cases whose name has the text.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../src/domain/limits.ts';
import { withDerivedAlarms } from '../../../src/node/monitoring/alerts/derived.ts';
import { type Notification, notificationText } from '../../../src/node/monitoring/alerts/notification.ts';
import { alarm } from '../../support/alert-mesh.ts';
import { Damage, type Fault, faultsOf, label, namingOf, pairsOf, shareRole } from './faults.ts';
import { lands } from './lands.ts';
import { address, type Mesh, MINERS, meshOf } from './meshes.ts';
import { Monitor } from './monitor.ts';
import { CLOSE, DEADLINE } from './reports.ts';

const ONLY = process.env['MATRIX'];
/** A fault must be notified this soon. The second fault of a pair starts then. */
const NAMING_EPOCHS = 20;
/** Long enough for evidence to go stale and for `verdict-unknown` to follow. */
const END_EPOCH = 2 * NAMING_EPOCHS + limits.unknownAlarmEpochs + 10;

const withAndWithoutSpares = (kind, caller?) => [false, true].map((hasSpares) => meshOf(kind, hasSpares, caller));
const MODES = ['active', 'standby', 'shadow'];
const OWN = MODES.flatMap((mode) => withAndWithoutSpares(mode));
const ATTACHED = ['watch', 'no chain'].flatMap((kind) =>
	['lotus', 'curio', 'damocles'].flatMap((caller) => withAndWithoutSpares(kind, caller)),
);
/** Pairs take long, so each kind of attached mesh has them with one caller. */
const hasPairs = ({ mode, caller }: Mesh) =>
	caller === undefined || caller === (mode === 'watch' ? 'damocles' : 'lotus');

/** The faults that start together, group by group. */
type Story = readonly (readonly Fault[])[];
const nameOf = (story: Story) => story.map((faults) => faults.map(label).join(' + ')).join(', then ');

function storiesOf(mesh: Mesh): Story[] {
	const pairs = (ONLY || hasPairs(mesh) ? pairsOf(mesh) : []).flatMap(([a, b], index) => {
		// Spares cover both faults of such a pair, so each needs a simulator run. The three modes divide them.
		const isDivided = !ONLY && mesh.hasSpares && mesh.caller === undefined && !shareRole(a, b);
		if (isDivided && MODES[Math.floor(index / 3) % MODES.length] !== mesh.mode) return [];
		const orders = [[[a, b]], [[a], [b]], [[b], [a]]];
		// A member that loses all others at once cannot tell that from its own isolation, and rightly reports one fault.
		if (mesh.members.length === 3 && a.kind === 'member' && b.kind === 'member') orders.shift();
		// Meshes of different modes have the same pairs, and take them in different orders.
		return ONLY ? orders : [orders[(index + mesh.name.length) % orders.length]];
	});
	return [...faultsOf(mesh).map((fault) => [[fault]]), ...pairs];
}

/** Fails with one line for each problem. */
async function judgeAll(cases: readonly (readonly [name: string, judge: () => Promise<string[]>])[]): Promise<void> {
	const problems = [];
	for (const [name, judge] of cases) {
		if (ONLY && ONLY !== 'all' && !name.includes(ONLY)) continue;
		problems.push(...(await judge()).map((problem) => `${name}: ${problem}`));
	}
	assert.ok(problems.length === 0, `${problems.length} problems in ${cases.length} cases\n${problems.join('\n')}`);
}

const briefly = ({ incident }) => `${incident.severity} ${incident.code} ${incident.subject} (${incident.nodes})`;

function isAbout(fault: Fault, incident): boolean {
	const { codes, words } = namingOf(fault);
	const text = notificationText({ status: 'firing', incident });
	return codes.includes(incident.code) && words.every((word) => text.includes(word));
}

/** Equal faults that start together may be one fault, such as a shared full node. One notification may then list both. */
function notificationsOf(fault: Fault, together: readonly Fault[], sent: readonly Notification[]): Notification[] {
	const firing = sent.filter(({ status }) => status === 'firing');
	const own = firing.filter(({ incident }) => isAbout(fault, incident));
	const twins = together.filter((other) => namingOf(other).codes.join() === namingOf(fault).codes.join());
	const listsBoth = ({ incident, consequences = [] }) =>
		twins.some((twin) => isAbout(twin, incident)) && consequences.some((one) => isAbout(fault, one));
	return own.length > 0 ? own : firing.filter(listsBoth);
}

async function judgeStory(mesh: Mesh, story: Story): Promise<string[]> {
	const monitor = await Monitor.start(mesh);
	const { sent } = monitor;
	const problems = new Set<string>();
	const healthy = monitor.verdicts;
	const togetherWith = (fault) => story.find((faults) => faults.includes(fault));
	const naming = (fault) => notificationsOf(fault, togetherWith(fault), sent);
	/** `known` may leave out the faults that have not shown yet. */
	const checkSafe = (known = monitor.damage) => {
		for (const [index, miner] of MINERS.entries()) {
			if (monitor.verdicts[index].state === 'safe' && !lands(monitor.damage, miner) && !lands(known, miner))
				problems.add(`${address(miner)} is safe, but its deadline does not land`);
		}
	};
	let [heard, notified] = [0, []];
	const watch = () => {
		const { damage } = monitor;
		for (const [index, miner] of MINERS.entries()) {
			const { state, cause } = monitor.verdicts[index];
			if (state !== healthy[index].state && damage.isCovered(miner))
				problems.add(`${address(miner)} is ${state} (${cause}), although what it needs still works`);
		}
		// A fault takes time to show. From its notification on, the verdict has no excuse.
		if (sent.length > heard) notified = damage.faults.filter((fault) => naming(fault).length > 0);
		heard = sent.length;
		if (notified.length > 0) checkSafe(new Damage(mesh, notified));
	};
	for (const faults of story) {
		monitor.inflict([...monitor.damage.faults, ...faults]);
		await monitor.runTo(monitor.epoch + NAMING_EPOCHS, watch);
		for (const fault of faults.filter((one) => !monitor.damage.hides(one) && naming(one).length === 0))
			problems.add(`no notification names ${label(fault)} in time`);
		checkSafe();
	}
	await monitor.runTo(END_EPOCH, watch);
	checkSafe();
	const faults = story.flat();
	for (const fault of faults.filter((one) => naming(one).length > 1))
		problems.add(`${label(fault)} is notified again: ${naming(fault).map(briefly).join('; ')}`);
	for (const one of sent) {
		const about = faults.filter((fault) => isAbout(fault, one.incident));
		if (one.status === 'firing' && about.length === 0) problems.add(`${briefly(one)} names no fault`);
		if (one.status === 'resolved' && about.some((fault) => !monitor.damage.hides(fault)))
			problems.add(`${briefly(one)} is resolved without a repair`);
	}
	return [...problems];
}

/** The fault is open long before the miner's deadline is missed. It may be the cause, or concern only the other miner. */
async function judgeMiss(mesh: Mesh, faults: readonly Fault[], miner: number, receiver: string): Promise<string[]> {
	const monitor = await Monitor.start(mesh, receiver);
	const item = { work: 'a'.repeat(64), miner, deadline: DEADLINE, partition: 0, posted: false, result: null };
	const raise = (alarms) =>
		monitor.raise(withDerivedAlarms({ items: [item], alarms, isShadowed: () => mesh.mode === 'shadow' }));
	monitor.inflict(faults);
	await monitor.runTo(CLOSE - limits.atRiskEpochs);
	raise([]);
	await monitor.runTo(CLOSE);
	// A mesh that could not see the chain learns of the miss after the repair.
	const repaired = mesh.chains.some((node) => monitor.damage.seesChain(node)) ? [] : faults;
	if (repaired.length === 0) await monitor.miss(miner);
	await monitor.runTo(CLOSE + limits.confirmationEpochs);
	if (repaired.length > 0) monitor.inflict([]);
	await monitor.miss(miner);
	const facts = { miner: address(miner), deadline: DEADLINE, partition: 0, close: CLOSE };
	raise([alarm('deadline-missed', item.work, facts)]);
	await monitor.runTo(monitor.epoch + NAMING_EPOCHS);
	const { sent } = monitor;
	const isMiss = ({ status, incident }) =>
		status === 'firing' && incident.code === 'deadline-missed' && incident.subject.includes(address(miner));
	const count = sent.filter(isMiss).length;
	// Alertmanager gets each firing alert again and again, and an alert whose labels change is ended and sent anew.
	const isRelabeled = (index) =>
		sent[index + 1]?.status === 'firing' && sent[index + 1].incident.id === sent[index].incident.id;
	const resolved = sent.filter(
		({ status, incident }, index) =>
			status === 'resolved' && !isRelabeled(index) && !repaired.some((fault) => isAbout(fault, incident)),
	);
	return [
		...(count === 0 || (count > 1 && receiver === 'webhook') ? [`the miss is notified ${count} times`] : []),
		...resolved.map((one) => `${briefly(one)} is resolved by the miss`),
	];
}

for (const mesh of [...OWN, ...ATTACHED]) {
	test(`${mesh.name}: a healthy mesh lands its deadlines, says so and sends nothing`, async () => {
		const monitor = await Monitor.start(mesh);
		await monitor.runTo(END_EPOCH);
		assert.deepEqual(monitor.sent.map(briefly), []);
		for (const [index, { state, reason }] of monitor.verdicts.entries()) {
			assert.ok(lands(monitor.damage, MINERS[index]));
			if (mesh.chains.length > 0) assert.equal(state, 'safe', reason);
			else assert.notEqual(state, 'at-risk', reason);
		}
	});

	test(`${mesh.name}: the verdict is right and each fault is notified once`, () =>
		judgeAll(storiesOf(mesh).map((story) => [nameOf(story), () => judgeStory(mesh, story)])));

	if (mesh.chains.length === 0 || !hasPairs(mesh)) continue;
	test(`${mesh.name}: a miss has a notification of its own and resolves nothing`, () =>
		judgeAll(
			[[], ...faultsOf(mesh).map((fault) => [fault])].flatMap((faults, index) =>
				(faults[0]?.miner === undefined ? MINERS.slice(0, 1) : MINERS).map((miner) => {
					const receiver = (index + mesh.name.length) % 2 === 0 ? 'webhook' : 'alertmanager';
					return [
						`${nameOf([faults])}, then ${address(miner)} misses (${receiver})`,
						() => judgeMiss(mesh, faults, miner, receiver),
					];
				}),
			),
		));
}

test('the simulator misses the deadline whenever a mesh without spares has lost what it needs', () => {
	for (const mesh of [meshOf('active', false), meshOf('watch', false, 'damocles')]) {
		// An attached mesh answers requests without the chain.
		for (const fault of faultsOf(mesh).filter(({ node }) => !(mesh.caller && mesh.chains.includes(node)))) {
			const damage = new Damage(mesh, [fault]);
			for (const miner of MINERS)
				assert.equal(lands(damage, miner), damage.isCovered(miner), `${mesh.name}: ${label(fault)}`);
		}
	}
});

test('a mesh that has no adapter and sends nothing is never safe', async () => {
	for (const kind of ['watch', 'no chain']) {
		const monitor = await Monitor.start(meshOf(kind, true));
		await monitor.runTo(END_EPOCH, () => {
			for (const { state } of monitor.verdicts) assert.notEqual(state, 'safe', kind);
		});
	}
});
