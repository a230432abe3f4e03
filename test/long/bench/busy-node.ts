/**
 * A node with 50 members, 500 open partitions and 50,000 history rows. The core, the level store and the control API are
 * real. The other members are synthetic and answer over in-memory streams.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Ed25519Identity } from '../../../src/adapters/identity/ed25519.ts';
import { openStore } from '../../../src/adapters/level/store.ts';
import { createState, step, view } from '../../../src/core/poster.ts';
import { homePaths } from '../../../src/node/base/home/home.ts';
import { Queries } from '../../../src/node/base/messaging/queries.ts';
import { buildOperations } from '../../../src/node/compose/build-operations.ts';
import { History } from '../../../src/node/monitoring/history/history.ts';
import { ATTEMPTS } from '../../../src/node/operations/claims/attempts.ts';
import { startControl } from '../../../src/node/operations/control/server.ts';
import { BusyMesh } from '../../support/busy-mesh.ts';
import { FakeControlSource } from '../../support/fakes/control-source.ts';
import { MemoryStreams } from '../../support/fakes/memory-streams.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { historyRow, minerWith } from '../../support/operations.ts';
import { silentLog as log } from '../../support/silent-log.ts';

const [MEMBERS, PARTITIONS, ROWS] = [50, 500, 50_000];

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
		const served = new Queries(streams.get(id) as MemoryStreams, id);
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
	const context = {
		options: { config: {} },
		services: { clock, log, store, workers: { slots: [] } },
		stack,
		state,
		queries,
		values: { list: () => profiles },
		health: { summaries: () => summaries },
		modes: { of: () => ({ mode: 'active' }) },
		keeper: { current: { roster } },
		hub: { subscribe: () => () => undefined },
		alarms: { list: () => [] },
		operator: { handle: () => undefined },
		fatal: (error: unknown) => Promise.reject(error),
	};
	const loadStart = performance.now();
	const operations = await buildOperations(context as never, {} as never, () => []);
	await operations.historyLoaded;
	console.log(`history loaded in ${Math.round(performance.now() - loadStart)} ms`);
	const source = new FakeControlSource(view(state, state.now), { roster } as never, Ed25519Identity.generate());
	const server = await startControl(
		Object.assign(source, { operations }),
		{ address: '127.0.0.1:0', file: homePaths(home).control },
		log,
	);
	stack.defer(() => server.close());

	return { home, source, summaries };
}
