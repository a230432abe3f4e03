import assert from 'node:assert/strict';
import { test } from 'node:test';
import { propagationText } from '../../../../src/cli/roster/roster-edit.ts';
import { other, self } from '../../../support/views.ts';

const rosterOf = (...ids) => ({ peers: ids.map((id) => ({ id })) });

test('a roster change warns about missing connections only if the mesh already had peers', async () => {
	const answer = { id: self, members: 1, connected: 0 };
	const node = { get: async <T>() => answer as T };
	// The first machine was added.
	assert.match(await propagationText(node, rosterOf(self)), /^The running node is publishing it/);
	assert.match(await propagationText(node, rosterOf(self, other)), /No peer is connected/);
});
