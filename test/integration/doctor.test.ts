/** Seeds one misconfiguration at a time into a working node. `doctor` must name it and print its fix. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmod, cp, mkdir, mkdtemp, readdir, rm, stat, symlink, truncate, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';
import { backup } from '../../src/cli/commands/backup.ts';
import { makeMeshHomes } from '../../src/cli/demo/mesh-homes.ts';
import { withIncident } from '../../src/cli/doctor/causes.ts';
import { examine } from '../../src/cli/doctor/examine.ts';
import { checkClock, checkPeers } from '../../src/cli/doctor/mesh.ts';
import { reportText } from '../../src/cli/doctor/report.ts';
import { editRoster } from '../../src/cli/roster/roster-edit.ts';
import { startDevnet } from '../../src/devnet/devnet.ts';
import { limits } from '../../src/domain/limits.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { parseApiInfo } from '../../src/io/chain/rpc/endpoint-url.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { lockHome } from '../../src/node/base/home/lock.ts';
import { CLI_MAIN } from '../support/cli.ts';
import { TagVerifier } from '../support/fakes/tag-verifier.ts';
import { SENDER } from '../support/founder.ts';
import { freePort } from '../support/free-port.ts';
import { memoryLog } from '../support/memory-log.ts';
import { copyParams, ensureNative, ensureParams, ensureSectors } from '../support/native-fixtures.ts';
import { systemClock } from '../support/system-clock.ts';

const MINER = 1001;
const POOR = 1002;
const LARGE = 1003;
const ROLES = ['chain', 'storage', 'prover', 'submitter'];
const root = await mkdtemp(join(tmpdir(), 'poster-doctor-test-'));
const at = (...names) => join(root, ...names);
const native = await ensureNative();
const params = await ensureParams();
const sealed = await ensureSectors(MINER, 4);
const miners = [
	{ id: MINER, proofType: 10, sectors: sealed.sectors.map((sector) => ({ ...sector, sealProof: 5 })) },
	{ id: POOR, proofType: 10, sectors: [], accountBalance: 1n },
	{ id: LARGE, proofType: 13, sectors: [] },
];
const devnet = await startDevnet(
	{ miners, running: false, epochMs: 30_000, dataDir: at('chain') },
	{ verifier: new TagVerifier(), clock: systemClock, log: memoryLog() },
);
after(async () => {
	await devnet.close();
	await rm(root, { recursive: true });
});

await mkdir(at('empty'));
await writeFile(at('bad-token'), 'eyJhbGciOiJIUzI1NiJ9.eyJBbGxvdyI6WyJzaWduIl19.c2VjcmV0c2VjcmV0', { mode: 0o600 });
await truncate(await copyParams(at('truncated')), 100_000);
for (const copy of ['partial', 'dangling']) {
	await cp(sealed.dir, at(copy), { recursive: true });
	await rm(at(copy, 'sealed/s-t01001-2'));
}
await symlink(at('none'), at('dangling/sealed/s-t01001-2'));

async function makeHome({
	miner = MINER,
	sender,
	network = 'poster-devnet',
	roles = ROLES,
	wallet = 'node',
	listen = ['/ip4/127.0.0.1/tcp/0'],
	...config
}) {
	const homes = await makeMeshHomes({
		root: await mkdtemp(at('mesh-')),
		network,
		miners: [{ miner, sender: sender ?? devnet.workers.get(miner).address }],
		config: {
			network: { listen },
			chain: { url: devnet.url, token_file: at('chain/token-sign') },
			storage: { paths: [sealed.dir] },
			submitter: { miners: [{ miner: `f0${miner}`, wallet }] },
			proofs: { test_parameters: params },
		},
		members: [{ name: 'one', example: 'all-in-one', roles, slots: 1, config }],
	});
	return homes.get('one').paths;
}

const failuresOf = async (home) =>
	(await Array.fromAsync(examine({ home }, memoryLog()))).filter(({ status }) => status === 'fail');

const deadUrl = `http://127.0.0.1:${await freePort()}/rpc/v1`;

// biome-ignore format: one row per case
const CASES = [
	['a misspelt option', { prover: { slot: 1 } }, 'config', /slot/],
	['a role that the roster does not grant', { roles: ROLES.slice(0, 3) }, 'roles', /roster set one --add-roles submitter/],
	['a mesh without a prover', { prover: null }, 'roles', /Add a \[prover\] section/],
	['a signed miner that the roster lacks', { submitter: { miners: [{ miner: 'f07', wallet: 'node' }] } }, 'roles', /f07.*roster miner add/],
	['a full node that is down', { chain: { url: deadUrl } }, 'full-node', /127\.0\.0\.1/],
	['a fallback that is down', { chain: { fallback: [{ url: deadUrl }] } }, 'full-node', new RegExp(new URL(deadUrl).port)],
	['a full node on another network', { network: 'other' }, 'full-node', /poster-devnet/],
	['a stalled full node', { epoch_ms: 50 }, 'full-node', /stalled/],
	['a missing token file', { chain: { token_file: at('none') } }, 'config', /token_file.*none/],
	['a token of another full node', { chain: { token_file: at('bad-token') } }, 'full-node', /token/],
	['a token that cannot sign', { chain: { token_file: at('chain/token-write') } }, 'token', /sign/],
	['a token that cannot push', { wallet: at('chain/key-f01001'), chain: { token_file: at('chain/token-read') } }, 'token', /write/],
	['a miner that does not exist', { miner: 4711, sender: SENDER }, 'miner', /f04711/],
	['a sender that was never funded', { sender: SENDER }, 'sender', /does not exist.*Fund/],
	['a sender that is no control address', { sender: devnet.faucet }, 'sender', /Set the control addr/],
	['an empty sender', { miner: POOR }, 'sender', /does not pay/],
	['the key of another address', { wallet: at('chain/key-f01002') }, 'sender', /key/],
	['a missing storage path', { storage: { paths: [at('none')] } }, 'storage', /none.*Mount/],
	['an empty mount point', { storage: { paths: [sealed.dir, at('empty')] } }, 'storage', /empty.*Mount/],
	['an unreadable replica', { storage: { paths: [at('dangling')] } }, 'storage', /s-t01001-2/],
	['a sector that no path holds', { storage: { paths: [at('partial')] } }, 'coverage', /1 of 4 live sectors/],
	['an empty parameter folder', { prover: null, proofs: { test_parameters: at('empty') } }, 'parameters', /params fetch/],
	['truncated parameters', { proofs: { test_parameters: at('truncated') } }, 'parameters', /no complete/],
	['parameters of another sector size', { miner: LARGE }, 'parameters', /params fetch --size 32GiB/],
	['too little memory', { prover: { memory_bytes: 2 ** 20 } }, 'memory', /fewer slots/],
	['a core that does not exist', { prover: { slots: [{ kind: 'cpu', cpus: '1000' }] } }, 'slots', /core 1000/],
	['a GPU slot without a GPU', { prover: { slots: [{ kind: 'gpu' }] }, native: { gpu_worker: [native] } }, 'slots', /gpu/i],
	['an external prover that exits', { prover: { external: [{ bin: '/bin/false' }] } }, 'slots', /exit/],
	['a spool that is a file', { spool: { path: at('bad-token') } }, 'disk', /cannot write/],
] as const;

test("a working node passes the rehearsal's local checks too, and its home does not change", async () => {
	const { root: home } = await makeHome({ spool: { path: at('not/created/yet') } });
	const contents = async () => [await readdir(home, { recursive: true }), (await stat(home)).mtimeMs];
	const before = await contents();
	const results = await Array.fromAsync(examine({ home }, memoryLog()));
	assert.deepEqual(
		results.filter(({ status }) => status === 'fail'),
		[],
	);
	const passed = results.filter(({ status }) => status === 'ok').map(({ check, message }) => `${check}: ${message}`);
	assert.match(
		passed.join('\n'),
		/parameters: the verifier works.*memory: free memory.*disk: the home.*disk: the spool/s,
	);
	assert.deepEqual(await contents(), before);
});

test('doctor warns of a configured reserve slot that does not fit in memory', async () => {
	const warnings = async (bytes) => {
		const { root: home } = await makeHome({
			prover: { slots: [{ kind: 'gpu' }, { reserve: true }], memory_bytes: bytes },
			native: { gpu_worker: [native] },
		});
		const results = await Array.fromAsync(examine({ home }, memoryLog()));
		return results.filter(({ check, status }) => check === 'memory' && status !== 'ok');
	};
	// A slot for 2 KiB sectors needs 17.5 MB.
	const [{ status, message }] = await warnings(30e6);
	assert.match(`${status} ${message}`, /^warn the reserve slot does not fit/);
	assert.deepEqual(await warnings(60e6), []);
});

/** Plays the node of a home. */
async function serve(t, paths, listener) {
	const server = createServer(listener).listen(0, '127.0.0.1');
	t.after(() => server.close().closeAllConnections());
	await once(server, 'listening');
	const { port } = server.address();
	const file = { url: `http://127.0.0.1:${port}`, token: 'test', pid: 1 };
	await writeFile(paths.control, JSON.stringify(file), { mode: 0o600 });
}

/** Plays a node that has only the routes in `answers`, which the test may change. */
async function serveAnswers(t, paths) {
	const { id } = (await openHome(paths.root)).identity;
	const status = {
		pid: 1,
		id,
		name: 'one',
		slots: [],
		slotsOut: [],
		proofTimes: [],
		alarms: [],
		meshAlarms: [],
		miners: [],
		modes: [],
		verdicts: [],
	};
	const answers = { '/status': status, '/nodes': { nodes: [] } };
	await serve(t, paths, (request, response) => {
		const answer = answers[request.url.split('?')[0]];
		response.statusCode = answer ? 200 : 404;
		response.end(JSON.stringify(answer ?? { error: { code: 'control-not-found', message: '', advice: null } }));
	});
	return { status, answers };
}

const linesOf = async (home, wanted) =>
	(await Array.fromAsync(examine({ home }, memoryLog())))
		.filter(({ check }) => wanted.includes(check))
		.map(({ status, message, incident }) => `${status} ${message}${incident ? ` [${incident}]` : ''}`)
		.join('\n');
const warning = (id, code, subject) => ({ id, code, subject, fix: 'Fix it.', nodes: ['one'], severity: 'warning' });

test("a running node runs its own checks, with its alarms' severity", async (t) => {
	const paths = await makeHome({ spool: { path: at('bad-token') } });
	const { status, answers } = await serveAnswers(t, paths);
	const disk = () => linesOf(paths.root, ['disk']);
	assert.match(await disk(), /^ok the home.*\nfail cannot write to/);
	const facts = { reason: 'it is full', advice: 'Free space.' };
	const problems = [
		{ code: 'spool-unusable', subject: '/spool', facts },
		{ code: 'store-stalled', subject: status.id, facts },
	];
	Object.assign(answers, {
		'/config': { file: paths.config },
		'/reload': { applied: [], needsRestart: [], overrides: [] },
		'/doctor': { checks: [] },
		'/checks': { checks: [{ name: 'disk', shows: '', problems, isComplete: true }] },
	});
	assert.equal(await disk(), 'fail it is full\nfail it is full');
	status.meshAlarms.push(warning('a', 'spool-unusable', '/spool'), warning('b', 'store-stalled', 'one'));
	assert.equal(await disk(), 'warn it is full [a]\nwarn it is full [b]');
});

test('a full node, a sender, a path and a slot have the severity of their alarms', async (t) => {
	const paths = await makeHome({
		miner: POOR,
		chain: { fallback: [{ url: deadUrl }] },
		storage: { paths: [at('none')] },
	});
	const { status } = await serveAnswers(t, paths);
	status.slotsOut.push({ slot: 'gpu-0', reason: 'it crashes' });
	const problems = async () =>
		(await linesOf(paths.root, ['full-node', 'sender', 'storage', 'slots'])).replace(/^ok .*\n?| .*?(?=\[|$)/gm, '');
	assert.equal(await problems(), 'fail\nfail\nfail\nfail');
	status.meshAlarms.push(
		warning('a', 'full-node-unusable', parseApiInfo(deadUrl).label),
		warning('b', 'sender-refused', 'f01002'),
		warning('c', 'storage-unavailable', at('none')),
		warning('d', 'slot-out-of-service', 'gpu-0'),
	);
	assert.equal(await problems(), 'warn[a]\nwarn[b]\nwarn[c]\nwarn[d]');
});

/** A home whose configured port is taken, as it is by a node that runs. */
async function homeWithTakenPort(t) {
	const server = createServer().listen(0, '127.0.0.1');
	t.after(() => server.close());
	await once(server, 'listening');
	return makeHome({ listen: [`/ip4/127.0.0.1/tcp/${server.address().port}`] });
}

test('only a stopped node is told to free its port', async (t) => {
	const paths = await homeWithTakenPort(t);
	assert.match(await linesOf(paths.root, ['node']), /^warn not running.*\nfail cannot listen/);
	await lockHome(paths.lock);
	assert.match(await linesOf(paths.root, ['node']), /^warn process \d+ uses .* does not answer$/);
});

test('a busy node is not taken for a stopped one', async (t) => {
	const paths = await homeWithTakenPort(t);
	const { timeout } = AbortSignal;
	let wait = new AbortController();
	t.mock.method(AbortSignal, 'timeout', (ms) => {
		if (ms !== limits.controlAnswerMs) return timeout(ms);
		if (wait.signal.aborted) wait = new AbortController();
		return wait.signal;
	});
	await serve(t, paths, () => wait.abort());

	await t.test('doctor says so, and still checks the config file', async () => {
		assert.match(await linesOf(paths.root, ['node', 'sender']), /^fail the node .* in time\nok \S+ can send[^\n]*$/);
	});
	await t.test('the report and `config show` say so too', async () => {
		const { running, node, config } = JSON.parse(await reportText({ home: paths.root }, {}, memoryLog()));
		assert.equal(running, true);
		assert.match(node.error, /did not answer/);
		assert.match(config.notes.join(), /did not answer/);
	});
	await t.test('a roster edit is refused, because the node would overwrite it', async () => {
		await assert.rejects(editRoster({ home: paths.root }, { evolve: assert.fail }), { message: /did not answer/ });
	});
	await t.test('a backup still saves the keys', async (t) => {
		const printed = [];
		t.mock.method(process.stderr, 'write', (text) => printed.push(text));
		await backup({ home: paths.root }, at('busy.backup'));
		assert.match(printed.join(), /lacks some or all of the history.*did not answer/);
		assert.ok((await stat(at('busy.backup'))).size > 0);
	});
});

for (const [name, change, expected, pattern] of CASES) {
	test(`doctor finds ${name}`, async () => {
		const failures = await failuresOf((await makeHome(change)).root);
		const text = JSON.stringify(failures);
		const isExpected = ({ check, message, fix }) => check === expected && pattern.test(`${message} ${fix}`);
		assert.ok(failures.some(isExpected), text);
		assert.doesNotMatch(text, /\beyJ|Remove that cause/, 'no token is shown, and every fix is specific');
	});
}

test('doctor finds a key that other users can read', async () => {
	const paths = await makeHome({});
	await chmod(paths.identityKey, 0o644);
	assert.match((await failuresOf(paths.root))[0].fix, /chmod/);
});

test('the command prints every failure with its fix and exits with 1', async () => {
	const { root: home } = await makeHome({ sender: SENDER });
	const args = ['-c', 'ulimit -n 250; exec "$@"', 'sh', process.execPath, CLI_MAIN, 'doctor', '--home', home];
	await assert.rejects(promisify(execFile)('sh', args), {
		code: 1,
		stdout: /FAIL +open-files .*Fix: Raise the limit.*FAIL +sender .*Fix: Fund.*Failures: 2/s,
	});
});

const member = (name, change) => ({ name, state: 'up', roles: ['prover'], version: '1', clockOffsetMs: 0, ...change });
const self = member('self', { self: true });
const statuses = (findings) => [...findings].map(({ status }) => status);

test('an unreachable member is a failure only if its alarm is critical', () => {
	const nodes = [self, member('a', { state: 'down' })];
	const alarm = (severity) => [{ code: 'member-down', subject: 'a', scope: 'mesh', severity }];
	const [finding] = checkPeers(nodes);
	const found = statuses(
		[[], alarm('warning'), alarm('critical')].map((meshAlarms) => withIncident(finding, { meshAlarms })),
	);
	assert.deepEqual(found, ['warn', 'warn', 'fail']);
});

test('another version or a wrong clock is a warning', () => {
	assert.deepEqual(statuses(checkPeers([self, member('a', { version: '2' })])), ['ok', 'warn']);
	// A member that has just joined has not published its version yet.
	assert.deepEqual(statuses(checkPeers([self, member('a', { version: null })])), ['ok']);
	assert.deepEqual(statuses(checkClock('x', undefined, [self, member('a')])), ['ok']);
	assert.deepEqual(statuses(checkClock('x', undefined, [self, member('a', { clockOffsetMs: -60_000 })])), ['warn']);
	assert.deepEqual(statuses(checkClock('mainnet', { timestamp: Date.now() / 1000 + 3600 }, [])), ['warn']);
});

test('a submitter that waits for its first sender is a warning, which names the command that grants the role', async () => {
	const { root: home } = await makeHome({ sender: withoutSender(MINER).sender, roles: ROLES.slice(0, 3) });
	const roles = (await Array.fromAsync(examine({ home }, memoryLog()))).filter(({ check }) => check === 'roles');
	assert.deepEqual(
		roles.map(({ status }) => status),
		['ok', 'warn'],
	);
	assert.match(roles[1].fix, /roster miner senders/);
});
