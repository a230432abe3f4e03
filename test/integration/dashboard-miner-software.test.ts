/** The dashboard in a real browser, served by a simulated node beside a lotus-miner. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeDisputeWindowedPoSt, minerMethod } from '../../src/codec/chain/miner-params.ts';
import { transferFrom, writeLotusRepo } from '../sim/whole/steps/borrowing.ts';
import { epochsOf, pushPost, untilLanded } from '../sim/whole/steps/deadline-steps.ts';
import { inject } from '../sim/whole/steps/monitored.ts';
import { run } from '../sim/whole/steps/operator-steps.ts';
import { World } from '../sim/whole/world.ts';
import { launchBrowser, needsBrowser, openPage, screenshot } from '../support/browser.ts';
import { assertLossCause, openPast, tunnel } from '../support/dashboard-tunnel.ts';
import { LONG } from '../support/sweep.ts';

const MINER = 1100;
const DEADLINES = [1, 3, 5, 7];

async function dispute({ chain }, deadline) {
	const Params = encodeDisputeWindowedPoSt({ deadline, postIndex: 0 }).toBase64();
	const call = { To: `f0${MINER}`, Method: minerMethod.disputeWindowedPoSt, Params };
	await chain.call('Filecoin.MpoolPushMessage', { ...transferFrom(chain.workerOf(MINER)), ...call }, null);
}

test('the dashboard says what the commands say about the miner software', { ...needsBrowser, ...LONG }, async (t) => {
	using world = await World.start({
		epochMs: 2_000,
		pollMs: 2_000,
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
	const assertCause = (deadline, expected) => assertLossCause({ page, act, world }, main, deadline, expected);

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
		await (await openPast(page, 1))
			.getByText(/posted0of 1mainready .* before the other proof landedoutside the mesh/)
			.waitFor();
		await screenshot(page, 'posted');
	});

	await t.test('a dispute is named by the page, the notification and the history', async () => {
		const notification = await act(async () => {
			const repair = await inject(world, 'caller-sends-nothing f01100');
			await world.warpTo(epochsOf(3).open + 1);
			await pushPost(world, MINER, 3);
			await world.epochs(15);
			await world.warpTo(epochsOf(3).close - 3);
			await world.epochs(8);
			await repair();
			await dispute(world, 3);
			return world.until('the notification', () => world.notifications.find(({ code }) => code === 'sectors-faulty'));
		});
		assert.match(notification.text, /after a dispute.*test the prover.*invalid proof of deadline 3/s);
		assert.doesNotMatch(notification.text, /poster-node check/);
		await page.getByRole('status').getByText('Sectors are faulty after a dispute').waitFor();
		await assertCause(3, /^The proof, which came from outside the mesh, was invalid\. Somebody disputed it/);
		await screenshot(page, 'dispute');
	});

	await t.test('after the close nothing offers a rescue, and the miss names the silent software', async () => {
		const { challenge, close } = epochsOf(5);
		const repair = await act(async () => {
			const repairSoftware = await inject(world, 'caller-sends-nothing f01100');
			await world.warpTo(challenge);
			await world.runTo(close - 4);
			return repairSoftware;
		});
		await page.getByRole('status').getByText('active --borrow').waitFor();
		const status = await act(async () => {
			await world.runTo(close + 1);
			return run(main, 'status');
		});
		await section('Alarms').getByRole('heading', { name: 'A deadline was missed: f01100 deadline 5' }).waitFor();
		for (const text of [status, await page.locator('main').textContent()])
			assert.doesNotMatch(text, /about to be missed|--borrow/);
		await act(repair);
		await assertCause(5, /^The mesh has proven partition 0 for lotus-miner, which has not sent the proof/);
	});

	await t.test('the rescue that it offers lands the proof with a borrowed key', async () => {
		const repair = await act(async () => {
			const repairSoftware = await inject(world, 'caller-sends-nothing f01100');
			await world.warpTo(epochsOf(7).challenge);
			await world.runTo(epochsOf(7).close - 18);
			return repairSoftware;
		});
		const command = await page.getByRole('status').locator('code').textContent();
		assert.equal(command, 'poster-node mode f01100 active --borrow');
		await screenshot(page, 'rescue-offered');
		await act(async () => {
			await writeLotusRepo(world, world.chain.fullNodes[0].url);
			await run(main, command.replace('poster-node ', ''));
			await untilLanded(world, [MINER], 7);
			await world.epochs(10);
			await repair();
		});
		await assertMode(/^active, as a rescue\. .*The sender is borrowed/);
		await (await openPast(page, 7))
			.getByText(/landed0of 1mainmainbafy.*find .*transfer .*verify .*FIL[\d.]+M gas/)
			.waitFor();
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
