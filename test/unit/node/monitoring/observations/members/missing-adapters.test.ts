import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutSender } from '../../../../../../src/domain/roster.ts';
import {
	ADAPTER_MISSING_MS,
	MissingAdapters,
} from '../../../../../../src/node/monitoring/observations/members/missing-adapters.ts';
import { connectionsOf } from '../../../../../../src/node/operations/control/connections.ts';

const member = (profile, changes = {}) => ({
	name: 'a',
	state: 'up',
	roles: ['storage'],
	miners: [],
	profile,
	...changes,
});
const withAdapter = (miners) => ({ adapters: [{ name: 'curio/x', miners }] });
const NONE = { adapters: [] };

function alarmsOf(members, { mode = 'shadow', isKnown = true, waitMs = ADAPTER_MISSING_MS } = {}) {
	const roster = { miners: [withoutSender(1000), { miner: 1001, sender: 'f1sender' }] };
	const adapters = new MissingAdapters({ isKnown, minersIn: (wanted) => (wanted === mode ? [1000] : []) });
	adapters.alarms(roster, members, 0);
	return adapters.alarms(roster, members, waitMs);
}

const missing = (members, options?) => [...alarmsOf(members, options).keys()];

test('a miner with neither a sender nor an adapter lacks a role', () => {
	for (const other of [member(NONE), member(withAdapter([1001])), member(withAdapter(null), { miners: [1001] })]) {
		assert.deepEqual(missing([member(NONE), other]), ['f01000/adapter']);
	}
	for (const miners of [null, [1000]]) assert.deepEqual(missing([member(NONE), member(withAdapter(miners))]), []);
});

test("no adapter is reported as missing in watch mode, or while a member's adapters may be unknown", () => {
	for (const other of [member(NONE, { state: 'down' }), member({}), member(null)]) {
		assert.deepEqual(missing([member(NONE), other]), []);
	}
	for (const options of [{ mode: 'watch' }, { isKnown: false }, { waitMs: ADAPTER_MISSING_MS - 1 }]) {
		assert.deepEqual(missing([member(NONE)], options), []);
	}
});

test('a mesh that makes shadow proofs needs no adapter, and one that lacks only storage is told so', () => {
	const chain = member({ ...NONE, roles: ['chain', 'prover'] }, { roles: ['chain', 'prover'] });
	assert.deepEqual(missing([member(NONE), chain]), []);
	assert.match(alarmsOf([chain]).get('f01000/adapter').advice, /^Add a storage node/);
});

test("a connection takes its state from its own member and that member's alarms", () => {
	const profile = { ...withAdapter([1000]), fullNodes: ['http://one', 'http://two'] };
	const members = ['a', 'b', 'c'].map((name) => member(profile, { name, state: name === 'c' ? 'down' : 'up' }));
	const { adapters, fullNodes } = connectionsOf(members, [
		{ code: 'adapter-disconnected', subject: 'curio/x', nodes: ['b'] },
		{ code: 'full-node-unusable', subject: 'http://two', nodes: ['a'] },
		{ code: 'chain-lost', subject: 'b', nodes: ['b'] },
	]);
	const states = (rows) => rows.map(({ state, alarm }) => alarm ?? state);
	assert.deepEqual(states(adapters), ['ready', 'adapter-disconnected', 'node-down']);
	assert.deepEqual(adapters[0].miners, ['f01000']);
	assert.deepEqual(states(fullNodes), [
		'ready',
		'full-node-unusable',
		'chain-lost',
		'chain-lost',
		'node-down',
		'node-down',
	]);
});

test('an adapter that has not registered is connecting, until it has an alarm', () => {
	const members = [member({ adapters: [{ name: 'lotus-winning/x', miners: null, connecting: true }] })];
	const stateWith = (...incidents) => connectionsOf(members, incidents).adapters[0].state;
	assert.equal(stateWith(), 'connecting');
	assert.equal(stateWith({ code: 'adapter-disconnected', subject: 'lotus-winning/x', nodes: ['a'] }), 'failing');
	// A fault that comes and goes stays listed between its failures.
	assert.equal(stateWith({ subject: 'lotus-winning/x', nodes: ['a'], isPaused: true }), 'connecting');
});
