/** Operator mistakes on real node processes must give a clear error or alarm and never a crash. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { join, resolve } from 'node:path';
import { type TestContext, test } from 'node:test';
import { parse, stringify, type TomlTable } from 'smol-toml';
import type { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import type { MemberPlan } from '../../src/cli/demo/mesh-homes.ts';
import { type CliResult, cli } from '../support/cli.ts';
import { MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';
import { until } from '../support/until.ts';

const MINER = 1200;
const OTHER_MINER = 1201;
const OLDER_WORKER = resolve(import.meta.dirname, '../support/fakes/older-worker.ts');
const EXIT = { failed: 1, home: 3, refused: 5 };

test('operator mistakes are reported with advice', async (t) => {
	const bench = await MeshBench.start(t, [
		{ id: MINER, deadlines: { 1: [0, 1] } },
		{ id: OTHER_MINER, deadlines: { 1: [0, 1] } },
	]);
	const { cluster } = bench;
	const { dir, url } = cluster.chain.started;
	const members: readonly MemberPlan[] = [
		{ name: 'chain-1', example: 'chain-submitter', roles: ['chain', 'submitter'], config: bench.chainConfig() },
		{ name: 'broken', example: 'chain-submitter', roles: ['chain', 'submitter'], config: bench.chainConfig() },
	];
	await bench.createMesh(bench.mesh(members));
	const wallet = (path: string) => ({ submitter: { miners: [{ miner: `f0${MINER}`, wallet: path }] } });

	type Changes = Readonly<Record<string, object>>;
	/** Runs the second node with a modified config. */
	const withConfig = async <T>(changes: Changes, run: (root: string) => Promise<T>): Promise<T> => {
		const { config, root } = cluster.node('broken').home.paths;
		const good = await readFile(config, 'utf8');
		const tables = parse(good);
		for (const [name, table] of Object.entries(changes)) tables[name] = { ...(tables[name] as object), ...table };
		await writeFile(config, stringify(tables as TomlTable));
		try {
			return await run(root);
		} finally {
			await writeFile(config, good);
		}
	};
	/** For starts that are expected to fail. */
	const start = (changes: Changes): Promise<CliResult> => withConfig(changes, (root) => cli('start', '--home', root));
	const refuses = (what: string, run: () => Promise<CliResult>, code: number, text: RegExp): Promise<void> =>
		bench.rule(t, what, async () => {
			const result = await run();
			assert.match(result.stderr, text);
			assert.equal(result.code, code, result.stderr);
			assert.doesNotMatch(result.stderr, /^ {4}at /m, 'a stack');
		});

	const port = await busyPort(t);
	const listen = { listen: [`/ip4/127.0.0.1/tcp/${port}`] };
	await refuses(
		'a port in use, of the mesh',
		() => start({ network: listen }),
		EXIT.failed,
		/cannot listen: .*EADDRINUSE.*\n {2}Another process uses the port/,
	);
	await refuses(
		'a port in use, of the control API',
		() => start({ control: { address: `127.0.0.1:${port}` } }),
		EXIT.failed,
		/control\.address: cannot listen on .*EADDRINUSE.*\n {2}Set control\.address to a free port/,
	);
	await refuses(
		'a native worker of an older version',
		() => start({ prover: { slots: 1 }, native: { worker: [process.execPath, OLDER_WORKER, bench.native] } }),
		EXIT.home,
		/rejected its arguments: unknown option --own-dir\n {2}The worker is from another version.*build:native/,
	);
	await bench.rule(t, 'an unreachable full node is logged and does not prevent startup', async () => {
		const chain = { url: `ws://127.0.0.1:${await closedPort()}/rpc/v1` };
		await withConfig({ chain }, async () => {
			const node = cluster.node('broken');
			await cluster.startNodes([node.name], []);
			assert.equal((await node.status()).chain, 'lost');
			assert.match(await readFile(node.process.logFile, 'utf8'), /cannot be reached: .*the node starts without it/);
			await node.stop();
		});
	});
	await refuses(
		'a token without the permission to sign',
		() => start({ chain: { token_file: join(dir, 'token-read') } }),
		EXIT.refused,
		/no sign permission.*\n {2}Create a token/,
	);
	await refuses(
		'a token that is none',
		async () => {
			const file = join(bench.folder, 'no-token');
			await writeFile(file, 'not-a-token\n', { mode: 0o600 });
			return start({ chain: { token_file: file } });
		},
		EXIT.refused,
		/refused the token\n {2}Create a token/,
	);
	await refuses(
		'a missing key file',
		() => start(wallet(join(dir, 'no-such-key'))),
		EXIT.failed,
		/no-such-key cannot be read/,
	);
	await refuses(
		'a key file that others can read',
		async () => {
			const file = join(bench.folder, 'open-key');
			await writeFile(file, await readFile(join(dir, `key-f0${MINER}`)));
			await chmod(file, 0o644);
			return start(wallet(file));
		},
		EXIT.refused,
		/chmod 600/,
	);
	await bench.rule(
		t,
		'a wrong key and a miner missing from the roster are reported and do not stop the node',
		async () => {
			const otherKey = join(dir, `key-f0${OTHER_MINER}`);
			const miners = [`f0${MINER}`, 'f09999'].map((miner) => ({ miner, wallet: otherKey }));
			await withConfig({ submitter: { miners } }, async () => {
				const node = cluster.node('broken');
				await cluster.startNodes([node.name], []);
				assert.deepEqual((await node.status()).unnamedMiners, ['f09999']);
				const alarm = await raised(node, 'sender-refused');
				assert.equal(alarm?.subject, `f0${MINER}`);
				assert.match(String(alarm?.facts['reason']), /no key file holds the key of f1/);
				assert.match(await readFile(node.process.logFile, 'utf8'), /the roster has no miner f09999/);
				await node.stop();
			});
		},
	);

	await bench.rule(t, 'a key-file submitter with a read token raises an alarm that names write', async () => {
		const chain = { token_file: join(dir, 'token-read') };
		await withConfig({ chain, ...wallet(join(dir, `key-f0${MINER}`)) }, async () => {
			const node = cluster.node('broken');
			await cluster.startNodes([node.name], []);
			assert.match(String((await raised(node, 'chain-permission'))?.facts['advice']), /--perm write/);
			await node.stop();
		});
	});

	await cluster.startNodes(['chain-1'], []);
	const { root } = cluster.node('chain-1').home.paths;
	await bench.rule(t, 'removing the last submitter from the roster shows in status, events and metrics', async () => {
		const subject = `f0${MINER}/submitter`;
		const gauge = () => bench.metric('chain-1', 'poster_alarms{', /role-missing/);
		const before = await gauge();
		for (const { name } of members) await cli('roster', 'set', name, '--roles', 'chain', '--home', root);
		const { roles, inactiveRoles, alarms } = await cluster.node('chain-1').status();
		assert.deepEqual([roles, inactiveRoles], [['chain'], ['submitter']]);
		assert.equal(alarms.find((alarm) => alarm.subject === subject)?.code, 'role-missing');
		assert.equal(await gauge(), before + 2);
		await cli('roster', 'set', 'chain-1', '--roles', 'chain,submitter', '--home', root);
		for (const type of ['alarm', 'alarm-cleared']) {
			await bench.event(type, (event) => event.type === type && event.facts['subject'] === subject);
		}
		assert.equal(await gauge(), before);
	});
	await refuses('a home in use', () => cli('start', '--home', root), EXIT.failed, /process \d+ uses this home/);
	const compute = (...args: readonly string[]) => cli('compute', '--home', root, ...args);
	const miner = ['--miner', `f0${MINER}`];
	await refuses(
		'a deadline out of range',
		() => compute('--deadline', '48', ...miner),
		EXIT.failed,
		/deadline 48 does not exist\n.*0 to 47/,
	);
	await refuses('an unknown miner', () => compute('--deadline', '1', '--miner', 'f09999'), EXIT.failed, /f09999/);
	await bench.rule(t, 'compute reports an empty deadline immediately', async () => {
		const result = await compute('--deadline', '7', ...miner, '--json');
		assert.equal(result.code, 0, result.stderr);
		assert.equal(JSON.parse(result.stdout).state, 'empty');
	});
	await bench.rule(t, 'the running node is unaffected', async () => {
		assert.equal((await cluster.node('chain-1').status()).chain, 'following');
	});
	await bench.rule(t, 'a full node of another network', async () => {
		const home = join(bench.folder, 'elsewhere');
		const sender = cluster.chain.started.miners[0]?.sender ?? '';
		await cli('init', '--home', home, '--network', 'elsewhere', '--miner', `f0${MINER}`, '--sender', sender);
		const config = {
			network: { listen: ['/ip4/127.0.0.1/tcp/0'] },
			chain: { url },
			proofs: { test_parameters: bench.testParameters },
		};
		await writeFile(join(home, 'config.toml'), stringify(config));
		const result = await cli('start', '--home', home);
		assert.equal(result.code, EXIT.failed);
		assert.match(result.stderr, /is on poster-e2e, but the roster is for elsewhere\n {2}Check chain\.url/);
	});
	bench.finish();
});

async function raised(node: ClusterNode, code: string) {
	const find = async () => (await node.status()).alarms.find((alarm) => alarm.code === code);
	await until(`${code} is raised`, async () => (await find()) !== undefined, PATIENCE_MS, 100);
	return find();
}

async function busyPort(t: TestContext): Promise<number> {
	const server = await listening();
	t.after(() => server.close());
	return portOf(server);
}

async function closedPort(): Promise<number> {
	const server = await listening();
	const port = portOf(server);
	server.close();
	await once(server, 'close');
	return port;
}

async function listening(): Promise<Server> {
	const server = createServer();
	server.listen(0, '127.0.0.1');
	await once(server, 'listening');
	return server;
}

function portOf(server: Server): number {
	const address = server.address();
	assert.ok(typeof address === 'object' && address !== null);
	return address.port;
}
