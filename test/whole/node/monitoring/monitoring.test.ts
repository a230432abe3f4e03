/** Watches a mesh through its commands and a webhook, while a disk is missing and a prover dies mid-proof. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ProcessClock } from '../../../sim/whole/fakes/time.ts';
import { webhookOf } from '../../../sim/whole/receivers.ts';
import {
	alarmsOf,
	claimsOf,
	epochsOf,
	TIMING,
	untilLanded,
	wasRaised,
} from '../../../sim/whole/steps/deadline-steps.ts';
import { json, run } from '../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../sim/whole/world.ts';

const MINER = 1100;
const miners = [{ id: MINER, deadlines: { 2: [0, 1] } }];
const NO_BODY = Buffer.alloc(0);

/** Sends a request from a new process on the host. Returns the status and the body. */
async function request(world: World, host: string, method: string, url: string | URL, headers = {}) {
	const from = { host, clock: new ProcessClock(world.time) };
	const { status, body } = await world.time.during(
		world.web.send(from, new URL(url), { method, headers, body: NO_BODY }),
	);
	return { status, text: Buffer.from(body as Uint8Array).toString() };
}

test('commands and a webhook report a missing disk and a dead prover', async (t) => {
	const alerts = { webhook: [webhookOf('ok'), 'http://hung.invalid/'], member_down_ms: '5s' };
	const disks = { '/mnt/a': { [MINER]: [0, 1] }, '/mnt/b': {} };
	using world = await World.create({
		...TIMING,
		miners,
		machines: [
			{
				name: 'main',
				roles: ['chain', 'submitter', 'storage'],
				disks,
				config: { metrics: { address: '0.0.0.0:9100' } },
			},
			{ name: 'prover-1', roles: ['prover'], config: { alerts } },
			{ name: 'prover-2', roles: ['prover'], config: { alerts } },
		],
	});
	const [main, first, second] = world.machines;
	const hung = { host: 'hung.invalid', clock: new ProcessClock(world.time) };
	world.web.bind(hung, '0.0.0.0:80', { answer: () => new Promise(() => undefined) });
	const sent = () =>
		world.notifications.filter(({ code }) => code === 'storage-unavailable').map(({ status }) => status);
	main.disks[1].outage = 'unmounted';
	for (const machine of world.machines) await machine.start();

	await t.test("a storage node's alarm reaches the webhook and another node's status", async () => {
		await world.until('the notification', () => sent().length > 0);
		assert.match(await run(first, 'status'), / on main \[storage-unavailable\]\n.*\n +Fix: +\w/);
	});

	await t.test('an ack shows on another node, and a mute can be undone on a third', async () => {
		assert.equal((await json(main, 'alerts mute --node nobody', 1)).error.code, 'alerts-unknown');
		await run(main, 'alerts ack storage-unavailable --for 1h');
		await run(main, 'alerts mute --code low-balance');
		assert.equal((await json(first, 'alerts')).silences.length, 2);
		assert.match(await run(first, 'claims'), /Id: +\w{8}, acknowledged until/);
		assert.equal((await json(second, 'alerts unmute low-balance')).silences.length, 1);
	});

	await t.test('`alerts test` reports each receiver', async () => {
		assert.deepEqual(
			(await json(first, 'alerts test', 1)).receivers.map(({ error }) => error),
			[null, 'the receiver did not answer within 8 s'],
		);
	});

	await t.test('the history keeps an incident that has ended', async () => {
		main.disks[1].outage = undefined;
		await world.until('the resolve', () => sent().includes('resolved'));
		assert.match(await run(second, 'history'), / on main.* \[storage-unavailable\]/);
	});

	await t.test('a hanging webhook holds up no proof, and each incident is notified once', async () => {
		await world.skipTo(epochsOf(2).open);
		const holder = async () => (await claimsOf(main))[0]?.holders.find(({ phase }) => phase === 'prove');
		const { name } = await world.until('a prover holds the lease', holder);
		world.machine(name).kill();
		await untilLanded(world, [MINER], 2);
		const deaths = () => world.notifications.filter(({ subject, status }) => subject === name && status === 'firing');
		await world.until('the death is reported', () => deaths().length > 0);
		await world.epochs(3);
		assert.equal(deaths().length, 1);
		assert.deepEqual(sent(), ['firing', 'resolved']);
	});

	await t.test('neither the metrics listener nor the dashboard token controls the node', async () => {
		const metrics = await request(world, main.host, 'GET', 'http://127.0.0.1:9100/metrics');
		assert.match(metrics.text, /^poster_miner_partitions\{miner="f01100"/m);
		const dashboard = new URL((await json(main, 'dashboard')).url);
		const headers = { authorization: `Bearer ${dashboard.hash.slice(1)}` };
		const control = JSON.parse(readFileSync(main.home.paths.control, 'utf8'));
		const statuses = [];
		for (const base of ['http://127.0.0.1:9100', dashboard, control.url])
			statuses.push((await request(world, main.host, 'POST', new URL('/stop', base), headers)).status);
		assert.deepEqual(statuses, [404, 404, 401]);
	});
});

test('a chain node starts while its metrics and dashboard ports are taken, and binds them later', async () => {
	const config = { metrics: { address: '127.0.0.1:9100' }, dashboard: { address: '127.0.0.1:9101' } };
	using world = await World.create({ ...TIMING, miners, machines: [{ name: 'one', roles: ['chain'], config }] });
	const [node] = world.machines;
	const other = { host: node.host, clock: new ProcessClock(world.time) };
	for (const { address } of Object.values(config))
		world.web.bind(other, address, { answer: () => ({ status: 404, body: '' }) });
	await node.start();
	const failed = await alarmsOf(node, 'task-failed');
	assert.deepEqual(failed.map(({ subject }) => subject).sort(), ['dashboard-listener', 'metrics-listener']);
	assert.match(failed[0].facts.advice, /to a free port/);

	other.clock.kill();
	await world.until('both listen', async () => (await alarmsOf(node, 'task-failed')).length === 0);
	assert.match(await run(node, 'dashboard'), /^http:\/\/127\.0\.0\.1:9101\//);
	assert.equal((await request(world, node.host, 'GET', 'http://127.0.0.1:9100/metrics')).status, 200);
	assert.equal(wasRaised(world, 'chain-lost'), false, 'a healthy start is no incident');
});
