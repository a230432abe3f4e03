import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield, unionOf } from '../../../src/domain/bitfield.ts';
import { Random } from '../common/random.ts';
import { skipsOf } from './chain.ts';
import { FAULT_CLASSES, type Fault } from './faults.ts';
import { judgeFees } from './fee-oracle.ts';
import { AMPLE_BALANCE, type FeePlan, lateFilesOf } from './fee-plan.ts';
import { gasLimitFor, proofGas } from './gas.ts';
import { closeEpoch, dealSectors, drawPlan, openEpoch, type Plan, partitionOf } from './plan.ts';
import { pricesOf } from './prices.ts';
import { runWorld } from './simulate.ts';
import { World } from './world.ts';

const drawn = drawPlan({ seed: 1, nodes: 2, kind: 'full', classes: [] });
const shape = { ...drawn, miners: 1, deadlines: 1, partitions: 2, due: [2], sectors: 2_349, proveMs: 60_000 };
const QUIET = { ...shape, holdings: dealSectors(shape, new Random(1)) };
const OPEN = openEpoch(QUIET, 0, 0) * QUIET.epochMs;
const beforeClose = (epochs: number): number => (closeEpoch(QUIET, 0, 0) - epochs) * QUIET.epochMs;

const BASE_FEE = 1e9;
/** A plain proof at the base fee and the lowest premium. */
const PLAIN_FEE = gasLimitFor(proofGas(QUIET, partitionOf(QUIET, 0, 0, 0), Bitfield.empty)) * (BASE_FEE + 100_000);
/** A double has no room for a difference of one attoFIL. */
const LITTLE = 1_000;

/** How many of two partitions were lost avoidably, on a chain that got no message. */
function avoidable(fees: Partial<FeePlan>, ...faults: readonly Fault[]): number {
	const none = Bitfield.empty;
	const usual = { baseFee: BASE_FEE, maxFee: PLAIN_FEE, balance: AMPLE_BALANCE, lost: none, faulty: none };
	const plan: Plan = { ...QUIET, faults, fees: { ...usual, ...fees } };
	const world = new World(plan);
	return judgeFees(world, world.chain.slots).missed.length;
}

/** The sectors of a finished run, by what the plan and the chain say about them. */
function sectorsOf({ plan, chain }: World) {
	const accepted = chain.landed.filter(({ exitCode }) => exitCode === 0);
	const posted = unionOf(chain.slots.flatMap((slot) => slot.partitions.filter((_, p) => chain.isPosted(slot, p))));
	const skipped = unionOf(accepted.map(({ message }) => skipsOf(message)));
	const declared = unionOf(chain.slots.map(({ recovering }) => recovering));
	const { lost, faulty } = plan.fees;
	return { posted, skipped, declared, lost, faulty, late: lateFilesOf(plan).sectors, proven: posted.subtract(skipped) };
}

type Rule = (sectors: ReturnType<typeof sectorsOf>) => boolean;
const includes = (all: Bitfield, some: Bitfield): boolean => some.size > 0 && some.subtract(all).size === 0;

const RULES = {
	'only the lost sectors are skipped': ({ skipped, lost }) => includes(skipped, lost) && skipped.equals(lost),
	'the late sectors are skipped': ({ skipped, late }) => includes(skipped, late),
	'the late sectors are proven': ({ proven, late }) => includes(proven, late),
	'no recovery is declared': ({ declared, faulty }) => faulty.size > 0 && declared.size === 0,
	'every recovery is declared': ({ declared, faulty }) => includes(declared, faulty),
	'every faulty sector recovers': ({ declared, proven, faulty }) => includes(declared.intersect(proven), faulty),
	'a fallback skips recovering sectors': ({ declared, skipped }) => includes(declared, skipped),
	'no sector is skipped': ({ posted, skipped }) => posted.size > 0 && skipped.size === 0,
} satisfies Record<string, Rule>;

/** What each seed exercises, and what must follow from that. */
const SEEDS: readonly (readonly [seed: number, about: string, ...rules: (keyof typeof RULES)[]])[] = [
	[1, 'full nodes that do not relay', 'only the lost sectors are skipped'],
	[4, 'a limit that is too low for a recovery', 'no recovery is declared'],
	[12, 'competing premiums', 'no sector is skipped'],
	[3, 'a verified proof', 'every faulty sector recovers'],
	[35, 'prices that rise after the declaration', 'every recovery is declared', 'a fallback skips recovering sectors'],
	[62, 'full blocks and late files', 'the late sectors are skipped'],
	[101, 'late files in a full partition', 'the late sectors are proven', 'every faulty sector recovers'],
	[303, 'a verified proof that must leave its nonce', 'every recovery is declared', 'no sector is skipped'],
	[532, 'running out of gas at the limit', 'no sector is skipped'],
	[1_062, 'a held proof while the base fee climbs', 'only the lost sectors are skipped'],
	[3_198, 'late files that make the proof payable', 'the late sectors are proven'],
];

for (const [seed, about, ...rules] of SEEDS) {
	test(`seed ${seed} with fees and recoveries loses no power avoidably: ${about}`, () => {
		const world = new World(
			drawPlan({ seed, nodes: null, kind: 'short', classes: FAULT_CLASSES, fees: true, recoveries: true }),
		);
		const { missed, violations, fees } = runWorld(world).outcome;
		assert.deepEqual([...missed, ...violations, ...fees.avoidable], []);
		const sectors = sectorsOf(world);
		const { skipped, lost, late, declared } = sectors;
		assert.deepEqual([...skipped.subtract(unionOf([lost, late, declared]))], [], 'no healthy sector is skipped');
		for (const rule of rules) assert.ok(RULES[rule](sectors), rule);
	});
}

test('at the lowest base fee, a proof with one lost sector is sent as early as a plain one', () => {
	const fees = {
		baseFee: 100,
		maxFee: PLAIN_FEE,
		balance: AMPLE_BALANCE,
		lost: Bitfield.of([0]),
		faulty: Bitfield.empty,
	};
	const world = new World({ ...QUIET, fees });
	runWorld(world);
	const [first, second] = world.chain.landed;
	assert.deepEqual([world.chain.skippedSectors, second.height], [1, first.height]);
});

test('a miss is avoidable exactly if the limit and the balance pay for plain proofs', () => {
	assert.equal(avoidable({}), 2);
	assert.equal(avoidable({ maxFee: PLAIN_FEE - LITTLE }), 0);
	assert.equal(avoidable({ balance: 2 * PLAIN_FEE }), 2);
	assert.equal(avoidable({ balance: 2 * PLAIN_FEE - LITTLE }), 0);
});

test('a higher limit or a funded sender makes a miss avoidable if it comes in time', () => {
	const raised = (at: number): Fault => ({ kind: 'limit', at, maxFee: PLAIN_FEE });
	assert.equal(avoidable({ maxFee: 1 }, raised(beforeClose(9))), 2);
	assert.equal(avoidable({ maxFee: 1 }, raised(beforeClose(8))), 0);
	assert.equal(avoidable({ balance: 1 }, { kind: 'sender', at: beforeClose(10) }), 2);
	assert.equal(avoidable({ balance: 1 }, { kind: 'sender', at: beforeClose(8) }), 0);
});

test('competing premiums and spikes excuse a miss only above the limit', () => {
	const whole = { at: OPEN, until: beforeClose(0) };
	const maxFee = 2 * PLAIN_FEE;
	assert.equal(avoidable({ maxFee }, { kind: 'congestion', ...whole, premium: BASE_FEE }), 2);
	assert.equal(avoidable({ maxFee }, { kind: 'congestion', ...whole, premium: BASE_FEE + 1e6 }), 0);
	assert.equal(avoidable({ maxFee }, { kind: 'spike', ...whole, baseFee: 2 * BASE_FEE }), 2);
	assert.equal(avoidable({ maxFee }, { kind: 'spike', ...whole, baseFee: 2 * BASE_FEE + 1e6 }), 0);
});

test('skips make a proof dearer, unless the files arrive in time', () => {
	const late = (until: number): Fault => ({ kind: 'late-files', at: 0, until, first: 0, count: 1, shownBy: 'disk' });
	assert.equal(avoidable({ lost: Bitfield.of([0]) }), 1);
	assert.equal(avoidable({}, late(beforeClose(40))), 2);
	assert.equal(avoidable({}, late(beforeClose(15))), 1);
});

test('a partition that waits for many lost sectors is excused by a sudden premium or limit, and not by a spike', () => {
	const [few, many] = [10, 11].map((end) => ({ maxFee: 3 * PLAIN_FEE, lost: Bitfield.ofBounds([0, end]) }));
	const last = { at: beforeClose(12), until: beforeClose(0) };
	assert.equal(avoidable(few, { kind: 'congestion', ...last, premium: 9 * BASE_FEE }), 2);
	assert.equal(avoidable(many, { kind: 'congestion', ...last, premium: 9 * BASE_FEE }), 1);
	assert.equal(avoidable(many, { kind: 'spike', ...last, baseFee: 9 * BASE_FEE }), 2);
	const lowered: Fault = { kind: 'limit', at: last.at, maxFee: many.maxFee };
	assert.equal(
		avoidable({ ...many, maxFee: 30 * PLAIN_FEE }, lowered, { kind: 'spike', ...last, baseFee: 9 * BASE_FEE }),
		1,
	);
});

test('a full node that does not relay excuses a miss only if no other does', () => {
	const mute = (...nodes: number[]): Fault => ({ kind: 'no-relay', at: OPEN, until: beforeClose(0), nodes });
	assert.equal(avoidable({}, mute(0)), 2);
	assert.equal(avoidable({}, mute(0, 1)), 0);
});

test('the base fee reaches the peak of each spike in steps of at most an eighth', () => {
	let spikes = 0;
	for (let seed = 1; seed <= 20; seed++) {
		const plan = drawPlan({ seed, nodes: 2, kind: 'short', classes: FAULT_CLASSES, fees: true, recoveries: true });
		const fees = pricesOf(plan, plan.fees).map(({ baseFee }) => baseFee);
		for (const [i, fee] of fees.slice(1).entries()) {
			const step = fee > fees[i] ? fee - fees[i] : fees[i] - fee;
			assert.ok(step <= (fees[i] + 7n) / 8n, `seed ${seed}, epoch ${i}`);
		}
		for (const { baseFee } of plan.faults.filter(({ kind }) => kind === 'spike')) {
			assert.ok(baseFee > plan.fees.baseFee && fees.includes(BigInt(baseFee)), `seed ${seed}`);
			spikes++;
		}
	}
	assert.ok(spikes > 0);
});
