/** Gaps that a push cannot fill, and nonces that a recovery must leave alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMinerCall } from '../../../../../src/codec/chain/miner-params.ts';
import { recoveryItem } from '../../../../../src/codec/mesh/recovery.ts';
import { type Submission, submissionOf } from '../../../../../src/codec/mesh/submission.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { DUE_CHALLENGE, MINER } from '../../../../support/core.ts';
import { messageOf, NOW, of, paramsOf, SubmitBench } from '../../../../support/submit-bench.ts';

const { close, deadline } = DUE_CHALLENGE;

/** Shows a view in which the chain expects nonce 7. */
function see(bench, epoch, { pool, isBorrowed = false, marketPremium = 0n, posted = [] }) {
	const last = bench.state.chain.views.get(MINER);
	const view = {
		...last,
		epoch,
		marketPremium,
		challenges: [{ ...last.challenges[0], posted: Bitfield.of(posted) }],
		sender: { ...last.sender, nonce: 7, pool },
		mode: { mode: 'active', ...(isBorrowed && { borrowed: bench.sender }) },
	};
	return [...bench.give({ type: 'chain-view', view }), ...bench.give({ type: 'head', epoch }), ...bench.second()];
}

/** A late message has nonce 7, and each push of it ends with `code`. Returns when the proof at 8 is signed at 7. */
function fillingEpoch({ from = NOW, code = 'chain-rpc', isBorrowed = false, isRead = true, isInMpool = false }) {
	const bench = new SubmitBench();
	const late = messageOf(bench, paramsOf(0), { nonce: 7 });
	const blocked = messageOf(bench, paramsOf(1), { nonce: 8 });
	bench.prove(1);
	see(bench, from, { pool: [late, blocked], isBorrowed });
	bench.state.messages.get(late.cid).status = { name: 'closed' };
	const pool = isInMpool ? [late, blocked] : [blocked];
	for (let epoch = from; epoch < close; epoch++) {
		const effects = see(bench, epoch, { pool: isRead ? pool : null, isBorrowed });
		for (const { cid } of of(effects, 'push'))
			bench.give({ type: 'pushed', cid, code: cid === late.cid ? code : null });
		if (of(effects, 'sign').some(({ nonce }) => nonce === 7)) return epoch;
	}
	return 'never';
}

test('a blocked proof takes the nonce of a late message that no push gets on chain', () => {
	assert.equal(fillingEpoch({}), NOW + 5);
	assert.equal(fillingEpoch({ isBorrowed: true }), NOW + 5);
	// With an unreadable mpool, the wait begins only 8 epochs before the close.
	assert.equal(fillingEpoch({ code: null, isRead: false }), close - 3);
});

test('the wait for a late message ends while the blocked proof can still land', () => {
	assert.equal(fillingEpoch({ from: close - 6 }), close - 3);
	assert.equal(fillingEpoch({ from: close - 6, isInMpool: true }), close - 3);
});

test("a late message's nonce is left alone if the owner of a borrowed key may have taken it", () => {
	assert.equal(fillingEpoch({ isBorrowed: true, code: 'chain-outbid' }), 'never');
	assert.equal(fillingEpoch({ isBorrowed: true, isRead: false }), 'never');
});

/**
 * The owner of a borrowed key has an underpriced proof for several partitions at nonce 7. The mesh has a recovery,
 * which may already be signed at `signedAt`. Returns whether it signs or pushes at 7, and the steps that it advises.
 */
function recoverBesideProof({ signedAt, posted = [] }) {
	const bench = new SubmitBench({ connected: false });
	const proof = { ...messageOf(bench, paramsOf(0), { nonce: 7 }), call: null };
	const work = recoveryItem(MINER, deadline + 2, close + 50);
	const sectors = Bitfield.of([7]);
	const gas = { limit: 1_000, feeCap: 10_000n, premium: 1_000n };
	const batch = { declarations: [{ deadline: work.deadline, partition: 0, sectors }], proofGas: [1_000], gas };
	const nonces = [];
	let recovery: Submission;
	const answer = (effect, epoch) => {
		if (effect.type === 'prepare-recovery') {
			const read = { settled: Bitfield.empty, batch, actorNonce: 7, nextNonce: signedAt === undefined ? 8 : 7 };
			return bench.give({ type: 'recovery-prepared', work: work.id, epoch, ...read });
		}
		if (effect.type === 'push') {
			nonces.push(effect.signed.message.nonce);
			return bench.give({ type: 'pushed', cid: effect.cid, code: null });
		}
		if (effect.type !== 'sign') return [];
		const nonce = effect.assignsNonce ? (signedAt ?? 8) : effect.nonce;
		const price = { gasFeeCap: effect.gas.feeCap, gasPremium: effect.gas.premium };
		const { signed } = messageOf(bench, paramsOf(0), { nonce, ...price, ...encodeMinerCall(effect.call) });
		recovery = submissionOf(work.id, signed);
		return bench.give({ type: 'signed', submission: recovery });
	};
	const run = (from, to, pool) => {
		for (let epoch = from; epoch < to; epoch++) {
			const effects = see(bench, epoch, { pool, isBorrowed: true, marketPremium: 500n, posted });
			effects.push(...bench.give({ type: 'recoverable', work, good: sectors, bad: Bitfield.empty }));
			for (const effect of effects) effects.push(...answer(effect, epoch));
		}
	};
	if (signedAt !== undefined) {
		run(NOW, NOW + 3, []);
		assert.equal(nonces.splice(0)[0], signedAt);
	}
	run(NOW + 3, NOW + 25, signedAt === 8 ? [proof, recovery] : [proof]);
	return { replaces: nonces.includes(7), steps: bench.state.alarms.values().map(({ alarm }) => alarm.facts.step) };
}

for (const [name, signedAt] of [['new'], ['blocked', 8], ['displaced', 7]]) {
	test(`a ${name} recovery replaces the owner's underpriced proof only if no partition needs that`, () => {
		const { replaces, steps } = recoverBesideProof({ signedAt });
		assert.equal(replaces, false);
		assert.ok(!steps.includes('fill-nonce'), 'the operator is not told to replace it either');
		assert.equal(recoverBesideProof({ signedAt, posted: [0, 1] }).replaces, true);
	});
}
