/**
 * Follows docs/guides/public-network.md as printed, without a home, on the embedded chain behind a model of a public
 * endpoint. A mirror serves test parameters under the published names, and the worker is told to accept them.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { jsonServer, post } from '../support/fakes/json-server.ts';
import { blocksOf } from '../support/guides.ts';
import { landProofs, TWO_MINERS } from '../support/landed-proofs.ts';
import { epochsOf, MeshBench } from '../support/mesh-bench.ts';
import { page } from '../support/pages.ts';
import { LONG } from '../support/sweep.ts';

const ROOT = join(import.meta.dirname, '../..');
const [, , VERIFY, PROVE_SMALL, PROVE_LARGE, CHECK_GPU] = blocksOf(page('guides/public-network'), 'sh');
const rpcError = (message) => ({ status: 200, json: { id: 1, error: { code: 1, message } } });
const LAVA_FAILURE = { status: 500, json: { error: 'no provider' } };
/** As a proxy refuses a call, and as `lotus-gateway` does for a host and for all its clients. */
const REFUSALS = [
	{ status: 429, headers: { 'retry-after': '1' }, json: { message: 'API rate limit exceeded' } },
	{ status: 429, text: '' },
	rpcError('server busy. rate: Wait(n=3) would exceed context deadline'),
];

/** It has no WebSocket and 2,000 epochs of state, and its rate limit refuses three of poster-node's first nine calls. */
async function publicEndpoint(t, chain) {
	const heights = new Map();
	const endpoint = { requests: 0, answer: () => undefined };
	const server = await jsonServer(async (call, { headers }) => {
		const refusal = headers['user-agent'] === 'poster-node' && REFUSALS[++endpoint.requests / 3 - 1];
		const scripted = endpoint.answer(call, headers) ?? refusal;
		if (scripted) return scripted;
		const height = heights.get(JSON.stringify(call.params.at(-1)));
		if (call.method.includes('.State') && height < (await chain.height()) - 2000)
			return rpcError('failed to load state tree: ipld: could not find bafy2bzace');
		const response = await post(chain.started.url.replace(/^ws/, 'http'), undefined, call);
		const json = await response.json();
		if (json.result?.Cids) heights.set(JSON.stringify(json.result.Cids), json.result.Height);
		return { status: response.status, json };
	});
	t.after(server.close);
	return Object.assign(endpoint, { url: `${server.url}/rpc/v1` });
}

test('the check on a public network', LONG, async (t) => {
	const bench = await MeshBench.start(t, TWO_MINERS);
	const { chain } = bench.cluster;
	await landProofs(bench);
	const endpoint = await publicEndpoint(t, chain);
	const home = await mkdtemp(join(bench.folder, 'user-'));
	const worker = `#!/bin/sh\ncase "$*" in *--params*) set -- "$@" --test-params; esac\nexec ${bench.native} "$@"`;
	await writeFile(join(home, 'worker'), worker, { mode: 0o755 });
	// A tutorial has left the repo of another miner.
	await mkdir(join(home, '.lotusminer'));
	const StoragePaths = [{ Path: await bench.storage('tutorial', { 1001: [0] }) }];
	await writeFile(join(home, '.lotusminer/storage.json'), JSON.stringify({ StoragePaths }));
	const env = {
		...process.env,
		...NOTHING_TO_DISCOVER,
		HOME: home,
		PATH: `${ROOT}/bin:${process.env.PATH}`,
		FULL_NODE: endpoint.url,
		FIL_PROOFS_PARAMETER_CACHE: join(home, 'absent'),
		IPFS_GATEWAY: bench.testParameters,
		NODE_OPTIONS: `--import=${import.meta.resolve('../support/fakes/published-test-key.ts')}`,
		POSTER_TEST_PUBLISHED: bench.testParameters,
		POSTER_NATIVE: join(home, 'worker'),
		// That worker has no GPU code, so no card needs to be hidden from it.
		POSTER_NATIVE_CUDA: join(home, 'worker'),
		CUDA_VISIBLE_DEVICES: undefined,
	};
	const type = async (lines) => {
		const options = { env, cwd: home };
		const {
			code = 0,
			stdout,
			stderr,
		} = await promisify(execFile)('bash', ['-ec', lines], options).catch((error) => error);
		return `${stderr}${stdout}exit ${code}`;
	};
	const evaluate = VERIFY.replace(/.*\n.*/, 'MINER=f01000');
	const weekly = `MINER=f01000 ${ROOT}/.ci/public-network`;

	await bench.rule(t, 'step 1 verifies a proof that is 30 deadlines old, and speaks to a stranger', async () => {
		const height = epochsOf(31).open;
		await chain.call('Devnet.SetWinner', ['f01000', height]);
		for (const epoch of [height - 900, height]) await bench.mineTo(epoch);
		// The first call of `evaluate` fails once, and the search for the receipt always.
		const outage = [{ status: 503, text: '' }];
		endpoint.answer = ({ method }) => {
			if (method.endsWith('NetworkName')) return outage.pop();
			return method.endsWith('SearchMsg') ? LAVA_FAILURE : undefined;
		};
		const output = await type(VERIFY);
		endpoint.answer = () => undefined;
		assert.match(output, /passed +f01000: the proof of 3 sectors.*\nNot tested: .*\nSuccess: .*exit 0$/s);
		assert.doesNotMatch(output, /not run|advice|Note:/);
		assert.ok(endpoint.requests < 120, `${endpoint.requests} requests`);
		const json = await type(`export LOTUS_MINER_PATH=~/.lotusminer; ${evaluate.trim()} --json`);
		assert.match(json, /"ok":true.*"setting":"slots".*Skipped the storage of .*lotusminer.*"step":"own-proof"/s);
	});

	await bench.rule(t, 'step 1 names the fault of an endpoint, and fails no proof for it', async () => {
		const only = (pattern, answer) => (call) => (pattern.test(call.method) ? answer : undefined);
		const disabled = { status: 200, json: { id: 1, error: { code: -32075, message: 'Method disabled' } } };
		for (const [answer, output] of [
			[() => ({ status: 301, headers: { location: '/moved' }, text: '' }), /answered +HTTP 301 http:.*moved/],
			[() => ({ status: 403, text: 'blocked' }), /answered blocked HTTP 403/],
			[only(/Randomness/, disabled), /not run .*Method disabled\n.*may disable it/],
			[only(/Randomness/, LAVA_FAILURE), /not run .*HTTP 500: .*no provider/],
		]) {
			endpoint.answer = answer;
			const printed = await type(VERIFY);
			assert.match(printed, output);
			assert.doesNotMatch(printed, /FAILED|exit 0$/);
		}
		endpoint.answer = () => undefined;
	});

	await bench.rule(t, 'steps 2 and 3 prove, and step 4 gets as far as the card', async () => {
		assert.match(await type(PROVE_SMALL), /window 2KiB on cpu: .* passed the self-test.*exit 0$/s);
		assert.match(await type(PROVE_LARGE.replaceAll('32GiB', '2KiB')), /all verified.*exit 0$/s);
		assert.match(await type(CHECK_GPU), /the driver shows no GPU to the worker of gpu-0/);
	});

	await bench.rule(t, 'the weekly script passes', async () =>
		assert.match(await type(weekly), /Success.*self-test.*exit 0$/s),
	);

	await bench.rule(t, 'a gateway is no success, and the advice says what to use', async () => {
		await chain.call('Devnet.SetGateway', [0, true]);
		assert.match(await type(evaluate), /not run .*StateMinerPartitions.*gateway.*Forest.*#get-a-full-node.*repeat:/s);
		await chain.call('Devnet.SetGateway', [0, false]);
	});

	await bench.rule(t, 'a proof whose state is pruned blames nobody, but is no success', async () => {
		await bench.mineTo(epochsOf(40).open);
		assert.match(await type(evaluate), /not run .*pruned.*larger miner.*exit 1$/s);
		assert.match(await type(weekly), /not run .*exit 1$/s);
	});
	bench.finish();
});
