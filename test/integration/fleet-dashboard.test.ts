/** The dashboard of 40 miners on 400 paths, in a browser. */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { serveDashboard } from '../../src/node/operations/dashboard/server.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { fleetSituation } from '../support/fleet-situation.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';

test('the fleet table puts attention first, sorts, and leads to each miner', needsBrowser, async (t) => {
	const folder = await mkdtemp(join(tmpdir(), 'poster-dashboard-'));
	t.after(() => rm(folder, { recursive: true }));
	const { situation, modes, raise, loseDisk, settle } = fleetSituation();
	const { summaries, members } = situation;
	Object.assign(summaries[31].paths[0], { sectors: 0 });
	raise('chain-0', 'fee-debt', 'f01028', { miner: 'f01028', reason: 'It owes 3 FIL.', debtFil: 3 });
	raise('chain-1', 'low-balance', 'f01020', { miner: 'f01020', reason: 'It pays for 2 days.', sender: 'f3sender' });
	let verdicts = settle();
	await using dashboard = await serveDashboard({
		...host,
		file: join(folder, 'dashboard.json'),
		clock: systemClock,
		log: silentLog,
		reports: () => ({
			claims: { node: 'chain-0', network: 'testing', epoch: 0, epochMs: 30_000, claims: [] },
			alerts: { incidents: situation.incidents, verdicts, notifiers: [] },
			miners: summaries,
			funds: [],
			nodes: [],
			members,
			modes,
		}),
		summaries: () => summaries,
		history: () => ({ totals: { landed: 0 }, rows: [] }),
		blocks: () => ({ sinceWallMs: 0, untilWallMs: 1, miners: [], requests: 0, rows: [] }),
	});
	const browser = await launchBrowser();
	t.after(() => browser.close());
	const { page, problems } = await openPage(browser, dashboard.url);
	const section = (name) => page.getByRole('region', { name, exact: true });
	const miners = page.getByRole('button', { name: /^f0\d+$/ });
	const first = async () => (await miners.allTextContents()).slice(0, 3);
	await miners.nth(39).waitFor();
	assert.deepEqual(await first(), ['f01028', 'f01020', 'f01000']);
	for (const [direction, expected] of [
		['ascending', ['f01000', 'f01001', 'f01002']],
		['descending', ['f01039', 'f01038', 'f01037']],
	]) {
		await page.getByRole('button', { name: 'Miner', exact: true }).click();
		await page
			.locator(`[aria-sort=${String(direction)}]`)
			.getByText('Miner')
			.waitFor();
		assert.deepEqual(await first(), expected);
	}

	loseDisk(7);
	verdicts = settle();
	await section('Alarms').getByText('give-up --miner all').waitFor();
	await miners.getByText('f01031').click();
	await section('f01031')
		.getByRole('button', { name: /^Deadline 47 .* 8 at risk/ })
		.waitFor();
	await section('f01031').getByRole('button', { name: 'Show all 399' }).waitFor();
	await screenshot(page, 'fleet');
	await section('Storage coverage').getByRole('button', { name: 'Show all 400' }).click();
	const paths = section('Storage coverage').locator('tbody tr');
	await paths.nth(399).waitFor();
	assert.match(await paths.first().textContent(), /unavailable40 miners\/mnt\/disk-7/);
	await page.setViewportSize({ width: 375, height: 700 });
	assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
	assert.deepEqual(problems, []);

	const { origin, hash } = new URL(dashboard.url);
	const snapshot = await fetch(`${origin}/api/snapshot`, { headers: { authorization: `Bearer ${hash.slice(1)}` } });
	assert.ok((await snapshot.text()).length < 100_000);
});
