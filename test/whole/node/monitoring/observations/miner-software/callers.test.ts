/** A watched miner depends on its miner software, the caller. Each test breaks it, and reads the notifications. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Layout, MachineLayout } from '../../../../../sim/whole/layout.ts';
import type { LotusMiner } from '../../../../../sim/whole/programs/lotus.ts';
import { incidentsOf, windowRequest } from '../../../../../sim/whole/steps/deadline-steps.ts';
import {
	complete,
	DUE,
	expectNext,
	expectNone,
	inject,
	layoutOf,
	RETURN_EPOCHS,
	SECTORS,
	startHealthy,
	statesOf,
	storage,
} from '../../../../../sim/whole/steps/monitored.ts';
import { World } from '../../../../../sim/whole/world.ts';
import { LONG, SWEPT, sweep } from '../../../../../support/sweep.ts';

const FIL = 10n ** 18n;
const ONE: MachineLayout = { ...complete('one'), roles: ['chain', 'storage', 'prover'], hasAdapter: true };
const MINER = { id: 1000, mode: 'watch', deadlines: { [DUE]: SECTORS }, partitionSectors: 2 } as const;

const watching = (caller: Layout['caller'], more: Partial<Layout> = {}, machines = [ONE]): Promise<World> =>
	startHealthy(machines, { caller, miners: [MINER], epochMs: 3000, ...more });

const lotusOf = (world: World): LotusMiner => world.callers[0] as LotusMiner;
const dueOf = (world: World) => world.chain.deadline(1000, DUE);
const setBalance = (world: World, address: string, amount: bigint) =>
	world.chain.call('Devnet.SetBalance', address, `${amount}`);
const untilAtRisk = (world: World, epochs: number) =>
	world.until('at risk', async () => (await statesOf(world)).join() === 'at-risk', epochs);

test('a dead lotus-miner is a risk at once, and pages after the time of a restart unless a deadline is near', async () => {
	using world = await watching('lotus');
	let repair = await inject(world, 'caller-killed f01000');
	await untilAtRisk(world, 3);
	await world.epochs(5);
	await repair();
	await expectNone(world, RETURN_EPOCHS + 5);

	repair = await inject(world, 'caller-killed f01000');
	await expectNone(world, 9);
	const { text } = await expectNext(world, 'critical adapter-disconnected');
	assert.match(
		text,
		/^\[critical\] lotus-miner does not answer.*f01000 is at risk.*`poster-node mode f01000 active --borrow`/s,
	);
	await repair();
	await expectNext(world, 'resolved adapter-disconnected');

	await world.skipTo(dueOf(world).close - 48);
	const killedAt = world.chain.height;
	await inject(world, 'caller-killed f01000');
	assert.ok((await expectNext(world, 'critical adapter-disconnected')).epoch <= killedAt + 6);
});

test('after a take-over the deadlines are safe, and the dead lotus-miner stays critical for its blocks', async () => {
	const more = { miners: [{ ...MINER, mode: 'standby' }], hasWinning: true } as const;
	using world = await watching('lotus', more, [{ ...complete('one'), hasAdapter: true }]);
	await world.setMode(1000, 'watch');
	await inject(world, 'caller-killed f01000');
	await expectNext(world, 'critical adapter-disconnected');
	await world.setMode(1000, 'active');
	await expectNone(world);
	const [{ state, despite }] = await world.verdicts();
	assert.equal(state, 'safe');
	assert.match(despite, /lotus-miner does not answer/);
});

test('only the addresses from which lotus-miner sends proofs count as its funds', async () => {
	using world = await watching('lotus');
	const { chain } = world;
	const { server } = lotusOf(world);
	await setBalance(world, chain.workerOf(1000), 0n);
	await expectNone(world);

	server.addresses.CommitControl = [chain.senderOf(1000)];
	server.restart();
	const { text } = await expectNext(world, 'critical sender-refused');
	const [, address, amount] = /`lotus send (\w+) (\d+)`/.exec(text);
	assert.equal(address, await chain.call('Filecoin.StateLookupID', chain.workerOf(1000), null));
	await setBalance(world, address, BigInt(amount) * FIL);
	await expectNext(world, 'resolved sender-refused');
});

test('lotus-miner needs its whole fee limit on one address, and lands the proof after the printed fix', async () => {
	using world = await watching('lotus');
	const { chain } = world;
	await setBalance(world, chain.senderOf(1000), 0n);
	await setBalance(world, chain.workerOf(1000), FIL);
	const [, address, amount] = /`lotus send (\w+) (\d+)`/.exec(
		(await expectNext(world, 'critical sender-refused')).text,
	);
	await setBalance(world, address, BigInt(amount) * FIL);
	await world.skipTo(dueOf(world).open);
	await world.until('the deadline lands', () => chain.hasLanded(1000, DUE), 15);
});

test("the fix for a base fee above the caller's limit also replaces the proof that waits", async () => {
	using world = await watching('lotus');
	const { chain } = world;
	await setBalance(world, chain.senderOf(1000), 20n * FIL);
	await chain.call('Devnet.SetBaseFee', `${4e11}`);
	const { text } = await expectNext(world, 'critical sender-refused');
	await world.skipTo(dueOf(world).open);
	const { Message } = await world.until('a proof', async () => (await chain.call('Filecoin.MpoolPending', null))?.[0]);
	// Lotus compares the address literally, and its mpool refuses a limit above the balance.
	assert.ok(text.includes(`lotus mpool replace --auto --fee-limit 20 ${Message.From} ${Message.Nonce}`), text);

	await chain.call('Devnet.SetBaseFee', '100');
	for (const address of [chain.senderOf(1000), chain.workerOf(1000)]) await setBalance(world, address, 4n * FIL);
	const next = await world.until(
		'a page about the funds',
		() => world.notifications.find((one) => /Fund /.test(one.text)),
		20,
	);
	assert.match(next.text, /--borrow/);
});

test('a request that a shadow proof has answered is not reported as failed', async () => {
	using world = await watching('damocles', { miners: [{ ...MINER, mode: 'shadow' }] });
	await inject(world, 'caller-sends-nothing f01000');
	await world.skipTo(dueOf(world).challenge);
	await world.runTo(dueOf(world).open);
	assert.match((await expectNext(world, 'critical deadline-at-risk')).text, /which has not sent the proof/);
});

test('a chain node learns of a request that a shadow proof answers at once on another node', async () => {
	const machines = [
		{ ...ONE, roles: ['storage', 'prover'] },
		{ name: 'chain', roles: ['chain'] },
	];
	using world = await watching('curio', { miners: [{ ...MINER, mode: 'shadow' }] }, machines as MachineLayout[]);
	await inject(world, 'caller-sends-nothing f01000');
	await world.skipTo(dueOf(world).challenge);
	await world.runTo(dueOf(world).open);
	assert.match((await expectNext(world, 'critical deadline-at-risk')).text, /which has not sent the proof/);
});

test("an alarm is raised if lotus-miner would pick the mesh's sender, whose key it lacks", async () => {
	using world = await watching('lotus', { miners: [{ ...MINER, mode: 'standby' }] }, [
		{ ...complete('one'), hasAdapter: true, hasKeyFiles: true },
	]);
	const { chain } = world;
	const lotus = lotusOf(world);
	lotus.maximizesCap = false;
	lotus.writeRepo();
	await world.machine('one').restart();
	await world.untilHealthy();
	await world.setMode(1000, 'watch');
	await chain.call('Devnet.SetKeyHeld', chain.senderOf(1000), false);
	await setBalance(world, chain.workerOf(1000), 2n * FIL);
	await setBalance(world, chain.senderOf(1000), FIL / 5n);
	await chain.call('Devnet.SetBaseFee', `${1e9}`);
	await expectNone(world);
	// Both can pay for a proof, but neither has the estimate for 20 epochs.
	await setBalance(world, chain.workerOf(1000), FIL / 10n);
	assert.match((await expectNext(world, 'critical sender-refused')).text, /whose key it lacks/);
});

test('a proof that waits below the base fee is reported within a few epochs, with both prices', async () => {
	using world = await watching('lotus');
	await inject(world, 'caller-underpays f01000');
	await world.skipTo(dueOf(world).open - 8);
	const { text, epoch } = await expectNext(world, 'critical deadline-at-risk');
	// lotus-miner sends four epochs after the opening.
	assert.ok(epoch <= dueOf(world).open + 4 + 6, `at ${epoch}`);
	assert.match(text, /fee cap of 0\.\d+ nanoFIL, and the base fee is 1 nanoFIL/);
	assert.match(text, /`lotus mpool replace --auto --fee-limit [\d.]+ \w+ 0`/);
});

test('a store that storage.json or the index of lotus-miner has lost is a risk', async () => {
	const disks = (path: string, sectors: number[]) => ({ [path]: { 1000: sectors } });
	const machines = [
		{ ...ONE, disks: { ...disks('/a', [1]), ...disks('/b', [2, 3]) } },
		{ ...storage('far'), disks: disks('/c', [4]) },
	];
	using world = await watching('lotus', {}, machines);
	const lotus = lotusOf(world);
	// The running lotus-miner still has the path.
	lotus.unlisted.add('/b');
	lotus.writeRepo();
	lotus.unlisted.clear();
	await untilAtRisk(world, 25);
	const { text } = await expectNext(world, 'critical sectors-at-risk');
	assert.match(text, /`lotus-miner storage attach \/b`.*\/b on one, so it will skip 2 sectors of f01000 \(2-3\)/s);
	lotus.writeRepo();
	await world.untilHealthy();
	await expectNext(world, 'resolved sectors-at-risk');

	await inject(world, 'lotus-store-unlisted f01000 /c');
	await untilAtRisk(world, 10);
	assert.match((await expectNext(world, 'critical sectors-at-risk')).text, /\/c on far, so it will skip 1 sector/);
});

test('a lotus-miner that cannot use the mesh is critical only without its built-in prover', async () => {
	for (const hasNoBuiltin of [false, true]) {
		using world = await watching('lotus', { hasNoBuiltin });
		await inject(world, 'lotus-token-changed f01000');
		const { text } = await expectNext(world, `${hasNoBuiltin ? 'critical' : 'warning'} adapter-disconnected`);
		const [{ reason }] = await world.verdicts();
		assert.equal(/falls back/.test(reason + text), !hasNoBuiltin);
		assert.equal(/DisableBuiltinWindowPoSt is set/.test(text), hasNoBuiltin);
	}
});

test('missing requests raise no alarm if lotus-miner has another WindowPoSt worker', async () => {
	using world = await watching('lotus');
	const lotus = lotusOf(world);
	const other = { Info: { Hostname: 'gpu' }, Tasks: ['post/v0/windowproof'], Enabled: true };
	lotus.server.methods.WorkerStats = () => ({ other });
	lotus.server.restart();
	lotus.isIdle = true;
	await world.epochs(8);
	await world.skipTo(dueOf(world).open + 5);
	await expectNone(world, 15);
});

test('a partition that Curio has given up is reported in time, and the printed SQL saves it', LONG, async () => {
	const machines = [{ ...ONE, roles: ['chain', 'prover'], disks: undefined, hasAdapter: false }, storage('adapter')];
	using world = await watching('curio', {}, [machines[0], { ...machines[1], hasAdapter: true }] as MachineLayout[]);
	const [curio] = world.callers;
	const adapter = world.machine('adapter');
	const { open, close, periodStart } = dueOf(world);
	await world.skipTo(open - 2);
	await world.until(
		'the first proof',
		() => world.logs.find(({ message }) => message === 'a requested proof was delivered'),
		10,
	);
	adapter.kill();
	await world.epochs(1);
	await adapter.start();
	await world.runTo(open + 10);
	const { text, epoch } = await expectNext(world, 'critical deadline-at-risk');
	assert.ok(epoch <= close - 30);
	const row = `sp_id = 1000 AND proving_period_start = ${periodStart} AND deadline_index = ${DUE}`;
	const [sql] = new RegExp(
		`DELETE FROM curio.wdpost_partition_tasks WHERE ${row} AND partition_index IN \\((\\d)\\);`,
	).exec(text);
	curio.execute(sql);
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 10);
	await expectNext(world, 'resolved deadline-at-risk');
});

for (const [caller, advice] of sweep(1, [
	['lotus', /lotus-miner proving workers/],
	['damocles', /restart of damocles-manager.*first run `damocles-manager util worker wdpost reset JOB`/],
	['curio', /\[Cuzk\]/],
] as const)) {
	test(`${caller} requesting no proof pages in time, and its next request resolves the alarm`, SWEPT, async () => {
		using world = await watching(caller);
		const { challenge, open, close } = dueOf(world);
		const repair = await inject(world, 'caller-idle f01000');
		await world.skipTo(challenge);
		await world.machine('one').post('/window-post', windowRequest(1000, [1, 2], '01'.repeat(32)));
		await world.skipTo(open + 7);
		const { text, epoch } = await expectNext(world, 'critical requests-missing');
		assert.ok(epoch <= close - 30);
		assert.match(text, advice);
		await repair();
		await expectNext(world, 'resolved requests-missing');
	});
}

test('the alarm for missing requests stays open after the deadline is missed', async () => {
	using world = await watching('curio');
	const { open, close } = dueOf(world);
	const node = world.machine('one');
	await inject(world, 'caller-idle f01000');
	await world.skipTo(open + 20);
	await expectNext(world, 'critical requests-missing');
	await world.skipTo(close + 10);
	await expectNext(world, 'critical deadline-missed');
	assert.equal((await incidentsOf(node, 'requests-missing')).length, 1);
});

test('miner software without an adapter is reported for a late proof, and not for missing requests', async () => {
	using world = await World.start(layoutOf([{ ...ONE, hasAdapter: false }], { miners: [MINER] }));
	await world.skipTo(dueOf(world).open + 20);
	await expectNone(world);
	const { text } = await expectNext(world, 'critical deadline-at-risk');
	assert.match(text, /has not sent 2 proofs for deadline 5 of f01000/);
});

test('a proof that the caller does not send is blamed on that step, also after a restart of the node', async () => {
	using world = await watching('curio');
	await inject(world, 'caller-sends-nothing f01000');
	await world.skipTo(dueOf(world).open);
	await world.epochs(7);
	await world.machine('one').restart();
	const { text } = await expectNext(world, 'critical deadline-at-risk');
	assert.match(text, /has proven partitions 0, 1 for Curio, which has not sent the proof/);
});

test('the page for a late deadline in shadow mode advises switching to active mode', async () => {
	using world = await startHealthy([complete('one')]);
	await world.setMode(1000, 'shadow');
	await world.skipTo(dueOf(world).close - 26);
	assert.match((await expectNext(world, 'critical deadline-at-risk')).text, /`poster-node mode f01000 active`/);
});

test('missing requests are a warning in standby mode, and the miner stays safe', async () => {
	const machine = { ...complete('one'), hasAdapter: true };
	using world = await watching('damocles', { miners: [{ ...MINER, mode: 'standby' }] }, [machine]);
	await inject(world, 'caller-idle f01000');
	await world.skipTo(dueOf(world).open);
	await expectNext(world, 'warning requests-missing');
	assert.deepEqual(await statesOf(world), ['safe']);
});

test('a shadow miner with a caller is unknown without its chain node, and its deadline lands', async () => {
	const machines = [
		{ ...ONE, roles: ['storage', 'prover'] },
		{ name: 'chain', roles: ['chain'] },
	];
	using world = await watching('curio', { miners: [{ ...MINER, mode: 'shadow' }] }, machines as MachineLayout[]);
	world.machine('chain').kill();
	await world.epochs(20);
	assert.deepEqual(await statesOf(world), ['unknown']);
	await world.skipTo(dueOf(world).open);
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 15);
});

test(
	"a prover's broken link to the storage is no risk while lotus-miner can read the sectors for it",
	LONG,
	async () => {
		const machines = [
			{ ...ONE, roles: ['chain'], disks: undefined },
			storage('disks'),
			{ name: 'gpu', roles: ['prover'] },
		];
		using world = await watching('lotus', { hasNoBuiltin: true }, machines as MachineLayout[]);
		await inject(world, 'prover-storage-firewall gpu disks');
		await expectNext(world, 'warning storage-unreachable');
		assert.deepEqual(await statesOf(world), ['safe'], (await world.troubles()).join('\n'));
		await world.skipTo(dueOf(world).challenge);
		await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 40);
	},
);

test('a dead Curio stays reported across a close and a restart, with the SQL for the open deadline', async () => {
	using world = await watching('curio', { miners: [{ ...MINER, deadlines: { [DUE]: [1, 2], [DUE + 1]: [3, 4] } }] });
	const { open, close } = dueOf(world);
	const node = world.machine('one');
	const repair = await inject(world, 'caller-killed f01000');
	await world.skipTo(open + 20);
	await expectNext(world, 'critical requests-missing');
	await world.skipTo(close + 1);
	for (const step of [() => undefined, () => node.restart()]) {
		await step();
		await world.epochs(5);
		const [incident] = await incidentsOf(node, 'requests-missing');
		assert.match(incident?.fix ?? '', new RegExp(`deadline_index = ${DUE + 1} `));
	}
	assert.ok(!world.notifications.some(({ status }) => status === 'resolved'));
	await repair();
	await world.until('the alarm ends', async () => (await incidentsOf(node, 'requests-missing')).length === 0, 5);
});

test('a dead Curio sends one page for all its miners, and its return also clears those that were not due', async () => {
	const ids = [1000, 1001, 1002];
	const miners = ids.map((id, i) => ({ ...MINER, id, periodOffset: [0, 17, 500][i] }));
	using world = await watching('curio', { miners }, [{ ...ONE, disks: storage('one', ids).disks }]);
	const count = async () => (await incidentsOf(world.machine('one'), 'requests-missing')).length;
	const repair = await inject(world, 'caller-killed f01000');
	await world.skipTo(dueOf(world).open + 20);
	await expectNext(world, 'critical requests-missing');
	assert.equal(await count(), 3);
	await repair();
	await world.until('the alarms end', async () => (await count()) === 0, 5);
});

test("the mesh's own proof in standby mode does not show that the caller works", async () => {
	const machine = { ...complete('one'), hasAdapter: true };
	using world = await watching('curio', { miners: [{ ...MINER, mode: 'standby' }] }, [machine]);
	await inject(world, 'caller-killed f01000');
	await world.skipTo(dueOf(world).open + 20);
	await world.until('the deadline lands', () => world.chain.hasLanded(1000, DUE), 30);
	await world.epochs(3);
	assert.equal((await incidentsOf(world.machine('one'), 'requests-missing')).length, 1);
});

test('an unreadable partition does not hide that the caller sends no proof for another', async () => {
	using world = await watching('curio', {}, [{ ...ONE, disks: { '/a': { 1000: [1, 2] }, '/b': { 1000: [3, 4] } } }]);
	await inject(world, 'disk-unmounted /a');
	await inject(world, 'caller-sends-nothing f01000');
	await world.skipTo(dueOf(world).open);
	const isNamed = async () =>
		(await incidentsOf(world.machine('one'), 'deadline-at-risk')).some(({ detail }) => /has not sent/.test(detail));
	await world.until('the caller is named', isNamed, 25);
});
