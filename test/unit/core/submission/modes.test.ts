import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { DUE_CHALLENGE, MINER } from '../../../support/core.ts';
import { NOW, of, SubmitBench, signedOnce } from '../../../support/submit-bench.ts';

const { close } = DUE_CHALLENGE;
const shadow = { mode: { mode: 'shadow' } };
const standby = (pending) => ({
	mode: { mode: 'standby', beforeCloseEpochs: 15 },
	pendingPosts: pending && Bitfield.of(pending),
});

function see(bench, epoch, change) {
	const view = { ...bench.state.chain.views.get(MINER), epoch, ...change };
	return [...bench.give({ type: 'chain-view', view }), ...bench.give({ type: 'head', epoch })];
}

/** Returns a function that shows a view to a submitter with two proofs, and lists the partitions that it prepares. */
function submitter() {
	const bench = new SubmitBench();
	bench.prove(0);
	bench.prove(1);
	return (epoch, change) => of(see(bench, epoch, change), 'prepare').map(({ work }) => work.partition);
}

test('shadow mode sends nothing even at the close, and active mode sends at once', () => {
	const prepared = submitter();
	for (let epoch = NOW; epoch <= close - 2; epoch++) assert.deepEqual(prepared(epoch, shadow), []);
	assert.deepEqual(prepared(close - 2, { mode: { mode: 'active' } }), [0]);
});

test('shadow mode neither pushes nor replaces a message that was signed before', () => {
	const { bench, submission } = signedOnce();
	bench.give({ type: 'pushed', cid: submission.cid, code: null });
	const sends = (effects) => effects.some(({ type }) => type === 'push' || type === 'sign');
	assert.equal(sends(see(bench, NOW + 10, shadow)), false);
	assert.equal(sends(see(bench, NOW + 10, { mode: { mode: 'active' } })), true);
});

test('standby mode starts at its epoch, and leaves pending partitions alone', () => {
	const prepared = submitter();
	assert.deepEqual(prepared(close - 16, standby([])), []);
	assert.deepEqual(prepared(close - 15, standby([0, 1])), []);
	assert.deepEqual(prepared(close - 15, standby([0])), [1]);
});

test('standby mode with an unreadable mpool sends only near the close', () => {
	const prepared = submitter();
	assert.deepEqual(prepared(close - limits.hurryEpochs - 1, standby()), []);
	assert.deepEqual(prepared(close - limits.hurryEpochs, standby()), [0]);
});
