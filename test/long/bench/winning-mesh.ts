/** A 32 GiB WinningPoSt request through three node processes: a requester, a storage node and a prover. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import { makeMeshHomes } from '../../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../../src/cli/demo/processes.ts';
import { actorId, hex32, sectorNumber } from '../../../src/domain/ids.ts';
import { withoutSender } from '../../../src/domain/roster.ts';
import { defaultCacheDir } from '../../../src/io/native/build/build.ts';
import { NativeVerifier } from '../../../src/io/native/proving/verifier.ts';
import { ensureNative, nativeChild } from '../../support/native-fixtures.ts';
import { until } from '../../support/until.ts';
import { writeZeroSectors, ZERO_COMM_R } from '../../support/zero-sectors.ts';

const MINER = actorId(1000);
const WINNING_32GIB = 3;
const SECTOR = { number: sectorNumber(7), commR: ZERO_COMM_R };
/** The default of rust-fil-proofs: each challenge rebuilds two rows of the tree from the replica. */
const ROWS_TO_DISCARD = 2;
const PATIENCE_MS = 300_000;

export interface MeshRequest {
	/** From the HTTP request to its answer. */
	readonly elapsedMs: number;
	/** The time that the prover's worker spent on the job. */
	readonly snarkMs: number;
	readonly verified: boolean;
}

export async function requestThroughMesh(count: number, note: (text: string) => void): Promise<MeshRequest[]> {
	const native = await ensureNative();
	note('Preparing the test parameters.');
	const params = await prepareParameters(native);
	await using stack = new AsyncDisposableStack();
	const root = await mkdtemp(join(tmpdir(), 'poster-bench-winning-'));
	stack.defer(() => rm(root, { recursive: true }));
	const [requester, prover] = await startMesh(root, native, params, stack);
	note('Waiting until the prover is warm.');
	const isReady = async () => {
		const { connected, proofTimes } = await prover.status();
		return connected === 2 && ['winning', 'cpu-0'].every((name) => proofTimes.some(({ slot }) => slot === name));
	};
	await until('the prover is warm', isReady, PATIENCE_MS, 500);
	const verifier = new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params'));
	stack.defer(() => verifier.close());
	const requests = [];
	for (let i = 0; i < count; i++) {
		const randomness = hex32(`${randomBytes(31).toString('hex')}00`);
		const challenge = { miner: MINER, proofType: WINNING_32GIB, randomness };
		const body = { ...challenge, sector: SECTOR.number, commR: SECTOR.commR };
		const startedMs = performance.now();
		const { proof } = await requester.control.post('/winning-post', body, PATIENCE_MS);
		const elapsedMs = Math.round(performance.now() - startedMs);
		const { ok } = await verifier.verifyPost({ ...challenge, sectors: [SECTOR] }, Buffer.from(proof, 'base64'));
		const snarkMs = await snarkMsOf(join(root, 'logs', 'prover.log'), i);
		note(`Request ${i + 1}: ${elapsedMs} ms, of which the SNARK took ${snarkMs} ms.`);
		requests.push({ elapsedMs, snarkMs, verified: ok });
	}
	return requests;
}

/** A prover needs some WindowPoSt parameters to start. The worker keeps existing files. */
async function prepareParameters(native: string): Promise<string> {
	const dir = join(
		process.env['POSTER_TEST_PARAMS'] ?? join(defaultCacheDir(process.env), 'test-params'),
		'winning-mesh',
	);
	const generate = (...args) =>
		promisify(execFile)(native, ['params', 'generate-test', '--dir', dir, '--fast', ...args]);
	await generate('--size', '2KiB');
	await generate('--size', '32GiB', '--kind', 'winning');
	return dir;
}

async function startMesh(root: string, native: string, params: string, stack: AsyncDisposableStack) {
	const disk = join(root, 'disk');
	await writeZeroSectors(disk, MINER, [SECTOR.number], ROWS_TO_DISCARD);
	const winning = { per_epoch: 64 };
	const homes = await makeMeshHomes({
		root: join(root, 'homes'),
		network: 'winning',
		miners: [withoutSender(MINER)],
		config: {
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			proofs: { params: null, test_parameters: params },
			epoch_ms: 30_000,
			// At the default priority, other programs on the machine would starve the workers.
			native: { nice: 0 },
		},
		members: [
			{ name: 'requester', example: 'bootstrap', roles: ['bootstrap'], config: { winning } },
			{ name: 'storage', example: 'storage', roles: ['storage'], config: { storage: { paths: [disk] }, winning } },
			{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: { prover: { slots: 1 }, winning } },
		],
	});
	const processes = new Processes(join(root, 'logs'));
	stack.defer(() => processes.close());
	const start = async (name: string, bootstrap: readonly string[]) => {
		const node = new ClusterNode(name, homes.get(name));
		stack.defer(() => node.closing());
		const words = bootstrap.flatMap((address) => ['--bootstrap', address]);
		const command = ownCommand('start', '--json', '--home', node.home.paths.root, ...words);
		await node.runs(await processes.start(name, command, { ...process.env, POSTER_NATIVE: native }));
		return node;
	};
	const requester = await start('requester', []);
	const [prover] = await Promise.all(['prover', 'storage'].map((name) => start(name, requester.addresses)));
	return [requester, prover];
}

async function snarkMsOf(log: string, index: number): Promise<number> {
	const lines = async () =>
		(await readFile(log, 'utf8')).split('\n').filter((line) => line.includes('proved a WinningPoSt'));
	await until('the prover has logged the proof', async () => (await lines()).length > index, PATIENCE_MS, 50);
	return JSON.parse((await lines())[index]).ms;
}
