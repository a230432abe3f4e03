/** The dashboard of 40 miners on 400 paths, in a browser. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { claimRow } from '../../src/node/operations/control/views.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { HOUR_MS, NOW_MS, pastRow, serveFleet } from '../support/fleet-dashboard.ts';
import { LONG } from '../support/sweep.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { holder, item, result } from '../support/views.ts';

/** `prepare` changes the fleet before the page opens. */
async function openFleet(t, browser, prepare = (_fleet) => undefined) {
	const fleet = await serveFleet(temporaryFolder('poster-dashboard-', t), 3);
	t.after(() => fleet.dashboard[Symbol.asyncDispose]());
	prepare(fleet);
	fleet.update();
	const { page, problems } = await openPage(browser, fleet.dashboard.url);
	t.after(async () => {
		await page.close();
		assert.deepEqual(problems, []);
	});
	const section = (name) => page.getByRole('region', { name, exact: true });
	const rows = (name) => section(name).locator('tbody tr').allTextContents();
	await section('History').locator('canvas').first().waitFor();
	return { ...fleet, page, section, rows, url: fleet.dashboard.url };
}

function stopMembers({ situation, raise }, names, facts = {}) {
	for (const name of names) {
		situation.members.find((one) => one.name === name).state = 'down';
		raise('chain-0', 'member-down', name, { node: name, reason: 'no heartbeat arrives', ...facts });
	}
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

test('the page of a fleet', { ...needsBrowser, ...LONG }, async (t) => {
	await using browser = await launchBrowser();
	await t.test('healthy rows fold away, and a lost block stands beside "safe"', (t) => lostBlock(t, browser));
	await t.test('a lost disk is on the first screen, with the power and the time', (t) => lostDisk(t, browser));
	await t.test('a lost rack is one alarm', (t) => lostRack(t, browser));
	await t.test('the fleet table puts attention first, sorts, and leads to each miner', (t) => fleetTable(t, browser));
	await t.test('nothing at risk is folded away, and the alarm of the headline comes first', (t) =>
		manyFaults(t, browser),
	);
	await t.test('the strips, the plots and their list lead to a past deadline', (t) => pastLosses(t, browser));
	await t.test('it shows adapters, GPUs, draining and joining members, and 600 partitions', (t) =>
		busySite(t, browser),
	);
});

async function lostBlock(t, browser) {
	const { page, section, raise, update } = await openFleet(t, browser, ({ blocks }) => {
		const at = (hoursAgo) => ({ miner: 'f01003', epoch: -120 * hoursAgo, wallMs: NOW_MS - hoursAgo * HOUR_MS });
		blocks.requests = 1;
		blocks.rows.push({ ...at(10), outcome: 'lost', totalMs: 31_000 });
		blocks.blocks.push(at(50), at(49), at(20));
		blocks.miners.push({ miner: 'f01003', onChain: 3, expected: 14, tooFew: true, ineligibleReason: null });
	});
	await section('Blocks').getByText('Expected 14 On chain 3 Lost 1').waitFor();
	await section('Blocks').getByText('Too few blocks f01003').waitFor();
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
		['History', '2026-03-01 11:30'],
		['Blocks', '2026-03-01 21:00'],
	]) {
		const plot = section(name).locator('.u-over').first();
		await plot.hover({ position: { x: 1, y: 50 } });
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
	const { page, section, rows } = await openFleet(t, browser, (fleet) =>
		stopMembers(fleet, ['store-1', 'store-2', 'store-3'], { site: 'rack-b' }),
	);
	const title = section('Alarms').getByRole('heading', { name: /rack-b: store-1, store-2, store-3/ });
	await assertFirstScreen(page, 'lost-rack', [title], [section('Nodes').locator('tbody')]);
	assert.equal(await section('Nodes').locator('tbody tr').count(), 3);
	assert.doesNotMatch(await section('Alarms').textContent(), /A member is down/);
	await section('Storage coverage').getByText('280 of 400 paths readable').waitFor();
	await section('Storage coverage').getByText('112 more paths cannot be read').waitFor();
	// It has no read time, and nothing more to lose.
	assert.match((await rows('Storage coverage'))[0], /^store-1node down.*––$/);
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
		['ascending', ['f01028', 'f01000', 'f01001']],
		['descending', ['f01028', 'f01039', 'f01038']],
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

async function manyFaults(t, browser) {
	const debtors = ['f01030', 'f01031', 'f01032', 'f01033', 'f01034', 'f01035', 'f01036'];
	const provers = Array.from({ length: 7 }, (_, index) => `prover-${index}`);
	const { page, section, rows } = await openFleet(t, browser, (fleet) => {
		for (const code of ['sender-refused', 'fee-debt', 'block-lost'])
			for (const miner of debtors) fleet.raise('chain-0', code, miner, { miner, reason: 'It failed.', debtFil: 3 });
		stopMembers(fleet, provers);
		// Its deadline comes first, so the headline names this fault.
		const facts = { miner: 'f01000', reason: 'They are gone.', count: 8, powerBytes: 2 ** 38, epochsLeft: 5 };
		fleet.raise('chain-1', 'sectors-at-risk', 'f01000', facts);
		fleet.raise('store-1', 'storage-unavailable', '/mnt/x', { miner: 'f01001', reason: 'It is gone.' });
	});
	const titles = await section('Alarms').getByRole('heading', { level: 3 }).allTextContents();
	const headline = await page.getByRole('status').locator('p').textContent();
	assert.ok(headline.startsWith(titles[0].trim()), `${headline} / ${titles}`);
	assert.ok((await section('Alarms').getByText('critical', { exact: true }).count()) > 3);
	assert.equal((await rows('Nodes')).length, provers.length);
	await page.getByRole('button', { name: 'Miner', exact: true }).click();
	const atRisk = (await rows('Miners')).filter((row) => row.includes('at risk')).map((row) => row.slice(0, 6));
	assert.partialDeepStrictEqual(atRisk, debtors);
	await screenshot(page, 'many-faults');
}

async function pastLosses(t, browser) {
	const noProof = { prover: null, signer: null, message: null, stepMs: null, proveMs: null, skipped: null };
	const notLanded = { marginMs: null, gasUsed: null, fee: null };
	const { page, section } = await openFleet(t, browser, ({ history }) => {
		const missed = pastRow('f01007', 20, { partition: 1, outcome: 'missed', ...noProof, ...notLanded });
		history.add({ ...missed, cause: 'A member is down: prover-3.' });
		history.add(pastRow('f01021', 9, { partition: 1, outcome: 'posted', postedSkips: 3, leadMs: 90_000 }));
	});
	await section('Last 24 hours')
		.getByText('40 miners: 1,920 deadlines · 1,918 on chain · 1 with skips · 1 missed')
		.waitFor();
	assert.equal(await section('Last 24 hours').getByRole('toolbar').count(), 2);
	const miss = section('Deadline 28 of f01007, close at epoch -1,200');
	const showsMiss = () => miss.getByText('Cause: A member is down: prover-3').waitFor();

	const cell = page.getByRole('button', { name: /^Deadline 28 .* 1 partition missed/ });
	await cell.press('Enter');
	await showsMiss();
	await assertFirstScreen(page, 'past', []);
	await page.keyboard.press('Escape');
	assert.ok(await cell.evaluate((button) => button === document.activeElement));

	// The plot spans 143 deadlines, and the miss is the 20th from its end.
	const plot = section('History').locator('.u-over').first();
	const { width } = await plot.boundingBox();
	await plot.click({ position: { x: (width * 124) / 143, y: 50 } });
	await section('History').locator('.u-legend').getByText('UTC · f01007 deadline 28').waitFor();
	await showsMiss();

	await section('History').getByRole('button', { name: 'f01021 deadline 39' }).click();
	await section('Deadline 39 of f01021, close at epoch -540').getByText('outside the mesh').waitFor();
}

async function busySite(t, browser) {
	const longName = 'n'.repeat(63);
	const { page, section, rows } = await openFleet(t, browser, (fleet) => {
		const named = (name) => fleet.situation.members.find((one) => one.name === name);
		const proofTimes = [{ proof: 'window 32GiB', device: 'gpu', p50Ms: 170_000 }];
		const gpus = Array(8).fill('NVIDIA GeForce RTX 4090');
		Object.assign(named('prover-1'), { state: 'draining', gpus, proofTimes, slots: 8, slotsInUse: 3 });
		Object.assign(named('prover-2'), { name: longName, state: 'down', joining: true, silentMs: null, cpu: null });
		stopMembers(fleet, ['chain-2']);
		const work = (partition, change) => claimRow(item({ work: `${partition}`, partition, ...change }), 30_000, String);
		const holders = [holder({ phase: 'prove', permille: 400 }), holder({ name: longName, backup: true })];
		for (let partition = 0; partition < 588; partition++) fleet.claims.push(work(partition, { holders }));
		for (let partition = 588; partition < 599; partition++)
			fleet.claims.push(work(partition, { missed: true, epochsLeft: -1 }));
		fleet.claims.push(work(599, { posted: true, result: { ...result, skipped: 4 } }));
	});
	const [, draining, joining] = await rows('Nodes');
	assert.match(draining, /^prover-1draining.*3 of 82m 50s window 32GiB gpu.*8 × NVIDIA GeForce RTX 4090/);
	assert.match(joining, /njoining/);
	await section('Adapters').getByText('27 ready · 13 on a node that is down').waitFor();
	assert.match((await rows('Adapters'))[0], /^chain-2node downDamocles.*WindowPoSt, WinningPoSt/);
	const partitions = section('Open partitions');
	assert.equal(
		await partitions
			.getByRole('listitem')
			.getByText(/^(missed|4 skipped)$/)
			.count(),
		12,
	);
	await screenshot(page, 'busy');
	await partitions.getByRole('button', { name: 'Show all 600' }).click();
	assert.equal(await partitions.getByText('proving 40%').count(), 588);
	await section('Miners').getByRole('button', { name: 'Show all 40' }).click();
	await section('Miners').getByRole('button', { name: 'f01002' }).click();
	await section('f01002').getByRole('toolbar').waitFor();
	await page.setViewportSize({ width: 390, height: 664 });
	await page.waitForFunction(() => document.documentElement.scrollWidth === 390);
	const { width } = await section('f01002').getByRole('toolbar').getByRole('button').first().boundingBox();
	assert.ok(width >= 22, `a deadline is ${width} px wide`);
}
