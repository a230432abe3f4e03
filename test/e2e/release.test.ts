/** Starts a home that release 0.1 wrote, and checks the `--json` output of the commands against that release. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../../src/cli/demo/cluster.ts';
import { prepareNative, prepareParameters } from '../../src/cli/demo/preparation.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { CLI_MAIN, cli } from '../support/cli.ts';
import { SENDER, succeeds } from '../support/founder.ts';
import { PATIENCE_MS } from '../support/mesh-bench.ts';
import { assertReleasedJson, RELEASE_DIR, released } from '../support/release.ts';
import { until } from '../support/until.ts';

const TEST_KEYS = join(import.meta.dirname, '../vectors/native/params');
const TRUST_TEST_KEY = import.meta.resolve('../support/fakes/published-test-key.ts');
/** These need a whole demo, a benchmark or a ban. Their own tests call `assertReleasedJson`. */
const CHECKED_ELSEWHERE = ['demo', 'bench prove', 'bans lift'];

test('release 0.1 compatibility', async (t) => {
	const stored = released('home');
	const native = await prepareNative(() => undefined);
	const testParameters = await prepareParameters(native, () => undefined);
	const folder = await mkdtemp(join(tmpdir(), 'poster-release-'));
	const chainPlan = { genesis: released('genesis'), network: stored.roster.network, startEpoch: stored.epoch };
	const cluster = await Cluster.start(folder, { ...chainPlan, epochMs: 30_000, testParameters, native });
	t.after(async () => {
		await cluster.close();
		await rm(folder, { recursive: true });
	});

	execFileSync('tar', ['xzpf', join(RELEASE_DIR, 'home.tar.gz'), '-C', folder]);
	await symlink(testParameters, join(folder, 'test-params'));
	await symlink(cluster.chain.started.dir, join(folder, 'devnet'));
	const node = cluster.add('stored', await openHome(join(folder, 'home')));
	const { root, config } = node.home.paths;
	// Only the ports change: the recorded ones may be in use.
	const { port } = new URL(cluster.chain.started.url);
	await writeFile(config, (await readFile(config, 'utf8')).replace(/2350[12]/g, '0').replace('23500', port));
	await cluster.startNodes([node.name], []);

	const outputs: Record<string, unknown[]> = {
		devnet: [cluster.chain.started],
		start: [JSON.parse(await node.process.firstLine)],
	};
	/** Runs a command, keeps its JSON lines and returns the last one. */
	const run = async (command: string, ...args: string[]) => {
		const stdout = await succeeds(...command.split(' '), ...args, '--json');
		const lines = stdout
			.trim()
			.split('\n')
			.map((line) => JSON.parse(line));
		outputs[command] = [...(outputs[command] ?? []), ...lines];
		return lines.at(-1);
	};
	const onHome = (command: string, ...args: string[]) => run(command, ...args, '--home', root);
	const eventually = (what: string, holds: () => Promise<boolean>) => until(what, holds, PATIENCE_MS, 200);

	await t.test('the stored home keeps its identity, roster, sectors, proof and signed message', async () => {
		await eventually('the node has scanned its sectors and follows the chain', async () => {
			const { sectors, chain } = await node.status();
			return sectors !== null && chain === 'following';
		});
		const { id, sectors, epoch, alarms } = await onHome('status');
		assert.deepEqual([id, sectors, epoch, alarms], [stored.id, stored.sectors, stored.epoch, []]);
		assert.deepEqual(await onHome('roster show'), { ...stored.roster, hash: stored.rosterHash });
		const claim = async () => (await node.claims()).claims.find(({ work }) => work === stored.work);
		await eventually('the stored proof is verified', async () => Boolean((await claim())?.result));
		assert.equal((await claim())?.result?.proveMs, stored.proveMs);
		assert.equal((await claim())?.submission?.cid, stored.messageCid);
	});

	await t.test('the stored home proves its sectors again', async () => {
		const reports: unknown[] = [];
		outputs['claims'] = reports;
		const [{ state }] = await Promise.all([
			onHome('compute', '--deadline', '0'),
			eventually('the dry run is claimed', async () => {
				const report = await node.claims();
				reports.push(report);
				return report.claims.some(({ holders }) => holders.length > 0);
			}),
		]);
		assert.equal(state, 'done');
	});

	await t.test('the stored operator key signs roster changes', async () => {
		const invitation = join(folder, 'invitation');
		await onHome('roster invite', '--out', invitation);
		const { id } = await run('init --join', invitation, '--home', join(folder, 'joined'));
		await onHome('roster add', '--id', id, '--name', 'joined', '--roles', 'prover');
		await onHome('roster set', 'joined', '--slots', '2');
		await onHome('roster remove', 'joined');
		await onHome('roster miner add', 'f01001', '--sender', SENDER);
		// The new miner has no submitter, so these reports contain an alarm.
		await onHome('status');
		await onHome('claims');
		await onHome('roster miner sender', 'f01001', SENDER);
		await onHome('roster miner remove', 'f01001');
		assert.equal((await node.status()).rosterVersion, stored.roster.version + 6);
	});

	await t.test('the other commands succeed', async () => {
		await onHome('bans show');
		node.closing();
		await onHome('stop');
		assert.equal((await node.process.exited).code, 0);
		outputs['(any error)'] = [JSON.parse((await cli('status', '--home', root, '--json')).stdout)];
		await run('replay', node.home.paths.recorder);
		await onHome('roster network', 'renamed');
		await run('init', '--home', join(folder, 'new'), '--miner', 'f01000', '--sender', SENDER);
		await run('version');
		const params = (...args: string[]) => {
			const command = [CLI_MAIN, 'params', ...args, '--home', root, '--dir', join(folder, 'keys'), '--json'];
			return [
				JSON.parse(execFileSync(process.execPath, ['--import', TRUST_TEST_KEY, ...command], { encoding: 'utf8' })),
			];
		};
		outputs['params fetch'] = params('fetch', '--size', '2KiB', '--for', 'verify', '--source', TEST_KEYS);
		outputs['params verify'] = params('verify');
		await run('params generate-test', '--dir', join(folder, 'generated'));
	});

	for (const command of Object.keys(released('json-keys')).filter((name) => !CHECKED_ELSEWHERE.includes(name))) {
		await t.test(`${command} prints its released JSON keys`, () =>
			assertReleasedJson(command, ...(outputs[command] ?? [])),
		);
	}
});
