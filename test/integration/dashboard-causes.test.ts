/** The dashboard in a real browser, while several unrelated things are wrong at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsOf } from '../sim/whole/steps/deadline-steps.ts';
import { CHAIN, inject, PROVER, startHealthy } from '../sim/whole/steps/monitored.ts';
import { run } from '../sim/whole/steps/operator-steps.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { assertLossCause, tunnel } from '../support/dashboard-tunnel.ts';
import { LONG } from '../support/sweep.ts';

const OPTIONS = needsBrowser.skip ? needsBrowser : LONG;
const store = (name, sectors) => ({ name, roles: ['storage'], disks: { [`/${name}`]: { 1000: sectors } } });

test('the page keeps faults apart, and shows the figures of each', OPTIONS, async (t) => {
	const browser = await launchBrowser();
	t.after(() => browser.close());
	const miners = [{ id: 1000, deadlines: { 2: [1, 2, 3, 4], 4: [5, 6] } }];
	const machines = [CHAIN, PROVER, store('store-a', []), store('store-b', [1, 2, 3, 4]), store('store-c', [5, 6])];
	using world = await startHealthy(machines, { miners });
	const chain = world.machine('chain');
	const { url, act } = await tunnel(t, world, chain);
	const { page, problems } = await openPage(browser, url);
	const section = (name) => page.getByRole('region', { name, exact: true });

	await t.test('a held proof says why it waits, and puts only its skipped sector at risk', async () => {
		const repair = await act(async () => {
			const restore = await inject(world, 'sector-deleted /store-b f01000');
			await world.warpTo(epochsOf(2).challenge);
			await world.runTo(epochsOf(2).open + 5);
			return restore;
		});
		await section('Open partitions')
			.getByText(/held: skips 1, sent at epoch/)
			.waitFor();
		await page.getByText('Power at risk32 GiBof 192 GiB').waitFor();
		await screenshot(page, 'held');
		await act(async () => {
			await world.runTo(epochsOf(2).close);
			await repair();
		});
	});

	await t.test('a drain and a crash each keep their text, and the crash says by when to repair it', async () => {
		await act(async () => {
			await run(world.machine('store-a'), 'stop --drain');
			await inject(world, 'storage-killed store-c');
			await world.epochs(10);
		});
		const titles = section('Alarms').getByRole('heading', { level: 3 });
		await titles.filter({ hasText: 'A member was drained: store-a' }).waitFor();
		assert.match(await titles.first().textContent(), /^A member is down: store-c/);
		await section('Alarms').getByText('It must be back within').waitFor();
		assert.doesNotMatch(await page.getByRole('status').textContent(), /store-a/);
		await screenshot(page, 'two-faults');
	});

	await t.test('the missed deadline names the node with its sectors, and is listed once', async () => {
		await act(() => world.runTo(epochsOf(4).close + 8));
		await assertLossCause({ page, act, world }, chain, 4, /^A member is down: store-c\.$/);
		await section('Last 24 hours')
			.getByRole('button', { name: /^Show all/ })
			.click();
		await section('Last 24 hours')
			.getByRole('row', { name: /about to be missed/ })
			.waitFor();
		assert.equal(
			await section('Last 24 hours')
				.getByRole('row', { name: /was missed/ })
				.count(),
			1,
		);
		await page.getByText(/^Time left.*to declare a recovery/).waitFor();
		await screenshot(page, 'missed');
	});
	await page.close();
	assert.deepEqual(problems, []);
});
