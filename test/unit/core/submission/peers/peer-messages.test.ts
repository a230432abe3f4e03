/** Which messages from peers are accepted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { blsAddress, minerAddress } from '../../../../../src/codec/chain/address.ts';
import type { Submission } from '../../../../../src/codec/mesh/submission.ts';
import type { Effect, PoolMessage } from '../../../../../src/core/api.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { actorId, attoFil, type CidText, deadlineIndex, epoch, hex32 } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { decided } from '../../../../support/claim-bench.ts';
import { DUE_CHALLENGE as challenge, idleRecord, MINER } from '../../../../support/core.ts';
import {
	heldOnce,
	messageOf,
	NOW,
	of,
	paramsOf,
	preparedFor,
	SubmitBench,
	secondsOf,
	sectors,
	signedOnce,
	workOf,
} from '../../../../support/submit-bench.ts';
import { firstOf, receiveMessage, verifyAll } from '../../events.ts';

test("another submitter's message is pushed unchanged, and no second one is signed", () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const params = paramsOf(0);
	const theirs = messageOf(bench, params);
	receiveMessage(bench, theirs);
	const effects = [NOW, NOW + 1, NOW + 2, NOW + 3].flatMap((at) => bench.see(at));
	assert.deepEqual(of(effects, 'prepare'), []);
	const [push] = of(effects, 'push');
	assert.deepEqual(push?.signed, theirs.signed);
});

test('all versions at a nonce end when another submitter outbids them with another partition', () => {
	const signsAgain = (gasPremium: bigint): boolean => {
		const bench = new SubmitBench();
		bench.prove(0);
		bench.prove(1);
		const versions = [100n, 200n].map((premium) => messageOf(bench, paramsOf(0), { gasPremium: attoFil(premium) }));
		for (const theirs of [...versions, messageOf(bench, paramsOf(1), { gasPremium: attoFil(gasPremium) })]) {
			receiveMessage(bench, theirs);
		}
		const effects = [NOW, NOW + 1, NOW + 2].flatMap((at) => [...bench.see(at), ...bench.second()]);
		return of(effects, 'prepare').some(({ work, nonce }) => work.partition === 0 && nonce === 1);
	};
	// A similar premium replaces nothing, so the first partition may still land at this nonce.
	assert.deepEqual([signsAgain(251n), signsAgain(201n)], [true, false]);
});

/** The operator names another sender for the miner. */
function changeSender(bench: SubmitBench): void {
	const { roster } = bench.state.roster;
	const miners = [{ miner: MINER, sender: blsAddress(new Uint8Array(48).fill(7)) }];
	bench.give({ type: 'roster', roster: { ...roster, version: 2, miners }, hash: hex32('44'.repeat(32)) });
}

test("after a sender change, the old sender's message holds a partition back for a while, even if withheld", () => {
	for (const begin of [signedOnce, heldOnce]) {
		const { bench, submission } = begin();
		bench.prove(0);
		changeSender(bench);
		bench.receive('other', { kind: 'rec', body: idleRecord({ rosterVersion: 2 }) }, NOW);
		const last = challenge.close - limits.oldSenderEpochs - 1;
		// The other partition is on chain.
		const seeing = (at: number) => [...bench.see(at, { posted: [1] }), ...bench.second()];
		assert.deepEqual(of([...seeing(NOW + 2), ...secondsOf(bench, 6), ...seeing(last)], 'prepare'), []);
		const [prepare] = of([...seeing(last + 1), ...seeing(last + 3)], 'prepare');
		assert.equal(prepare?.work.id, submission.work, begin.name);
		const anew = bench.sign(prepare);
		assert.deepEqual(
			of(anew.effects, 'push').map(({ cid }) => cid),
			[anew.submission.cid],
		);
	}
});

test('a message signed for a sender that was just replaced is discarded', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const prepare = firstOf(bench.see(NOW), 'prepare');
	bench.give(preparedFor(prepare));
	const submission = messageOf(bench, paramsOf(0));
	changeSender(bench);
	assert.deepEqual(of(bench.give({ type: 'signed', submission }), 'push'), []);
	assert.equal(of([...bench.see(NOW + 1), ...bench.second()], 'prepare').length, 1);
});

test('a message from the wrong sender is ignored without an alarm', () => {
	const bench = new SubmitBench();
	const submission = messageOf(bench, paramsOf(0));
	changeSender(bench);
	bench.receive('other', { kind: 'sub', body: submission }, NOW);
	assert.equal(bench.state.messages.size, 0);
	assert.equal(bench.state.alarms.size, 0);
});

test('a message that does not match its partition is rejected before any verification', () => {
	const lies: Readonly<Record<string, (bench: SubmitBench) => Submission>> = {
		sender: (bench) => messageOf(bench, paramsOf(0), { from: blsAddress(new Uint8Array(48)) }),
		receiver: (bench) => messageOf(bench, paramsOf(0), { to: minerAddress(actorId(1_001)) }),
		value: (bench) => messageOf(bench, paramsOf(0), { value: attoFil(1n) }),
		partition: (bench) => ({ ...messageOf(bench, paramsOf(1)), work: workOf(0).id }),
		deadline: (bench) => messageOf(bench, paramsOf(0, { deadline: deadlineIndex(4) })),
		'proof-type': (bench) => messageOf(bench, paramsOf(0, { proofType: 11 })),
		'proof-length': (bench) => messageOf(bench, paramsOf(0, { proof: new Uint8Array(191) })),
		'commit-epoch': (bench) => messageOf(bench, paramsOf(0, { commitEpoch: challenge.close })),
		skips: (bench) => messageOf(bench, paramsOf(0, { skipped: sectors })),
	};
	for (const [what, lie] of Object.entries(lies)) {
		const bench = new SubmitBench();
		const effects = bench.receive('other', { kind: 'sub', body: lie(bench) }, NOW);
		const reason = what === 'deadline' ? 'partition' : what;
		assert.equal(decided(effects, 'submission-refused')[0]?.reason, reason);
		assert.deepEqual(of(effects, 'check-message'), [], what);
		assert.equal(bench.state.messages.size, 0, what);
		// It does not stop this node from signing, unless it may be an old sender's.
		bench.prove(0);
		assert.equal(of(bench.see(NOW), 'prepare').length, what === 'sender' ? 0 : 1, what);
	}
});

test('a message is accepted only after its signature and proof are verified', () => {
	for (const [signature, proof] of [
		['bad', 'good'],
		['good', 'bad'],
	] as const) {
		const bench = new SubmitBench();
		const lie = messageOf(bench, paramsOf(0, { proof: new Uint8Array(192).fill(9) }));
		const heard = bench.receive('other', { kind: 'sub', body: lie }, NOW);
		assert.equal(of(heard, 'check-message').length, 1);
		const checked = bench.give({ type: 'message-checked', cid: lie.cid, verdict: signature });
		verifyAll(bench, checked, proof);
		bench.prove(0);
		assert.equal(of(bench.see(NOW), 'prepare').length, 1, `signature ${signature}, proof ${proof}`);
		assert.ok(![...bench.disk.keys()].some((key) => key.endsWith(lie.cid)), 'it is not stored');
	}
});

test('a message that already failed on chain is still validated, so that digests converge', () => {
	const bench = new SubmitBench();
	const message = messageOf(bench, paramsOf(0));
	bench.receive('other', { kind: 'sub', body: message }, NOW);
	bench.give({ type: 'message-checked', cid: message.cid, verdict: 'unavailable' });
	bench.see(NOW + 1, { nonce: 1 });
	const lookup = { message: message.cid, exitCode: 7, height: epoch(NOW), tipSet: [], gasUsed: 0 };
	bench.give({ type: 'searched', cid: message.cid, epoch: epoch(NOW + 1), lookup, posted: false });
	assert.deepEqual(bench.state.messages.get(message.cid)?.status, { name: 'failed', exitCode: 7 });
	bench.now += limits.verifyRetryMs;
	assert.equal(of(bench.second(), 'check-message').length, 1);
});

test('a message that skips sectors outside the partition does not prevent signing', () => {
	const bench = new SubmitBench();
	const lie = messageOf(bench, paramsOf(0, { skipped: Bitfield.of([9]) }));
	const checked = [...receiveMessage(bench, lie), ...bench.second()];
	assert.deepEqual(of(checked, 'verify'), []);
	assert.equal(decided(checked, 'submission-refused')[0]?.reason, 'skips');
	bench.prove(0);
	assert.equal(of(bench.see(NOW), 'prepare').length, 1);
});

test('an external message raises one alarm, which lasts while it is in the mpool and does not hide later ones', () => {
	const { bench, submission } = signedOnce();
	const foreign = (name: string): PoolMessage => ({ ...submission, cid: `baf${name}` as CidText, call: null });
	const told = (effects: readonly Effect[]) =>
		of(effects, 'alarm').filter(({ alarm }) => alarm.code === 'foreign-message').length;
	const cleared = (effects: readonly Effect[]) =>
		of(effects, 'alarm-cleared').filter(({ code }) => code === 'foreign-message').length;
	const pass = (ms: number): readonly Effect[] => {
		bench.now += ms;
		return bench.second();
	};
	assert.equal(told(bench.see(NOW, { pool: [foreign('a')] })), 1);
	pass(limits.alarmMs / 2);
	assert.equal(told(bench.see(NOW, { pool: [foreign('a')] })), 0);
	assert.equal(cleared(pass(limits.alarmMs / 2)), 0, 'it was there half a day ago');
	assert.equal(cleared(pass(limits.alarmMs / 2)), 1);
	assert.ok(told(bench.see(NOW, { pool: Array.from({ length: 2_000 }, (_, i) => foreign(`b${i}`)) })) > 0);
	pass(limits.alarmMs);
	assert.equal(told(bench.see(NOW, { pool: [foreign('c')] })), 1);
});
