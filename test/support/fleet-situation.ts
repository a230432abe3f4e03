/** The monitoring of 40 miners in mixed modes with 2,800 partitions, on 50 members and 400 shared paths. No process runs. */
import { NodeAlarms } from '../../src/node/base/runtime/alarms.ts';
import { delaysFor } from '../../src/node/monitoring/alarms/delays.ts';
import { incidentsOf } from '../../src/node/monitoring/alarms/describe.ts';
import { mergeIncidents } from '../../src/node/monitoring/alarms/incident.ts';
import { Judge } from '../../src/node/monitoring/verdict/judge.ts';
import { WINNING } from '../../src/node/monitoring/verdict/path/miner-path.ts';
import { connectionsOf } from '../../src/node/operations/control/connections.ts';
import { statusReport } from '../../src/node/operations/control/views.ts';
import { ManualClock } from './manual-clock.ts';
import { MINUTE, member, minerWith, prover, situationOf } from './operations.ts';
import { view } from './views.ts';

const MODES = ['active', 'standby', 'shadow', 'watch'];
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const ids = times(40, (i) => 1000 + i);
const stores = times(10, (i) => `store-${i}`);

function summaryOf(id) {
	const partitions = Object.fromEntries(times(48, (index) => [index, (index + id) % 48 < 22 ? 2 : 1]));
	const summary = minerWith(id, partitions, 100 + (id % 40));
	for (const counts of [summary, ...summary.deadlines])
		counts.lostWith = Object.fromEntries(stores.map((name) => [name, Math.floor(counts.live / stores.length)]));
	const speed = { readMs: 12, sectorsPerSecond: 40 };
	const sectors = Math.floor(summary.live / 400);
	summary.paths = times(400, (i) => ({
		node: stores[i % 10],
		path: `/mnt/disk-${i}`,
		id: null,
		sectors,
		problem: null,
		speed,
	}));
	return summary;
}

function membersOf() {
	const adapter = (caller, id) => ({
		caller,
		name: `${caller}/${id}`,
		miners: [id],
		window: true,
		winning: true,
		lastRequestWallMs: 0,
	});
	const slots = [{ name: 'gpu0', device: 'gpu', miners: null, proofTypes: [13] }];
	return [
		...times(4, (i) => member(`chain-${i}`, ['chain', 'submitter'])),
		...stores.map((name) => member(name, ['storage'])),
		...times(36, (i) => prover(`prover-${i}`, 3)),
	].map((one, i) => ({
		...one,
		profile: {
			roles: one.roles,
			submits: ids,
			slots: one.slots > 0 ? slots : [],
			reserves: [],
			pathLists: [],
			adapters:
				i < 3 ? ids.filter((id) => id % 3 === i).map((id) => adapter(['lotus', 'curio', 'damocles'][i], id)) : [],
			fullNodes: i < 4 ? [`http://lotus-${i}:1234`, 'http://spare:1234'] : [],
			rehearsal: { enabled: true, proves: true },
		},
	}));
}

export function fleetSituation() {
	const members = membersOf();
	const summaries = ids.map(summaryOf);
	const clock = new ManualClock();
	const reads = members.filter(({ roles }) => roles.includes('storage')).map(({ id }) => ['storage', id]);
	const owed = ({ roles }) =>
		roles.includes('prover')
			? [['proof', 'gpu0'], ['proof', WINNING], ['spool', ''], ...reads]
			: [['submission', 'f3sender']];
	const passed = ([step, target]) => ({ step, target, passed: true, wallMs: -MINUTE, validMs: 10 * MINUTE });
	const steps = new Map(members.map((one) => [one.id, owed(one).map(passed)]));
	const modeOf = (id) => MODES[id % MODES.length];
	const situation = {
		...situationOf(summaries, []),
		members,
		modeOf,
		outcomes: (id) => steps.get(id),
		inRoster: true,
		synced: true,
	};
	const alarms = new NodeAlarms({ alarm() {}, alarmCleared() {} });
	const judge = new Judge({ clock, alarms, metrics: { gauge() {} } });
	const reported = [];
	const raise = (node, code, subject, facts) =>
		reported.push(...incidentsOf([{ code, subject, facts }], node, String, 0));
	const decide = () => {
		const delays = { ...delaysFor(30_000, 45_000), startMs: 0 };
		const { incidents, verdicts } = judge.judge({ ...situation, incidents: mergeIncidents(reported) }, delays);
		situation.incidents = incidents;
		return verdicts;
	};
	/** Runs the verdicts until their alarms are raised. */
	const settle = () => {
		for (let round = 0; round < 3; round++) {
			decide();
			clock.advance(10 * MINUTE);
		}
		return decide();
	};
	const loseDisk = (index) => {
		const { node, path } = summaries[0].paths[index];
		const advice = `Restore it, or run \`poster-node sectors give-up --miner all --node ${node} --path ${path}\`.`;
		raise(node, 'storage-unavailable', path, {
			reason: 'No such file or directory',
			advice,
			node,
			path,
			miner: summaries.map(({ miner }) => miner).join(),
		});
		for (const summary of summaries) {
			const { miner, deadlines, paths } = summary;
			const count = 8 * deadlines.length;
			paths[index].problem = 'No such file or directory';
			for (const counts of [summary, ...deadlines]) {
				for (const key of ['atRisk', 'noHolder']) counts[key] += counts === summary ? count : 8;
				counts.oneHolder = counts.live - counts.noHolder;
			}
			const facts = {
				reason: 'The sectors cannot be read.',
				miner,
				node,
				path,
				count,
				powerBytes: count * 2 ** 35,
				epochsLeft: 160,
			};
			raise('chain-0', 'sectors-at-risk', `${miner} ${node}:${path}`, facts);
		}
	};
	const modes = ids.map((id) => ({ miner: `f0${id}`, mode: modeOf(id), sender: `f3sender${id}`, known: true }));
	/** As the route `/status` returns it, on a node with eight GPUs. */
	const status = () => {
		const whole = { p50Ms: MINUTE, p95Ms: 2 * MINUTE, proofs: 9 };
		const facts = {
			version: '1.0.0',
			pid: 1,
			name: 'chain-0',
			roles: ['chain', 'submitter', 'storage', 'prover'],
			startedWallMs: 0,
			addresses: times(4, (i) => `/ip4/192.0.2.${i}/tcp/4150`),
			unnamedMiners: [],
			inactiveRoles: [],
			chain: 'following',
			loopDelayP99Ms: 1,
			proofTimes: times(8, (i) => ({ slot: `gpu-${i}`, proof: 'window 32GiB', engine: 'own', whole })),
			sectors: 650_000,
			storeStalledMs: 0,
			miners: summaries,
		};
		const verdicts = settle();
		const { incidents } = situation;
		return {
			...statusReport(view([]), facts, 1),
			modes,
			verdicts,
			meshAlarms: incidents,
			...connectionsOf(members, incidents),
		};
	};
	return { situation, decide, modes, raise, loseDisk, settle, status };
}
