/** A long-standing fault must not hide a new one, and what is harmless must not page. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { range } from '../../../../sim/whole/layout.ts';
import { commit, loseForGood, markFaulty, store } from '../../../../sim/whole/sectors.ts';
import { inject } from '../../../../sim/whole/steps/monitored.ts';
import { diskOf, fired, headlines, pages, provider, startProvider } from '../../../../sim/whole/steps/old-trouble.ts';
import type { World } from '../../../../sim/whole/world.ts';
import { FIL } from '../../../../support/programs/daemon.ts';
import { LONG, SWEPT, sweep } from '../../../../support/sweep.ts';

const KNOWN = { forMs: 8 * 3_600_000, reason: 'known' };
const mute = (world: World, node: string) => world.machine('chain-1').post('/alerts/mute', { ...KNOWN, node });

async function acknowledge(world: World): Promise<void> {
	await world.until('a page', () => pages(world).length > 0, 20);
	assert.ok((await world.machine('chain-1').post('/alerts/ack', KNOWN)).silences.length > 0);
}

/** Waits until the present fault has been notified, and is too old to be grouped with a new one. */
const letFaultAge = (world: World): Promise<void> => world.epochs(28);

/** Waits for a new critical notification whose text or codes match. */
async function expectPage(world: World, about: RegExp, epochs: number): Promise<void> {
	const seen = pages(world).length;
	const fits = ({ text, code, consequences = [] }): boolean =>
		about.test([text, code, ...consequences.map((one) => one.code)].join());
	const found = await world.find(() => pages(world).slice(seen).some(fits), epochs);
	assert.ok(found, `no page matches ${about}: ${headlines(world.notifications).join(' | ')}`);
}

/** Injects the fault just before the proof starts. Its page must leave 18 epochs. */
async function expectPageInDeadline(world: World, fault: string, about: RegExp): Promise<void> {
	const { open, challenge, close } = world.chain.deadline(1000, 6);
	await world.skipTo((world.layout.caller === 'curio' ? open : challenge) - 3);
	await inject(world, fault);
	await expectPage(world, about, close - 18 - world.chain.height);
	assert.ok(!world.chain.hasLanded(1000, 6));
}

const killServer = (world: World): void => world.machine('storage-2').kill();

const EARLIER_FAULTS: Record<string, (world: World) => unknown> = {
	'a dead server': killServer,
	'a retired prover': (world) => world.machine('prover-2').kill(),
	async 'a muted server'(world) {
		await mute(world, 'storage-2');
		killServer(world);
	},
	async 'a server whose sectors are faulty'(world) {
		killServer(world);
		await world.epochs(10);
		markFaulty(world, 1000, [2, 3]);
	},
};

for (const [trouble, begin] of sweep(1, Object.entries(EARLIER_FAULTS))) {
	test(`${trouble} does not hide the death of Curio`, SWEPT, async () => {
		using world = await startProvider({ caller: 'curio', provers: trouble.includes('prover') ? 2 : 1 });
		await begin(world);
		await letFaultAge(world);
		await expectPageInDeadline(world, 'caller-killed f01000', /requests-missing/);
	});
}

for (const [what, caller, fault, about] of sweep(1, [
	['lotus-miner sends nothing', 'lotus', 'caller-sends-nothing f01000', /deadline-at-risk/],
	['lotus-miner underpays', 'lotus', 'caller-underpays f01000', /deadline-at-risk|sender-refused/],
	['the only prover is too slow', undefined, 'prover-too-slow prover-1', /prover-1|infeasible|deadline-at-risk/],
] as const)) {
	test(`a dead server does not hide that ${what}`, SWEPT, async () => {
		using world = await startProvider({ caller });
		killServer(world);
		await letFaultAge(world);
		await expectPageInDeadline(world, fault, about);
	});
}

test('a dead server does not hide that the mining loop has stopped', LONG, async () => {
	using world = await startProvider({ caller: 'lotus', due: [20, 30] });
	world.chain.parts.node.chain.networkPowerFactor = 1n;
	await world.machine('chain-1').restart();
	killServer(world);
	await expectPage(world, /blocks-missing/, 90);
});

test('low funds and a lost sector do not hide an empty wallet', LONG, async () => {
	using world = await startProvider({ caller: 'curio', per: 4 });
	const { chain, callers } = world;
	// The funds are below Curio's default limit, and the mesh does not know the real one.
	callers[0].maxFee = FIL;
	callers[0].adapter.editConfig(({ curio }) => {
		for (const key of ['max_fee_fil', 'maximize_fee_cap', 'addresses']) delete curio[key];
	});
	await callers[0].adapter.restart();
	for (const address of [chain.workerOf(1000), chain.senderOf(1000)])
		await chain.call('Devnet.SetBalance', address, `${4n * FIL}`);
	await world.until('the warning', () =>
		fired(world).some(({ code, severity }) => code === 'sender-refused' && severity === 'warning'),
	);
	diskOf(world, 7).delete(1000, [7]);
	await letFaultAge(world);
	await inject(world, 'caller-wallet-empty f01000');
	await expectPage(world, /sender-refused/, 20);
});

test('a muted mirror does not hide that the other one has lost its files', async () => {
	const machines = provider().machines.map((one) =>
		one.disks ? { ...one, disks: { [`/${one.name}`]: { 1000: range(4) } } } : one,
	);
	using world = await startProvider({ machines });
	await mute(world, 'storage-2');
	killServer(world);
	await letFaultAge(world);
	await inject(world, 'disk-emptied /storage-1');
	await expectPage(world, /storage-1|sectors-at-risk/, 20);
});

test('a dead mirror does not hide that lotus-miner has dropped the other copy', LONG, async () => {
	const layout = provider({ caller: 'lotus' });
	const mirror = { name: 'mirror', roles: ['storage'], disks: { '/mnt/mirror': { 1000: range(4) } } };
	using world = await startProvider({ caller: 'lotus', machines: [...layout.machines, mirror] });
	world.machine('mirror').kill();
	await letFaultAge(world);
	await inject(world, 'lotus-store-unlisted f01000 /mnt/d0');
	await expectPage(world, /no longer lists \/mnt\/d0/, 20);
});

test('40 faulty sectors do not hide that lotus-miner skips 30 more', LONG, async () => {
	using world = await startProvider({ caller: 'lotus', per: 60 });
	await loseForGood(world, 1000, range(40, 60));
	await world.epochs(10);
	world.callers[0].skipped = range(30);
	const { open, close } = world.chain.deadline(1000, 6);
	await world.skipTo(open - 4);
	await world.runTo(open + 16);
	await world.skipTo(close);
	assert.equal(world.chain.faults(1000).length, 70);
	await world.until('a page about the new loss', () => pages(world, open).length > 0, 20);
});

test(
	'after the ack of a faulty sector, the miner is safe, and a fault of a spare prover is only a warning',
	LONG,
	async () => {
		using world = await startProvider({ provers: 2, per: 4 });
		await loseForGood(world, 1000, [7]);
		await world.epochs(4);
		await acknowledge(world);
		await world.epochs(2);
		for (const { state, reason } of await world.verdicts()) assert.equal(state, 'safe', reason);
		const from = world.chain.height;
		await inject(world, 'spool-full prover-2');
		await world.until('a message about the spool', () => fired(world, from).length > 0, 25);
		assert.deepEqual(headlines(pages(world, from)), []);
	},
);

test(
	'while a server is dead, a lost sector gets its own figures, and an ack of faulty sectors leaves the server unacknowledged',
	LONG,
	async () => {
		using world = await startProvider({ due: [2, 30], per: 4 });
		const node = world.machine('chain-1');
		killServer(world);
		await letFaultAge(world);
		diskOf(world, 4).delete(1000, [4]);
		await expectPage(world, /at risk: 32 GiB of power/, 20);
		assert.ok(pages(world).at(-1).epochsLeft > 1000);
		markFaulty(world, 1000, [2]);
		await world.epochs(10);
		const ack = async (body) => (await node.post('/alerts/ack', body)).silences.map(({ incident }) => incident.code);
		assert.deepEqual(await ack({ ...KNOWN, target: 'sectors-faulty' }), ['sectors-faulty']);
		await world.epochs(1);
		assert.deepEqual((await ack({ forMs: 60_000 })).sort(), ['member-down', 'sectors-at-risk']);
	},
);

test('a miner whose Curio sends nothing stays at risk after its miss is acknowledged', LONG, async () => {
	using world = await startProvider({ caller: 'curio', due: [1, 2] });
	await inject(world, 'caller-sends-nothing f01000');
	await world.skipTo(world.chain.deadline(1000, 1).open - 2);
	await world.until('the miss', () => pages(world).some(({ code }) => code === 'deadline-missed'));
	await acknowledge(world);
	await world.epochs(1);
	assert.ok((await world.verdicts()).every(({ state }) => state === 'at-risk'));
});

test('a prover that keeps crashing is named within 60 epochs', LONG, async () => {
	using world = await startProvider({ epochMs: 30_000 });
	await inject(world, 'prover-crash-loop prover-1');
	await expectPage(world, /prover-1/, 60);
});

test('a mount that flaps keeps its ack', LONG, async () => {
	using world = await startProvider({ due: [20, 30], per: 8, epochMs: 30_000 });
	for (const round of range(6)) {
		const repair = await inject(world, 'mount-stale /mnt/d0');
		await world.epochs(4);
		if (round === 0) await acknowledge(world);
		repair();
		await world.epochs(6);
	}
	assert.ok(pages(world).length <= 2, headlines(pages(world)).join(' | '));
});

for (const caller of sweep(1, [undefined, 'curio'] as const)) {
	test(
		`a new sector whose files are 20 epochs late pages nobody in ${caller ? 'watch' : 'active'} mode`,
		SWEPT,
		async () => {
			using world = await startProvider({ caller, due: [20, 30] });
			commit(world, 1000, 100, 30);
			await world.epochs(20);
			store(world, 1000, 100, diskOf(world, 100));
			await world.epochs(10);
			assert.deepEqual(headlines(pages(world)), []);
		},
	);
}
