import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oldWindowPostOf } from '../../../../../../src/node/monitoring/observations/miner-software/old-window-post.ts';
import { MACHINES } from '../../../../../../src/node/monitoring/observations/miner-software/probes/machines.ts';

const MINER = 1000;

/** Each argument is a member with its own entry for Curio, which names one machine. */
function stateWith(...reports): string {
	const software = [{ program: 'curio', miners: [MINER] }];
	const members = reports.map(({ state = 'up' }, id) => ({ id, state, profile: { software } }));
	const shared = reports.map(({ address, isOff, isOlder }, author) => {
		const machines = [{ address, isUp: true, isOff }];
		return { author, value: [{ ...(!isOlder && { program: 'curio' }), miners: [MINER], machines }] };
	});
	return oldWindowPostOf({ list: (type) => (type === MACHINES ? shared : []) }, members, MINER).state;
}

test('a value that release 0.15 has stored may name a Curio machine that still sends', () => {
	const sealer = { address: 'seal-1:12300', isOff: true };
	assert.equal(stateWith(sealer), 'off');
	assert.equal(stateWith(sealer, { address: 'post-1:12300', isOlder: true }), 'may-send');
});

test('an answer outweighs a refusal or an earlier answer only if it is from the same machine', () => {
	const statesAt = (address: string) =>
		[{ address }, { address, isOff: false, state: 'down' }].map((other) => stateWith({ address, isOff: true }, other));
	assert.deepEqual(statesAt('post-1:12300'), ['off', 'off']);
	assert.deepEqual(statesAt('127.0.0.1:12300'), ['may-send', 'may-send']);
});
