/**
 * WinningPoSt on a mesh of real processes without a chain: one storage node, two warm provers, a prover crash, the rate
 * limit and the Damocles protocol.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { NativeVerifier } from '../../src/adapters/native/verifier.ts';
import { connectControl } from '../../src/cli/control-client.ts';
import { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import { type MemberPlan, makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../src/cli/demo/processes.ts';
import { isPosterError } from '../../src/domain/errors.ts';
import { actorId, type Hex32, hex32 } from '../../src/domain/ids.ts';
import { CLI_MAIN, cli } from '../support/cli.ts';
import { ensureNative, ensureParams, ensureSectors, nativeChild } from '../support/native-fixtures.ts';
import { until } from '../support/until.ts';

const MINER = 1300;
const WINNING_2KIB = 0;
const SENDER = 'f134buwikwmjplvsoy67d26ypp6q5ekhu7qap6hwq';
/** Long enough for a loaded machine. */
const PATIENCE_MS = 180_000;
const AGAIN_MS = 1_000;
const PER_EPOCH = 5;
/** Errors that an overloaded machine causes. A rate-limited holder counts as no holder. */
const BUSY = /^winning-(timeout|no-prover|failed|budget|no-holder)/;

const root = await mkdtemp(join(tmpdir(), 'poster-winning-'));
const randomnessOf = (byte: number): Hex32 => hex32(`${byte.toString(16).padStart(2, '0').repeat(31)}1b`);

test('the mesh computes the WinningPoSt of a block', { timeout: 600_000 }, async (t) => {
	const native = await ensureNative();
	const params = await ensureParams('both');
	const sealed = await ensureSectors(MINER, 4);
	const processes = new Processes(join(root, 'logs'));
	const nodes = new Map<string, ClusterNode>();
	t.after(async () => {
		for (const node of nodes.values()) node.closing();
		await processes.close();
		await rm(root, { recursive: true });
	});
	const prover = (name: string): MemberPlan => ({
		name,
		example: 'prover',
		roles: ['prover'],
		slots: 1,
		config: { prover: { slots: 1 }, winning: {} },
	});
	const homes = await makeMeshHomes({
		root: join(root, 'homes'),
		network: 'winning',
		miners: [{ miner: actorId(MINER), sender: SENDER }],
		config: {
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { params: null, test_parameters: params, engine: 'own' },
			native: { nice: 0 },
		},
		members: [
			{
				name: 'asker',
				example: 'bootstrap',
				roles: ['bootstrap'],
				config: { epoch_ms: 30_000, winning: { per_epoch: PER_EPOCH } },
			},
			{
				name: 'holder',
				example: 'storage',
				roles: ['storage'],
				config: { storage: { paths: [sealed.dir] }, winning: {} },
			},
			{ name: 'off', example: 'storage', roles: ['storage'], config: { storage: { paths: [sealed.dir] } } },
			prover('prover-1'),
			prover('prover-2'),
		],
	});
	const start = async (name: string, bootstrap: readonly string[]): Promise<ClusterNode> => {
		const home = homes.get(name);
		assert.ok(home !== undefined);
		const node = new ClusterNode(name, home);
		nodes.set(name, node);
		const words = bootstrap.flatMap((address) => ['--bootstrap', address]);
		const command = ownCommand('start', '--json', '--home', home.paths.root, ...words);
		await node.runs(await processes.start(name, command, { ...process.env, POSTER_NATIVE: native }));
		return node;
	};
	const asker = await start('asker', []);
	const rest = ['holder', 'off', 'prover-1', 'prover-2'];
	const [, , first, second] = await Promise.all(rest.map((name) => start(name, asker.addresses)));
	assert.ok(first !== undefined && second !== undefined);
	await until('all are connected', async () => (await asker.status()).connected === rest.length, PATIENCE_MS);
	const isWarm = async (node: ClusterNode): Promise<boolean> =>
		(await node.status()).proofTimes.some(({ slot, proof }) => slot === 'winning' && proof === 'winning 2KiB');
	await until('both provers are warm', async () => (await isWarm(first)) && (await isWarm(second)), PATIENCE_MS);

	const verifier = new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params'));
	t.after(() => verifier.close());
	const [sector, other] = sealed.sectors;
	assert.ok(sector !== undefined && other !== undefined);
	const check = async (randomness: Hex32, proof: string): Promise<void> => {
		const statement = { proofType: WINNING_2KIB, miner: actorId(MINER), randomness, sectors: [sector] };
		assert.deepEqual(await verifier.verifyPost(statement, Buffer.from(proof, 'base64')), { ok: true });
	};
	const ask = async (node: ClusterNode, randomness: Hex32, commR = sector.commR) => {
		const control = await connectControl(node.home.paths.root);
		const body = { miner: MINER, proofType: WINNING_2KIB, randomness, sector: sector.number, commR };
		return control.post<{ proof: string; prover: string }>('/winning-post', body, PATIENCE_MS);
	};
	/** Retries after overload or rate limit errors. */
	const made = async (...asked: Parameters<typeof ask>): Promise<{ proof: string; prover: string }> => {
		let answer: { proof: string; prover: string } | undefined;
		const answers = async (): Promise<boolean> => {
			answer = await ask(...asked).catch((error: unknown) => {
				if (isPosterError(error) && BUSY.test(error.code)) return undefined;
				throw error;
			});
			return answer !== undefined;
		};
		await until('the proof is made', answers, PATIENCE_MS, AGAIN_MS);
		assert.ok(answer !== undefined);
		return answer;
	};

	await t.test('through a node that neither holds the sector nor proves', async () => {
		const { proof, prover: by } = await made(asker, randomnessOf(1));
		await check(randomnessOf(1), proof);
		assert.ok([first, second].some(({ home }) => home.identity.id === by));
	});

	await t.test('an unknown sector is reported without using a prover', async () => {
		const code = async (): Promise<string> =>
			ask(asker, randomnessOf(2), other.commR).then(
				() => 'made',
				(error: unknown) => (isPosterError(error) ? error.code : String(error)),
			);
		let lastCode = '';
		const isAsked = async (): Promise<boolean> => {
			lastCode = await code();
			return lastCode !== 'winning-budget';
		};
		await until('the rate limit allows a request', isAsked, PATIENCE_MS, AGAIN_MS);
		assert.equal(lastCode, 'winning-no-holder');
	});

	await t.test('`blocks` shows each request on every member, and claims no loss without a chain node', async () => {
		const blocks = async (...words) => (await cli('blocks', '--home', first.home.paths.root, ...words)).stdout;
		const hasBoth = async () => /winning-no-holder/.test(await blocks('--csv'));
		await until('the rows reach a prover', hasBoth, PATIENCE_MS, AGAIN_MS);
		const { rows, miners } = JSON.parse(await blocks('--json'));
		const { node, storage, path, outcome } = rows.find(({ error }) => error === null);
		assert.deepEqual([node, storage, path, outcome], ['asker', 'holder', sealed.dir, 'unknown']);
		assert.deepEqual([miners[0].unknown, miners[0].lost, miners[0].expected], [2, 0, null]);
		assert.match(await blocks(), /unknown .* prover-\d +holder:.*need a chain node/s);
	});

	await t.test('a node without [winning] neither requests nor serves proofs', async () => {
		const off = nodes.get('off');
		assert.ok(off !== undefined);
		await assert.rejects(ask(off, randomnessOf(3)), { code: 'winning-off' });
	});

	await t.test('through the Damocles line protocol', async (lined) => {
		const child = spawn(process.execPath, [CLI_MAIN, 'winning-prover', '--home', asker.home.paths.root]);
		// The process exits when stdin closes, but a failed assertion leaves stdin open.
		lined.after(() => child.kill('SIGKILL'));
		const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
		assert.equal((await lines.next()).value, 'winning_post processor ready');
		const bytes = (hex: string): number[] => [...Buffer.from(hex, 'hex')];
		const replica = { sector_id: sector.number, comm_r: bytes(sector.commR), cache_dir: '/c', sealed_file: '/s' };
		const task = {
			miner_id: MINER,
			proof_type: 'StackedDrgWinning2KiBV1',
			replicas: [replica],
			seed: bytes(randomnessOf(4)),
		};
		let id = 0;
		let good = { id, err_msg: '', output: { proofs: [''] } };
		const isAnswered = async (): Promise<boolean> => {
			child.stdin.write(`${JSON.stringify({ id: ++id, task })}\n`);
			good = JSON.parse(String((await lines.next()).value));
			assert.equal(good.id, id);
			return !BUSY.test(good.err_msg ?? '');
		};
		await until('the proof is made', isAnswered, PATIENCE_MS, AGAIN_MS);
		assert.equal(good.err_msg, null);
		await check(randomnessOf(4), good.output.proofs[0] ?? '');
		child.stdin.write(`${JSON.stringify({ id: 800, task: { ...task, proof_type: 'StackedDrgWindow2KiBV1_2' } })}\n`);
		const bad = JSON.parse(String((await lines.next()).value));
		assert.deepEqual([bad.id, bad.output], [800, null]);
		assert.match(bad.err_msg, /expected a WinningPoSt proof type/);
		child.stdin.end();
		assert.deepEqual(await once(child, 'close'), [0, null]);
	});

	await t.test('while a prover crashes during the proof', async () => {
		const asked = made(asker, randomnessOf(5));
		await first.kill();
		await check(randomnessOf(5), (await asked).proof);
	});

	await t.test('within its rate limit', async () => {
		const bytes = Array.from({ length: PER_EPOCH + 1 }, (_, i) => 16 + i);
		// Requests for an unknown sector fail immediately but still count.
		const answers = await Promise.allSettled(bytes.map((byte) => ask(asker, randomnessOf(byte), other.commR)));
		const refused = answers.flatMap((answer) => (answer.status === 'rejected' ? [answer.reason.code] : []));
		assert.equal(refused.length, bytes.length);
		assert.ok(refused.includes('winning-budget'), refused.join());
	});
});
