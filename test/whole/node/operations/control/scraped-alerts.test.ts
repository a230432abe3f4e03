/** Every member exports to Prometheus the same notifications that a webhook gets. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessClock } from '../../../../sim/whole/fakes/time.ts';
import type { Machine } from '../../../../sim/whole/machine.ts';
import { epochsOf, TIMING, untilLanded } from '../../../../sim/whole/steps/deadline-steps.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

const MINER = 1100;
const config = { metrics: { address: '0.0.0.0:9100' } };

test('every member exports one series for each open notification', LONG, async (t) => {
	const store = (index: number) => ({
		name: `store-${index}`,
		roles: ['storage'] as const,
		disks: { '/mnt/a': { [MINER]: [index] } },
	});
	using world = await World.start({
		...TIMING,
		miners: [{ id: MINER, deadlines: { 9: [0, 1, 2] } }],
		machines: [
			{ name: 'main', roles: ['chain', 'submitter'], config, receivers: ['pager'] },
			{ name: 'prover', roles: ['prover'], config },
			...[0, 1, 2].map(store),
		],
	});
	const [main, prover, ...stores] = world.machines;
	const scrape = async ({ host }: Machine, name: string): Promise<string[]> => {
		const from = { host, clock: new ProcessClock(world.time) };
		const request = { method: 'GET', headers: {}, body: Buffer.alloc(0) };
		const { body } = await world.time.during(world.web.send(from, new URL('http://127.0.0.1:9100/metrics'), request));
		const lines = String(Buffer.from(body as Uint8Array)).split('\n');
		return lines.filter((line) => line.split(/[{ ]/)[0] === name);
	};
	/** Returns each distinct series that either member exports during the next epochs. */
	const watch = async (epochs: number): Promise<string[]> => {
		const seen = new Set<string>();
		for (let epoch = 0; epoch < epochs; epoch++) {
			await world.epochs(1);
			for (const one of [main, prover]) for (const line of await scrape(one, 'poster_incident')) seen.add(line);
		}
		return [...seen];
	};
	const sent = () => world.notifications.splice(0).map(({ status, code, severity }) => `${status} ${code} ${severity}`);
	await world.untilHealthy();

	await t.test('a short restart of a storage node exports nothing', async () => {
		assert.deepEqual(await watch(1), []);
		assert.deepEqual(await scrape(prover, 'poster_incidents_known'), ['poster_incidents_known 1']);
		await stores[0].stop();
		assert.deepEqual(await watch(6), []);
		await stores[0].start();
		assert.deepEqual(await watch(12), []);
		assert.deepEqual(sent(), []);
	});

	await t.test('a lost disk is one series without its consequences, until it is acknowledged', async () => {
		stores[1].disks[0].outage = 'unmounted';
		const series = await watch(30);
		const { id } = world.notifications[0];
		assert.deepEqual(sent(), ['firing storage-unavailable critical']);
		assert.deepEqual(series, [
			`poster_incident{id="${id}",code="storage-unavailable",severity="critical",node="store-1",summary="A storage path is unavailable",update=""} 1`,
		]);
		await run(main, 'alerts ack --all');
		await world.epochs(2);
		assert.deepEqual(await watch(2), []);
		stores[1].disks[0].outage = undefined;
		await world.untilHealthy();
		assert.deepEqual(await watch(5), []);
		assert.deepEqual(sent(), ['resolved storage-unavailable critical']);
	});

	await t.test('a lost rack is the same one series on every member', async () => {
		for (const one of stores) one.kill();
		const series = await watch(25);
		assert.deepEqual(sent(), ['firing member-down critical']);
		assert.equal(series.length, 1, series.join('\n'));
		assert.match(series[0], /code="member-down",severity="critical"/);
		for (const one of stores) await one.start();
		await world.untilHealthy();
		await world.epochs(5);
		assert.deepEqual(await watch(1), []);
	});

	await t.test("a prover exports the sender's balance and the margin of the last proof", async () => {
		assert.deepEqual(await scrape(prover, 'poster_miner_margin_seconds'), []);
		await world.skipTo(epochsOf(9).challenge - 2);
		await untilLanded(world, [MINER], 9);
		const row = async () => (await prover.get('/history')).rows.find(({ marginMs }) => marginMs !== null);
		const { marginMs } = await world.until('the history', row);
		assert.deepEqual(await scrape(prover, 'poster_miner_margin_seconds'), [
			`poster_miner_margin_seconds{miner="f01100"} ${marginMs / 1000}`,
		]);
		for (const name of ['poster_miner_sender_balance_fil', 'poster_miner_sender_left_seconds'])
			assert.ok(Number((await scrape(prover, name))[0]?.split(' ')[1]) > 0, name);
	});
});
