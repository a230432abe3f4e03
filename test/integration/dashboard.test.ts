/** The dashboard in a real browser, served by a simulated mesh that loses a disk and a prover. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { alarmsOf, claimsOf, epochsOf, incidentsOf, TIMING, untilLanded } from '../sim/whole/steps/deadline-steps.ts';
import { complete, inject, minersOf, PROVER, startHealthy, storage } from '../sim/whole/steps/monitored.ts';
import { World } from '../sim/whole/world.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { assertLossCause, tunnel } from '../support/dashboard-tunnel.ts';

const MINER = 1100;
const MARKUP = '<img src=x `b` onerror=alert(1)>';
const LONG_NAME = `prover-${'n'.repeat(56)}`;

const browser = needsBrowser.skip ? undefined : await launchBrowser();
after(() => browser?.close());

test('the dashboard follows a mesh', needsBrowser, async (t) => {
	const disks = { '/mnt/disk-1': { [MINER]: [0, 1, 2, 3, 4, 6, 7, 8, 9] }, [`/mnt/${MARKUP}`]: { [MINER]: [5] } };
	using world = await World.create({
		...TIMING,
		proveMs: 6 * TIMING.epochMs,
		miners: [{ id: MINER, deadlines: { 3: [0, 1], 7: [2, 3], 9: [4, 5], 11: [6, 7], 14: [8], 16: [9] } }],
		machines: [
			{ name: 'viewer', roles: ['bootstrap'] },
			{ name: 'main', roles: ['chain', 'submitter', 'storage'], disks },
			{ name: 'prover-1', roles: ['prover'] },
			{ name: LONG_NAME, roles: ['prover'] },
		],
	});
	const [viewer, main, ...provers] = world.machines;
	await viewer.start();
	const { url, act } = await tunnel(t, world, viewer);
	const { page, problems } = await openPage(browser, url);
	// Some browsers block the storage of sites.
	await page.addInitScript(() => Object.defineProperty(window, 'localStorage', { get: () => new URL('') }));
	const section = (name) => page.getByRole('region', { name, exact: true });
	const verdict = (name) => page.getByRole('heading', { level: 1, name }).waitFor();
	const reached = (state) =>
		world.until(state, async () => (await viewer.get('/verdicts')).verdicts[0].state === state);
	const fitsPhone = async (name) => {
		await page.setViewportSize({ width: 375, height: 700 });
		await screenshot(page, name);
		await page.waitForFunction(() => document.documentElement.scrollWidth === 375);
		await page.setViewportSize({ width: 1280, height: 800 });
	};

	await t.test('a lone node explains its empty sections', async () => {
		await section('Deadlines').getByText('when a chain node has read').waitFor();
		await section('History').getByText('No proof').waitFor();
		await screenshot(page, 'empty');
	});

	await t.test('the page says when its node is gone, and reconnects after a restart', async () => {
		await act(() => viewer.stop());
		await verdict('Disconnected from viewer');
		await screenshot(page, 'disconnected');
		await act(async () => {
			for (const machine of world.machines) await machine.start();
			await world.until('the miner is read', async () => (await viewer.get('/miners')).miners.length > 0);
		});
		await page.getByText('Live', { exact: true }).waitFor();
		// The slots' first proofs are still running.
		await verdict('Your power is not confirmed safe');
	});

	await t.test("the page shows the verdict, the power and the sender's days", async () => {
		await act(() => reached('safe'));
		await verdict('Your power is safe');
		await section('Miners')
			.getByText(/Sender pays for(over a year|[\d.]+ days)/)
			.waitFor();
		assert.match(await section('Miners').textContent(), /f01100 safe.*Tested within the last.*Quality-adjusted320 GiB/);
		// The time is that to the challenge, and not to the close.
		const [, minutes, seconds] = /Proving starts in(\d+)m(?: (\d+)s)?/.exec(
			await page.locator('dl').first().textContent(),
		);
		const shownEpochs = ((60 * minutes + Number(seconds ?? 0)) * 1000) / TIMING.epochMs;
		assert.ok(Math.abs(epochsOf(3).challenge - world.chain.height - shownEpochs) <= 2);
		await screenshot(page, 'safe');
	});

	await t.test('a takeover is visible', async () => {
		const victim = await act(async () => {
			await world.skipTo(epochsOf(3).open);
			const holder = async () => (await claimsOf(viewer))[0]?.holders.find(({ phase }) => phase === 'prove');
			const { name } = await world.until('a prover holds the lease', holder);
			world.machine(name).kill();
			await world.until('the takeover', async () => ![undefined, name].includes((await holder())?.name));
			return name;
		});
		await section('Open partitions').getByText(`took over from ${victim}`).waitFor();
		await page.getByText('Provingnowf01100 deadline 3 closes in').waitFor();
		await screenshot(page, 'takeover');
		await fitsPhone('takeover-phone');
	});

	await t.test('a partition that nobody holds was taken over by nobody', async () => {
		const successor = provers.find(({ isRunning }) => isRunning);
		await act(async () => {
			successor.kill();
			await world.until('the lease ends', async () => (await claimsOf(viewer))[0].holders.length === 0);
		});
		await section('Open partitions').getByText('1 waiting').waitFor();
		assert.doesNotMatch(await section('Open partitions').textContent(), /took over/);
		await act(() => successor.start());
	});

	await t.test('the page plots the history, and works by keyboard, in the dark and on a phone', async () => {
		await act(async () => {
			await untilLanded(world, [MINER], 3);
			await world.until('the history', async () => (await viewer.get('/history')).totals.landed === 1);
		});
		await page.reload();
		await section('History').locator('canvas').nth(1).waitFor();
		await verdict('Your power is safe for now');
		// The viewer has no role for the miner, and so does not get its proofs.
		await section('Open partitions')
			.getByText(/landed\s*prover-/)
			.waitFor();
		await screenshot(page, 'light');
		const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
		const light = await background();
		await page.keyboard.press('Tab');
		await page.keyboard.press('Enter');
		assert.notEqual(await background(), light);
		assert.equal(await section('Deadlines').getByRole('toolbar').getByRole('button').count(), 48);
		await page.getByRole('button', { name: /^Deadline 6 / }).press('ArrowRight');
		await section('Deadlines')
			.getByText(/Deadline 7 .* 2 sectors/)
			.waitFor();
		await screenshot(page, 'dark');
		await fitsPhone('phone');
	});

	await t.test("another node's alarm shows as text, with its consequences and its ack", async () => {
		await act(async () => {
			main.disks[1].outage = 'unmounted';
			await reached('at-risk');
			await world.until('the sector is at risk', async () => (await alarmsOf(main, 'sectors-at-risk')).length > 0);
			await world.epochs(1);
			assert.equal((await viewer.cli('alerts', 'ack', '--all')).code, 0);
		});
		await verdict('Your power is at risk');
		await page.getByRole('heading', { name: MARKUP }).waitFor();
		assert.equal(await page.locator('img').count(), 0);
		await section('Alarms').locator('code', { hasText: MARKUP }).first().waitFor();
		await section('Alarms').getByText(`${MARKUP} has no sealed/`).waitFor();
		// The path has no read time, and nothing more to lose.
		await section('Storage coverage')
			.getByText(/^mainunavailable.*––$/)
			.waitFor();
		await section('Alarms')
			.getByText(/^acknowledged for/)
			.first()
			.waitFor();
		await section('Miners').getByText('32 GiB at stake').waitFor();
		await section('Alarms')
			.getByText(/^\d consequences?$/)
			.click();
		await section('Alarms').getByText('Sectors cannot be proven').waitFor();
	});

	await t.test('a click on a deadline shows its partitions and bad sectors, also on a phone', async () => {
		await page.getByRole('button', { name: /^Deadline 9 / }).click();
		const rows = (name) => section('Deadline 9 of f01100').getByRole('group', { name }).locator('tbody tr');
		await rows('Partitions').getByText('1 bad sector').waitFor();
		assert.match(await rows('Bad sectors').textContent(), /^50active/);
		await screenshot(page, 'at-risk');
		await fitsPhone('at-risk-phone');
		await page.getByRole('button', { name: 'Close', exact: true }).click();
		assert.match(await page.locator(':focus').getAttribute('aria-label'), /^Deadline 9 /);
	});

	await t.test('a landed, a skipping and a missed deadline show what `history` has', async () => {
		const { rows } = await act(async () => {
			for (const prover of provers) if (!prover.isRunning) await prover.start();
			for (const deadline of [7, 9]) {
				await world.warpTo(epochsOf(deadline).open);
				await untilLanded(world, [MINER], deadline);
				await world.epochs(10);
			}
			for (const prover of provers) prover.kill();
			await world.warpTo(epochsOf(11).challenge);
			await world.runTo(epochsOf(11).close + 20);
			for (const prover of provers) await prover.start();
			await world.epochs(20);
			return JSON.parse((await viewer.cli('history', '--json')).stdout);
		});
		await section('Last 24 hours').getByText('4 deadlines · 2 on chain · 1 with skips · 1 missed').waitFor();
		await section('History').getByText('3 partitions on chain · 1 missed · 1 sector skipped').waitFor();
		await section('Deadlines')
			.getByRole('button', { name: /^Deadline 11 .* 1 partition, no proof due/ })
			.waitFor();
		for (const { deadline, outcome, skipped, prover } of rows) {
			await section('Deadlines')
				.getByRole('button', { name: `Deadline ${deadline} opens` })
				.click();
			const detail = section(`Deadline ${deadline} of f01100`);
			await detail.getByText(`UTC${outcome}${skipped ?? '–'}of 2${prover ?? '–'}`).waitFor();
			const cause = { 9: 'A storage path is unavailable', 11: 'A member is down: prover-' }[deadline];
			if (cause) await detail.getByText(`Cause: ${cause}`).waitFor();
			await screenshot(page, `past-${deadline}`);
		}
		await fitsPhone('past-phone');
	});

	await t.test('a miss without a full node, and one without the chain node, have their causes', async () => {
		for (const [deadline, fault] of [
			[14, `full-node-killed ${world.chain.fullNodes[0].host.split('.')[0]}`],
			[16, 'chain-killed main'],
		]) {
			await act(async () => {
				await world.warpTo(epochsOf(deadline).challenge - 10);
				const repair = await inject(world, fault);
				await world.runTo(epochsOf(deadline).close + 2);
				await repair();
				await world.epochs(10);
			});
		}
		await assertLossCause({ page, act, world }, viewer, 14, /^A member has no working full node: main\.$/);
		await assertLossCause({ page, act, world }, viewer, 16, /^A member is down: main\.$/);
	});

	await t.test('the nearest cutoff comes first, and a restart changes neither an age nor a cause', async () => {
		const faulty = async () => (await incidentsOf(viewer, 'sectors-faulty'))[0];
		const [before, later] = await act(async () => {
			const known = await faulty();
			for (const machine of [viewer, main]) await machine.stop();
			for (const machine of [viewer, main]) await machine.start();
			return [known, await world.until('the alarm returns', faulty)];
		});
		assert.equal(later.sinceWallMs, before.sinceWallMs);
		for (const { detail, fix } of [before, later]) {
			assert.match(detail, /next cutoff for recoveries, that of deadline 9,/);
			assert.match(fix, /--deadline 9 --faulty/);
		}
		await page.reload();
		await section('Alarms')
			.getByText(/storage-unavailable · open for \d\dm/)
			.waitFor();
		await assertLossCause({ page, act, world }, main, 11, /^A member is down: prover-/);
		await section('Last 24 hours')
			.getByRole('row', { name: /Sectors are faulty.*still open/ })
			.waitFor();
		await screenshot(page, 'restarted');
	});

	await t.test(
		'without a full node the chain data is marked as old, and without the node the verdict too',
		async () => {
			await act(async () => {
				await inject(world, `full-node-killed ${world.chain.fullNodes[0].host.split('.')[0]}`);
				await world.epochs(10);
			});
			await page
				.locator('.top')
				.getByText(/Chain data is \d+s old/)
				.waitFor();
			await screenshot(page, 'old-chain');
			await act(() => viewer.stop());
			await section('Miners').getByText('was at risk').waitFor();
		},
	);

	await t.test('a revoked token clears the page, at the same port', async () => {
		rmSync(join(viewer.home.paths.root, 'dashboard.json'));
		await act(() => viewer.start());
		await page.getByText('was revoked').waitFor();
		assert.equal(await page.locator('.card').count(), 0);
	});

	await t.test('a link without the token shows no data', async () => {
		await page.goto(new URL(url).origin);
		await verdict('This link has no valid token');
	});
	await page.close();
	assert.deepEqual(problems, []);
});

test('the dashboard of several miners marks only what a fault concerns', needsBrowser, async (t) => {
	using world = await startHealthy([complete('main', [1000, 1001]), storage('mirror', [1001]), PROVER], {
		miners: minersOf(1000, 1001),
	});
	const { url, act } = await tunnel(t, world, world.machine('main'));
	const { page, problems } = await openPage(browser, url);
	const section = (name) => page.getByRole('region', { name, exact: true });

	await t.test('a stopped storage node marks the miners that have sectors there', async () => {
		await act(async () => {
			await world.machine('mirror').stop();
			await world.until('the alarm', async () => (await incidentsOf(world.machine('main'), 'member-down'))[0]);
		});
		await section('Miners')
			.getByText(/^f01001safe–1active/)
			.waitFor();
		await section('Miners')
			.getByText(/^f01000safe–0active/)
			.waitFor();
	});

	await t.test('a drained node does not look like a crash', async () => {
		await act(async () => {
			await world.machine('prover').post('/drain', {});
			await world.epochs(20);
		});
		await section('Nodes')
			.getByText(/^proverdrained/)
			.waitFor();
		await section('Alarms').getByRole('heading', { name: 'A member was drained: prover' }).waitFor();
		await screenshot(page, 'drained');
	});

	await t.test('a disconnected page counts the miners as last seen', async () => {
		await act(() => world.machine('main').stop());
		await section('Miners').getByText('Last seen: 2 safe').waitFor();
	});
	await page.close();
	assert.deepEqual(problems, []);
});
