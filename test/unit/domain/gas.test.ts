/** The gas model against the measurements of the real miner actor. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { countExpiryDays, proofGas } from '../../../src/domain/gas.ts';
import { GAS_TABLE } from '../../support/gas-table.ts';

/** The measurements leave out the call to the power actor. */
const POWER_CALL_GAS = 3_200_000;

for (const { name, sectors, stride, faulty, dayOf, used } of GAS_TABLE) {
	test(`the model is never below the real gas limit${stride === 1 ? ', and at most twice as high' : ''}: ${name}`, () => {
		const expirations = [...sectors].map((sector) => ({ expiration: 2_880 * dayOf(sector) }));
		const shape = { size: sectors.size, expiryDays: countExpiryDays(expirations) };
		for (const [kind, effects, extra] of [
			['plain', {}, 0],
			['skip', { faults: faulty }, POWER_CALL_GAS],
			['skip', { faults: faulty.size }, POWER_CALL_GAS],
			['verified', { recovered: faulty }, POWER_CALL_GAS],
			['fallback', { retracted: faulty }, 0],
		] as const) {
			const predicted = proofGas(sectors, shape, effects);
			assert.ok(predicted >= 1.25 * (used[kind] + extra), `${kind}: ${predicted} is too low`);
			if (stride === 1) assert.ok(predicted <= 2 * 1.25 * used[kind], `${kind}: ${predicted} is too high`);
		}
	});
}
