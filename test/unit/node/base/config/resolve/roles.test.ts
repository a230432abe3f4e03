import assert from 'node:assert/strict';
import { test } from 'node:test';
import { actorId } from '../../../../../../src/domain/ids.ts';
import { ROLES, type Roster, type RosterPeer } from '../../../../../../src/domain/roster.ts';
import { parseConfig } from '../../../../../../src/node/base/config/config.ts';
import { missingRoles, ownRoles } from '../../../../../../src/node/base/config/resolve/roles.ts';
import { peerOf } from '../../../../../support/roster-edits.ts';
import { other, self } from '../../../../../support/views.ts';

const allInOne = parseConfig(
	`[chain]
url = "ws://127.0.0.1:1234"
[storage]
paths = ["sectors"]
[prover]
[submitter]
miners = [{ miner = "f01000", wallet = "node" }]`,
	'config.toml',
);

function roster(miners: readonly number[], ...peers: readonly Partial<RosterPeer>[]): Roster {
	return {
		network: 'testing',
		version: 1,
		miners: miners.map((id) => ({ miner: actorId(id), sender: `f1${id}` })),
		peers: peers.map((peer) => peerOf('n', { id: self, roles: ROLES, ...peer })),
	};
}

const missing = (of: Roster, config = allInOne) => [...missingRoles(config, of, self).keys()];

for (const role of ['chain', 'storage', 'prover', 'submitter'] as const) {
	test(`the ${role} role needs both the config and the roster, on any member`, () => {
		const own = { roles: ROLES.filter((granted) => granted !== role) };
		const { roles, inactiveRoles } = ownRoles(allInOne, roster([1000], own), self);
		assert.deepEqual([roles.length, roles.includes(role), inactiveRoles], [3, false, [role]]);
		assert.deepEqual(missing(roster([1000], own)), [`f01000/${role}`]);
		assert.deepEqual(missing(roster([1000], {}), { ...allInOne, [role]: undefined }), [`f01000/${role}`]);
		assert.deepEqual(missing(roster([1000], own, { id: other, roles: [role] })), []);
	});
}

test('a submitter covers only the miners in its config and in its roster entry', () => {
	assert.deepEqual(missing(roster([1000, 1001], {})), ['f01001/submitter']);
	assert.deepEqual(missing(roster([1000, 1001], {}, { id: other, miners: [actorId(1000)] })), ['f01001/submitter']);
	assert.deepEqual(missing(roster([1000, 1001], {}, { id: other, miners: [actorId(1001)] })), []);
});

test('a prover with no slots in the roster does not count', () => {
	assert.deepEqual(missing(roster([1000], { slots: 0 })), ['f01000/prover']);
});

test('a miner that no running config serves lacks its submitter, and the fix names the nodes', () => {
	const of = roster([1000, 1001], { name: 'a' }, { id: other, name: 'b' });
	const running = (submits) => missingRoles(allInOne, of, self, new Map([[other, { roles: ROLES, submits }]]));
	assert.deepEqual([...running([1000, 1001]).keys()], []);
	assert.match(running([1000]).get('f01001/submitter').advice, /^Give a or b the key of .*roster miner show f01001/);
});

test('the fix for a role that is configured but not granted is a whole command', () => {
	const advice = (peer, subject) => missingRoles(allInOne, roster([1000], peer), self).get(subject).advice;
	assert.match(
		advice({ roles: ['chain'], slots: 0 }, 'f01000/prover'),
		/`poster-node roster set n --add-roles prover --slots 1`/,
	);
	assert.match(advice({ miners: [1001] }, 'f01000/chain'), /`poster-node roster set n --add-miners f01000`/);
});

test('the fix returns a role to the member that is set up for it, although another member has the grant', () => {
	const of = roster([1000], { name: 'disks', roles: ['chain'] }, { id: other, name: 'first' });
	const alarms = missingRoles(allInOne, of, self, new Map([[other, { roles: ['chain'], submits: [] }]]));
	for (const role of ['storage', 'prover', 'submitter'])
		assert.match(alarms.get(`f01000/${role}`).advice, new RegExp(`roster set disks --add-roles ${role}\``));
});
