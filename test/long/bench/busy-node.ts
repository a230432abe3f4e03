/**
 * A node with 50 members, 500 open partitions and 50,000 history rows. The core, the level store and the control API are
 * real. The other members are synthetic and answer over in-memory streams.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createState, step } from '../../../src/core/poster.ts';
import { CoreReader } from '../../../src/core/reader.ts';
import { openStore } from '../../../src/io/level/store.ts';
import { systemMachine } from '../../../src/io/machine/system-machine.ts';
import { createMetrics } from '../../../src/io/observe/metrics.ts';
import { parseConfig } from '../../../src/node/base/config/config.ts';
import { ControlServer } from '../../../src/node/base/control/server.ts';
import { homePaths } from '../../../src/node/base/home/home.ts';
import { Queries } from '../../../src/node/base/messaging/queries.ts';
import { History } from '../../../src/node/monitoring/observations/history/history.ts';
import { startHistory } from '../../../src/node/monitoring/observations/history/start.ts';
import { MemberDirectory } from '../../../src/node/monitoring/observations/members/members.ts';
import { startInventory } from '../../../src/node/monitoring/observations/members/start.ts';
import { startMonitoring } from '../../../src/node/monitoring/start.ts';
import { startBlocks } from '../../../src/node/operations/blocks/start.ts';
import { ATTEMPTS } from '../../../src/node/operations/claims/attempts.ts';
import { startClaims } from '../../../src/node/operations/control/claims.ts';
import { startStatus } from '../../../src/node/operations/control/status.ts';
import { startDashboard } from '../../../src/node/operations/dashboard/start.ts';
import { BusyMesh } from '../../support/busy-mesh.ts';
import { MemoryStreams } from '../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { historyRow, minerWith } from '../../support/operations.ts';
import { silentLog as log } from '../../support/silent-log.ts';
import { systemClock } from '../../support/system-clock.ts';
import { host } from '../../support/system-host.ts';
import { strictTasks } from '../../support/tasks.ts';
import { until } from '../../support/until.ts';

const MEMBERS = 50;
const PARTITIONS = 500;
const ROWS = 50_000;

export async function startBusyNode(stack: AsyncDisposableStack) {
	const home = await mkdtemp(join(tmpdir(), 'poster-bench-'));
	stack.defer(() => rm(home, { recursive: true }));
	const mesh = new BusyMesh({ partitions: PARTITIONS, members: MEMBERS });
	const { self, roster } = mesh.config;
	const state = createState(mesh.config, []);
	for (const { event, now } of [...mesh.beginning(), ...mesh.life(4)]) step(state, event, now);
	const estimates = [{ proofType: 13, device: 'gpu', p50Ms: 100_000, p95Ms: 120_000, p99Ms: 130_000 }];
	for (const { record } of state.peers.values()) Object.assign(record?.envelope.body ?? {}, { estimates });
	const clock = new ManualClock();
	clock.advance(state.now);

	const store = await openStore(homePaths(home).store, self);
	stack.defer(() => store.close());
	const seeded = new History(store, clock);
	for (let i = 0; i < ROWS; i++) seeded.add(historyRow(i));
	await seeded.save();

	const streams: Map<string, MemoryStreams> = new Map(
		roster.peers.map(({ id }) => [id, new MemoryStreams(id, (peer) => streams.get(peer))]),
	);
	const queries = roster.peers.map(({ id }, index) => {
		const own = mesh.items.filter((_, i) => i % MEMBERS === index);
		const served = new Queries({ streams: streams.get(id) as MemoryStreams, clock: systemClock }, id, () => roster);
		served.handle(ATTEMPTS, () =>
			own.map((item) => ({ work: item.id, term: 1, ageMs: 9, elapsedMs: 9, state: 'running', error: null })),
		);
		return served;
	})[roster.peers.findIndex(({ id }) => id === self)];
	const machine = { version: '0.0.0', cpu: { model: 'cpu', cores: 64 }, memoryBytes: 2 ** 39, gpus: ['gpu'] };
	const slots = [{ device: 'gpu', miners: null, proofTypes: [13] }];
	const profiles = roster.peers.map(({ id, roles }) => ({
		author: id,
		value: { ...machine, roles, slots, submits: [1000] },
	}));
	const summaries = [minerWith(1000, Array(48).fill(PARTITIONS))];
	const ignore = () => undefined;
	const config = parseConfig('', homePaths(home).config);
	const node = {
		...host,
		machine: systemMachine,
		home: { paths: homePaths(home) },
		config,
		settings: { current: config, follow: ignore },
		metrics: createMetrics(),
		clock,
		log,
		store,
		stack,
		core: new CoreReader(state, () => state.now),
		roster: () => roster,
		mesh: { addresses: () => [], isRefused: () => false },
		queries,
		values: { list: ({ name }) => (name === 'node' ? profiles : []), publish: ignore },
		workers: {},
		notices: { announce: ignore, versionOf: ignore },
		hub: { subscribe: () => ignore, emit: ignore },
		alarms: { list: () => [], replace: ignore },
		tasks: stack.use(strictTasks(clock)),
		operator: { handle: ignore },
		control: new ControlServer(log, host.http),
	};
	const loadStart = performance.now();
	const members = new MemberDirectory(node);
	const history = startHistory(node, members);
	await until('the history is loaded', () => history.report({ limit: 1 }).rows.length > 0);
	console.log(`history loaded in ${Math.round(performance.now() - loadStart)} ms`);
	const sources = {
		members,
		history,
		health: { summaries: () => summaries },
		modes: { of: () => ({ mode: 'active' }), rows: () => [] },
	};
	const monitors = startMonitoring(node, sources, () => ({ isChainLost: false, storeStalledMs: 0 }));
	await startInventory(node, members, [], () => [], { list: () => [] }, new AbortController().signal);
	await startStatus(node, { ...node, ...monitors, loop: { stalledMs: () => 0 }, proofTimes: { all: () => [] } });
	const blocks = startBlocks(node, members, {}, undefined);
	const claims = startClaims(node, monitors, {});
	const server = await node.control.listen('127.0.0.1:0', homePaths(home).control);
	stack.defer(() => server.close());

	/** Returns the URL of a dashboard whose caches follow `now`. */
	const dashboard = (now) =>
		startDashboard({ ...node, clock: { now, wallMs: () => clock.wallMs() } }, { ...monitors, blocks }, claims);
	return { home, dashboard };
}
