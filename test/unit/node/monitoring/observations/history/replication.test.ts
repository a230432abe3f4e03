import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historySources } from '../../../../../../src/node/monitoring/observations/history/replication.ts';

const MINER = 1000;

function sources(rolesById) {
	const members = Object.entries(rolesById).map(([id, roles]) => {
		return { id, roles, miners: [], state: 'up', profile: { roles, submits: [MINER] } };
	});
	return [...historySources(members as never, [MINER] as never)];
}

test('the history comes from submitters first, then from chain nodes and provers', () => {
	assert.deepEqual(sources({ disks: ['storage'], gpu: ['prover'], main: ['chain', 'submitter'] }), ['main', 'gpu']);
});

test('a restored node whose peers are all storage nodes gets the history from them', () => {
	assert.deepEqual(sources({ disks: ['storage'] }), ['disks']);
});
