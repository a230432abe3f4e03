/** The dashboard in a real browser, served by a simulated node beside a lotus-miner. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeLotusRepo } from '../sim/whole/steps/borrowing.ts';
import { epochsOf, untilLanded } from '../sim/whole/steps/deadline-steps.ts';
import { inject } from '../sim/whole/steps/monitored.ts';
import { run } from '../sim/whole/steps/operator-steps.ts';
import { World } from '../sim/whole/world.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { tunnel } from '../support/dashboard-tunnel.ts';

const MINER = 1100;
const DEADLINES = [1, 3, 5, 7, 9];

test('the dashboard says what the commands say about the miner software', needsBrowser, async (t) => {
	using world = await World.start({
		epochMs: 2_000,
		startEpoch: epochsOf(1).challenge - 20,
		caller: 'lotus',
		miners: [{ id: MINER, mode: 'shadow', deadlines: Object.fromEntries(DEADLINES.map((one) => [one, [one]])) }],
		machines: [
			{
				name: 'main',
				roles: ['chain', 'storage', 'prover'],
				disks: { '/disk': { [MINER]: DEADLINES } },
				hasAdapter: true,
				hasRecord: true,
				receivers: ['ops'],
			},
		],
	});
	await world.untilHealthy();
	const [main] = world.machines;
	const { url, act } = await tunnel(t, world, main);
	await using browser = await launchBrowser();
	const { page, problems } = await openPage(browser, url);
	const section = (name) => page.getByRole('region', { name, exact: true });

	/** Asserts that `mode`, `status` and the page have the same text, and that it matches. */
	const assertMode = async (expected) => {
		const [mode, status] = await act(async () => [await run(main, 'mode'), await run(main, 'status')]);
		const text = mode.trim().replace('f01100: ', '');
		assert.match(text, expected);
		assert.ok(status.includes(text), status);
		await section('Miners').getByText(text.replaceAll('`', '')).waitFor();
	};
	const openPast = async (deadline) => {
		await section('Last 24 hours')
			.getByRole('button', { name: `Deadline ${deadline} ·` })
			.click();
		return page.getByRole('region', { name: `Deadline ${deadline} of f01100, close` });
	};

	await t.test("it shows the adapter, and a proof of lotus-miner beside the mesh's", async () => {
		await assertMode(/^shadow\. The mesh sends nothing/);
		await section('Adapters').getByText('none since the start').waitFor();
		await act(async () => {
			await world.warpTo(epochsOf(1).challenge);
			await untilLanded(world, [MINER], 1);
			await world.epochs(20);
		});
		await section('Adapters')
			.getByText(/^mainreadylotus-miner.*f01100WindowPoSt.* ago$/)
			.waitFor();
		await (await openPast(1)).getByText(/posted0of 1main.* earlieroutside the mesh/).waitFor();
		await screenshot(page, 'posted');
	});

	await t.test('the rescue that it offers lands the proof with a borrowed key', async () => {
		const repair = await act(async () => {
			const repairSoftware = await inject(world, 'caller-sends-nothing f01100');
			await world.warpTo(epochsOf(5).challenge);
			await world.runTo(epochsOf(5).close - 18);
			return repairSoftware;
		});
		const command = await page.getByRole('status').locator('code').textContent();
		assert.equal(command, 'poster-node mode f01100 active --borrow');
		await screenshot(page, 'rescue-offered');
		await act(async () => {
			await writeLotusRepo(world, world.chain.fullNodes[0].url);
			await run(main, command.replace('poster-node ', ''));
			await untilLanded(world, [MINER], 5);
			await world.epochs(10);
			await repair();
		});
		await assertMode(/^active, as a rescue\. .*The sender is borrowed/);
		await (await openPast(5)).getByText(/landed0of 1mainmainbafy/).waitFor();
	});

	await t.test('standby that sends first, and a take-over that is not finished, say so', async () => {
		await act(() => run(main, 'mode standby --before-close 59'));
		await assertMode(/^standby, sending first\. The mesh sends each fully proven batch first/);
		await act(() => run(main, 'mode active'));
		await assertMode(/^active, but the take-over is not finished\. lotus-miner .*DisableWindowPoSt/);
		await screenshot(page, 'take-over');
	});

	await t.test("without the sender's key, the mesh cannot send", async () => {
		await act(async () => {
			const [{ sender }] = (await main.get('/modes')).miners;
			await world.chain.call('Devnet.SetKeyHeld', sender, false);
			await world.until('the refusal', async () => (await main.get('/modes')).miners[0].senderRefused);
		});
		await assertMode(/^active, but the mesh cannot send now/);
	});
	assert.deepEqual(problems, []);
});
