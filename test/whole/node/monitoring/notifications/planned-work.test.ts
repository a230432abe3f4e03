/** Work inside a window of `maintenance` sends no page. An overrun sends one, and so does a program that returns broken. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wasRaised } from '../../../../sim/whole/steps/deadline-steps.ts';
import { run } from '../../../../sim/whole/steps/operator-steps.ts';
import {
	announce,
	announceAll,
	assertLanded,
	MAIN,
	now,
	runTo,
	sent,
	startProvider,
	takeDown,
	WITNESS,
	windowFor,
} from '../../../../sim/whole/steps/planned-work.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const GPU = { name: 'gpu', roles: ['prover'] } as const;

test('a reboot sends no page, although lotus-miner first proves the landed deadline again', async () => {
	using world = await startProvider([MAIN]);
	await announce(world, 'main');
	await takeDown(world, 'main', 2);
	await run(world.machine('main'), 'alerts unmute --all');
	await assertLanded(world);
	assert.ok(now(world) > 40, 'the proof was later than usual');
	assert.deepEqual(sent(world), []);
});

test('a restart of lotus-miner between two probes sends no page', LONG, async () => {
	using world = await startProvider([MAIN], { moment: 2 });
	await world.callers[0].restart();
	await assertLanded(world);
	assert.deepEqual(sent(world), []);
});

const WHOLE_WINDOWS = [
	['lotus-miner', 'lotus', '--software', [MAIN]],
	['Curio', 'curio', '--software', [MAIN]],
	['the machine of Damocles', 'damocles', 'main', [MAIN]],
	['the full node', 'lotus', '--full-node', [MAIN]],
	['a machine that another member probes', 'lotus', 'main', [MAIN, WITNESS]],
	['the only machine that probes', 'lotus', 'main', [MAIN, { ...WITNESS, hasRecord: false, fullNodes: [0] }]],
	['a program that nobody probes', 'lotus', '--software', [{ ...MAIN, hasRecord: false }]],
] as const;

for (const [name, caller, part, machines] of sweep(1, WHOLE_WINDOWS)) {
	test(`work on ${name} can use its whole window, and does not shorten the next`, SWEPT, async () => {
		// The forecast ignores one late landing, but it would not ignore a second.
		using world = await startProvider(machines, { caller, delays: [20] });
		const until = await announceAll(world, part);
		await takeDown(world, part, until);
		await assertLanded(world);
		await world.epochs(12);
		assert.deepEqual(sent(world), []);
		const next = await windowFor(world, part, 1);
		assert.ok(next.until >= until + 59, `the next window ends at ${next.until}`);
	});
}

const PROVER_USERS = [
	['an active miner', 'active', { ...MAIN, roles: ['chain', 'submitter', 'storage'] }],
	['an attached Curio', 'watch', { ...MAIN, hasAdapter: true }],
] as const;

for (const [name, mode, main] of PROVER_USERS) {
	test(`work on the only prover of ${name} can use its whole window`, LONG, async () => {
		using world = await startProvider([main, GPU], { mode, caller: 'curio', proofEpochs: 6 });
		await takeDown(world, 'gpu', await announceAll(world, 'gpu'));
		await assertLanded(world);
		assert.deepEqual(sent(world), []);
	});
}

test('a server that returns while a proof without its sectors is held sends no page', LONG, async () => {
	const { '/a': own, '/b': other } = MAIN.disks;
	const main = { ...MAIN, roles: ['chain', 'submitter', 'storage', 'prover'], disks: { '/a': own } } as const;
	const store = { name: 'store', roles: ['storage'], disks: { '/b': other } } as const;
	using world = await startProvider([main, store], { mode: 'active', proofEpochs: 12 });
	await takeDown(world, 'store', await announceAll(world, 'store'));
	await assertLanded(world);
	assert.ok(wasRaised(world, 'proof-held'));
	assert.deepEqual(sent(world), []);
});

test('a program that returns broken pages in time for a rescue', LONG, async () => {
	using world = await startProvider([MAIN, GPU]);
	await announce(world, 'main');
	world.callers[0].isIdle = true;
	await takeDown(world, 'main', 2);
	const page = await world.until('the page', () => sent(world)[0]);
	await world.epochs(2);
	const [, rescue] = /poster-node (mode [^`]+)/.exec(page) ?? assert.fail(page);
	await run(world.machine('main'), rescue);
	await assertLanded(world);
});

for (const [mode, isPaged] of [
	['standby', false],
	['shadow', true],
	['watch', true],
] as const) {
	test(
		`in ${mode} mode, a proof that a crash of Curio delays ${isPaged ? 'pages' : 'does not page'}`,
		LONG,
		async () => {
			using world = await startProvider([MAIN, GPU], { mode, caller: 'curio', moment: 25 });
			await takeDown(world, '--software', 40);
			await assertLanded(world);
			const isLate = world.notifications.some(({ code }) => code === 'deadline-at-risk');
			assert.equal(isLate, isPaged, sent(world).join('\n'));
		},
	);
}

for (const period of [4, 15]) {
	test(`a program that crashes every ${period} epochs pages in time for a rescue`, LONG, async () => {
		using world = await startProvider([MAIN, GPU], { moment: 0 });
		while (sent(world).length === 0 && now(world) < 80) {
			if (now(world) % period === 0) world.callers[0].kill();
			if (now(world) % period === 1) await world.callers[0].start();
			await runTo(world, now(world) + 1);
		}
		world.callers[0].isIdle = true;
		await world.epochs(6);
		const [page] = sent(world);
		const [, rescue] = /poster-node (mode [^`]+)/.exec(page) ?? assert.fail(page);
		await run(world.machine('main'), rescue);
		await assertLanded(world);
	});
}

test('after the printed commands have ended the mutes, a dead program pages', async () => {
	using world = await startProvider([MAIN]);
	const answer = await run(world.machine('main'), 'maintenance main --minutes 3');
	for (const [line] of answer.matchAll(/alerts (un)?mute .*/g)) await run(world.machine('main'), line);
	world.callers[0].kill();
	await world.until('the page', () => sent(world)[0], 15);
});

test('a restart does not resolve the page for a proof that was late before it', LONG, async () => {
	using world = await startProvider([MAIN]);
	world.callers[0].isIdle = true;
	await world.until('the page', () => sent(world)[0]);
	await takeDown(world, '--software', now(world) + 2);
	await world.epochs(15);
	assert.equal(world.notifications.findLast(({ code }) => code === 'deadline-at-risk').status, 'firing');
});

test('an overrun of one machine sends one page', async () => {
	using world = await startProvider([MAIN, WITNESS], { moment: 12 });
	const until = await announceAll(world, 'main');
	await takeDown(world, 'main', until + 6);
	const pages = sent(world);
	assert.equal(pages.length, 1, pages.join('\n'));
	assert.match(pages[0], /^.*down: main/);
	await assertLanded(world);
	assert.deepEqual(sent(world), pages);
});

test('a machine that fails to boot pages while a repair can still save the deadline', async () => {
	using world = await startProvider([MAIN, WITNESS]);
	await announce(world, 'main');
	world.machine('main').switchOff();
	await world.until('the page', () => sent(world)[0], 90);
	await world.epochs(20);
	await world.machine('main').switchOn();
	await assertLanded(world);
	assert.equal(sent(world).length, 1, sent(world).join('\n'));
});

test('an overrun of a storage server pages before the miner software skips its sectors', LONG, async () => {
	const store = { name: 'store', roles: ['storage'], disks: MAIN.disks } as const;
	using world = await startProvider([WITNESS, store], { moment: -32 });
	await announce(world, 'store');
	world.machine('store').switchOff();
	await world.until('the page', () => sent(world)[0]);
	await world.epochs(4);
	await world.machine('store').switchOn();
	await assertLanded(world);
	assert.equal(sent(world).length, 1);
});

test('after two late landings, the next window begins when `maintenance` said', async () => {
	using world = await startProvider([MAIN], { delays: [28, 28], moment: 10 });
	const { from } = await windowFor(world, 'main', 30);
	await assertLanded(world);
	assert.equal((await windowFor(world, 'main', 30)).from, now(world));
	assert.ok(from <= now(world), `it named ${from}`);
});

test('planned restarts are not a recurring fault', async () => {
	using world = await startProvider([MAIN], { moment: -32 });
	for (const until of [-24, -8, 8]) {
		await announce(world, '--full-node');
		await takeDown(world, '--full-node', until);
		await runTo(world, until + 8);
	}
	await run(world.machine('main'), 'alerts unmute --all');
	await world.epochs(8);
	assert.deepEqual([...sent(world), ...sent(world, 'warning')], []);
});
