/** The gas model against the measurements of the real miner actor. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { proofGas, shapeOf } from '../../../../src/domain/chain/gas.ts';
import { MAX_FEE } from '../../../../src/node/setup/discovery/draft.ts';
import { GAS_TABLE } from '../../../support/gas-table.ts';

/** The measurements leave out the call to the power actor. */
const POWER_CALL_GAS = 3_200_000;

for (const { name, sectors, stride, faulty, dayOf, used } of GAS_TABLE) {
	test(`the model is never below the real gas limit${stride === 1 ? ', and at most twice as high' : ''}: ${name}`, () => {
		const expirations = [...sectors].map((sector) => ({ number: sector, expiration: 2_880 * dayOf(sector) }));
		const shape = shapeOf(sectors.size, expirations, faulty);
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

test('at 1 nanoFIL, the limit that `init` writes pays twice for every measured proof of consecutive sectors', () => {
	for (const { sectors, faulty, expiryDays } of GAS_TABLE.filter(({ stride }) => stride === 1)) {
		const gas = proofGas(sectors, { size: sectors.size, expiryDays }, { recovered: faulty });
		assert.ok(2 * gas <= Number.parseFloat(MAX_FEE) * 1e9);
	}
});

test("the manual's prices are those of the model", () => {
	const manual = readFileSync(new URL('../../../../docs/miners.md', import.meta.url), 'utf8');
	for (const [row, count, days, effect, room] of [
		['a plain one lands', 1, 1, 'none', 1],
		['skips 74 sectors lands', 74, 60, 'faults', 1],
		['skips 1,000 sectors lands', 1_000, 300, 'faults', 1],
		['of 1 sector is declared', 1, 1, 'recovered', 2],
		['of 1,000 sectors is declared', 1_000, 300, 'recovered', 2],
	] as const) {
		const { sectors, faulty } = GAS_TABLE.find(({ name }) => name.startsWith(`${count} of 2349 sectors, stride 1,`));
		const gas = room * proofGas(sectors, { size: sectors.size, expiryDays: days }, { [effect]: faulty });
		const prices = [0.5, 5].map((fil) => Number(((fil * 1e9) / gas).toPrecision(2)));
		assert.match(manual, new RegExp(`${row} \\| \\w+ \\| ${prices.join(' \\| ')} \\|`));
	}
});
