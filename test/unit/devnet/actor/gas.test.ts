/** The gas of the miner's messages, against recorded receipts and measurements of the real actor. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gasOf } from '../../../../src/devnet/actor/gas.ts';
import type { Message } from '../../../../src/domain/chain/message.ts';
import { BENCH_MINER, Bench } from '../../../support/devnet-bench.ts';
import { GAS_TABLE } from '../../../support/gas-table.ts';
import { recordedResult } from '../../../support/lotus-replay.ts';

async function gasUsed(bench: Bench, message: Message): Promise<number> {
	const { receipt } = await bench.send(message);
	assert.equal(receipt.exitCode, 0);
	return receipt.gasUsed;
}

function assertNear(gas: number, expected: number): void {
	assert.ok(Math.abs(gas / expected - 1) < 0.02, `${gas} gas is not within 2% of ${expected}`);
}

const recordedGas = (number: string): number =>
	recordedResult<{ Receipt: { GasUsed: number } }>(number).Receipt.GasUsed;

/** Faults sector 0, declares it recovered and opens its deadline. Returns the gas of the two declarations. */
async function recoverFirstSector(bench: Bench): Promise<readonly [number, number]> {
	await bench.mineTo(1);
	const faults = await gasUsed(bench, bench.declaration('faults', 0, 0, [0]));
	const recoveries = await gasUsed(bench, bench.declaration('recoveries', 0, 0, [0]));
	await bench.openDeadline(0);
	return [faults, recoveries];
}

test('declarations, a verified proof and a plain proof cost what they cost on Lotus', async () => {
	const bench = new Bench();
	const [faults, recoveries] = await recoverFirstSector(bench);
	assertNear(faults, recordedGas('166'));
	assertNear(recoveries, recordedGas('185'));
	assertNear(await gasUsed(bench, bench.submission(0, [0])), recordedGas('251'));
	assertNear(await gasUsed(bench, bench.submission(0, [1])), recordedGas('236'));
});

test('a proof that skips its only recovering sector is not verified, and a new fault doubles the gas', async () => {
	const bench = new Bench();
	await recoverFirstSector(bench);
	// Measured on Lotus with 2 KiB sectors.
	assertNear(await gasUsed(bench, bench.submission(0, [0], { skipped: [0] })), 21_800_000);
	assertNear(await gasUsed(bench, bench.submission(0, [1], { skipped: [2] })), 38_800_000);
});

test('a full partition pays for its verification, and for the leaves and expiry days of its skips', async () => {
	const { faulty, dayOf, used } = GAS_TABLE.find(({ name }) => name === '74 of 2349 sectors, stride 1, 60 expiry days');
	const sectors = Array.from({ length: 2349 }, (_, number) => {
		return { ...BENCH_MINER.sectors[0], number, expiration: (100 + dayOf(number)) * 2_880 };
	});
	const miners = [{ ...BENCH_MINER, partitionSectors: 2349, sectors }];
	const recovering = new Bench({ miners });
	const skipping = new Bench({ miners });
	await recoverFirstSector(recovering);
	assertNear(await gasUsed(recovering, { ...recovering.submission(0, [0]), gasLimit: 1e9 }), 366_900_000);
	await skipping.openDeadline(0);
	const skips = skipping.submission(0, [0], { skipped: [...faulty] });
	assertNear(await gasUsed(skipping, { ...skips, gasLimit: 1e9 }), used.skip);
});

test('the gas is within a tenth of every measurement of the real actor', () => {
	const proof = { params: new Uint8Array(250) };
	for (const { name, sectors, faulty, dayOf, used } of GAS_TABLE) {
		const fitted = {
			plain: gasOf('post-recorded', proof, { sectors, dayOf }),
			// The measurements leave out the call to the power actor.
			skip: gasOf('post-recorded', proof, { sectors, dayOf, faults: faulty }) - 3_200_000,
			declare: gasOf('declare-recovered', { params: new Uint8Array(20) }, { sectors, dayOf, marked: faulty }),
			verified: gasOf('post-verified', proof, { sectors, dayOf, recovered: faulty }),
			fallback: gasOf('post-recorded', proof, { sectors, dayOf, marked: faulty }),
		};
		for (const [kind, gas] of Object.entries(fitted))
			assert.ok(Math.abs(gas / used[kind] - 1) < 0.1, `${kind} of ${name}: ${gas} instead of ${used[kind]}`);
	}
});
