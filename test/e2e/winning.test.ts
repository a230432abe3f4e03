/** Real WinningPoSts through the line protocol of Damocles, in both directions, on nodes without a chain or a DHT. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import { makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../src/cli/demo/processes.ts';
import type { CommittedSector } from '../../src/codec/mesh/manifest.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { NativeVerifier } from '../../src/io/native/proving/verifier.ts';
import { CLI_MAIN } from '../support/cli.ts';
import { ensureNative, ensureParams, ensureSectors, nativeChild } from '../support/native-fixtures.ts';
import { until } from '../support/until.ts';

const MINER = 1300;
/** No node has its sectors. */
const MINER_ELSEWHERE = 1301;
const WINNING_2KIB = 0;
const RANDOMNESS = `${'04'.repeat(31)}1b`;
/** Long enough for a loaded machine. */
const PATIENCE_MS = 180_000;
const AGAIN_MS = 1_000;
/** Errors that an overloaded machine causes. A rate-limited holder counts as no holder. */
const BUSY = /^winning-(timeout|no-prover|failed|budget|no-holder)/;

const PROGRAM = join(import.meta.dirname, '../support/damocles-winning-prover.ts');

/** Starts the members in order, and waits until the last one is connected and warm. */
async function startMesh(
	t: TestContext,
	members: (root: string) => Promise<object[]> | object[],
): Promise<ClusterNode[]> {
	const native = await ensureNative();
	const root = await mkdtemp(join(tmpdir(), 'poster-winning-'));
	const processes = new Processes(join(root, 'logs'));
	const nodes: ClusterNode[] = [];
	t.after(async () => {
		for (const node of nodes) node.closing();
		await processes.close();
		await rm(root, { recursive: true });
	});
	const homes = await makeMeshHomes({
		root: join(root, 'homes'),
		network: 'winning',
		miners: [withoutSender(MINER), withoutSender(MINER_ELSEWHERE)],
		config: {
			network: { listen: ['/ip4/127.0.0.1/tcp/0'], dht: false },
			proofs: { params: null, test_parameters: await ensureParams('both'), engine: 'own' },
			native: { nice: 0 },
			rehearsal: { enabled: false },
		},
		members: await members(root),
	});
	for (const [name, home] of homes) {
		const bootstrap = nodes[0]?.addresses.flatMap((address) => ['--bootstrap', address]) ?? [];
		const command = ownCommand('start', '--json', '--home', home.paths.root, ...bootstrap);
		const node = new ClusterNode(name, home);
		nodes.push(node);
		await node.runs(await processes.start(name, command, { ...process.env, POSTER_NATIVE: native }));
	}
	const isReady = async (): Promise<boolean> => {
		const { connected, proofTimes } = await nodes.at(-1).status();
		const isWarm = proofTimes.some(({ slot, proof }) => slot === 'winning' && proof === 'winning 2KiB');
		return connected === nodes.length - 1 && isWarm;
	};
	await until('the prover is connected and warm', isReady, PATIENCE_MS, AGAIN_MS);
	return nodes;
}

/** Plays damocles-manager, with `ext-prover` on the node. */
async function connectManager(t: TestContext, node: ClusterNode, sector: CommittedSector) {
	const child = spawn(process.execPath, [CLI_MAIN, 'ext-prover', 'winning_post', '--home', node.home.paths.root]);
	// The process exits when stdin closes, but a failed assertion leaves stdin open.
	t.after(() => child.kill('SIGKILL'));
	const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
	assert.equal((await lines.next()).value, 'winning_post processor ready');
	const bytes = (hex: string): number[] => [...Buffer.from(hex, 'hex')];
	const replica = { sector_id: sector.number, comm_r: bytes(sector.commR), cache_dir: '/c', sealed_file: '/s' };
	let id = 0;
	const ask = async (proof_type: string) => {
		const task = { miner_id: MINER, proof_type, replicas: [replica], seed: bytes(RANDOMNESS) };
		child.stdin.write(`${JSON.stringify({ id: ++id, task })}\n`);
		const answer = JSON.parse(String((await lines.next()).value));
		assert.equal(answer.id, id);
		return answer;
	};
	const assertValidBlock = async (): Promise<void> => {
		let good: Awaited<ReturnType<typeof ask>>;
		const isAnswered = async (): Promise<boolean> => {
			good = await ask('StackedDrgWinning2KiBV1');
			return !BUSY.test(good.err_msg ?? '');
		};
		await until('the proof is made', isAnswered, PATIENCE_MS, AGAIN_MS);
		assert.equal(good.err_msg, null);
		const params = await ensureParams('both');
		const verifier = new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params'));
		t.after(() => verifier.close());
		const statement = { proofType: WINNING_2KIB, miner: MINER, randomness: RANDOMNESS, sectors: [sector] };
		assert.deepEqual(await verifier.verifyPost(statement, Buffer.from(good.output.proofs[0])), { ok: true });
	};
	return { child, ask, assertValidBlock };
}

test('a prover without slots computes a real WinningPoSt for Damocles', { timeout: 600_000 }, async (t) => {
	const { dir, sectors } = await ensureSectors(MINER, 4);
	const [holder, prover] = await startMesh(t, () => [
		{ name: 'holder', example: 'storage', roles: ['storage'], config: { storage: { paths: [dir] }, winning: {} } },
		{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: { prover: { slots: 0 }, winning: {} } },
	]);
	const { child, ask, assertValidBlock } = await connectManager(t, holder, sectors[0]);
	await assertValidBlock();
	assert.deepEqual((await prover.status()).slots, []);

	const bad = await ask('StackedDrgWindow2KiBV1_2');
	assert.equal(bad.output, null);
	assert.match(bad.err_msg, /expected a WinningPoSt proof type/);
	child.stdin.end();
	assert.deepEqual(await once(child, 'close'), [0, null]);

	const metrics = await (
		await fetch(`${JSON.parse(await readFile(holder.home.paths.control, 'utf8')).url}/metrics`)
	).text();
	assert.doesNotMatch(metrics, /^poster_directory_\S+ [1-9]/m, 'the holder has used a DHT');
});

test("a WinPost program of Damocles proves from this node's files, with its variables and cores", {
	timeout: 600_000,
}, async (t) => {
	const { dir, sectors } = await ensureSectors(MINER, 4);
	const [core] = /(?<=Cpus_allowed_list:\s+)\d+/.exec(await readFile('/proc/self/status', 'utf8'));
	let log = '';
	const [node] = await startMesh(t, async (root) => {
		log = join(root, 'tasks');
		const winning = {
			worker: [process.execPath, PROGRAM, await ensureParams('both'), log],
			protocol: 'damocles',
			env: { CUDA_VISIBLE_DEVICES: '7' },
			cpus: core,
		};
		const config = { storage: { paths: [dir] }, prover: { slots: 0 }, winning };
		return [{ name: 'one', example: 'storage', roles: ['storage', 'prover'], config }];
	});
	await (await connectManager(t, node, sectors[2])).assertValidBlock();
	const tasks = (await readFile(log, 'utf8'))
		.trim()
		.split('\n')
		.map((line) => JSON.parse(line));
	assert.deepEqual(
		tasks.findLast(({ randomness }) => randomness === RANDOMNESS),
		{
			randomness: RANDOMNESS,
			file: join(dir, `sealed/s-t0${MINER}-2`),
			gpu: '7',
			cpus: core,
		},
	);
});
