/** Watches a real mesh in a browser and through a webhook, while a disk is missing and a prover dies mid-proof. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { dashboardUrl } from '../../src/cli/commands/dashboard.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { cli } from '../support/cli.ts';
import { alertReceiver } from '../support/fakes/alert-receiver.ts';
import { freePort } from '../support/free-port.ts';
import { epochsOf, MeshBench, PATIENCE_MS } from '../support/mesh-bench.ts';

const MINER = 1100;
const MARKUP = '<img src=x onerror=alert(1)>';

test('the dashboard and the notifications follow a mesh', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [
		{ id: MINER, deadlines: { 1: [0, 1], 2: [2, 3], 9: [4, 5], 30: [6, 7] } },
	]);
	const { cluster } = bench;
	const hook = await alertReceiver(t);
	const alerts = { webhook: [`${hook.url}/ok`, `${hook.url}/hang`], member_down_ms: '5s' };
	await bench.holdProofs();
	const paths = [
		await bench.storage('disk-1', { [MINER]: [0, 1, 2, 3, 4, 5, 6, 7] }),
		join(bench.folder, 'storage', MARKUP),
	];
	const metrics = { address: `127.0.0.1:${await freePort()}` };
	const prover = (name) => ({
		name,
		example: 'prover',
		roles: ['prover'],
		slots: 1,
		config: { alerts, ...bench.standInConfig() },
	});
	await bench.createMesh(
		bench.mesh([
			{
				name: 'chain-1',
				example: 'chain-submitter',
				roles: ['chain', 'submitter'],
				config: { ...bench.chainConfig(), metrics },
			},
			{
				name: 'storage-1',
				example: 'storage',
				roles: ['storage'],
				config: { storage: { paths }, alerts: { member_down_ms: '5s' } },
			},
			prover('prover-1'),
			prover('prover-2'),
		]),
	);
	const home = (name) => cluster.node(name).home.paths.root;
	const sent = (code) =>
		hook.requests.filter(({ url, body }) => url === '/ok' && body.code === code).map(({ body }) => body.status);
	const browser = needsBrowser.skip ? undefined : await launchBrowser();
	t.after(() => browser?.close());
	const inBrowser = (what, check) => (browser === undefined ? t.test(what, needsBrowser) : bench.rule(t, what, check));

	await cluster.startNodes(['storage-1'], []);
	const { url } = JSON.parse((await cli('dashboard', '--home', home('storage-1'), '--json')).stdout);
	const { page, problems } = browser === undefined ? {} : await openPage(browser, url);
	const section = (name) => page.getByRole('region', { name });
	const verdict = (name) => page.getByRole('heading', { level: 1, name }).waitFor();
	await inBrowser('a lone node explains its empty sections', async () => {
		await section('Deadlines').getByText('when a chain node has read').waitFor();
		await section('History').getByText('No proof').waitFor();
		await screenshot(page, 'empty');
	});

	await cluster.startNodes(['chain-1', 'prover-1', 'prover-2'], cluster.node('storage-1').addresses);
	await cluster.untilConnected([...cluster.nodes.keys()], PATIENCE_MS);
	await bench.rule(t, "a storage node's alarm reaches the webhook and another node's status", async () => {
		await bench.waitFor('the notification', async () => sent('storage-unavailable').length > 0);
		const { stdout } = await cli('status', '--home', home('chain-1'));
		assert.match(stdout, /storage-unavailable.* on storage-1\n.*\n +Fix: +\w/);
	});
	await inBrowser("another node's page shows that alarm as text", async () => {
		const other = await openPage(browser, await dashboardUrl(home('prover-1')));
		await other.page.getByRole('heading', { name: MARKUP }).waitFor();
		// The path holds no sectors, but the slots' first proofs are still held.
		await other.page.getByRole('heading', { level: 1, name: 'Your power is not confirmed safe' }).waitFor();
		assert.equal(await other.page.locator('img').count(), 0);
		await screenshot(other.page, 'alarm');
		await other.page.close();
	});
	const alertsOn = async (name, ...words) => {
		const { code, stdout } = await cli('alerts', ...words, '--home', home(name), '--json');
		return { code, ...JSON.parse(stdout) };
	};
	await bench.rule(t, 'an ack shows on another node, and a mute can be undone on a third', async () => {
		assert.equal((await alertsOn('chain-1', 'mute', '--node', 'nobody')).error.code, 'alerts-unknown');
		assert.equal((await alertsOn('chain-1', 'ack', 'storage-unavailable', '--for', '1h')).code, 0);
		assert.equal((await alertsOn('chain-1', 'mute', '--code', 'low-balance')).code, 0);
		assert.equal((await alertsOn('prover-2')).silences.length, 2);
		assert.match((await cli('claims', '--home', home('prover-2'))).stdout, /Id: +\w{8}, acknowledged until/);
		assert.equal((await alertsOn('prover-2', 'unmute', 'low-balance')).silences.length, 1);
	});
	const tested = cli('alerts', 'test', '--home', home('prover-1'), '--json');

	await cluster.node('storage-1').stop();
	await inBrowser('the page says when its node is gone', async () => {
		await verdict('Disconnected from storage-1');
		await screenshot(page, 'disconnected');
	});
	await bench.storage(MARKUP, { [MINER]: [0, 1] });
	await cluster.startNodes(['storage-1'], cluster.node('chain-1').addresses);
	await inBrowser('the page reconnects after a restart', () => page.getByText('Live', { exact: true }).waitFor());
	await bench.rule(t, '`alerts test` reports each receiver', async () => {
		const { code, stdout } = await tested;
		assert.equal(code, 1);
		assert.deepEqual(
			JSON.parse(stdout).receivers.map(({ error }) => error),
			[null, 'the receiver did not answer within 8 s'],
		);
	});
	await bench.waitFor('the resolve', async () => sent('storage-unavailable').includes('resolved'));

	await bench.rule(t, 'the ack ends with its incident, which the history keeps', async () => {
		await bench.waitFor('the ack ends', async () => (await alertsOn('chain-1')).silences.length === 0);
		assert.match((await cli('history', '--home', home('prover-2'))).stdout, /storage-unavailable .* on storage-1/);
	});

	await bench.mineTo(epochsOf(1).challenge);
	const holders = (name) =>
		cluster
			.node(name)
			.claims()
			.then(({ claims }) => claims[0]?.holders ?? []);
	await bench.waitFor('both provers see one lease', async () =>
		(await Promise.all(['prover-1', 'prover-2'].map(holders))).every(
			(all) => all.length === 1 && all[0].phase === 'prove',
		),
	);
	const [{ name: victim }] = await holders('prover-1');
	const before = hook.requests.length;
	await cluster.node(victim).kill();
	await inBrowser('a takeover is visible', async () => {
		await section('Open partitions').getByText(`took over from ${victim}`).waitFor();
		await screenshot(page, 'takeover');
	});
	await bench.releaseProofs();
	await bench.rule(t, 'a hanging webhook holds up no proof, and each incident is notified once', async () => {
		await bench.confirmed('chain-1', 1, 1);
		const deaths = () =>
			hook.requests
				.slice(before)
				.filter(({ url, body }) => url === '/ok' && body.subject === victim && body.status === 'firing');
		await bench.waitFor('the death is reported', async () => deaths().length > 0);
		assert.equal(deaths().length, 1);
		assert.deepEqual(sent('storage-unavailable'), ['firing', 'resolved']);
	});
	await bench.rule(t, 'neither the metrics listener nor the dashboard token controls the node', async () => {
		assert.match(
			await (await fetch(`http://${metrics.address}/metrics`)).text(),
			/^poster_miner_partitions\{miner="f01100"/m,
		);
		const request = { method: 'POST', headers: { authorization: `Bearer ${new URL(url).hash.slice(1)}` } };
		const targets = [
			`http://${metrics.address}/stop`,
			new URL('/stop', url),
			cluster.node('storage-1').control.access('/stop').url,
		];
		assert.deepEqual(
			await Promise.all(targets.map(async (target) => (await fetch(target, request)).status)),
			[404, 404, 401],
		);
	});
	await inBrowser('the page plots the history, and works by keyboard, in the dark and on a phone', async () => {
		await section('History').locator('canvas').nth(1).waitFor();
		await verdict('Your power is safe for now');
		await screenshot(page, 'light');
		const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
		const light = await background();
		await page.keyboard.press('Tab');
		await page.keyboard.press('Enter');
		assert.notEqual(await background(), light);
		assert.equal(await page.getByRole('toolbar').getByRole('button').count(), 48);
		await page.getByRole('button', { name: /^Deadline 8 / }).press('ArrowRight');
		await section('Deadlines')
			.getByText(/Deadline 9 .* 2 sectors/)
			.waitFor();
		await screenshot(page, 'dark');
		await page.setViewportSize({ width: 375, height: 700 });
		assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
		await screenshot(page, 'phone');
		await page.goto(new URL(url).origin);
		await verdict('This link has no valid token');
		assert.deepEqual(problems, []);
	});
	bench.finish();
});
