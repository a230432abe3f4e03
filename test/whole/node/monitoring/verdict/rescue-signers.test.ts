/** A rescue is offered only while a member can sign. The operator does what the page says, and the proof must land. */
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { bannerOf } from '../../../../../src/node/operations/dashboard/banner.ts';
import type { MachineLayout, Mode } from '../../../../sim/whole/layout.ts';
import type { Machine } from '../../../../sim/whole/machine.ts';
import { epochsOf } from '../../../../sim/whole/steps/deadline-steps.ts';
import { World } from '../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const MINER = 1100;
const { open, close } = epochsOf(1);

/** lotus-miner proves by itself. The operator key is on the first of `others`, or else on chain-1. */
async function start(mode: Mode, node: Partial<MachineLayout> = {}, others: MachineLayout[] = []): Promise<World> {
	const disks = { '/disk': { [MINER]: [0, 1] } };
	const world = await World.start({
		epochMs: 6_000,
		startEpoch: open - 35,
		caller: 'lotus',
		machines: [
			...others,
			{ name: 'chain-1', roles: ['chain', 'storage', 'prover'], disks, hasRecord: true, receivers: ['ops'], ...node },
		],
		miners: [{ id: MINER, mode, deadlines: { 1: [0, 1] } }],
	});
	await world.untilHealthy();
	return world;
}

const verdictOf = async (node: Machine) => (await node.get('/status')).verdicts[0];
const modeOf = async (node: Machine) => (await node.get('/modes')).miners[0];
const lands = (world: World) => world.until('the proof lands', () => world.chain.hasLanded(MINER, 1), 50);

async function offer(world: World, node: Machine) {
	for (let epochs = 0; epochs < 30; epochs++, await world.epochs(1)) {
		const { rescue } = await verdictOf(node);
		if (rescue !== undefined) return rescue;
	}
	return assert.fail('no rescue is offered');
}

async function run(node: Machine, command: string, ...flags: string[]) {
	const { code, stdout } = await node.cli(...command.split(' ').slice(1), ...flags, '--json');
	assert.equal(code, 0, stdout);
	return JSON.parse(stdout);
}

async function signToken(world: World, suffix = ''): Promise<string[]> {
	const file = join(world.folder, 'token');
	writeFileSync(file, (await world.chain.newToken('sign')) + suffix);
	return ['--token-file', file];
}

/** The miner has no further deadline in which its software could show that it proves. So leaving standby needs --force. */
async function goBack(world: World, node, steps: readonly string[]): Promise<void> {
	await world.callers[0].start();
	await world.epochs(5);
	for (const step of steps) {
		const stopsSending = step.includes(' shadow');
		if (stopsSending) assert.match((await node.cli(...step.split(' ').slice(1))).stderr, /nothing shows that/);
		await run(node, step, ...(stopsSending ? ['--force'] : []));
	}
}

test(
	'no rescue is offered while the daemon with the keys is dead, and its fallback needs no token that signs',
	LONG,
	async () => {
		using world = await start('shadow', { fullNodes: [0, 1] });
		const node = world.machine('chain-1');
		const [daemon, fallback] = world.chain.fullNodes;
		fallback.answers = { WalletHas: { result: false } };
		const token = await signToken(world);
		world.callers[0].kill();
		daemon.kill();
		await world.until('the page', () => world.notifications.some(({ severity }) => severity === 'critical'), 40);
		assert.doesNotMatch(world.notifications.map(({ text }) => text).join(), /--borrow/);
		assert.match(
			(await node.cli('mode', 'active', '--borrow', ...token)).stderr,
			/lotus-1.* does not answer.*start it/,
		);

		daemon.start();
		const { command, advice } = await offer(world, node);
		assert.match(advice, /` on chain-1\./);
		assert.ok((await node.cli('status')).stdout.includes(advice));
		assert.ok(bannerOf([await verdictOf(node)], []).reason.includes(advice));
		const { wayBack } = await run(node, command, ...token);
		await node.restart();
		await lands(world);
		await world.until('the news', () => world.notifications.some(({ text }) => text.includes('is on chain')), 20);
		assert.ok(!world.notifications.some(({ code }) => code === 'chain-permission'));

		await goBack(world, node, wayBack);
		assert.partialDeepStrictEqual(await modeOf(node), { mode: 'shadow', sender: null });
		await world.until('the token is gone', () => !readdirSync(node.home.paths.root).join().includes('loan'), 15);
	},
);

test('a key is borrowed from a fallback, if only that has it', LONG, async () => {
	using world = await start('shadow', { fullNodes: [0, 1] });
	const node = world.machine('chain-1');
	world.chain.fullNodes[0].answers = { WalletHas: { result: false } };
	await node.installToken('write');
	await run(node, 'poster-node reload');
	world.callers[0].kill();
	const { command } = await offer(world, node);
	const [, suffix] = /a rescue of f01100 will need.*Put "(\S+)"/.exec((await node.cli('doctor')).stdout);
	await run(node, command, ...(await signToken(world, suffix)));
	await lands(world);
});

test("a token with an address works at the first full node, although that is another member's fallback", async () => {
	using world = await start('shadow', { fullNodes: [1, 0] }, [{ name: 'chain-0', roles: ['chain'], fullNodes: [0] }]);
	const token = await signToken(world, `:${world.chain.fullNodes[0].url}`);
	const { stdout } = await world.machine('chain-0').cli('mode', 'active', '--borrow', ...token);
	assert.match(stdout, /borrows \S+ on chain-0/);
});

test('a miner with a refused sender changes its mode even if no key can be borrowed', async () => {
	using world = await start('standby', { roles: ['chain', 'submitter', 'storage', 'prover'] });
	const node = world.machine('chain-1');
	await world.chain.call('Devnet.SetAddresses', `f0${MINER}`, world.chain.workerOf(MINER), []);
	await world.epochs(12);
	world.chain.fullNodes[0].answers = { WalletHas: { result: false } };
	assert.match((await node.cli('mode', 'active', '--borrow')).stderr, /cannot borrow a key/);
	assert.equal((await modeOf(node)).mode, 'active');

	// A second attempt gets a key, and must still know the mode from before the rescue.
	world.chain.fullNodes[0].answers = {};
	await run(node, 'poster-node mode active --borrow');
	assert.partialDeepStrictEqual(await modeOf(node), { borrowed: world.chain.workerOf(MINER), rescuedFrom: 'standby' });
});

for (const mode of sweep(1, ['shadow', 'standby'] as const)) {
	test(
		`in ${mode} mode, a sender that is no control address counts as none, and returns after the rescue`,
		SWEPT,
		async () => {
			using world = await start('standby', { roles: ['chain', 'submitter', 'storage', 'prover'] });
			const { chain } = world;
			const node = world.machine('chain-1');
			await run(node, `poster-node mode ${mode}`);
			await chain.call('Devnet.SetAddresses', `f0${MINER}`, chain.workerOf(MINER), []);
			await world.epochs(12);
			assert.equal((await verdictOf(node)).rescue, undefined);
			if (mode === 'standby') assert.match((await node.cli('mode')).stdout, /cannot send now.*control address/);
			world.callers[0].kill();
			const { wayBack } = await run(node, (await offer(world, node)).command);
			await lands(world);
			await goBack(world, node, wayBack);
			assert.partialDeepStrictEqual(await modeOf(node), { mode, sender: chain.senderOf(MINER) });
		},
	);
}

test(
	"if the operator's machine is down too, the rescue names a member on which the spare key works",
	LONG,
	async () => {
		using world = await start('shadow', {}, [{ name: 'miner', roles: ['bootstrap'] }]);
		const [operator, node] = world.machines;
		const spare = join(world.folder, 'spare.key');
		copyFileSync(operator.home.paths.operatorKey, spare);
		world.callers[0].kill();
		assert.equal((await offer(world, node)).member, 'miner');
		operator.kill();
		await world.epochs(5);
		const { command, advice } = await offer(world, node);
		assert.match(advice, /on chain-1, and add --operator-key/);
		const { wayBack } = await run(node, command, '--operator-key', spare, ...(await signToken(world)));
		await lands(world);
		await goBack(world, node, wayBack);
		assert.partialDeepStrictEqual(await modeOf(node), { mode: 'shadow', sender: null });
	},
);

test('a rescue does not void the batch of a slow program that reads more sectors than the mesh', async () => {
	const epochMs = 6_000;
	// lotus-miner sends both partitions in one message, 6 epochs before the close. The mesh has only the first.
	using world = await World.create({
		epochMs,
		startEpoch: open - 30,
		caller: 'lotus',
		proveMs: 73 * epochMs,
		miners: [{ id: MINER, mode: 'shadow', partitionSectors: 2, deadlines: { 1: [0, 1, 2, 3] } }],
		machines: [
			{
				name: 'chain-1',
				roles: ['chain', 'storage', 'prover'],
				disks: { '/a': { [MINER]: [0, 1] } },
				hasRecord: true,
				proveMs: epochMs,
			},
			{ name: 'store-2', roles: ['storage'], disks: { '/b': { [MINER]: [2, 3] } } },
		],
	});
	const node = world.machine('chain-1');
	await node.start();
	await world.runTo(close - 25);
	const { wayBack } = await run(node, (await offer(world, node)).command, ...(await signToken(world)));
	await lands(world);
	// The six minutes that the way back names.
	await world.epochs(12);
	assert.deepEqual(world.chain.faults(MINER), []);
	for (const step of wayBack) await run(node, step);
	assert.partialDeepStrictEqual(await modeOf(node), { mode: 'shadow', sender: null });
});
