import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { declarationGas } from '../../../../../src/node/proving/chain/recovery-batch.ts';
import { GAS_TABLE } from '../../../../support/gas-table.ts';

test("a declaration's predicted gas limit is one to two times that of the real actor", () => {
	for (const { name, sectors, faulty, used } of GAS_TABLE) {
		const partition = { all: sectors, live: sectors, faulty, recovering: Bitfield.empty };
		const ratio = declarationGas([partition], [{ partition: 0, sectors: faulty }]) / (1.25 * used.declare);
		assert.ok(ratio >= 1 && ratio <= 2, `${name}: ${ratio}`);
	}
});
