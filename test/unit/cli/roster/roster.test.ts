import assert from 'node:assert/strict';
import { test } from 'node:test';
import { propagationText } from '../../../../src/cli/roster/roster-edit.ts';
import type { Roster } from '../../../../src/domain/roster.ts';
import { other, self } from '../../../support/views.ts';

const rosterOf = (...ids: readonly (typeof self)[]): Roster => ({
	network: 'testing',
	version: 1,
	miners: [],
	peers: ids.map((id) => ({ id, name: id, site: 's', weight: 1, slots: 1, roles: ['prover'], miners: [] })),
});

test('a roster change warns about missing connections only if the mesh already had peers', async () => {
	const answer = { id: self, members: 1, connected: 0 };
	const node = { get: async <T>() => answer as T };
	assert.match(
		await propagationText(node, rosterOf(self)),
		/^The running node is publishing it/,
		'the first machine was added',
	);
	assert.match(await propagationText(node, rosterOf(self, other)), /No peer is connected/);
});
