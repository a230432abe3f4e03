/**
 * `npm run bench -- requests [--runs N --params DIR]`: sends full 32 GiB partitions through the Curio adapter of one
 * node to a prover on another. Everything is real except the SNARK, which the trapdoor prover makes in 10 s.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import { makeMeshHomes } from '../../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../../src/cli/demo/processes.ts';
import { withoutSender } from '../../../src/domain/roster.ts';
import { freePort } from '../../support/free-port.ts';
import { ensureNative } from '../../support/native-fixtures.ts';
import { callProve, proveRequest } from '../../support/programs/curio/cuzk-client.ts';
import { until } from '../../support/until.ts';
import { ZERO_SECTOR_TYPE, zeroManifest, zeroVanilla } from '../../support/zero-sectors.ts';
import { cpuMs, median, peakRssMb, rounded } from './measure.ts';

const PROOF_MS = 10_000;
const MINER = 1000;
const MB_PER_MIB = 1.048576;

const { values } = parseArgs({
	options: { runs: { type: 'string', default: '3' }, params: { type: 'string' }, json: { type: 'boolean' } },
});
await using stack = new AsyncDisposableStack();
const { path: root } = stack.use(await mkdtempDisposable(join(tmpdir(), 'poster-bench-')));
const native = await ensureNative();
const params = values.params ?? join(root, 'params');
if (values.params === undefined)
	execFileSync(native, ['params', 'generate-test', '--dir', params, '--size', '32GiB', '--fast', '--vk-only']);

const listen = `127.0.0.1:${await freePort()}`;
const args = [
	join(import.meta.dirname, '../../support/fakes/trapdoor-prover.ts'),
	'--params',
	params,
	`--delay-ms=${PROOF_MS}`,
];
const external = [{ bin: process.execPath, args, ready_timeout_ms: 120_000 }];
const homes = await makeMeshHomes({
	root: join(root, 'homes'),
	network: 'bench',
	miners: [withoutSender(MINER)],
	config: {
		network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
		proofs: { params: null, test_parameters: params },
		native: { nice: 0 },
	},
	members: [
		{ name: 'gateway', example: 'bootstrap', roles: ['bootstrap'], config: { curio: { listen }, winning: false } },
		{ name: 'prover', example: 'prover', roles: ['prover'], slots: 1, config: { prover: { slots: 0, external } } },
	],
});
const processes = stack.adopt(new Processes(join(root, 'logs')), (all) => all.close());
const gateway = await start('gateway');
const prover = await start('prover', '--bootstrap', gateway.addresses[0]);
await until('the prover is measured', async () => (await prover.status()).proofTimes.length > 0, 240_000, 1000);
const at = {};
prover.onEvent(({ type, wallMs }) => Object.assign(at, { [type]: wallMs }));

const { pid } = await gateway.status();
// Resets the peak to the current size (proc_pid_clear_refs(5)).
writeFileSync(`/proc/${pid}/clear_refs`, '5');
const idleMib = peakRssMb(pid);
const runs = [];
for (let run = 0; run < Number(values.runs); run++) {
	runs.push(await measure());
	print(runs.at(-1));
}
const adapterMs = median(runs.map(({ receiveMs, answerMs }) => receiveMs + answerMs));
print({ growthMb: runs.at(-1).growthMb, adapterMs, adapterPercent: (100 * adapterMs) / PROOF_MS });

async function start(name: string, ...options: string[]) {
	const node = stack.adopt(new ClusterNode(name, homes.get(name)), () => node.closing());
	const command = ownCommand('start', '--json', '--home', node.home.paths.root, ...options);
	await node.runs(await processes.start(name, command, { ...process.env, POSTER_NATIVE: native }));
	return node;
}

/** A due partition also needs `gatherMs` and `proveMs`. A request adds the time before the claim and after the result. */
async function measure() {
	const challenge = { proofType: ZERO_SECTOR_TYPE, miner: MINER, randomness: `${randomBytes(31).toString('hex')}00` };
	const request = proveRequest(
		challenge,
		zeroManifest(2349).map((sector) => zeroVanilla(challenge, sector)),
	);
	const sentMs = Date.now();
	const cpuBefore = cpuMs(pid);
	await callProve(listen, request);
	const answeredMs = Date.now();
	await until('the events have arrived', () => at['result-stored'] > sentMs);
	return {
		requestMb: request.length / 1e6,
		growthMb: (peakRssMb(pid) - idleMib) * MB_PER_MIB,
		receiveMs: at.claim - sentMs,
		gatherMs: at.prove - at.claim,
		proveMs: at['result-stored'] - at.prove,
		answerMs: answeredMs - at['result-stored'],
		gatewayCpuMs: cpuMs(pid) - cpuBefore,
	};
}

function print(figures): void {
	process.stdout.write(`${JSON.stringify(rounded(figures))}\n`);
}
