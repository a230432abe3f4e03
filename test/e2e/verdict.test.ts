/** Every command, the metrics and the dashboard give one answer, which follows the running nodes. */
import assert from 'node:assert/strict';
import { appendFile, readFile, rename, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { dashboardUrl } from '../../src/cli/commands/dashboard.ts';
import { withoutSender } from '../../src/domain/roster.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { cli } from '../support/cli.ts';
import { MeshBench } from '../support/mesh-bench.ts';

const MINER = 1100;

test('one verdict follows a mesh', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [
		{ id: MINER, deadlines: { 1: [0, 1], 2: [2, 3], 9: [4, 5], 30: [6, 7] } },
	]);
	const { cluster } = bench;
	const paths = [
		await bench.storage('disk-1', { [MINER]: [0, 1, 2, 3, 4] }),
		await bench.storage('disk-2', { [MINER]: [5, 6, 7] }),
	];
	await bench.createMesh(
		bench.mesh([
			{ name: 'chain-1', example: 'chain-submitter', roles: ['chain', 'submitter'], config: bench.chainConfig() },
			{ name: 'storage-1', example: 'storage', roles: ['storage'], config: { storage: { paths } } },
			{ name: 'prover-1', example: 'prover', roles: ['prover'], slots: 1, config: bench.standInConfig() },
		]),
	);
	await cluster.startNodes(['chain-1'], []);
	await cluster.startNodes(['storage-1', 'prover-1'], cluster.node('chain-1').addresses);
	const { control, home } = cluster.node('chain-1');
	const run = (...args) => cli(...args, '--home', home.paths.root);
	const reached = (state, cause) =>
		bench.waitFor(`the verdict ${state} ${cause}`, async () => {
			const [verdict] = (await control.get('/verdicts')).verdicts;
			return verdict.state === state && verdict.cause === cause;
		});
	const reports = async () => {
		const routes = ['/status', '/plan', '/maintenance?node=prover-1&minutes=1', '/alerts'];
		const answers = await Promise.all(routes.map((route) => control.get(route)));
		const metric = /^poster_miner_verdict\{miner="f01100",state="(.*)"\} 1$/m.exec(await control.text('/metrics'));
		return new Set([metric[1], ...answers.map(({ verdicts }) => verdicts[0].state)]);
	};
	const browser = needsBrowser.skip ? undefined : await launchBrowser();
	t.after(() => browser?.close());
	const inBrowser = (what, check) => (browser === undefined ? t.test(what, needsBrowser) : bench.rule(t, what, check));
	const { page, problems } = browser === undefined ? {} : await openPage(browser, await dashboardUrl(home.paths.root));
	const section = (name) => page.getByRole('region', { name, exact: true });

	await reached('safe', null);
	await bench.rule(t, 'a tested mesh is safe everywhere', async () => {
		assert.deepEqual(await reports(), new Set(['safe']));
		assert.match((await run('status')).stdout, /^Verdict +f01100: safe \(evidence \S+ old\)/);
	});
	await inBrowser("the page shows the verdict, the power and the sender's days", async () => {
		// A submitter reads its funds at each new head.
		await bench.mineTo((await cluster.chain.height()) + 1);
		await page.getByRole('heading', { level: 1, name: 'Your power is safe' }).waitFor();
		await section('Miners')
			.getByText(/Sender pays for(over a year|[\d.]+ days)/)
			.waitFor();
		assert.match(await section('Miners').textContent(), /f01100 safe.*oldest evidence.*Quality-adjusted16 KiB/);
		await screenshot(page, 'safe');
	});
	await bench.rule(t, 'a config that is edited but not loaded does not change the verdict', async () => {
		const config = await readFile(home.paths.config);
		const doctor = async () => JSON.parse((await run('doctor', '--json')).stdout);
		await appendFile(home.paths.config, '\n[rehearsal]\nenabled = false\n');
		const edited = await doctor();
		assert.partialDeepStrictEqual(edited, { ok: true, verdicts: [{ state: 'safe' }] });
		assert.partialDeepStrictEqual(edited.checks, [{ check: 'config', status: 'warn' }, { check: 'verdict' }]);
		await writeFile(home.paths.config, '[broken');
		assert.partialDeepStrictEqual(await doctor(), { ok: false, verdicts: [{ state: 'safe' }] });
		await writeFile(home.paths.config, config);
	});

	await rename(paths[1], `${paths[1]}-gone`);
	await cluster.node('storage-1').stop();
	await bench.rule(t, 'a restart makes the verdict unknown', () => reached('unknown', 'member-absent'));
	await cluster.startNodes(['storage-1'], cluster.node('chain-1').addresses);
	await reached('at-risk', 'storage-unavailable');
	await bench.rule(t, 'a lost disk is a risk everywhere', async () => {
		await bench.waitFor(
			'the scan of the other disk',
			async () => (await control.get('/miners')).miners[0].atRisk === 3,
		);
		assert.deepEqual(await reports(), new Set(['at-risk']));
		assert.match((await run('status')).stdout, /f01100: AT RISK \(6 KiB of power, \S+ left\)\. .*disk-2 on storage-1/);
	});
	await inBrowser('a click on a deadline shows its partitions and bad sectors, also on a phone', async () => {
		await page.getByRole('heading', { level: 1, name: 'Your power is at risk' }).waitFor();
		await run('alerts', 'ack', '--all');
		await section('Alarms')
			.getByText(/^acknowledged for/)
			.waitFor();
		await section('Miners').getByText('6 KiB at stake').waitFor();
		await section('Alarms')
			.getByText(/^\d consequences?$/)
			.click();
		await section('Alarms').getByText('Sectors cannot be proven').waitFor();
		await page.getByRole('button', { name: /^Deadline 9 / }).click();
		const rows = (name) => section('Deadline 9 of f01100').getByRole('group', { name }).locator('tbody tr');
		await rows('Partitions').getByText('1 bad sector').waitFor();
		assert.match(await rows('Bad sectors').textContent(), /^50active/);
		await screenshot(page, 'at-risk');
		await page.setViewportSize({ width: 375, height: 700 });
		assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 375);
		await screenshot(page, 'at-risk-phone');
		assert.deepEqual(problems, []);
	});
	bench.finish();
});

test('a mesh that only serves another system has a verdict and a plan', async (t) => {
	const bench = await MeshBench.startWithStandIn(t, [{ id: MINER, deadlines: { 1: [0, 1] } }]);
	const config = { ...bench.standInConfig(), curio: { listen: '127.0.0.1:0' } };
	const members = [{ name: 'prover-1', example: 'prover', roles: ['prover'], slots: 1, config }];
	await bench.createMesh({ ...bench.mesh(members), miners: [withoutSender(MINER)] });
	await bench.cluster.startNodes(['prover-1'], []);
	const { control, home } = bench.cluster.node('prover-1');
	await bench.waitFor('a safe verdict', async () => (await control.get('/verdicts')).verdicts[0].state === 'safe');
	const run = async (...args) => (await cli(...args, '--home', home.paths.root)).stdout;
	assert.match(await run('status'), /^Adapter +curio\/\S+ on prover-1: ready, no request since the start$/m);
	assert.match(await run('plan'), /proven on request.*can serve it\.\nVerdict now for f01100: ready/);
	assert.match(await run('maintenance', 'prover-1', '--minutes', '5'), /cannot be down.*Without it: no prover/s);
	bench.finish();
});
