/** The dashboard of 40 miners on 400 paths, in a browser. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { serveDashboard } from '../../src/node/operations/dashboard/server.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { fleetSituation } from '../support/fleet-situation.ts';
import { silentLog } from '../support/silent-log.ts';
import { systemClock } from '../support/system-clock.ts';
import { host } from '../support/system-host.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

const WALL_MS = Date.UTC(2026, 2, 1, 23, 30);
const HOUR_MS = 3_600_000;

/** The page shows a change to the fleet after `update`. */
async function openFleet(t, browser) {
	const folder = temporaryFolder('poster-dashboard-', t);
	const fleet = fleetSituation();
	const { situation, modes, settle } = fleet;
	const { summaries, members } = situation;
	let verdicts = settle();
	const details = { slotsInUse: 0, proofTimes: [], version: '1.0.0', cpu: { cores: 64 }, memoryBytes: 2 ** 38 };
	const rows = Array.from({ length: 60 }, (_, hour) => ({
		wallMs: WALL_MS + hour * HOUR_MS,
		outcome: 'landed',
		marginMs: 1_200_000 + (hour % 7) * 30_000,
		gasUsed: 30e6,
		fee: '3000000000000000',
	}));
	const dashboard = await serveDashboard({
		...host,
		file: join(folder, 'dashboard.json'),
		clock: systemClock,
		log: silentLog,
		reports: () => ({
			claims: { node: 'chain-0', network: 'testing', epoch: 0, epochMs: 30_000, claims: [] },
			alerts: { incidents: situation.incidents, verdicts, notifiers: [] },
			miners: summaries,
			funds: [],
			nodes: members.map((one) => ({ ...one, ...details })),
			members,
			modes,
		}),
		summaries: () => summaries,
		history: () => ({ totals: { landed: rows.length, posted: 0, missed: 0 }, rows }),
		blocks: () => ({
			blocks: [],
			sinceWallMs: WALL_MS,
			untilWallMs: WALL_MS + 60 * HOUR_MS,
			miners: [],
			requests: 1,
			rows: [{ miner: 'f01003', wallMs: WALL_MS + 50 * HOUR_MS, outcome: 'lost', totalMs: 31_000 }],
		}),
	});
	t.after(() => dashboard[Symbol.asyncDispose]());
	const { page, problems } = await openPage(browser, dashboard.url);
	t.after(async () => {
		await page.close();
		assert.deepEqual(problems, []);
	});
	const section = (name) => page.getByRole('region', { name, exact: true });
	await section('Blocks').locator('canvas').first().waitFor();
	const update = () => {
		verdicts = settle();
	};
	return { ...fleet, page, section, update, url: dashboard.url };
}

/** The elements must be on the first screen of a desktop and of a phone, and nothing may be cut off at the side. */
async function assertFirstScreen(page, name, onBoth, onDesktop = []) {
	for (const [width, height, locators] of [
		[390, 664, onBoth],
		[1280, 800, [...onBoth, ...onDesktop]],
	]) {
		await page.setViewportSize({ width, height });
		for (const locator of locators) {
			const box = await locator.boundingBox();
			assert.ok(box.y + box.height <= height, `${locator} ends at ${box.y + box.height} of ${height}`);
		}
		const clipped = await page.evaluate(() =>
			[...document.querySelectorAll('html, .scroll')].flatMap((one) =>
				one.scrollWidth > one.clientWidth ? (one.ariaLabel ?? 'page') : [],
			),
		);
		assert.deepEqual(clipped, []);
		await screenshot(page, `${name}-${width}`);
	}
}

test('the page of a fleet', needsBrowser, async (t) => {
	await using browser = await launchBrowser();
	await t.test('healthy rows fold away, and a lost block stands beside "safe"', (t) => lostBlock(t, browser));
	await t.test('a lost disk is on the first screen, with the power and the time', (t) => lostDisk(t, browser));
	await t.test('a lost rack is one alarm', (t) => lostRack(t, browser));
	await t.test('the fleet table puts attention first, sorts, and leads to each miner', (t) => fleetTable(t, browser));
});

async function lostBlock(t, browser) {
	const { page, section, raise, update } = await openFleet(t, browser);
	assert.equal(await page.locator('.scroll tbody tr').count(), 0);
	await assertFirstScreen(page, 'healthy', [page.getByRole('heading', { name: 'Your power is safe', exact: true })]);
	const facts = { miner: 'f01003', reason: 'The proof took 31 s.', advice: 'Run `poster-node blocks`.' };
	raise('chain-0', 'block-lost', 'f01003', facts);
	update();
	await assertFirstScreen(page, 'lost-block', [page.getByRole('status').getByText(/block.*f01003/i)]);
	assert.match(await section('Miners').locator('tbody').textContent(), /^f01003safe critical alarm/);

	// The legend shows the time under the pointer. Tokyo is already in the next day.
	const devtools = await page.context().newCDPSession(page);
	await devtools.send('Emulation.setTimezoneOverride', { timezoneId: 'Asia/Tokyo' });
	for (const [name, time] of [
		['History', '2026-03-01 23:30'],
		['Blocks', '2026-03-01 21:00'],
	]) {
		const plot = section(name).locator('.u-over').first();
		await plot.hover({ position: { x: 2, y: 50 } });
		await section(name).getByText(`${time} UTC`).waitFor();
	}
}

async function lostDisk(t, browser) {
	const { page, section, loseDisk, update } = await openFleet(t, browser);
	loseDisk(7);
	update();
	const row = section('Storage coverage').locator('tbody tr');
	await assertFirstScreen(
		page,
		'lost-disk',
		[
			page.getByRole('status').getByText('/mnt/disk-7 on store-7'),
			// 40 miners lose 8 sectors of 32 GiB in each of 48 deadlines.
			page.getByText('Power at risk480 TiB'),
			page.getByText(/^Time left\d+[hm]/),
			section('Alarms').getByText('give-up --miner all'),
		],
		[row],
	);
	assert.doesNotMatch(await row.textContent(), /\d ms/);
}

async function lostRack(t, browser) {
	const { page, section, situation, raise, update } = await openFleet(t, browser);
	for (const name of ['store-1', 'store-2', 'store-3']) {
		situation.members.find((one) => one.name === name).state = 'down';
		raise('chain-0', 'member-down', name, { node: name, site: 'rack-b', reason: 'no heartbeat arrives' });
	}
	update();
	const title = section('Alarms').getByRole('heading', { name: /rack-b: store-1, store-2, store-3/ });
	await assertFirstScreen(page, 'lost-rack', [title], [section('Nodes').locator('tbody')]);
	assert.equal(await section('Nodes').locator('tbody tr').count(), 3);
	assert.doesNotMatch(await section('Alarms').textContent(), /A member is down/);
	await section('Storage coverage').getByText('280 of 400 paths readable').waitFor();
	assert.match(await section('Storage coverage').locator('tbody tr').first().textContent(), /^store-1node down/);
}

async function fleetTable(t, browser) {
	const { page, section, situation, raise, loseDisk, update, url } = await openFleet(t, browser);
	Object.assign(situation.summaries[31].paths[0], { sectors: 0 });
	raise('chain-0', 'fee-debt', 'f01028', { miner: 'f01028', reason: 'It owes 3 FIL.', debtFil: 3 });
	raise('chain-1', 'low-balance', 'f01020', { miner: 'f01020', reason: 'It pays for 2 days.', sender: 'f3sender' });
	update();
	const miners = page.getByRole('button', { name: /^f0\d+$/ });
	const first = async () => (await miners.allTextContents()).slice(0, 3);
	await miners.nth(1).waitFor();
	assert.deepEqual(await first(), ['f01028', 'f01020']);
	await section('Miners').getByRole('button', { name: 'Show all 40' }).click();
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
	update();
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
	await section('Storage coverage').getByRole('button', { name: 'Show fewer' }).click();
	await assertFirstScreen(page, 'opened', []);

	const { origin, hash } = new URL(url);
	const snapshot = await fetch(`${origin}/api/snapshot`, { headers: { authorization: `Bearer ${hash.slice(1)}` } });
	assert.ok((await snapshot.text()).length < 100_000);
}
