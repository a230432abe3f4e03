import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lostWithMachine, lostWithServer } from '../../../../../../src/node/monitoring/verdict/path/machine-loss.ts';
import { member, minerWith, situationOf } from '../../../../../support/operations.ts';

/** Every machine also has Docker's bridge. */
function chainNode(name: string, address: string, fullNodes: readonly string[], more = {}) {
	const machine = { addresses: [name, address, '172.17.0.1'], software: [], proxies: [], resolved: {}, ...more };
	const urls = fullNodes.map((host) => `http://${host}/rpc/v1`);
	return member(name, ['chain'], {
		profile: { roles: ['chain'], adapters: [], pathLists: [], fullNodes: urls, software: machine.software, machine },
	});
}

const LOTUS = { program: 'lotus', miners: [1000], machines: ['127.0.0.1:2345'], fullNodes: ['[::1]:1234'] };
const MAIN = { ...chainNode('main', '192.0.2.1', ['127.0.0.1:1234'], { software: [LOTUS] }), self: true };
const OTHERS = [
	chainNode('by-address', '192.0.2.2', ['192.0.2.1:1234']),
	chainNode('by-name', '192.0.2.3', ['daemon:1234'], { resolved: { daemon: ['192.0.2.1'] } }),
	chainNode('with-fallback', '192.0.2.4', ['192.0.2.1:1234', 'localhost:1234']),
	chainNode('with-container', '192.0.2.5', ['172.17.0.1:1234']),
];

const meshOf = (...members) => ({ ...situationOf([minerWith(1000, { 0: 1 })], []), members, modeOf: () => 'watch' });
const cutOff = ({ withoutFullNode }): string[] => withoutFullNode.map(({ name }) => name);

test('a machine takes its programs with it, however the members name it', () => {
	const loss = lostWithMachine(meshOf(MAIN, ...OTHERS), MAIN);
	assert.deepEqual(cutOff(loss), ['main', 'by-address', 'by-name']);
	assert.partialDeepStrictEqual(loss.software(1000), { losesAllMachines: true, losesFullNode: true });
	assert.deepEqual(loss.unknown, []);
	const other = lostWithMachine(meshOf(MAIN, ...OTHERS), OTHERS[0]);
	assert.partialDeepStrictEqual(other.software(1000), { losesAllMachines: false, losesFullNode: false });
});

test('a full node is lost without the other programs of its machine', () => {
	for (const server of ['127.0.0.1:1234', '192.0.2.1:1234', 'daemon:1234', 'main:1234']) {
		const loss = lostWithServer(meshOf(MAIN, ...OTHERS), server);
		assert.deepEqual(cutOff(loss), ['main', 'by-address', 'by-name'], server);
		assert.partialDeepStrictEqual(loss.software(1000), { losesAllMachines: false, losesFullNode: true });
	}
});

test('an undescribed machine and unrecorded miner software each get one sentence', () => {
	const silent = member('silent', ['storage'], { profile: { roles: ['storage'], adapters: [], pathLists: [] } });
	const joining = member('new', ['storage'], { state: 'down', isJoining: true });
	const { unknown } = lostWithMachine(meshOf(...OTHERS, silent, joining), OTHERS[0]);
	assert.equal(unknown.length, 2);
	assert.match(unknown[0], /shared with silent may be missing/);
	assert.match(unknown[1], /where the miner software of f01000/);
});
