/**
 * The full node calls, bytes and CPU time of one node with all roles and 40 miners. The full node signs, which costs
 * more calls than key files do.
 *
 * Options: --epochs N, --epoch-ms N, --miners N, --open (every miner has an unproven partition in an open deadline),
 * --heads N (per epoch), --pending N (messages in the mpool), --profile DIR (writes a CPU profile of the node).
 */
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster } from '../../../src/cli/demo/cluster.ts';
import { prepareNative } from '../../../src/cli/demo/preparation.ts';
import { ROLES } from '../../../src/domain/roster.ts';
import { defaultCacheDir } from '../../../src/io/native/build/build.ts';
import { runNative } from '../../../src/io/native/worker/one-shot.ts';
import { CLI_MAIN } from '../../support/cli.ts';
import { fleetMiners, holdFile } from '../../support/fleet.ts';
import { sharedFarm } from '../../support/sector-farm.ts';
import { until } from '../../support/until.ts';
import { ZERO_SECTORS } from '../../support/zero-sectors.ts';
import { startBusyMpool } from './busy-mpool.ts';
import { cpuMs, rounded } from './measure.ts';

const { values } = parseArgs({
	options: {
		epochs: { type: 'string', default: '8' },
		heads: { type: 'string', default: '4' },
		pending: { type: 'string', default: '16000' },
		'epoch-ms': { type: 'string', default: '30000' },
		miners: { type: 'string', default: '40' },
		open: { type: 'boolean', default: false },
		profile: { type: 'string' },
	},
});
const epochs = Number(values.epochs);
const epochMs = Number(values['epoch-ms']);
const count = Number(values.miners);
const NETWORK = 'poster-fleet';
const NAME = 'all-in-one';
const WINDOW_EPOCHS = 60;
const WARM_UP_MS = 20_000;
const STAND_IN = resolve(import.meta.dirname, '../../support/fakes/trapdoor-prover.ts');

await using stack = new AsyncDisposableStack();
const folder = await mkdtemp(join(tmpdir(), 'poster-bench-'));
stack.defer(() => rm(folder, { recursive: true }));
const native = await prepareNative(() => undefined);
const testParameters = join(defaultCacheDir(process.env), 'test-params-fleet');
const generate = ['params', 'generate-test', '--dir', testParameters, '--size', '32GiB', '--fast', '--vk-only'];
await runNative(native, generate, () => undefined);
const ids = fleetMiners({ miners: count, partitions: 0 }).map(({ id }) => id);
const paths = await sharedFarm(folder, { miners: ids, sectorsPerMiner: 2, paths: 1, rowsToDiscard: 2 });
const { proofType, ...sector } = ZERO_SECTORS['32GiB'];
/** The deadlines of the miners close at different epochs, as on a real chain. At the start, each is in deadline 1. */
const genesis = {
	miners: ids.map((id, i) => ({
		id,
		proofType,
		periodOffset: Math.floor((i * WINDOW_EPOCHS) / count),
		sectors: [0, 1].map((number) => ({ ...sector, number, deadline: number + (values.open ? 1 : 20) })),
	})),
};
const startEpoch = 2880 + 2 * WINDOW_EPOCHS - 1;

async function start() {
	const root = join(folder, 'mesh');
	await mkdir(root);
	const cluster = await Cluster.start(root, { native, testParameters, genesis, network: NETWORK, epochMs, startEpoch });
	stack.defer(() => cluster.close());
	const { url, dir, miners } = cluster.chain.started;
	const proxy = await startBusyMpool(url, Number(values.pending));
	// The prover withholds its proofs, so the partitions stay due.
	await mkdir(holdFile(root, NAME));
	const args = [STAND_IN, '--params', testParameters, '--hold', holdFile(root, NAME)];
	await cluster.createMesh({
		root: join(root, 'homes'),
		network: NETWORK,
		miners: miners.map(({ sender }, i) => ({ miner: ids[i], sender })),
		members: [{ name: NAME, example: 'all-in-one', roles: ROLES, slots: 1 }],
		config: {
			epoch_ms: epochMs,
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { test_parameters: testParameters },
			storage: { paths },
			prover: { slots: 0, external: [{ bin: process.execPath, args, ready_timeout_ms: 600_000 }] },
			chain: { url: proxy.url, token_file: join(dir, 'token-sign') },
			submitter: { wallets: null, miners: miners.map(({ miner }) => ({ miner, wallet: 'node' })) },
		},
	});
	const node = cluster.node(NAME);
	const profile = values.profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${values.profile}`];
	const command = [process.execPath, ...profile, CLI_MAIN, 'start', '--json', '--home', node.home.paths.root] as const;
	await node.runs(await cluster.processes.start(NAME, command, { ...process.env, POSTER_NATIVE: native }));
	const metrics = async () => (await fetch(node.control.access('/metrics').url)).text();
	const isRead = async () => (await metrics()).match(/^poster_miner_state_epoch\{/gm)?.length === count;
	await until('the node has read all miners', isRead, 600_000, 2000);
	return { chain: cluster.chain, pid: node.process.pid, metrics, proxy };
}

/** Answered and failed calls by method. */
function callsIn(metrics: string): Map<string, number> {
	const calls = new Map<string, number>();
	const lines = /^poster_chain_call_(?:seconds_count|failures_total)\{.*method="(\w+)".*\} (\d+)$/gm;
	for (const [, method, times] of metrics.matchAll(lines)) calls.set(method, (calls.get(method) ?? 0) + Number(times));
	return calls;
}

async function measure({ chain, pid, metrics, proxy }: Awaited<ReturnType<typeof start>>) {
	const before = callsIn(await metrics());
	const began = performance.now();
	// Serving the metrics costs CPU time too.
	const cpuBefore = cpuMs(pid);
	const bytesBefore = proxy.bytes();
	const heads = Number(values.heads);
	for (let i = 1; i <= epochs * heads; i++) {
		// A further block of an epoch replaces the head with one of the same height and parents.
		await ((i - 1) % heads === 0 ? chain.call('Devnet.Mine', [1, 0]) : chain.call('Devnet.Reorg', [1, 1]));
		await sleep(began + (i * epochMs) / heads - performance.now());
	}
	const bytesPerEpoch = (proxy.bytes() - bytesBefore) / epochs;
	const cpuMsPerEpoch = (cpuMs(pid) - cpuBefore) / epochs;
	const calls = [...callsIn(await metrics())]
		.map(([method, times]) => [method, (times - (before.get(method) ?? 0)) / epochs] as const)
		.filter(([, times]) => times > 0)
		.sort((a, b) => b[1] - a[1]);
	const methods = Object.fromEntries(calls);
	const callsPerEpoch = calls.reduce((sum, [, times]) => sum + times, 0);
	const figures = rounded({
		callsPerEpoch,
		bytesPerEpoch,
		executionsPerEpoch: methods.GasEstimateMessageGas ?? 0,
		cpuMsPerEpoch,
	});
	console.log(JSON.stringify({ ...figures, methods: rounded(methods) }));
}

const node = await start();
// The first heads and the first rehearsal round are not typical.
for (let i = 0; i < 8; i++) await Promise.all([sleep(WARM_UP_MS / 8), node.chain.call('Devnet.Mine', [1, 0])]);
await measure(node);
