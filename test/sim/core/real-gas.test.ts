/** Cases in which the mesh once lost power by its own decision about gas or prices. Each runs on a full partition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { Random } from '../common/random.ts';
import { skipsOf } from './chain.ts';
import type { Fault } from './faults.ts';
import { AMPLE_BALANCE, type FeePlan, RECOVERY_AHEAD } from './fee-plan.ts';
import { closeEpoch, dealSectors, drawPlan, openEpoch, type Plan, sectorsOf } from './plan.ts';
import { runWorld } from './simulate.ts';
import { World } from './world.ts';

const FIL = 1e18;
const NANO_FIL = 1e9;
const drawn = drawPlan({ seed: 1, nodes: 3, kind: 'short', classes: [], fees: true, recoveries: true });
const layout = { miners: 1, partitions: 1, due: [1], sectors: 2_349, stride: 1, expiry: { days: 60, isMixed: true } };
const QUIET: Plan = { ...drawn, ...layout, holdings: dealSectors({ ...drawn, ...layout }, new Random(1)) };
/** The sectors of the last deadline, which can have recovering ones. */
const SECTORS = sectorsOf(QUIET, 0, RECOVERY_AHEAD, 0);
const CLOSE = closeEpoch(QUIET, 0, RECOVERY_AHEAD) * QUIET.epochMs;
const afterOpen = (epochs: number): number => (openEpoch(QUIET, 0, RECOVERY_AHEAD) + epochs) * QUIET.epochMs;

/** Every deadline must land, and no rule may break. Returns the last proof's receipt. */
function lastProof(fees: Partial<FeePlan>, faults: readonly Fault[], change: Partial<Plan> = {}) {
	const none = Bitfield.empty;
	const usual = { baseFee: NANO_FIL, maxFee: FIL / 2, balance: AMPLE_BALANCE, lost: none, faulty: none };
	const world = new World({ ...QUIET, ...change, faults, fees: { ...usual, ...fees } });
	const { violations } = runWorld(world).outcome;
	assert.deepEqual(violations, []);
	const { slots, landed } = world.chain;
	assert.deepEqual(
		slots.map((slot) => world.chain.isPosted(slot, 0)),
		[true, true, true],
	);
	assert.ok(landed.every(({ exitCode }) => exitCode === 0));
	return landed.at(-1);
}

for (const isPoolLate of [false, true]) {
	test(`a fallback outbids every version of the verified proof${isPoolLate ? ', although the mpool is listed late' : ''}`, () => {
		const faulty = Bitfield.of([SECTORS[0]]);
		// The verified proof waits while the base fee climbs, so it is replaced before it becomes too dear.
		const { message } = lastProof({ baseFee: NANO_FIL / 50, faulty, isPoolLate }, [
			{ kind: 'no-relay', at: afterOpen(0), until: afterOpen(45), nodes: [0, 1] },
			{ kind: 'spike', at: afterOpen(44), until: CLOSE, baseFee: 2 * NANO_FIL },
		]);
		assert.deepEqual([...skipsOf(message)], [...faulty]);
	});
}

test('with 2,000 lost sectors, the healthy ones land before a doubling base fee passes the limit', () => {
	const lost = Bitfield.of(SECTORS.slice(-2_000));
	const { message } = lastProof({ lost }, [{ kind: 'spike', at: afterOpen(30), until: CLOSE, baseFee: 2 * NANO_FIL }]);
	assert.equal(skipsOf(message).size, 2_000);
});

test('a hold follows the full node, where the model would end it', () => {
	// These neighbours expire on 10 of 300 days. The model must assume 74, which makes their proof too dear to hold.
	const late: Fault = {
		kind: 'late-files',
		at: 0,
		until: afterOpen(20),
		first: SECTORS[0],
		count: 74,
		shownBy: 'disk',
	};
	const { message } = lastProof({ maxFee: 0.3 * FIL }, [late], { expiry: { days: 300, isMixed: false } });
	assert.equal(skipsOf(message).size, 0);
});

test('the mesh outbids full blocks that fill only 18% of their tipset', () => {
	const congestion: Fault = { kind: 'congestion', at: afterOpen(-5), until: CLOSE, premium: 2 * NANO_FIL };
	assert.ok(lastProof({ isSparse: true }, [congestion]).height * QUIET.epochMs < afterOpen(15));
});

test('while blocks have room, a balance that pays for three plain proofs is not spent on the premium of one', () => {
	assert.equal(skipsOf(lastProof({ baseFee: 100, balance: 3.2 * 25e6 * 100_100 }, []).message).size, 0);
});

test('a hold for 12 lost sectors ends before the proof of 40 recovered ones becomes too dear', () => {
	const [faulty, lost] = [SECTORS.slice(0, 40), SECTORS.slice(-12)].map((sectors) => Bitfield.of(sectors));
	const spike: Fault = { kind: 'spike', at: afterOpen(30), until: CLOSE, baseFee: 1.5 * NANO_FIL };
	const { message } = lastProof({ baseFee: NANO_FIL / 5, faulty, lost }, [spike], {
		expiry: { days: 60, isMixed: false },
	});
	assert.deepEqual([...skipsOf(message)], [...lost]);
});

test('neighbours that expire together are recovered if the limit pays twice for their real proof', () => {
	// Their proof needs 673 M gas, and would need 1,954 M if each expired on another day.
	const fees = { baseFee: 0.3 * NANO_FIL, faulty: Bitfield.of(SECTORS.slice(0, 300)) };
	const { message } = lastProof(fees, [], { expiry: { days: 300, isMixed: false } });
	assert.deepEqual([skipsOf(message).size, message.signed.message.gasLimit > 600e6], [0, true]);
});

test('a mesh that cannot see the market lands a held proof in congestion', () => {
	const congestion: Fault = { kind: 'congestion', at: afterOpen(-5), until: CLOSE, premium: NANO_FIL };
	const fees = { maxFee: 5 * FIL, lost: Bitfield.of(SECTORS.slice(-74)), isSparse: true, isHeadHidden: true };
	assert.equal(skipsOf(lastProof(fees, [congestion]).message).size, 74);
});

test('at the lowest base fee, a recovery does not spend the balance that the next proofs need for their premiums', () => {
	const fees = { baseFee: 100, balance: 3.2 * 25e6 * 100_100, faulty: Bitfield.of([SECTORS[0]]) };
	assert.equal(skipsOf(lastProof(fees, []).message).size, 0);
});
