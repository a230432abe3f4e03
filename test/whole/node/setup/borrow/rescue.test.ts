/** The miner software fails, and the operator runs the commands that the notification prints. The proofs must land. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
	assertPaidOnce,
	attached,
	BORROW,
	close,
	commandsIn,
	lands,
	MINER,
	notifiedCommands,
	OTHER,
	open,
	pushStuck,
	run,
	sendersOf,
	transferFrom,
	writeLotusRepo,
} from '../../../../sim/whole/steps/borrowing.ts';
import { epochsOf, metricOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { inject } from '../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG } from '../../../../support/sweep.ts';

test('one command rescues two miners in the open deadline, and the printed way back is safe', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	await writeLotusRepo(world, world.chain.fullNodes[0].url);
	for (const caller of world.callers) caller.kill();
	await world.runTo(open + 30);
	const commands = await notifiedCommands(world);
	assert.equal(commands.length, 1);
	await assertPaidOnce(world, 0);
	const [standby, watch] = commandsIn(await run(world, ...commands));
	assert.deepEqual(
		await sendersOf(world),
		[MINER, OTHER].map((id) => world.chain.senderOf(id)),
	);
	await lands(world);
	const landed = () => world.notifications.filter(({ text }) => text.includes('has landed its proofs'));
	await world.until('the news', () => landed().length > 0, 10);
	assert.deepEqual(
		landed().map(({ text }) => commandsIn(text)),
		[[standby, watch].map((words) => words.slice(0, 3))],
	);
	const rescued = world.notifications.length;

	for (const caller of world.callers) await caller.start();
	await run(world, standby);
	await world.runTo(epochsOf(2).open);
	// The program has run for some minutes, but has not shown that it proves.
	assert.match((await world.machine('first').cli(...watch)).stderr, /nothing shows that this software would send/);
	// It started after that challenge, so the mesh may send first. The next deadline is its own.
	await lands(world, 2);
	await world.runTo(epochsOf(3).open);
	const signed = () => metricOf(world.machine('first'), 'poster_decisions_total', /decision="sign"/);
	const before = await signed();
	await lands(world, 3);
	await world.epochs(2);
	assert.equal(await signed(), before);
	await run(world, watch);
	assert.deepEqual(await sendersOf(world), [null, null]);
	await assertPaidOnce(world, 8);
	await world.untilHealthy(10);
	assert.deepEqual(
		world.notifications.slice(rescued).filter(({ status }) => status === 'firing'),
		[],
	);
});

test('with a prepared sender, the rescue borrows no key, and watch mode keeps the sender', LONG, async () => {
	using world = await attached({ roles: ['chain', 'submitter'], mode: 'standby' });
	await run(world, ['mode', 'watch']);
	world.callers[0].kill();
	await world.runTo(open + 30);
	const commands = await notifiedCommands(world);
	assert.deepEqual(commands, [['mode', 'f01100', 'active']]);
	await assertPaidOnce(world, 0);
	await run(world, ...commands);
	await lands(world);
	await run(world, ['mode', 'watch', '--force']);
	assert.deepEqual(await sendersOf(world), [world.chain.senderOf(MINER)]);
});

test(
	"the operator's machine rescues Curio's miner through another node, with a token that it supplies",
	LONG,
	async () => {
		using world = await attached({ roles: [], caller: 'curio' });
		const node = world.machine('chain');
		// The repo belongs to another full node, so the command must not try its token.
		const token = await writeLotusRepo(world, world.chain.fullNodes[1].url);
		world.callers[0].kill();
		const [borrow] = await notifiedCommands(world);
		const config = readFileSync(node.home.paths.config, 'utf8');
		assert.match((await world.machine('first').cli(...borrow)).stderr, /--token-file FILE.*--perm sign/);
		assert.match((await node.cli(...borrow)).stderr, /only the operator/);
		assert.equal(readFileSync(node.home.paths.config, 'utf8'), config);
		const output = await run(world, [...borrow, '--token-file', join(world.folder, 'lotus/token')]);
		assert.match(output, /Warning for f01100: Curio chooses its nonces/);
		await lands(world);
		assert.ok(
			!(output + JSON.stringify(world.logs, (_, value) => (typeof value === 'bigint' ? 0 : value))).includes(token),
		);
		await node.restart();
		await world.runTo(epochsOf(2).open);
		await lands(world, 2);
	},
);

test('a member without an operator key cannot make a chain node sign', async () => {
	const machines = [
		{ name: 'first', roles: ['chain'] },
		{ name: 'prover', roles: ['prover'] },
	];
	using world = await World.start({
		machines,
		miners: [{ id: MINER, mode: 'watch', deadlines: {} }],
		startEpoch: open,
	});
	await world.machine('first').installToken('sign');
	await world.epochs(2);
	const { offers } = await world.machine('prover').post('/borrow', { miners: [MINER] });
	assert.match(offers[0].reason, /only the operator's node/);
});

test('a blocked, empty, absent or taken key is not borrowed, and the other miners are rescued', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	const controls = [chain.senderOf(MINER), chain.senderOf(OTHER), chain.workerOf(MINER)];
	await chain.call('Devnet.SetAddresses', `f0${OTHER}`, chain.workerOf(OTHER), controls);
	await chain.call('Devnet.SetBalance', chain.senderOf(OTHER), '0');
	await chain.call('Devnet.SetKeyHeld', chain.workerOf(OTHER), false);
	await chain.call('Devnet.SetBaseFee', '1000000000');
	await world.epochs(3);
	await pushStuck(world, chain.senderOf(MINER));
	const { code, stdout, stderr } = await node.cli(...BORROW);
	assert.notEqual(code, 0);
	assert.match(stderr, /for f01101.*is blocked.*needs at least.*already a sender.*not in the full node's wallet/s);
	assert.deepEqual(await sendersOf(world), [chain.workerOf(MINER), null]);
	await run(world, commandsIn(stdout)[0]);
});

test('a rescue lands the proofs of one miner although the other gets no key', async () => {
	using world = await attached({ ids: [MINER, OTHER] });
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	for (const caller of world.callers) caller.kill();
	for (const key of [chain.senderOf(OTHER), chain.workerOf(OTHER)]) await chain.call('Devnet.SetKeyHeld', key, false);
	assert.match((await node.cli('mode', 'all', 'shadow', '--borrow')).stderr, /only to active and standby/);
	assert.match((await node.cli('mode', 'all', 'active', '--token-file', 'token')).stderr, /needs --borrow/);
	assert.deepEqual(await sendersOf(world), [null, null]);
	await world.skipTo(open + 10);
	const { code, stderr } = await node.cli('mode', 'all', 'active', '--borrow');
	assert.notEqual(code, 0);
	assert.match(stderr, /cannot borrow a key for f01101/);
	await world.until('the proofs land', () => chain.hasLanded(MINER, 1), 10);
});

test('a key whose messages wait behind a nonce gap is not borrowed', async () => {
	using world = await attached();
	const { chain } = world;
	const node = world.machine('first');
	await node.installToken('sign');
	await chain.call('Devnet.SetKeyHeld', chain.workerOf(MINER), false);
	await chain.call('Devnet.DropMessage', await pushStuck(world, chain.senderOf(MINER)));
	await pushStuck(world, chain.senderOf(MINER));
	assert.match((await node.cli(...BORROW)).stderr, /is blocked until a message takes its nonce 0/);
});

test(
	'a full node that fails half of its calls still gets the rescue printed, and each proof is paid once',
	LONG,
	async () => {
		using world = await attached();
		await world.machine('first').installToken('sign');
		await inject(world, 'full-node-flaky lotus-1');
		await world.until('the warning', () => world.notifications[0]);
		world.callers[0].kill();
		await run(world, ...(await notifiedCommands(world)));
		await world.runTo(close + 3);
		await assertPaidOnce(world, 2);
	},
);

test(
	'a node with a read token learns that the owner pays for proofs, and still knows it after a restart',
	LONG,
	async () => {
		using world = await attached();
		const { chain } = world;
		const node = world.machine('first');
		const { worker: owner, control } = chain.miner(MINER);
		const key = chain.senderOf(MINER);
		world.callers[0].server.addresses.DisableOwnerFallback = false;
		await chain.call('Devnet.SetBalance', key, `${3n * 10n ** 18n}`);
		chain.parts.node.chain.amend((state) => {
			const miner = { ...state.miners.get(MINER), owner, worker: control[0], control: [] };
			return { ...state, miners: new Map(state.miners).set(MINER, miner) };
		});
		await node.restart();
		for (await world.runTo(open - 4); chain.height < open + 20; await world.epochs(3))
			await chain.call('Filecoin.MpoolPushMessage', transferFrom(key), null);
		await lands(world);
		await node.restart();
		await world.epochs(12);
		assert.deepEqual(
			world.notifications.map(({ status }) => status),
			['firing', 'resolved'],
		);
		assert.match(world.notifications[0].text, /its next proof ends this alarm/);
		assert.deepEqual(
			(await world.verdicts()).map(({ state }) => state),
			['safe'],
		);
	},
);

test('a rescue at the last moment uses every slot for the open deadline', LONG, async () => {
	// The commands repeat some requests without sleeping, so those must not count as polls that take epochs.
	using world = await attached({ pollMs: 100 });
	await world.machine('first').installToken('sign');
	world.callers[0].kill();
	await world.runTo(close - 7);
	await run(world, BORROW, ['mode', 'active']);
	await world.runTo(close + 3);
	await assertPaidOnce(world, 2);
});

test('a miner that has faulty sectors from a missed deadline is offered the rescue of its next one', async () => {
	using world = await attached();
	world.callers[0].kill();
	await world.skipTo(close + 1);
	await world.epochs(6);
	assert.deepEqual(world.chain.faults(MINER), [0, 1, 2]);
	const [{ rescue }] = await world.verdicts();
	await world.machine('first').installToken('sign');
	await run(world, ...commandsIn(rescue?.advice ?? assert.fail('no rescue is offered')));
	await lands(world, 2);
});
