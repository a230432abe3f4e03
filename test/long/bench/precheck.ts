/**
 * `npm run bench -- precheck [SECONDS]`: the CPU time of the pre-check at its default rate, in all processes of a chain
 * node and a storage node with 32 GiB sectors. The full node is not counted. The last line is JSON.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../src/cli/demo/cluster.ts';
import { runNative } from '../../../src/io/native/worker/one-shot.ts';
import { precheck } from '../../../src/node/base/config/schema/precheck.ts';
import { ensureNative } from '../../support/native-fixtures.ts';
import { until } from '../../support/until.ts';
import { writeZeroSectors, ZERO_COMM_R, ZERO_SECTOR_TYPE } from '../../support/zero-sectors.ts';
import { sum, usageOf } from '../rehearsal/usage.ts';
import { rounded } from './measure.ts';

const SECONDS = Number(process.argv[2] ?? 60);
const RATE = precheck.parse({}).sectors_per_minute;
const MINER = 1000;
const NETWORK = 'poster-bench';
const EPOCH_MS = 30_000;
const SEAL_32GIB = 8;
const ROWS_TO_DISCARD = 2;
/** The pass also covers the warm-up. The idle nodes are measured after it. */
const SECTORS = Math.ceil((RATE * (SECONDS + 35)) / 60);

const native = await ensureNative();
const folder = await mkdtemp(join(tmpdir(), 'poster-bench-'));
await using stack = new AsyncDisposableStack();
stack.defer(() => rm(folder, { recursive: true }));
const disk = join(folder, 'disk');
const testParameters = join(folder, 'params');
await writeZeroSectors(disk, MINER, [...Array(SECTORS).keys()], ROWS_TO_DISCARD);
await runNative(
	native,
	['params', 'generate-test', '--dir', testParameters, '--size', '32GiB', '--fast', '--vk-only'],
	() => undefined,
);
const sectors = [{ commR: ZERO_COMM_R, sealProof: SEAL_32GIB, number: 0, count: SECTORS, deadline: 5 }];
const genesis = { miners: [{ id: MINER, proofType: ZERO_SECTOR_TYPE, periodOffset: 0, sectors }] };
const plan = { genesis, network: NETWORK, epochMs: EPOCH_MS, startEpoch: 2880, testParameters, native };
const cluster = await Cluster.start(folder, plan);
stack.defer(() => cluster.close());
const { url, dir, miners } = cluster.chain.started;
await cluster.createMesh({
	root: join(folder, 'homes'),
	network: NETWORK,
	miners: miners.map(({ sender }) => ({ miner: MINER, sender })),
	config: {
		epoch_ms: EPOCH_MS,
		network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
		proofs: { test_parameters: testParameters },
	},
	members: [
		{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [disk] } } },
		{
			name: 'chain',
			example: 'chain-submitter',
			roles: ['chain'],
			config: { chain: { url: url.replace(/^http/, 'ws'), token_file: join(dir, 'token-write') }, submitter: false },
		},
	],
});
await cluster.chain.call('Devnet.Resume', []);
await cluster.startNodes(['storage'], []);
await cluster.startNodes(['chain'], cluster.node('storage').addresses);

/** The chain node's summary is as fresh as its last poll, so a new read makes the count exact. */
async function reading() {
	const { miners } = await cluster.node('chain').control.post('/miners', {}, EPOCH_MS);
	const usages = await Promise.all([...cluster.nodes.values()].map((node) => usageOf(node.process)));
	const cpuMs = sum(usages.map((one) => one.cpuMs));
	const workerCpuMs = sum(usages.map((one) => one.workerCpuMs));
	return {
		atMs: performance.now(),
		cpuMs,
		workerCpuMs,
		checked: miners[0].precheck?.checked ?? 0,
		bad: miners[0].noHolder,
	};
}

async function measure(seconds: number) {
	const start = await reading();
	await sleep(seconds * 1000);
	const end = await reading();
	const [ms, checked, cpuMs, workerCpuMs] = ['atMs', 'checked', 'cpuMs', 'workerCpuMs'].map(
		(key) => end[key] - start[key],
	);
	return { ms, checked, cores: cpuMs / ms, workerCpuMs, bad: end.bad };
}

await until('the nodes are warm', async () => (await reading()).checked >= RATE / 4, 120_000, 2_000);
const busy = await measure(SECONDS);
await until('the pass is whole', async () => (await reading()).checked === SECTORS, 120_000, 2_000);
const idle = await measure(SECONDS / 3);
const msPerSector = ((busy.cores - idle.cores) * busy.ms) / busy.checked;
const result = rounded({
	sectorsPerMinute: (busy.checked * 60_000) / busy.ms,
	busyPercentOfCore: 100 * busy.cores,
	idlePercentOfCore: 100 * idle.cores,
	msPerSector,
	workerMsPerSector: busy.workerCpuMs / busy.checked,
	precheckPercentOfCore: (100 * msPerSector * RATE) / 60_000,
});
console.table(result);
console.log(`Target: the pre-check adds at most 20 % of a core to the idle nodes, at ${RATE} sectors per minute.`);
console.log(JSON.stringify({ ok: idle.bad === 0 && busy.checked > 0, ...result }));
assert.equal(idle.bad, 0, 'the pre-check found healthy sectors unreadable');
