/**
 * The mesh predicts whether a setup of the miner software will lose power. Each test then lets a model of that
 * software run the deadline, and compares the prediction with the chain.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setProving } from '../../../sim/whole/faults/programs.ts';
import type { CallerKind, MachineLayout } from '../../../sim/whole/layout.ts';
import type { Curio } from '../../../sim/whole/programs/curio.ts';
import type { Damocles } from '../../../sim/whole/programs/damocles.ts';
import type { LotusMiner } from '../../../sim/whole/programs/lotus.ts';
import {
	complete,
	DUE,
	expectNext,
	inject,
	layoutOf,
	NOTICE_EPOCHS,
	SECTORS,
	statesOf,
} from '../../../sim/whole/steps/monitored.ts';
import { World } from '../../../sim/whole/world.ts';
import { FIL } from '../../../support/programs/daemon.ts';
import { SWEPT, sweep } from '../../../support/sweep.ts';

const MINER = 1000;
const ONE: MachineLayout = {
	...complete('one'),
	roles: ['chain', 'storage', 'prover'],
	slots: 2,
	disks: { '/a': { [MINER]: [1, 4] }, '/b': { [MINER]: [2, 3] } },
	hasAdapter: true,
};

interface Setup {
	readonly name: string;
	readonly caller: CallerKind;
	arrange(world: World): unknown;
	/** Does what the page says. A setup without this is harmless. */
	follow?(world: World, text: string): unknown;
	/** The fix changes a setting that the mesh cannot read. */
	readonly endsUnknown?: boolean;
}

/** The deadline has two partitions. As after `init --attach`, the token may ask which keys the full node has. */
async function watching(caller: CallerKind): Promise<World> {
	const miners = [{ id: MINER, mode: 'watch', deadlines: { [DUE]: SECTORS }, partitionSectors: 2 }] as const;
	const world = await World.create(layoutOf([ONE], { caller, miners, epochMs: 3000 }));
	await world.machine('one').installToken('write');
	await world.machine('one').start();
	await world.untilHealthy();
	return world;
}

const capturesIn = (text: string, pattern: RegExp): string[] =>
	pattern.exec(text)?.slice(1) ?? assert.fail(`no ${pattern} in: ${text}`);
const atto = (fil: number | string): bigint => (BigInt(Math.round(Number(fil) * 1e9)) * FIL) / 10n ** 9n;
const pageOf = ({ notifications }: World): string | undefined =>
	notifications.find(({ severity }) => severity === 'critical')?.text;

const balances =
	(control: number, worker: number) =>
	async ({ chain }: World): Promise<void> => {
		await chain.call('Devnet.SetBalance', chain.senderOf(MINER), `${atto(control)}`);
		await chain.call('Devnet.SetBalance', chain.workerOf(MINER), `${atto(worker)}`);
	};

const baseFee =
	(nanoFil: number) =>
	({ chain }: World) =>
		chain.call('Devnet.SetBaseFee', `${nanoFil * 1e9}`);

/** The control address becomes the owner, and has the only funds. */
async function fundOnlyOwner(world: World): Promise<void> {
	world.chain.parts.node.chain.amend((state) => {
		const miner = state.miners.get(MINER);
		return { ...state, miners: new Map(state.miners).set(MINER, { ...miner, owner: miner.control[0], control: [] }) };
	});
	await balances(100, 0)(world);
}

async function sendFunds({ chain, callers: [{ daemon }] }: World, text: string): Promise<void> {
	const [address, amount] = capturesIn(text, /`\w+ send (\w+) ([\d.]+)`/);
	await chain.call('Devnet.SetBalance', address, `${daemon.account(address).balance + atto(amount)}`);
}

const switchOn =
	(setting: RegExp) =>
	({ callers }: World, text: string): Promise<void> => {
		assert.match(text, setting);
		return setProving(callers[0], MINER, true);
	};

function raiseCaps({ callers }: World, text: string): void {
	const damocles = callers[0] as Damocles;
	damocles.gasFeeCap = atto(capturesIn(text, /GasFeeCap = "([\d.]+) nanoFIL"/)[0]) / 10n ** 9n;
	damocles.maxFee = BigInt(capturesIn(text, /set-fee-params --max-fee (\d+)/)[0]);
	damocles.writeConfig();
}

/** Whether the deadline keeps every sector. The wait outlasts Curio's replacement of a stuck message. */
async function keepsPower(world: World): Promise<boolean> {
	const { chain } = world;
	const { challenge, open, close } = chain.deadline(MINER, DUE);
	await world.skipTo(challenge);
	const hasLanded = await world.find(() => chain.hasLanded(MINER, DUE), Math.max(0, open - chain.height) + 20);
	await world.skipTo(close + 1);
	return hasLanded === true && chain.faults(MINER).length === 0;
}

const provingOff = (world: World) => inject(world, 'caller-proving-off f01000');

const SETUPS: readonly Setup[] = [
	{ caller: 'lotus', name: 'DisableWindowPoSt', arrange: provingOff, follow: switchOn(/DisableWindowPoSt.*restart/is) },
	{ caller: 'curio', name: '2 FIL on the control address', arrange: balances(2, 100), follow: sendFunds },
	{ caller: 'damocles', name: 'Enabled = false', arrange: provingOff, follow: switchOn(/Enabled/) },
	{ caller: 'lotus', name: "funds only on the owner's key", arrange: fundOnlyOwner },
	{
		caller: 'lotus',
		name: 'sectors moved between its stores',
		arrange: (world) => inject(world, 'lotus-sectors-moved f01000 /b /a'),
		follow({ callers }, text) {
			assert.match(text, /`lotus-miner storage redeclare --all --drop-missing`.*\(2-3\)/s);
			(callers[0] as LotusMiner).redeclare();
		},
	},
	{
		caller: 'lotus',
		name: "funds only on the owner's key, which is offline",
		async arrange(world) {
			await world.chain.call('Devnet.SetKeyHeld', world.chain.senderOf(MINER), false);
			await fundOnlyOwner(world);
		},
		follow: sendFunds,
	},
	{ caller: 'lotus', name: '2 FIL on the control address', arrange: balances(2, 100) },
	{ caller: 'lotus', name: 'the fee limit of one message', arrange: balances(6, 0) },
	{ caller: 'lotus', name: 'a base fee of 6 nanoFIL', arrange: baseFee(6) },
	{ caller: 'curio', name: 'an empty control address', arrange: balances(0, 100) },
	{ caller: 'damocles', name: 'an empty sender and a rich worker', arrange: balances(0, 100), follow: sendFunds },
	{ caller: 'damocles', name: '2 FIL on its sender', arrange: balances(2, 0) },
	{ caller: 'damocles', name: 'a base fee of 1 nanoFIL', arrange: baseFee(1) },
	{ caller: 'damocles', name: 'a base fee of 6 nanoFIL', arrange: baseFee(6), follow: raiseCaps, endsUnknown: true },
];

for (const setup of sweep(2, SETUPS)) {
	const title = `${setup.caller} with ${setup.name}`;
	const isHarmful = 'follow' in setup;
	test(`${title} is ${isHarmful ? 'at risk, and loses' : 'safe, and keeps its'} power`, SWEPT, async () => {
		using world = await watching(setup.caller);
		await world.skipTo(world.chain.deadline(MINER, DUE).challenge - NOTICE_EPOCHS - 2);
		await setup.arrange(world);
		await world.epochs(NOTICE_EPOCHS);
		const states = await statesOf(world);
		const page = pageOf(world);
		assert.equal(await keepsPower(world), !isHarmful, 'the outcome');
		assert.deepEqual([states, page !== undefined], [[isHarmful ? 'at-risk' : 'safe'], isHarmful], page);
		if (!isHarmful) assert.equal(pageOf(world), undefined);
	});

	if (!isHarmful) continue;
	test(`${title} keeps its power after the printed fix`, SWEPT, async () => {
		using world = await watching(setup.caller);
		await setup.arrange(world);
		const page = await world.until('a page', () => pageOf(world), 2 * NOTICE_EPOCHS);
		await setup.follow(world, page);
		const state = setup.endsUnknown ? 'unknown' : 'safe';
		await world.until(state, async () => (await statesOf(world)).join() === state, NOTICE_EPOCHS);
		assert.ok(await keepsPower(world), page);
	});
}

// The mpool reserves the limit for each waiting message. The mesh cannot know whether two will wait together.
for (const isFollowed of [false, true]) {
	test(`curio with the fee limit of one message is warned, and ${isFollowed ? 'the printed fix saves' : 'loses'} a partition`, async () => {
		using world = await watching('curio');
		await balances(6, 100)(world);
		const { text } = await expectNext(world, 'warning sender-refused');
		assert.deepEqual(await statesOf(world), ['unknown']);
		if (isFollowed) await sendFunds(world, text);
		assert.equal(await keepsPower(world), isFollowed);
	});
}

test('when Curio gives up sending, the page offers the rescue first, and its first SQL lands the proof', async () => {
	using world = await watching('curio');
	const repair = await inject(world, 'caller-wallet-locked f01000');
	await world.skipTo(world.chain.deadline(MINER, DUE).open);
	const page = await world.until('a page', () => pageOf(world), 30);
	await repair();
	await world.epochs(5);
	assert.equal(world.chain.hasLanded(MINER, DUE), false);
	const [sql] = capturesIn(page, /`((?:UPDATE|DELETE) [^`]+)`/);
	assert.match(page.slice(0, page.indexOf(sql)), /--borrow/);
	(world.callers[0] as Curio).execute(sql);
	assert.ok(await keepsPower(world), page);
});
