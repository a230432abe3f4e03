/** Messages signed in a previous run that peers may not know. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shortHash } from '../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import type { Message } from '../../../../src/domain/chain/message.ts';
import { attoFil } from '../../../../src/domain/ids.ts';
import { decided } from '../../../support/claim-bench.ts';
import { heldOnce, messageOf, NOW, of, paramsOf, type SubmitBench, secondsOf } from '../../../support/submit-bench.ts';
import { receiveMessage, verifyAll } from '../events.ts';

/** Delivers a valid message from the other submitter. */
function receiveRival(bench: SubmitBench, change: Partial<Message>): readonly Effect[] {
	const rival = messageOf(bench, paramsOf(0), { gasPremium: attoFil(1n), ...change });
	const effects = receiveMessage(bench, rival);
	return [...effects, ...verifyAll(bench, effects)];
}

test('a message signed before a crash is neither published nor pushed before the first sync', () => {
	const { bench, submission, effects } = heldOnce();
	const early = [...effects, ...secondsOf(bench, 2)];
	assert.deepEqual(of(early, 'push'), []);
	assert.deepEqual(of(early, 'prepare'), []);
	assert.ok(!JSON.stringify(buildDigest(bench.state)).includes(shortHash(submission.bytes)));
	assert.deepEqual(bench.state.heartbeat.own?.envelope.body.submissions, []);
	const late = [...secondsOf(bench, 5), ...bench.see(NOW + 2)];
	assert.deepEqual(
		of(late, 'push').map(({ cid }) => cid),
		[submission.cid],
	);
	assert.deepEqual(of(late, 'sign'), []);
});

test('a withheld message is never sent if a peer signed the partition meanwhile', () => {
	for (const nonce of [0, 1]) {
		const { bench, submission } = heldOnce();
		const effects = [
			...receiveRival(bench, { nonce }),
			...secondsOf(bench, 6),
			...bench.see(NOW + 2),
			...bench.see(NOW + 8),
		];
		assert.ok(!of(effects, 'push').some(({ cid }) => cid === submission.cid), `nonce ${nonce}`);
		assert.equal(decided(effects, 'displaced')[0]?.reason, 'superseded');
		bench.restart();
		assert.equal(bench.state.messages.get(submission.cid)?.withheld, true, 'nor after another start');
	}
});

test('a withheld message is dropped if its partition is posted', () => {
	const { bench, submission } = heldOnce();
	const effects = [...bench.see(NOW + 1, { posted: [0] }), ...secondsOf(bench, 6)];
	assert.deepEqual(of(effects, 'push'), []);
	assert.equal(bench.state.messages.get(submission.cid)?.status.name, 'superseded');
});

test('a withheld message found in the mpool is released at once', () => {
	const { bench, submission } = heldOnce();
	bench.see(NOW + 1, { pool: [submission] });
	assert.equal(bench.state.messages.get(submission.cid)?.withheld, false);
	receiveRival(bench, { nonce: 1 });
	assert.equal(bench.state.messages.get(submission.cid)?.status.name, 'pending');
});

test('the next nonce waits until a released message is known elsewhere', () => {
	const { bench } = heldOnce();
	bench.prove(0);
	bench.prove(1);
	const effects = [...secondsOf(bench, 6), ...bench.see(NOW + 1)];
	assert.equal(of(effects, 'push').length, 1);
	assert.deepEqual(of(effects, 'prepare'), []);
});
