/** Checks the routes, the gauges and the `--json` output against those that 0.17 has promised. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { copyFile, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterNode } from '../../src/cli/demo/cluster-node.ts';
import { ownCommand } from '../../src/cli/demo/processes.ts';
import { openStore } from '../../src/io/level/store.ts';
import { openHome } from '../../src/node/base/home/home.ts';
import { VanishedSectors } from '../../src/node/operations/repair/vanished-sectors.ts';
import { CLI_MAIN, NOTHING_TO_DISCOVER } from '../support/cli.ts';
import { SENDER } from '../support/founder.ts';
import { freePort } from '../support/free-port.ts';
import {
	assertKept,
	assertReleasedJson,
	PROMISED,
	RELEASE_0_7,
	RELEASE_0_8,
	RELEASE_0_9,
	RELEASE_0_10,
	RELEASE_0_11,
	RELEASE_0_12,
	RELEASE_0_13,
	RELEASE_0_14,
	RELEASE_0_16,
	RELEASE_0_17,
} from '../support/release.ts';
import { eventually, firstDeadline, HELD_PROVER, unpackHome } from '../support/stored-home.ts';

const TEST_KEYS = join(import.meta.dirname, '../vectors/native/params');
const TRUST_TEST_KEY = import.meta.resolve('../support/fakes/published-test-key.ts');
/** These need a benchmark, a miner's repo or a new machine. Their own tests call `assertReleasedJson`. */
const CHECKED_ELSEWHERE = ['bench prove', 'evaluate', 'start --bootstrap'];
/** The names under which this test records a promised output, if they differ. */
const RECORDED_AS = {
	'(error)': ['(any error)'],
	'(API error)': ['(any error)'],
	alerts: ['alerts show'],
	'claims --all --detail': ['claims'],
	'GET /claims': ['claims'],
	'GET /compute/:id': ['compute'],
	'check --miner all': ['check MINERS'],
	maintenance: ['maintenance', 'maintenance --software --minutes 5'],
	'roster invite --name': ['roster invite'],
};
/** Those that answer with one JSON object and need no argument. */
const READ_ROUTES = Object.keys(PROMISED.read('json-keys')).filter((name) =>
	/^GET \/(?!backup|claims|compute|events|maintenance)/.test(name),
);
const STOPPING_ROUTES = ['POST /stop', 'POST /drain'];

test('the promised interfaces, on the homes of earlier releases', async (t) => {
	/** The home of 0.7 has the most kinds of data. Only that of 0.8 has a silent caller, an ack and ended incidents. */
	const moreOutputs: Record<string, unknown[]>[] = [];
	await t.test('a rescue is advised, and an incident is acknowledged', async (t) => {
		const { node, start, outputs, record, cli, onHome } = await unpackHome(t, RELEASE_0_8);
		await start();
		await eventually('a verdict advises a rescue', async () =>
			(await onHome('status')).verdicts.some(({ rescue }) => rescue),
		);
		await eventually('the stored ack applies', async () =>
			(await node.status()).meshAlarms.some(({ silenced }) => silenced),
		);
		await onHome('alerts ack', 'sectors-faulty');
		for (const name of ['status', 'alerts show', 'plan', 'history']) await onHome(name);
		record('doctor', JSON.parse((await cli('doctor', '--home', node.home.paths.root, '--json')).stdout));
		moreOutputs.push(outputs);
	});

	await t.test('a miner proves without the mesh', async (t) => {
		const { start, outputs, onHome } = await unpackHome(t, RELEASE_0_9);
		await start();
		await eventually('a verdict says so', async () =>
			(await onHome('status')).verdicts.some(({ independent }) => independent),
		);
		await onHome('alerts show');
		moreOutputs.push(outputs);
	});

	await t.test('the miner software stops, and the mesh borrows a key', async (t) => {
		const { software, start, outputs, onHome } = await unpackHome(t, RELEASE_0_10);
		software.close();
		await start();
		for (const key of ['isInGrace', 'outage']) {
			await eventually(`an incident has ${key}`, async () =>
				(await onHome('status')).meshAlarms.some((incident) => key in incident),
			);
			await onHome('alerts show');
		}
		await onHome('mode --borrow', 'f01004', 'active');
		await onHome('mode');
		moreOutputs.push(outputs);
	});

	await t.test('a rescue is under way', async (t) => {
		const { start, outputs, record, cli, node, onHome } = await unpackHome(t, RELEASE_0_11);
		await start();
		await eventually('a verdict advises another rescue', async () =>
			(await onHome('status')).verdicts.some(({ rescue }) => rescue?.signer),
		);
		for (const name of ['alerts show', 'plan', 'mode']) await onHome(name);
		await onHome('mode MINERS --borrow', 'f01001,f01002', 'active');
		// Without a safe window, the command sets the exit code.
		for (const [name, ...args] of [
			['maintenance', 'all-in-one', '--minutes', '10'],
			['maintenance --software --minutes 5'],
		])
			record(
				name,
				JSON.parse((await cli(...name.split(' '), ...args, '--home', node.home.paths.root, '--json')).stdout),
			);
		moreOutputs.push(outputs);
	});

	await t.test('lotus-miner has skipped a sector', async (t) => {
		const { start, outputs, record, cli, node, onHome } = await unpackHome(t, RELEASE_0_12);
		await start();
		await eventually('a verdict advises standby mode', async () =>
			(await onHome('status')).verdicts.some(({ rescue }) => rescue?.standsBy),
		);
		for (const name of ['alerts show', 'history', 'mode']) await onHome(name);
		const name = 'maintenance --software --minutes 5';
		record(name, JSON.parse((await cli(...name.split(' '), '--home', node.home.paths.root, '--json')).stdout));
		moreOutputs.push(outputs);
	});

	await t.test(
		'the stored home of 0.13 sends first only for the miner whose fault followed the challenge',
		async (t) => {
			const { stored, cluster, node, start, outputs, onHome } = await unpackHome(t, RELEASE_0_13);
			const { waitsFor, goesFirstFor } = stored.standby;
			await start();
			assert.partialDeepStrictEqual(await onHome('status'), { id: stored.id, sectors: stored.sectors });
			assert.equal((await onHome('roster show')).hash, stored.rosterHash);
			const claim = async () => (await node.claims()).claims.find(({ work }) => work === stored.work);
			await eventually('the stored proof is verified', async () => Boolean((await claim())?.result));
			assert.equal((await claim()).result.proveMs, stored.proveMs);
			await eventually('only one miner goes first', async () => {
				const first = (await onHome('mode')).miners.filter(({ sendsFirst }) => sendsFirst);
				return first.map(({ miner }) => miner).join() === goesFirstFor;
			});
			for (const name of ['status', 'claims', 'compute --deadline 2 --miner f01000']) await onHome(name);

			const isProven = async (miner) =>
				(await cluster.chain.call('Filecoin.StateMinerDeadlines', [miner, null]))[2].PostSubmissions.length > 1;
			// The core learns of the faults with a head, and those facts are updated every five seconds. So we mine slowly, and
			// stop before epoch 160, at which standby would send anyway.
			for (let epoch = stored.epoch; epoch < 158 && !(await isProven(goesFirstFor)); epoch++) {
				await cluster.chain.call('Devnet.Mine', [1, 0]);
				await sleep(2_000);
			}
			assert.deepEqual([await isProven(goesFirstFor), await isProven(waitsFor)], [true, false]);
			moreOutputs.push(outputs);
		},
	);

	await t.test('the stored home of 0.14 keeps the workers of every page, and the earlier --before-close', async (t) => {
		const { stored, start, outputs, onHome } = await unpackHome(t, RELEASE_0_14);
		await start();
		assert.partialDeepStrictEqual(await onHome('status'), { id: stored.id, sectors: stored.sectors });
		assert.equal((await onHome('roster show')).hash, stored.rosterHash);
		await eventually('the alarms name both workers', async () => {
			const alarms = JSON.stringify((await onHome('status')).meshAlarms);
			return stored.pagedWorkers.every((worker) => alarms.includes(worker));
		});
		for (const name of ['claims', 'mode']) await onHome(name);
		const { miner, epochs } = stored.earlierEpochs;
		await onHome('mode MINERS', miner, 'standby');
		const restored = (await onHome('mode')).miners.find((row) => row.miner === miner);
		assert.partialDeepStrictEqual(restored, { mode: 'standby', beforeCloseEpochs: epochs });
		moreOutputs.push(outputs);
	});

	await t.test('the stored home of 0.16 keeps its finished take-overs, its ended miss and its dashboard', async (t) => {
		const { stored, node, start, outputs, onHome } = await unpackHome(t, RELEASE_0_16);
		const { hash: token, port } = new URL(stored.dashboardUrl);
		// The recorded port may be in use.
		const [portFile, free] = [join(node.home.paths.root, 'dashboard.port'), String(await freePort())];
		await writeFile(portFile, (await readFile(portFile, 'utf8')).replace(port, free));
		await start();
		assert.partialDeepStrictEqual(await onHome('status'), { id: stored.id, sectors: stored.sectors });
		assert.equal((await onHome('roster show')).hash, stored.rosterHash);
		assert.equal((await onHome('dashboard')).url, `http://127.0.0.1:${free}/${token}`);
		await eventually('every miner has a verdict', async () => (await node.status()).verdicts.length === 4);
		const finished = (await onHome('mode')).miners.filter(({ oldWindowPost }) => oldWindowPost?.state === 'off');
		assert.deepEqual(
			finished.map(({ miner }) => miner),
			stored.takenOver,
		);
		await onHome('mode --miner', stored.takenOver.join());
		await onHome('mode', stored.takenOver[0]);
		assert.partialDeepStrictEqual((await onHome('history')).rows, [{ work: stored.endedMiss, outcome: 'missed' }]);
		assert.doesNotMatch(JSON.stringify((await onHome('status')).meshAlarms), /deadline-missed/);
		moreOutputs.push(outputs);
	});

	await t.test('the stored home of 0.17 keeps its losses, its events and its unfinished take-overs', async (t) => {
		const { stored, node, start, outputs, onHome } = await unpackHome(t, RELEASE_0_17);
		await start();
		assert.partialDeepStrictEqual(await onHome('status'), { id: stored.id, sectors: stored.sectors });
		assert.equal((await onHome('roster show')).hash, stored.rosterHash);
		const { rows, events } = await onHome('history');
		for (const loss of stored.losses) assert.partialDeepStrictEqual(rows, [loss]);
		for (const event of stored.pastEvents) assert.partialDeepStrictEqual(events, [event]);
		await eventually('every miner has a verdict', async () => (await node.status()).verdicts.length === 5);
		const { miners } = await onHome('mode');
		for (const name of Object.keys(stored.unfinished))
			assert.equal(miners.find(({ miner }) => miner === name).oldWindowPost.state, 'may-send', name);
		const alarms = async () => JSON.stringify((await node.status()).meshAlarms);
		await eventually('the overdue take-over has its alarm', async () =>
			(await alarms()).includes(stored.overdue.subject),
		);
		assert.partialDeepStrictEqual((await node.status()).meshAlarms, [stored.aged]);
		moreOutputs.push(outputs);
	});

	const { stored, folder, cluster, node, receiver, editConfig, start, outputs, record, cli, run, onHome } =
		await unpackHome(t, RELEASE_0_7);
	const deadline = firstDeadline(RELEASE_0_7);
	const miner = ['--miner', 'f01000'];
	const { root, recorder } = node.home.paths;
	const held = join(folder, 'held');
	const worker = JSON.stringify([process.execPath, HELD_PROVER, held, cluster.native]);
	await editConfig((text) => text.replace(/^\[native\]$/m, `$&\nworker = ${worker}`));
	// This is the upgrade step for a node with [curio] that serves no blocks.
	await editConfig((text) => `winning = false\n${text}`);
	// An empty list shows no keys, so the reports need a corrupt sector and a missing one.
	await writeFile(join(folder, 'sectors/sealed/s-t01000-1'), Buffer.alloc(2048, 1));
	await rm(join(folder, 'sectors/sealed/s-t01000-2'));
	await start();
	record('devnet', cluster.chain.started);
	record('start', JSON.parse(await node.process.firstLine));
	/** Runs a request that stops the node, and waits for a clean exit. */
	const stopBy = async <T>(request: () => Promise<T>) => {
		node.closing();
		const result = await request();
		assert.equal((await node.process.exited).code, 0);
		return result;
	};

	await t.test('the reports succeed', async () => {
		await eventually('an incident begins', async () => (await node.status()).meshAlarms.length > 0);
		for (const name of ['status', 'nodes', 'history', 'deadlines', 'faults', 'dashboard', 'mode']) await onHome(name);
		for (const name of ['blocks', 'config show', 'service', 'sectors forget']) await onHome(name);
		for (const name of ['alerts show', 'alerts test', 'bans show', 'roster show']) await onHome(name);
		for (const name of ['sectors', 'sectors --no-holder', 'sectors --one-holder']) await onHome(name);
		await onHome('roster operator list');
		await onHome('roster miner show', 'f01000');
		await onHome('sectors give-up', ...miner);
		await onHome('reload');
		await onHome('alerts mute', '--code', 'member-down', '--for', '2h');
		await onHome('backup', join(folder, 'backup'));
		await onHome('sectors --lose', 'all-in-one');
		await onHome('sectors NUMBER', '0', ...miner);
		await onHome('deadlines INDEX', '2', ...miner);
		await onHome('sectors give-up --dry-run', '1', ...miner);
		for (const [command, header] of Object.entries(PROMISED.read('csv')))
			assert.ok((await cli(command, '--csv', '--home', root)).stdout.startsWith(header), command);
		for (const route of READ_ROUTES) record(route, await node.control.get(route.slice('GET '.length)));
		await onHome('check', ...deadline);
		await onHome('check MINERS', '--miner', 'all', '--deadline', '2');
		await onHome('plan', '--add', '2KiB');
		await onHome('maintenance', 'all-in-one', '--minutes', '10');
		// The damaged sectors may fail a check, which sets the exit code.
		record('doctor', JSON.parse((await cli('doctor', '--home', root, '--json')).stdout));
		record(
			'sectors repair',
			JSON.parse((await cli('sectors', 'repair', '0', '1', ...miner, '--home', root, '--json')).stdout),
		);
	});

	await t.test('a dry run is shown, reset, removed and completed', async () => {
		await writeFile(held, '');
		await node.control.post('/compute', { miner: 1000, deadline: 5, includeFaulty: true });
		const dryRun = async () => (await node.claims()).claims.find(({ kind }) => kind === 'dry');
		await eventually('the dry run is claimed', async () => Boolean((await dryRun())?.holders.length));
		await eventually('its attempt has found a holder', async () =>
			(await onHome('claims', '--detail')).claims.some(({ detail }) => detail?.log[0]?.holders.length > 0),
		);
		const work = String((await dryRun())?.work);
		await onHome('claims reset', work);
		await onHome('claims remove', work);
		await rm(held);
		await onHome('compute', ...deadline);
		await eventually('a verdict changes the severity of an incident', async () =>
			(await onHome('status')).meshAlarms.some((incident) => 'raisedSeverity' in incident),
		);
		await onHome('alerts show');
		await eventually('the path has a read speed', async () => 'speed' in (await onHome('sectors')).miners[0].paths[0]);
		await onHome('deadlines');
	});

	await t.test('the webhook gets the stored misses, and a safe verdict names the lost block', async () => {
		for (const code of ['deadline-missed', 'sectors-at-risk'])
			await eventually(`${code} is sent`, async () => receiver.requests.some(({ body }) => body.code === code));
		record('(webhook)', ...receiver.requests.map(({ body }) => body));
		await eventually('a miner is safe', async () => (await onHome('status')).verdicts.some(({ despite }) => despite));
		for (const name of ['alerts show', 'plan']) await onHome(name);
		record('doctor', JSON.parse((await cli('doctor', '--home', root, '--json')).stdout));
	});

	await t.test('every gauge that a release exported while running has a value', async () => {
		const metrics = () => node.control.text('/metrics');
		await eventually('the loop delay is measured', async () => /^poster_loop_delay/m.test(await metrics()));
		// The first scrape starts this export.
		await eventually('an incident is exported', async () => /^poster_incident\{/m.test(await metrics()));
		const text = await metrics();
		const gauges = Object.entries<{ type: string; isLive: boolean }>(PROMISED.read('metrics'))
			.filter(([, { type, isLive }]) => type === 'gauge' && isLive)
			.map(([name]) => name);
		assertKept('gauges', gauges, text.match(/^poster_\w+/gm) ?? []);
	});

	await t.test('the mode changes, and a recovery is reported', async () => {
		await onHome('mode', 'f01000', 'active');
		await onHome('mode MINERS', 'f01002,f01003', 'watch');
		await onHome('mode --miner', 'f01002,f01003');
		await cluster.chain.call('Devnet.Mine', [2, 0]);
		await onHome('recover', '3', ...miner);
	});

	await t.test('the roster changes', async () => {
		const invitation = join(folder, 'invitation');
		await onHome('roster invite', '--name', 'invited', '--roles', 'prover');
		await onHome('roster invite --out', join(folder, 'named'), '--name', 'named', '--roles', 'prover');
		await onHome('roster revoke', 'invited');
		await onHome('roster invite --out', invitation);
		const { id } = await run('init --join', invitation, '--home', join(folder, 'joined'), '--roles', 'prover');
		await onHome('roster add', '--id', id, '--name', 'joined', '--roles', 'prover');
		await onHome('roster set', 'joined', '--slots', '2');
		await onHome('roster remove', 'joined');
		// The worker's key is ready to send, so it enters the roster.
		await copyFile(join(folder, 'devnet/key-f01002'), join(root, 'keys/f01002.key'));
		await onHome('roster miner senders', '--miner', 'all');
		await onHome('roster miner add', 'f01005', '--sender', SENDER);
		await onHome('roster miner sender', 'f01005', SENDER);
		await onHome('roster miner remove', 'f01005');
		// Curio's adapter serves this miner.
		await onHome('roster miner remove', 'f01003', '--force');
		await onHome('roster miner import', '--miner', 'f01003');
		await onHome('roster miner senders --borrow', '--miner', 'f01003');
		await onHome('mode', 'f01003', 'standby');
		await onHome('roster operator add', 'third', '--out', join(folder, 'third.key'));
		await onHome('roster rotate-key');
		// `roster miner sender` named the sender that the miner had, which makes no version.
		assert.equal((await node.status()).rosterVersion, stored.roster.version + 11);
	});

	await t.test('every route is served', async () => {
		assert.equal(await isServed(node, 'GET /unknown'), false);
		const served: string[] = [];
		for (const route of PROMISED.read('routes')) {
			if (!STOPPING_ROUTES.includes(route) && (await isServed(node, route))) served.push(route);
		}
		for (const route of STOPPING_ROUTES) {
			await stopBy(async () => assert.ok(await isServed(node, route), route));
			served.push(route);
			await start();
		}
		assertKept('routes', PROMISED.read('routes'), served);
	});

	await t.test('the stored storage node keeps its vanished sector, its index and its saved flags', async () => {
		const { id, flags, sectors } = stored.storageNode;
		const [recorded, unpacked] = [stored.root, folder].map((root) => join(root, stored.storageNode.folder));
		const storage = cluster.add('storage', await openHome(join(unpacked, 'home')));
		const { paths } = storage.home;

		const store = await openStore(paths.store, id);
		const vanished = new VanishedSectors(store);
		await vanished.load();
		await store.close();
		assert.deepEqual(
			vanished.list().map((entry) => [entry.miner, entry.path, ...entry.sectors]),
			[[1000, join(recorded, 'disk-a'), 1]],
		);

		// The worker names an index after the absolute path of its disk.
		const indexOf = (...disk: string[]) =>
			join(paths.root, 'sector-index', `${hash('blake2b512', join(...disk)).slice(0, 16)}.json`);
		for (const disk of ['disk-a', 'disk-b']) await rename(indexOf(recorded, disk), indexOf(unpacked, disk));
		// The other member is not in the archive, and its port may be in use.
		for (const file of ['addresses.txt', 'known-addresses.txt']) await rm(join(paths.root, file));
		// The other flags keep their recorded paths. The node must recognize them as saved, and follow its config.
		const repeated = flags.with(flags.indexOf('--invite') + 1, join(unpacked, 'invite'));
		const command = ownCommand('start', '--json', '--home', paths.root, ...repeated);
		await storage.runs(await cluster.processes.start('storage', command, { ...process.env, ...NOTHING_TO_DISCOVER }));
		await eventually('the sectors are scanned', async () => (await storage.status()).sectors !== null);
		assert.partialDeepStrictEqual(await run('status', '--home', paths.root), { id, sectors });
		await eventually(
			'the node has a verdict',
			async () => (await run('status', '--home', paths.root)).verdicts?.length > 0,
		);
		await storage.stop();
	});

	await t.test('the other commands succeed', async () => {
		// The chain is paused, so no safe interval would begin.
		await stopBy(() => onHome('stop --drain', '--force'));
		await start();
		await stopBy(() => onHome('stop'));
		record('(any error)', JSON.parse((await cli('status', '--home', root, '--json')).stdout));
		await run('replay', recorder);
		await run('init', '--home', join(folder, 'new'), '--miner', 'f01000', '--sender', SENDER);
		await run('roster network', 'renamed', '--home', join(folder, 'new'));
		const fullNode = ['--full-node', cluster.chain.started.url, '--test-parameters', join(folder, 'test-params')];
		await run('init', '--home', join(folder, 'attached'), '--attach', 'curio', ...miner, ...fullNode);
		const params = (...args: string[]) => {
			const command = [CLI_MAIN, 'params', ...args, '--home', root, '--dir', join(folder, 'keys'), '--json'];
			return JSON.parse(
				String(execFileSync(process.execPath, ['--import', TRUST_TEST_KEY, ...command], { stdio: 'pipe' })),
			);
		};
		record('params fetch', params('fetch', '--size', '2KiB', '--for', 'verify', '--source', TEST_KEYS));
		record('params verify', params('verify'));
		// The generator prints the same keys for files that it only checks.
		await run('params generate-test', '--dir', join(folder, 'test-params'));
	});

	for (const name of Object.keys(PROMISED.read('json-keys'))) {
		const names = RECORDED_AS[name] ?? [name];
		const printed = [outputs, ...moreOutputs].flatMap((one) => names.flatMap((each) => one[each] ?? []));
		// For the other routes, the worker and the log, test/unit/docs/released-codes.test.ts checks the names.
		const isCommand = !/^(GET|POST|worker|control\.json|\()/.test(name) && !CHECKED_ELSEWHERE.includes(name);
		if (isCommand || printed.length > 0)
			await t.test(`${name} has its promised JSON keys`, () => assertReleasedJson(name, ...printed));
	}
});

/** Sends the request without a body. Any answer but `control-not-found` comes from the route's handler. */
async function isServed(node: ClusterNode, route: string) {
	const [method, path = ''] = route.replace(/:\w+/g, 'unknown').split(' ');
	const { url, headers } = node.control.access(path);
	const response = await fetch(url, { method, headers });
	assert.ok(![401, 403, 405, 500].includes(response.status), `${route}: status ${response.status}`);
	if (response.status === 404) return (await response.json()).error.code !== 'control-not-found';
	// The event stream never ends.
	await response.body?.cancel();
	return true;
}
