import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { renderRecoveries } from '../../../../../src/cli/render/recover.ts';
import { encodeDeclarations } from '../../../../../src/codec/chain/miner-params.ts';
import { CoreReader } from '../../../../../src/core/reader.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { PosterError } from '../../../../../src/domain/errors.ts';
import { AutomaticRecovery } from '../../../../../src/node/operations/recovery/automatic.ts';
import { FeeDebtWatch } from '../../../../../src/node/operations/recovery/fee-debt.ts';
import { forwardRecover } from '../../../../../src/node/operations/recovery/forward.ts';
import { FundsWatch } from '../../../../../src/node/operations/recovery/funds-watch.ts';
import { ManualRecovery } from '../../../../../src/node/operations/recovery/manual.ts';
import { nextBatch, RECOVERY_BYTES } from '../../../../../src/node/proving/chain/recovery-batch.ts';
import { recordedAlarms } from '../../../../support/alarms.ts';
import { CoreBench, MINER } from '../../../../support/core.ts';
import { GAS_TABLE } from '../../../../support/gas-table.ts';
import { silentLog as log } from '../../../../support/silent-log.ts';

const { signal } = new AbortController();

/** At epoch 0, deadline d has the sectors 10d to 10d + 9 and its fault cutoff at 60d - 70. */
function setup({ faulty = [], recovering = [], bad = [] }) {
	const core = new CoreBench({ self: ['chain', 'submitter'] });
	const view = {
		miner: MINER,
		epoch: 0,
		baseFee: 900_000n,
		challenges: [],
		sender: { address: 'f1sender', actor: { balance: 0n } },
	};
	core.state.chain.views.set(MINER, view);
	const world = { recovering, bad, view, available: 0n, checked: [], atRisk: [] };
	const current = { index: 0, faultCutoff: -70, close: 60, challengeWindow: 60, periodDeadlines: 10 };
	const partitions = (index) => {
		const live = Bitfield.ofBounds([10 * index, 10 * index + 10]);
		return [
			{
				all: live,
				live,
				faulty: live.intersect(Bitfield.of(faulty)),
				recovering: live.intersect(Bitfield.of(world.recovering)),
			},
		];
	};
	const chain = {
		head: async () => ({ height: view.epoch }),
		provingDeadline: async () => current,
		partitions: async (_, index) => partitions(index),
		sectors: async (_, numbers) => [...numbers].map((number) => ({ number, expiration: 0 })),
		availableBalance: async () => world.available,
	};
	const health = {
		summaries: () => [{ minerId: MINER, deadlines: world.atRisk.map((atRisk) => ({ atRisk })) }],
		state: () => ({
			current,
			deadlines: Array.from({ length: 10 }, (_, index) => ({
				index,
				faultCutoff: 60 * index - 70,
				partitions: partitions(index),
			})),
		}),
		check: async (_, sectors) => {
			world.checked.push(...sectors);
			const failed = sectors.intersect(Bitfield.of(world.bad));
			const problems = [...failed].map((sector) => ({
				sector,
				node: 'store',
				path: '/mnt/a',
				cause: 'missing',
				detail: 'no replica',
			}));
			return { good: sectors.subtract(failed), bad: failed, problems };
		},
	};
	const ports = {
		chain,
		health,
		log,
		clock: { now: () => 0 },
		core: new CoreReader(core.state, () => core.now),
		enqueue: (event) => core.give(event),
	};
	const offered = () => [...Bitfield.of(core.state.recoveries.values().flatMap(({ sectors }) => [...sectors]))];
	const manual = new ManualRecovery(ports, signal);
	const recover = async (...sectors) => {
		const request = { id: `run ${sectors.join()}`, miner: MINER, sectors };
		await manual.poll(request);
		await settle();
		return manual.poll(request);
	};
	return { world, ports, offered, recover };
}

test('only good, undeclared sectors near their cutoff are offered, and a late repair still counts', async () => {
	const { world, ports, offered } = setup({ faulty: [10, 20, 21, 22, 90], recovering: [21], bad: [22] });
	const automatic = new AutomaticRecovery(ports);
	const runUntil = async (end) => {
		for (; world.view.epoch < end; world.view.epoch++) await automatic.run(MINER, world.view.epoch, signal);
	};
	await runUntil(10);
	assert.deepEqual([world.checked, offered()], [[20, 22], [20]]);
	await runUntil(43);
	world.bad = [];
	await runUntil(47);
	assert.deepEqual(offered(), [20, 22]);
});

test('recover waits for the chain and explains each sector that it did not declare', async () => {
	const { world, offered, recover } = setup({ faulty: [10, 20, 90, 91], bad: [20] });
	assert.equal((await recover(10, 20, 30, 90)).state, 'running');
	assert.deepEqual(offered(), [90]);
	world.recovering = [90];
	world.view.epoch++;
	const report = await recover(10, 20, 30, 90);
	assert.deepEqual([report.state, report.notFaulty], ['incomplete', [30]]);
	assert.deepEqual(
		report.deadlines.map(({ state }) => state),
		['past-cutoff', 'bad', 'declared'],
	);
	assert.match(renderRecoveries([report]), /from epoch 120.*Sector 20 on store in \/mnt\/a: missing/s);
	assert.equal((await recover(90)).state, 'done');
});

test('recover declares nothing for an unknown sector or a miner in debt', async () => {
	const { world, offered, recover } = setup({ faulty: [20] });
	await assert.rejects(recover(20, 100), { code: 'recover-sector', message: /no live sector 100$/ });
	world.available = -(10n ** 18n);
	await assert.rejects(recover(), { code: 'recover-fee-debt', message: /has 1 FIL of fee debt/ });
	assert.deepEqual(offered(), []);
});

test('a miner in shadow or standby mode is not checked, and recover says why', async () => {
	for (const mode of ['shadow', 'standby']) {
		const { world, ports, recover } = setup({ faulty: [20] });
		world.view.mode = { mode };
		await new AutomaticRecovery(ports).run(MINER, 0, signal);
		await assert.rejects(recover(), { code: 'recover-mode' });
		assert.deepEqual(world.checked, []);
	}
});

test('recover moves on from a submitter that does not answer', async () => {
	const queries = {
		ask: async (id) => (id === 'new' ? 'report' : Promise.reject(new PosterError('stream-reset', 'reset'))),
	};
	const member = (id) => ({ id, name: id });
	const ask = (...ids) => forwardRecover(queries, ids.map(member), { miner: MINER });
	assert.equal(await ask('old', 'new'), 'report');
	await assert.rejects(ask('old'), { code: 'recover-no-submitter', message: /old: reset/ });
});

test('fee debt and a balance of under seven days raise alarms until they are fixed', async () => {
	const { world, ports } = setup({});
	const { alarms } = recordedAlarms();
	const published = [];
	const values = { publish: (_type, miner, { daysLeft }) => published.push(`${miner} ${daysLeft}`) };
	const funds = new FundsWatch(ports, { alarms, values }, () => ({ limit: 24_000_000, premium: 100_000n }));
	const debts = new FeeDebtWatch(ports, alarms);
	const alarmsAt = async (days, available = 0n) => {
		world.view.sender.actor.balance = days * 10n * 24_000_000n * 1_000_000n;
		world.available = available;
		await funds.update([MINER], { height: 0 });
		await debts.update([MINER], {});
		return alarms.list().map(({ code, facts }) => `${code} ${facts.daysLeft ?? facts.debtFil}`);
	};
	assert.deepEqual(await alarmsAt(7n), []);
	assert.deepEqual(await alarmsAt(6n, -25n * 10n ** 17n), ['low-balance 6', 'fee-debt 2.5']);
	assert.match(alarms.list()[1].facts.reason, /Any fee debt makes a miner ineligible for blocks/);
	assert.deepEqual(await alarmsAt(8n), ['low-balance 8']);
	assert.deepEqual(await alarmsAt(10n), []);
	await alarmsAt(10n);
	assert.deepEqual(
		published,
		[7, 6, 8, 10].map((days) => `f0${MINER} ${days}`),
		'only changes are published',
	);
});

test('low-fee-limit prices the dearest proof of the period, and outlasts a small fall in prices', async () => {
	const watch = (sectors) => {
		const { ports, world } = setup(sectors);
		const { alarms } = recordedAlarms();
		const funds = new FundsWatch(ports, { alarms, values: { publish: () => undefined } }, () => undefined);
		world.view.sender.actor.balance = 10n ** 20n;
		// Gas costs 1,000,000 attoFIL, and the limit pays twice for this much.
		const reasonAt = async (gas) => {
			world.view.sender.maxFee = 2_000_000n * BigInt(gas);
			await funds.update([MINER], { height: 0 });
			return alarms.list().find(({ code }) => code === 'low-fee-limit')?.facts.reason;
		};
		return { world, reasonAt };
	};
	const healthy = watch({});
	assert.equal(await healthy.reasonAt(26_100_000), undefined);
	assert.match(await healthy.reasonAt(26_000_000), /a proof costs up to 0.000027 FIL/);
	assert.notEqual(await healthy.reasonAt(29_000_000), undefined);
	assert.equal(await healthy.reasonAt(29_500_000), undefined);
	healthy.world.atRisk = [0, 0, 4];
	assert.equal(await healthy.reasonAt(60_000_000), undefined);
	assert.match(await healthy.reasonAt(50_000_000), /skips the unreadable sectors of deadline 2/);
	const faulty = watch({ faulty: [31] });
	assert.equal(await faulty.reasonAt(210_000_000), undefined);
	assert.match(await faulty.reasonAt(190_000_000), /recovers the faulty sectors of deadline 3/);
});

test('after a lost disk, both funds alarms name what the real actor charges, from one read of the sectors', async () => {
	const { sectors, dayOf, used } = GAS_TABLE.find(
		({ name }) => name === '74 of 2349 sectors, stride 1, 60 expiry days',
	);
	const { ports, world } = setup({});
	const partitions = [{ all: sectors, live: sectors, faulty: Bitfield.empty, recovering: Bitfield.empty }];
	ports.health.state = () => ({ deadlines: [{ index: 0, partitions }] });
	let reads = 0;
	ports.chain.sectors = async () => {
		reads++;
		return [...sectors].map((sector) => ({ expiration: 2_880 * dayOf(sector) }));
	};
	const { alarms } = recordedAlarms();
	const funds = new FundsWatch(ports, { alarms, values: { publish: () => undefined } }, () => undefined);
	const factsWith = async (fil) => {
		const amount = BigInt(fil * 1e18);
		Object.assign(world.view, { baseFee: 10n ** 9n, sender: { maxFee: amount, actor: { balance: amount } } });
		await funds.update([MINER], { height: 0 });
		return Object.fromEntries(alarms.list().map(({ code, facts }) => [code, facts]));
	};
	assert.deepEqual([await factsWith(0.3), reads], [{}, 0]);
	world.atRisk = [74];
	assert.deepEqual([await factsWith(5), reads], [{}, 0], 'an ample budget needs no read');
	const raised = await factsWith(0.3);
	const realFil = (1.25 * used.skip) / 1e9;
	const [named] = /(?<=costs up to )[\d.]+/.exec(raised['low-fee-limit'].reason);
	assert.ok(named >= realFil && named < 1.5 * realFil, `${named} FIL for ${realFil}`);
	assert.equal(raised['low-balance'].daysLeft, 0);
	assert.equal((await factsWith(Number(raised['low-fee-limit'].neededFil)))['low-fee-limit'], undefined);
	assert.equal(reads, 1);
});

test('a batch keeps to the limits on partitions, sectors and bytes', () => {
	const partitions = Array.from({ length: 10 }, (_, index) => ({
		faulty: Bitfield.of(Array.from({ length: 2349 }, (_, i) => 1_000 * i + index)),
		recovering: Bitfield.empty,
	}));
	const batch = (maxPartitions, maxSectors) =>
		nextBatch(2, partitions, Bitfield.ofBounds([0, 10 ** 7]), { maxPartitions, maxSectors });
	assert.equal(batch(2, 25_000).length, 2);
	assert.deepEqual(
		batch(10, 2_350).map(({ sectors }) => sectors.size),
		[2349, 1],
	);
	assert.equal(batch(10, 25_000).length, 5);
	assert.ok(encodeDeclarations(batch(10, 25_000)).length <= RECOVERY_BYTES);
});

test('two miners with faults in the same deadline are both checked', async () => {
	const { world, ports } = setup({ faulty: [20], bad: [20] });
	ports.core.chainView = (miner) => ({ ...world.view, miner });
	const automatic = new AutomaticRecovery(ports);
	for (const miner of [MINER, MINER + 1]) await automatic.run(miner, 0, signal);
	assert.deepEqual(world.checked, [20, 20]);
});
