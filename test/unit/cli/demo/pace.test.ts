import assert from 'node:assert/strict';
import { test } from 'node:test';
import { epochsToMine } from '../../../../src/cli/demo/pace.ts';
import { CHALLENGE, CLOSE, OPEN } from '../../../../src/cli/demo/plan.ts';

const claim = (phase) => ({ kind: 'post', phase, result: phase === 'prove' ? null : {} });
const at = (height, phases, { epoch = height, isIdle = true } = {}) =>
	epochsToMine({ height, report: { epoch, claims: phases.map(claim) }, isIdle });
const lastIs = (phase) => ['done', 'done', 'done', phase];

test('the demo does not hurry its chain while work is outstanding', () => {
	assert.equal(at(CHALLENGE + 10, []), 0, 'the announcement');
	assert.equal(at(OPEN + 1, lastIs('prove')), 0, 'a proof');
	assert.equal(at(CLOSE - 30, lastIs('pending')), 0, 'a message');
	assert.equal(at(CLOSE - 30, lastIs('done'), { isIdle: false }), 0, 'the tampered proof or a restart');
	assert.equal(at(OPEN, lastIs('pending'), { epoch: OPEN - 1 }), 0, 'a chain node that lags');
});

test('the demo hurries its chain when the nodes only wait for epochs', () => {
	assert.equal(at(CHALLENGE - 1, []), 1);
	assert.equal(at(OPEN + 1, lastIs('pending')), 1);
	assert.equal(at(CLOSE - 30, lastIs('included')), 1);
	assert.equal(at(CLOSE - 30, lastIs('done')), 30);
});
