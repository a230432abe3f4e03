/**
 * The CPU time of the continuous rehearsal on one of 50 members, all of which store and prove 32 GiB sectors. The runner,
 * the steps, libp2p, the workers and the sector files are real. The core and the chain node are tables, and the clock
 * skips the pauses. Whole proofs are left out.
 */
import assert from 'node:assert/strict';
import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { parseConfig } from '../../../src/node/base/config/config.ts';
import { listChecks } from '../../../src/node/monitoring/observations/rehearsal/checks.ts';
import { REHEARSAL_TICK_MAX_MS, RehearsalRunner } from '../../../src/node/monitoring/observations/rehearsal/runner.ts';
import { REHEARSAL_SECTORS_PER_NODE } from '../../../src/node/monitoring/observations/rehearsal/storage-step.ts';
import { PARTITIONS } from '../../../src/node/monitoring/observations/sectors/wire.ts';
import { Gatherer } from '../../../src/node/proving/gather/gatherer.ts';
import { SpoolFolder } from '../../../src/node/proving/gather/spool-folder.ts';
import { VanillaServer } from '../../../src/node/proving/storage/vanilla-server.ts';
import { startWorkers } from '../../../src/node/proving/workers/workers.ts';
import { recordedAlarms } from '../../support/alarms.ts';
import { descendants } from '../../support/descendants.ts';
import { createNode } from '../../support/libp2p-nodes.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { ensureNative } from '../../support/native-fixtures.ts';
import { silentLog as log } from '../../support/silent-log.ts';
import { systemClock } from '../../support/system-clock.ts';
import { host } from '../../support/system-host.ts';
import { writeZeroSectors, ZERO_COMM_R, ZERO_SECTOR_TYPE } from '../../support/zero-sectors.ts';

const MEMBERS = Number(parseArgs({ options: { members: { type: 'string', default: '50' } } }).values.members);
const ROUNDS = 4;
const MINER = 1000;
const EPOCH_MS = 30_000;
const SECTORS = 2349;
/** The default of rust-fil-proofs, and the costlier one for a storage node. */
const ROWS_TO_DISCARD = 2;

await using stack = new AsyncDisposableStack();
const folder = await mkdtemp(join(tmpdir(), 'poster-bench-'));
stack.defer(() => rm(folder, { recursive: true }));
const native = await ensureNative();
const at = (name: string) => join(folder, name);
execFileSync(native, ['params', 'generate-test', '--dir', at('params'), '--size', '32GiB', '--fast', '--vk-only']);
const all = Bitfield.ofBounds([0, SECTORS]);
await writeZeroSectors(at('sectors'), MINER, [...all], ROWS_TO_DISCARD);
const config = parseConfig(
	`proofs.test_parameters = "params"
	storage.paths = ["sectors"]
	spool.path = "spool"
	prover = { slots = 0, external = [{ bin = "/bin/false" }] }
	rehearsal.proof_interval_epochs = 0`,
	at('config.toml'),
);
const roundMs = config.rehearsal.intervalEpochs * EPOCH_MS;
const workers = startWorkers(
	{ clock: systemClock, log },
	{ config, command: [native], scratch: at('workers'), decoded: at('decoded') },
);
stack.defer(() => workers.close());

const node = await createNode(1, { dht: false });
await node.start();
stack.defer(() => node.stop());
const script = join(import.meta.dirname, 'rehearsal-peers.ts');
const peers = fork(script, [node.id, node.mesh.addresses()[0], String(MEMBERS - 1)]);
stack.defer(() => peers.disconnect());
const [others] = await once(peers, 'message');
node.mesh.setMembers(others);
const ports = { ...host, ...node, log, clock: systemClock, checker: workers.checker, source: workers.source };
const vanilla = new VanillaServer(ports, { cacheBytes: 0, emit: () => undefined });
vanilla.serveOn(node.streams);
stack.defer(() => vanilla.stop());
const spools = await SpoolFolder.open(at('spool'), config.spool.maxBytes);
const gatherer = new Gatherer({ ...ports, spools, local: vanilla, fatal: assert.ifError }, { self: node.id });

const members = [node, ...others].map(({ id }) => ({ id, name: id, self: id === node.id, isUp: true }));
const roster = { peers: [{ id: node.id, roles: ['prover'], miners: [] }], miners: [{ miner: MINER }] };
const summaries = [{ minerId: MINER, proofType: ZERO_SECTOR_TYPE, deadlines: [{ index: 0, duePartitions: 1 }] }];
const clock = new ManualClock();
const core = {
	self: node.id,
	shortEpochMs: () => EPOCH_MS,
	longEpochMs: () => EPOCH_MS,
	members: () => members,
	hasRole: (role) => role === 'prover',
	holdingsOf: () => all,
	nameOf: String,
};
const ask = async (query, { sectors }) =>
	query === PARTITIONS
		? [{ live: all, faulty: Bitfield.empty }]
		: { proofType: ZERO_SECTOR_TYPE, sectors: [...sectors].map((number) => ({ number, commR: ZERO_COMM_R })) };
const parts = {
	...host,
	home: { paths: { root: folder } },
	settings: { current: config },
	// The peers serve only vanilla proofs.
	links: { isRunning: () => true, inputsOf: () => [], test: async () => undefined },
	config,
	clock,
	log,
	core,
	workers,
	gatherer,
	roster: () => roster,
	health: { summaries: () => summaries, ask },
	proofTypes: [ZERO_SECTOR_TYPE],
	slotFilters: [],
	keys: [],
	slots: [],
};
const sources = listChecks(parts, parts).flatMap(({ steps }) => steps ?? []);
const running = [];
const tasks = { signal: new AbortController().signal, run: (_name, task) => running.push(task()) };
let evidence = { outcomes: [] };
const values = { publish: (_type, _subject, value) => (evidence = value) };
const { alarms, changes } = recordedAlarms();
const runner = new RehearsalRunner(
	{ clock, log, core, alarms, tasks, values, miners: () => [MINER] },
	() => config.rehearsal,
	sources,
);

/** This process, its workers, and the children that have exited. */
async function cpuMs(): Promise<number> {
	const pids = [process.pid, ...(await descendants(process.pid))].filter((pid) => pid !== peers.pid);
	const ticks = pids.flatMap((pid) =>
		readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ').slice(11, 15),
	);
	return 10 * ticks.reduce((sum, field) => sum + Number(field), 0);
}

/** The share of a core in percent. A first round loads the key and opens the connections. */
async function percentOf(round: () => Promise<void>): Promise<number> {
	await round();
	const before = await cpuMs();
	for (let i = 0; i < ROUNDS; i++) await round();
	return Number(((100 * ((await cpuMs()) - before)) / (ROUNDS * roundMs)).toFixed(2));
}

await workers.source.holdings(MINER);
await sleep(1_000);
let steps = 0;
const prover = await percentOf(async () => {
	for (let ms = 0; ms < roundMs; ms += REHEARSAL_TICK_MAX_MS) {
		runner.tick();
		steps += (await Promise.all(running.splice(0))).length;
		clock.advance(REHEARSAL_TICK_MAX_MS);
	}
});
assert.deepEqual(changes, []);
assert.equal(evidence.outcomes.filter(({ passed }) => passed).length, MEMBERS + 2);
assert.equal(steps, (MEMBERS + 4) * (ROUNDS + 1));
const sectors = Math.max(1, Math.floor(REHEARSAL_SECTORS_PER_NODE / MEMBERS));
const storage = await percentOf(async () => {
	peers.send({ miner: MINER, sectors });
	await once(peers, 'message');
});

const both = Number((prover + storage).toFixed(2));
console.log(`${MEMBERS} members, 32 GiB sectors, a round every ${roundMs / 1000} s. Share of one core:`);
console.log(`  fetching from ${MEMBERS} storage nodes, spool and verifier  ${prover} %`);
console.log(`  serving ${MEMBERS - 1} provers                                 ${storage} %`);
console.log(
	JSON.stringify({ ok: both < 2, members: MEMBERS, proverPercent: prover, storagePercent: storage, bothPercent: both }),
);
