import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setupsIn, UNKNOWN_SETUP } from '../../../../../src/node/programs/common/setup.ts';

/** The combined reading of f01000's lotus-miner. The last reading is the newest. */
function combined(...readings) {
	const shared = readings.map((one, epoch) => ({
		subject: '1000',
		epoch,
		value: { ...UNKNOWN_SETUP, maximizesCap: true, ...one },
	}));
	const { isOff, awaitsRestart } = setupsIn({ list: ({ name }) => (name === 'lotus-setup' ? [...shared] : []) })(
		'lotus',
		1000,
	);
	return { isOff, awaitsRestart };
}

const OFF = { isOff: true, awaitsRestart: false };

test('a process with its WindowPoSt on outweighs one that has it off, in either order', () => {
	const sealer = { ...OFF, session: 'sealer' };
	for (const state of [
		{ isOff: false, awaitsRestart: false },
		{ isOff: true, awaitsRestart: true },
	]) {
		const prover = { ...state, session: 'prover' };
		assert.deepEqual([combined(prover, sealer), combined(sealer, prover)], [state, state]);
	}
});

test("a member that cannot confirm the restart does not outweigh another member's evidence", () => {
	for (const session of ['same', undefined])
		assert.deepEqual(combined({ isOff: true, awaitsRestart: true, session }, { ...OFF, session: 'same' }), OFF);
});
