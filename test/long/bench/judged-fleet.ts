/** The verdicts and forecasts of 40 staggered miners with sectors in every deadline, on 200 members. */
import { NodeAlarms } from '../../../src/node/base/runtime/alarms.ts';
import { delaysFor } from '../../../src/node/monitoring/alarms/delays.ts';
import { incidentsOf } from '../../../src/node/monitoring/alarms/describe.ts';
import { usualMargin } from '../../../src/node/monitoring/observations/miner-software/deadlines/usual-time.ts';
import { Judge } from '../../../src/node/monitoring/verdict/judge.ts';
import { maintenance } from '../../../src/node/monitoring/verdict/planning/maintenance.ts';
import { plan } from '../../../src/node/monitoring/verdict/planning/plan.ts';
import { historyRow, MINUTE, member, minerWith, prover, situationOf } from '../../support/operations.ts';
import { systemClock } from '../../support/system-clock.ts';

const names = (prefix: string, length: number) => Array.from({ length }, (_, i) => `${prefix}-${i}`);
const STORES = names('store', 168);
const PROVERS = names('prover', 30);

/** Two partitions in each deadline, spread over 27 storage nodes. */
function minerOf(index: number) {
	const miner = minerWith(1000 + index, Array(48).fill(2), index - 40);
	const holders = [...STORES, ...STORES].slice(4 * index, 4 * index + 27);
	for (const counts of [miner, ...miner.deadlines])
		counts.lostWith = Object.fromEntries(holders.map((name) => [name, counts.live / holders.length]));
	miner.deadlines[0].provenPartitions = 2;
	const path = { path: '/mnt', id: null, problem: null, speed: { readMs: 20, sectorsPerSecond: 50 } };
	return { ...miner, paths: holders.map((node) => ({ ...path, node, sectors: miner.lostWith[node] })) };
}

function fleetIn(mode: string) {
	const summaries = Array.from({ length: 40 }, (_, index) => minerOf(index));
	const others = [...STORES.map((name) => member(name, ['storage'])), ...PROVERS.map((name) => prover(name, 5))];
	const base = situationOf(summaries, others);
	const profile = {
		submits: base.miners,
		slots: [{ name: 'gpu0', device: 'gpu', miners: null, proofTypes: [13] }],
		adapters: [],
		rehearsal: { enabled: true, proves: true },
	};
	const passed = (step: string, target = '') => ({ step, target, passed: true, wallMs: 0, validMs: 10 * MINUTE });
	const steps = summaries.map(({ paths }) => [
		...[passed('proof', 'gpu0'), passed('spool'), passed('submission')],
		...paths.map(({ node }) => passed('storage', member(node, []).id)),
	]);
	const posted = historyRow(0, { outcome: 'posted' });
	return {
		...base,
		members: base.members.map((one) => ({ ...one, profile: { ...profile, roles: one.roles } })),
		modeOf: () => mode,
		outcomes: (_member, miner) => steps[miner - 1000],
		usualMargin: (miner, deadline) => usualMargin({ get: () => posted }, summaries[miner - 1000], deadline),
		inRoster: true,
		synced: true,
	};
}

/** A new judge has no plan yet, so this is its longest pass. */
function judge(situation, alarms: readonly object[]) {
	const table = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const incidents = incidentsOf(alarms, 'chain', String, 0);
	const ports = { clock: systemClock, alarms: table, metrics: { gauge() {} } };
	return new Judge(ports).judge({ ...situation, incidents }, delaysFor(30_000, 45_000));
}

function judgeWithout(situation, down: readonly string[]) {
	const members = situation.members.map((one) => (down.includes(one.name) ? { ...one, state: 'down' } : one));
	return judge(
		{ ...situation, members },
		down.map((subject) => ({ code: 'member-down', subject, facts: {} })),
	);
}

const active = fleetIn('active');
const watched = fleetIn('watch');
const silent = watched.summaries.map(({ miner }) => ({
	code: 'miner-software-down',
	subject: miner,
	facts: { miner },
}));

export const FLEET_TASKS: Readonly<Record<string, () => unknown>> = {
	'verdicts, all well': () => judge(active, []),
	'verdicts, a storage node is down': () => judgeWithout(active, ['store-30']),
	'verdicts, all provers are down': () => judgeWithout(active, PROVERS),
	'verdicts, the miner software is down': () => judge(watched, silent),
	'plan --lose': () => plan(active, { lose: 'store-30' }),
	maintenance: () => maintenance(systemClock, active, { node: 'store-30', minutes: 5 }),
};
