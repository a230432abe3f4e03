/** When a submitter signs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recoveryItem } from '../../../../../src/codec/mesh/recovery.ts';
import type { Submission } from '../../../../../src/codec/mesh/submission.ts';
import { resultHash } from '../../../../../src/codec/mesh/work-id.ts';
import type { Effect, EffectOf } from '../../../../../src/core/api.ts';
import type { Partition } from '../../../../../src/core/deadlines/index.ts';
import { retire } from '../../../../../src/core/deadlines/retention.ts';
import { FIRST_SYNC_MS } from '../../../../../src/core/membership/identity.ts';
import { ranking } from '../../../../../src/core/membership/index.ts';
import { updateDeadlines } from '../../../../../src/core/poster.ts';
import { progressOf } from '../../../../../src/core/submission/index.ts';
import { isLive } from '../../../../../src/core/submission/messages.ts';
import { STALE_VIEW_EPOCHS } from '../../../../../src/core/submission/schedule/readiness.ts';
import { ABSENT_STEPS, submittersOnTurn } from '../../../../../src/core/submission/schedule/turns.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { deadlineIndex, epoch, hex32, sectorNumber } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import { decided } from '../../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE as challenge, idleRecord } from '../../../../support/core.ts';
import {
	clone,
	dueOf,
	messageOf,
	NOW,
	of,
	paramsOf,
	preparedFor,
	SubmitBench,
	sectors,
	signedOnce,
	workIn,
	workOf,
} from '../../../../support/submit-bench.ts';
import { firstOf, receiveMessage, receiveResult, resultOf, showView } from '../../events.ts';

test('nothing is signed before the delay after open, and nothing for a partition that is posted or unproven', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	assert.deepEqual(of(bench.see(NOW - 1), 'prepare'), []);
	assert.deepEqual(of(bench.see(NOW, { posted: [0] }), 'prepare'), []);
	const other = new SubmitBench();
	assert.deepEqual(of(other.see(NOW), 'prepare'), []);
});

test('signing waits while the mpool is unreadable and there is time', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	assert.deepEqual(of(bench.see(NOW, { pool: null }), 'prepare'), []);
	const prepare = firstOf(bench.see(NOW), 'prepare');
	bench.see(NOW, { pool: null });
	assert.deepEqual(of(bench.give(preparedFor(prepare)), 'sign'), []);
	assert.equal(of(bench.see(NOW), 'prepare').length, 1, 'it is prepared anew once the pool is read');
});

test('an unreadable mpool stops delaying messages 8 epochs before the close', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const hurry = challenge.close - limits.hurryEpochs;
	assert.deepEqual(of(bench.see(hurry - 1, { pool: null }), 'prepare'), []);
	assert.equal(progressOf(bench.state, workIn(bench, 0)).reason, 'no-pool');
	assert.equal(of(bench.see(hurry, { pool: null }), 'prepare').length, 1);
});

test('a view more than ten epochs old is used only near the close', () => {
	const { close } = challenge;
	const signedAt = (late: number, skipped = Bitfield.empty): number | undefined => {
		const bench = new SubmitBench({ connected: false });
		bench.prove(0, skipped);
		for (let at = NOW; at < close; at++) {
			const challenges = [{ challenge, due: [dueOf(0)], posted: Bitfield.empty }];
			const effects = [...bench.give({ type: 'head', epoch: epoch(at) }), ...showView(bench, at - late, challenges)];
			for (let i = 0; i < 30; i++) effects.push(...bench.second());
			if (of(effects, 'prepare').length > 0) return at;
			assert.equal(
				progressOf(bench.state, workIn(bench, 0)).reason,
				late > STALE_VIEW_EPOCHS ? 'old-view' : 'too-early',
			);
		}
		return undefined;
	};
	assert.equal(signedAt(STALE_VIEW_EPOCHS), NOW + STALE_VIEW_EPOCHS);
	assert.equal(signedAt(STALE_VIEW_EPOCHS + 1), close - limits.hurryEpochs);
	// The delay for doubtful skips also follows the head epoch.
	assert.equal(signedAt(limits.skipHoldEpochs, Bitfield.of([1])), close - limits.hurryEpochs);
});

test('a submitter whose full node has stalled three epochs behind the mesh starts no message', () => {
	const reasonWhenBehind = (epochs: number): string => {
		const bench = new SubmitBench();
		bench.see(NOW);
		for (const end = bench.now + limits.rankMs + 1; bench.now < end;) bench.second();
		for (const chainNode of [1, 2]) bench.receiveEpoch(chainNode, NOW + epochs);
		bench.prove(0);
		bench.second();
		return progressOf(bench.state, workIn(bench, 0)).reason;
	};
	assert.notEqual(reasonWhenBehind(2), 'old-view');
	assert.equal(reasonWhenBehind(3), 'old-view');
});

test('a recovery is not signed if its cutoff has come while a slow full node prepared it', () => {
	const signsAt = (head: number): boolean => {
		const bench = new SubmitBench({ connected: false });
		const work = recoveryItem(challenge.miner, challenge.deadline + 2, NOW + 5);
		const good = Bitfield.of([7]);
		bench.see(NOW);
		const asked = bench.give({ type: 'recoverable', work, good, bad: Bitfield.empty });
		assert.equal(of(asked, 'prepare-recovery').length, 1);
		bench.give({ type: 'head', epoch: head });
		const gas = { limit: 1_000, feeCap: 10_000n, premium: 1_000n };
		const batch = { declarations: [{ deadline: work.deadline, partition: 0, sectors: good }], proofGas: [1_000], gas };
		const read = { epoch: NOW, settled: Bitfield.empty, batch, actorNonce: 0, nextNonce: 0 };
		return of(bench.give({ type: 'recovery-prepared', work: work.id, ...read }), 'sign').length > 0;
	};
	assert.deepEqual([NOW + 3, NOW + 4].map(signsAt), [true, false]);
});

test('a submitter whose full node catches up signs nothing for a deadline that two other chain nodes saw close', () => {
	const { close } = challenge;
	const signs = (epochs: readonly number[], change?: (bench: SubmitBench) => void): boolean => {
		const bench = new SubmitBench();
		bench.prove(0);
		for (const [i, at] of epochs.entries()) bench.receiveEpoch(i, at);
		change?.(bench);
		// The node may consider its full node stalled and give the others a turn.
		const effects = [...bench.see(NOW), ...bench.second(), ...bench.see(NOW + limits.turnEpochs), ...bench.second()];
		return of(effects, 'prepare').length > 0;
	};
	assert.equal(signs([close, close]), false);
	assert.equal(signs([close, close, close + 1]), false);
	// One wrong peer cannot prevent signing, whether the others are absent, present or silent.
	assert.equal(signs([close]), true);
	assert.equal(signs([NOW, close]), true);
	assert.equal(signs([NOW, close, NOW]), true);
	// Two of four chain nodes are not a majority.
	assert.equal(signs([NOW, close, close]), true);
	const fallSilent = (bench: SubmitBench): void => {
		for (const end = bench.now + limits.rankMs + 1; bench.now < end;) bench.second();
		bench.receiveEpoch(1, close + 1);
		assert.equal(bench.state.clock.others?.epoch, close + 1);
	};
	assert.equal(signs([NOW, close], fallSilent), true);
});

test('an absent better-ranked submitter keeps its step, because it may be signing across a split', () => {
	const bench = new SubmitBench({ first: 'other' });
	bench.prove(0);
	for (let at = NOW; at < NOW + limits.turnEpochs; at++) assert.deepEqual(of(bench.see(at), 'prepare'), []);
	assert.equal(of(bench.see(NOW + limits.turnEpochs), 'prepare').length, 1);
	const late = new SubmitBench({ first: 'other' });
	late.prove(0);
	assert.equal(of(late.see(challenge.close - limits.lastEpochs), 'prepare').length, 1, 'nobody waits at the end');
});

test('each absent submitter keeps its step, so that three sides of a split do not sign together', () => {
	const roles = ['chain', 'submitter'] as const;
	const bench = new CoreBench({ self: roles, a: roles, b: roles, c: roles });
	const { periodStart, deadline, miner } = challenge;
	const address = bench.state.roster.roster.miners[0]?.sender;
	const order = ranking(bench.state, `${address}/${periodStart}/${deadline}`, 'submitter', miner);
	const rank = order.indexOf(bench.id('self'));
	const work = { item: workOf(0) } as Partition;
	const steps = [0, 1, 2, 3].filter((step) => submittersOnTurn(bench.state, work, step).length > 0);
	assert.equal(steps[0], rank);
	assert.ok(rank > 1, 'there are some before it');
});

test('an offline site delays signing by at most three steps, and submitters without a full node by none', () => {
	const roles = ['chain', 'submitter'] as const;
	const names = 'abcdefgh'.split('');
	const bench = new CoreBench({ self: roles, ...Object.fromEntries(names.map((name) => [name, roles])) });
	/** This node's rank differs for each deadline. */
	const isFirstAfter = (steps: number): boolean =>
		Array.from({ length: 48 }, (_, i) => ({ item: { ...workOf(0), deadline: deadlineIndex(i) } }) as Partition).every(
			(work) => submittersOnTurn(bench.state, work, steps)[0] === bench.id('self'),
		);
	assert.equal(isFirstAfter(ABSENT_STEPS), true);
	assert.equal(isFirstAfter(ABSENT_STEPS - 1), false);
	for (const name of names) bench.receive(name, { kind: 'rec', body: idleRecord({ chain: false }) }, NOW);
	assert.equal(isFirstAfter(0), true);
});

test('a nonce taken since the view is passed over, after checking that it is not for this partition', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	bench.receiveEpoch(0, NOW);
	const [prepare] = of(bench.see(NOW), 'prepare');
	assert.equal(prepare?.readsPool, false);
	const [again] = of(bench.give({ ...preparedFor(prepare), nextNonce: 1 }), 'prepare');
	assert.equal(again?.readsPool, true);
	const [sign] = of(bench.give({ ...preparedFor(again), nextNonce: 1 }), 'sign');
	assert.equal(sign?.nonce, 1);
});

test('the mpool is reread before each message while a submitter is unavailable', () => {
	const signs = (at: number, partition: number): boolean => {
		const bench = new SubmitBench();
		bench.prove(0);
		const prepare = firstOf(bench.see(at), 'prepare');
		const pool = prepare.readsPool ? [messageOf(bench, paramsOf(partition))] : [];
		const effects = bench.give({ ...preparedFor(prepare), pool });
		assert.deepEqual(of(bench.second(), 'prepare'), [], 'it waits for the next view');
		return of(effects, 'sign').length > 0;
	};
	assert.equal(signs(NOW, 0), false);
	assert.equal(signs(NOW, 1), true, 'for another partition');
	assert.equal(signs(challenge.close - limits.lastEpochs, 0), true, 'nobody waits at the end');
});

/** Another submitter's message for the partition, with the proof that is known here. */
function adopt(bench: SubmitBench, partition: number, nonce = 0): Submission {
	const submission = messageOf(bench, paramsOf(partition), { nonce });
	receiveMessage(bench, submission);
	assert.ok(
		[...bench.state.messages.values()].some((known) => known.submission.cid === submission.cid && isLive(known)),
	);
	return submission;
}

test('a signed message is discarded if another partition took its nonce meanwhile', () => {
	for (const isTaken of [false, true]) {
		const bench = new SubmitBench();
		bench.prove(0);
		bench.prove(1);
		const prepare = firstOf(bench.see(NOW), 'prepare');
		const sign = firstOf(bench.give(preparedFor(prepare)), 'sign');
		if (isTaken) adopt(bench, 1);
		const effects = bench.give({
			type: 'signed',
			submission: messageOf(bench, sign.call.params, { nonce: sign.nonce }),
		});
		assert.equal(of(effects, 'push').length, isTaken ? 0 : 1);
	}
});

test('an mpool message under validation delays signing until the last epochs', () => {
	for (const at of [NOW, challenge.close - limits.lastEpochs]) {
		const bench = new SubmitBench();
		bench.prove(0);
		const other = messageOf(bench, paramsOf(0, { proof: new Uint8Array(192).fill(99) }));
		assert.equal(of(bench.see(at, { pool: [other] }), 'prepare').length, at === NOW ? 0 : 1);
	}
});

test('a signed message is discarded if the node lost the submitter role meanwhile', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const prepare = firstOf(bench.see(NOW), 'prepare');
	const sign = firstOf(bench.give(preparedFor(prepare)), 'sign');
	const roster = bench.rosterOf({ p: ['prover'], self: ['chain'], other: ['chain', 'submitter'] }, 2);
	bench.give({ type: 'roster', roster, hash: hex32('12'.repeat(32)) });
	const effects = bench.give({ type: 'signed', submission: messageOf(bench, sign.call.params, { nonce: sign.nonce }) });
	assert.deepEqual(of(effects, 'push'), []);
});

test('a retry waits until the failure is confirmed if there is time, and the turns restart', () => {
	const late = challenge.close - limits.skipHoldEpochs;
	for (const [failedAt, pause] of [
		[NOW + 2 * limits.turnEpochs, limits.confirmationEpochs],
		[late, 1],
	] as const) {
		const bench = new SubmitBench({ first: 'other' });
		bench.prove(0);
		bench.see(NOW);
		const { cid } = adopt(bench, 0);
		bench.see(failedAt);
		const lookup = { message: cid, exitCode: 7, height: epoch(failedAt), tipSet: [], gasUsed: 0 };
		bench.give({ type: 'searched', cid, epoch: epoch(failedAt), lookup, posted: false });
		const first = Array.from({ length: 9 }, (_, i) => failedAt + i).find(
			(at) => of(bench.see(at, { nonce: 1 }), 'prepare').length > 0,
		);
		assert.equal(first, failedAt + pause + limits.turnEpochs);
	}
});

test('after a second failure the submitters retry one at a time, starting with the next in rank', () => {
	for (const first of ['other', 'self']) {
		const bench = new SubmitBench({ first });
		bench.receiveEpoch(0, NOW);
		bench.prove(0);
		const again = NOW + 2 * limits.confirmationEpochs;
		for (const [nonce, at] of [NOW, again].entries()) {
			const prepared = of(bench.see(at, { nonce }), 'prepare').map(preparedFor);
			const { cid } = adopt(bench, 0, nonce);
			for (const event of prepared) bench.give(event);
			const lookup = { message: cid, exitCode: 7, height: epoch(at), tipSet: [], gasUsed: 0 };
			bench.give({ type: 'searched', cid, epoch: epoch(at), lookup, posted: false });
		}
		const next = Array.from({ length: 9 }, (_, i) => again + 1 + i).find(
			(at) => of(bench.see(at, { nonce: 2 }), 'prepare').length > 0,
		);
		assert.equal(next, again + limits.confirmationEpochs + (first === 'self' ? limits.turnEpochs : 0));
	}
});

test('the switch to shorter steps does not make two turns coincide', () => {
	const bench = new SubmitBench({ first: 'other' });
	const hurry = challenge.close - limits.hurryEpochs;
	bench.prove(0);
	for (const at of [hurry - 1, hurry]) assert.deepEqual(of(bench.see(at), 'prepare'), []);
	assert.equal(of(bench.see(hurry + 1), 'prepare').length, 1);
});

test('a submitter that works through the queue keeps its turn, unless it omits a partition', () => {
	for (const [sent, turn] of [
		[0, NOW + 1 + limits.turnEpochs],
		[1, NOW + limits.turnEpochs],
	] as const) {
		const bench = new SubmitBench({ first: 'other' });
		bench.prove(0);
		bench.prove(1);
		bench.receiveEpoch(0, NOW);
		for (const at of [NOW, NOW + 1]) assert.deepEqual(of(bench.see(at), 'prepare'), []);
		adopt(bench, sent);
		const epochs = Array.from({ length: 4 }, (_, i) => NOW + 2 + i);
		assert.equal(
			epochs.find((at) => of(bench.see(at), 'prepare').length > 0),
			turn,
		);
	}
});

test('other submitters join a slow one after a quarter of the time', () => {
	const bench = new SubmitBench({ first: 'other' });
	bench.prove(0);
	bench.prove(1);
	let at: number = NOW;
	for (; at < challenge.close && of(bench.see(at), 'prepare').length === 0; at++) {
		bench.receiveEpoch(0, at);
		receiveMessage(bench, messageOf(bench, paramsOf(0), { nonce: at }), at);
	}
	const quarter = Math.floor((challenge.close - limits.hurryEpochs - NOW) / 4);
	assert.equal(at, NOW + quarter + limits.turnEpochs);
});

test('a message is stored before it is published and pushed', () => {
	const { bench, submission, effects } = signedOnce();
	assert.ok([...bench.disk.keys()].some((key) => key.startsWith('s/') && key.endsWith(submission.cid)));
	const order = effects.map((effect) => (effect.type === 'publish' ? effect.envelope.kind : effect.type));
	assert.ok(order.indexOf('sub') < order.indexOf('push'), order.join());
});

test('after a long pause a node syncs before it signs', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	bench.now += limits.leaseMs + limits.tickMs;
	assert.deepEqual(of([...bench.see(NOW), ...bench.second()], 'prepare'), []);
	const asked = [...bench.second()];
	for (let ms = 0; ms < FIRST_SYNC_MS; ms += 1_000) asked.push(...bench.second());
	assert.equal(of(asked, 'prepare').length, 1, 'nobody answers');
});

test('if the randomness has changed, prepare is retried at the next view', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const prepare = firstOf([...bench.see(NOW), ...bench.second()], 'prepare');
	const effects = bench.give({ ...preparedFor(prepare), randomness: hex32('77'.repeat(32)) });
	assert.deepEqual(of([...effects, ...bench.second(), ...bench.second()], 'prepare'), []);
	assert.equal(of([...bench.see(NOW + 1), ...bench.second()], 'prepare').length, 1);
});

test('a second rejected push raises an alarm with the reason, until the mpool accepts the message', () => {
	const { bench, submission } = signedOnce();
	const detail = 'not enough funds (required: 2, balance: 1)';
	const refuse = (): readonly Effect[] =>
		bench.give({ type: 'pushed', cid: submission.cid, code: 'chain-rpc', detail });
	assert.deepEqual(of(refuse(), 'alarm'), []);
	assert.equal(of(bench.see(NOW + 1), 'push').length, 1, 'it is pushed again in the next epoch');
	const [raised] = of(refuse(), 'alarm');
	assert.deepEqual(raised?.alarm, {
		code: 'submission-refused',
		subject: submission.work,
		facts: {
			miner: 'f01000',
			deadline: 3,
			partition: 0,
			code: 'chain-rpc',
			detail,
			reason: `The message could not be sent: ${detail}`,
		},
	});
	bench.see(NOW + 2);
	assert.equal(of(bench.give({ type: 'pushed', cid: submission.cid, code: null }), 'alarm-cleared').length, 1);
});

test('a sender is freed if its partition is retired during signing', () => {
	for (const until of ['prepared', 'signed'] as const) {
		const bench = new SubmitBench();
		bench.prove(0);
		const prepare = firstOf([...bench.see(NOW), ...bench.second()], 'prepare');
		const forget = (): void => updateDeadlines(bench.state, () => retire(bench.state, [workIn(bench, 0)], 'no-room'));
		if (until === 'prepared') {
			forget();
			assert.deepEqual(of(bench.give(preparedFor(prepare)), 'sign'), []);
		} else {
			const sign = firstOf(bench.give(preparedFor(prepare)), 'sign');
			forget();
			bench.give({ type: 'signed', submission: messageOf(bench, sign.call.params, { nonce: sign.nonce }) });
		}
		const effects = [...bench.see(NOW + 1), ...bench.prove(1), ...bench.see(NOW + 2), ...bench.second()];
		assert.equal(of(effects, 'prepare').length, 1, until);
	}
});

test('doubtful skips delay signing, and an objection delays it until the safety margin', () => {
	const skipped = Bitfield.of([1]);
	const epochOf = (objected: boolean): number => {
		const bench = new SubmitBench();
		bench.prove(0, skipped);
		const objection = { work: workOf(0).id, sector: sectorNumber(1), holder: bench.id('p') };
		if (objected) bench.receive('p', { kind: 'rec', body: idleRecord({ objections: [objection] }) }, NOW);
		let at: number = NOW;
		const signsAt = (): boolean =>
			of([...bench.see(at), ...bench.second()], 'prepare').some(
				(prepare) => of(bench.give({ ...preparedFor(prepare), epoch: at }), 'sign').length > 0,
			);
		while (!signsAt()) at++;
		return at;
	};
	assert.equal(epochOf(false), challenge.close - limits.skipHoldEpochs);
	assert.equal(epochOf(true), challenge.close - limits.marginEpochs);
});

test('a held proof is estimated again after a failure or a timeout, and neither raises an alarm', () => {
	const bench = new SubmitBench();
	bench.prove(0, Bitfield.of([1]));
	const failed = {
		type: 'prepare-failed',
		work: workOf(0).id,
		code: 'chain-rpc',
		refused: true,
		detail: 'no',
	} as const;
	const answers = [
		() => failed,
		() => failed,
		(prepare) => ({ ...preparedFor(prepare), isPredicted: true }),
		preparedFor,
	];
	const effects = [];
	for (let at: number = NOW; at < challenge.close - limits.skipHoldEpochs; at++) {
		for (const prepare of of([...bench.see(at), ...bench.second()], 'prepare'))
			effects.push(...bench.give(answers.shift()(prepare)));
	}
	assert.deepEqual([answers, of(effects, 'alarm'), of(effects, 'sign')], [[], [], []]);
});

test('prepare is repeated for a result with fewer skips, but not for an equivalent proof', () => {
	const bench = new SubmitBench();
	const late = challenge.close - limits.skipHoldEpochs;
	bench.prove(0, Bitfield.of([1, 2]));
	const first = firstOf([...bench.see(late), ...bench.second()], 'prepare');
	assert.equal(first.skipped.size, 2);
	bench.prove(0, Bitfield.of([1]), 0);
	const effects = [...bench.give(preparedFor(first)), ...bench.second()];
	assert.deepEqual([...of(effects, 'sign'), ...of(effects, 'prepare')], [], 'it may get better still in that epoch');
	const second = firstOf([...bench.see(late + 1), ...bench.second()], 'prepare');
	assert.equal(second.skipped.size, 1);
	const hashOf = (fill: number) => resultHash(new Uint8Array(192).fill(fill), Bitfield.of([1]));
	const lower = Array.from({ length: 50 }, (_, fill) => fill).find((fill) => hashOf(fill) < hashOf(0));
	assert.ok(lower !== undefined);
	bench.prove(0, Bitfield.of([1]), lower);
	const [sign] = of(bench.give(preparedFor(second)), 'sign');
	assert.equal(sign?.call.params.skipped.size, 1);
	assert.equal(sign?.call.params.proof[0], lower, 'the best one of now');
});

test('a submitter with a cloned key signs nothing', () => {
	const stages: readonly ((bench: SubmitBench) => readonly Effect[])[] = [
		(bench) => [...bench.see(NOW), ...bench.second()],
		(bench) => bench.give(preparedFor({ type: 'prepare', work: workOf(0) } as EffectOf<'prepare'>)),
		(bench) => bench.give({ type: 'signed', submission: messageOf(bench, paramsOf(0)) }),
	];
	for (let clonedAt = 0; clonedAt <= stages.length; clonedAt++) {
		const bench = new SubmitBench();
		bench.prove(0);
		const effects = stages.flatMap((stage, i) => {
			if (i === clonedAt) clone(bench);
			return stage(bench);
		});
		const made = effects.filter(({ type }) => type === 'prepare' || type === 'sign' || type === 'push');
		assert.equal(made.length, clonedAt, made.map(({ type }) => type).join());
	}
});

test('every prepare failure is logged, and the second raises an alarm until a message is pushed', () => {
	const bench = new SubmitBench();
	bench.prove(0);
	const fail = (at: number): readonly Effect[] => {
		const [prepare] = of([...bench.see(at), ...bench.second()], 'prepare');
		assert.ok(prepare !== undefined, 'it is tried again at the next epoch');
		const { id } = prepare.work;
		const detail = 'Filecoin.GasEstimateMessageGas did not answer';
		return bench.give({ type: 'prepare-failed', work: id, code: 'chain-timeout', refused: false, detail });
	};
	const first = fail(NOW);
	assert.equal(decided(first, 'submission-refused')[0]?.reason, 'chain-timeout');
	assert.deepEqual(of(first, 'alarm'), []);
	const [raised] = of(fail(NOW + 1), 'alarm');
	assert.equal(raised?.alarm.facts['code'], 'chain-timeout');
	const prepare = firstOf([...bench.see(NOW + 2), ...bench.second()], 'prepare');
	const { cid } = bench.sign(prepare).submission;
	assert.equal(of(bench.give({ type: 'pushed', cid, code: null }), 'alarm-cleared').length, 1);
});

test('submission-refused clears once the partition is on chain, whoever sent the message', () => {
	const refusedTwice = () => {
		const { bench, submission } = signedOnce();
		const refusal = { type: 'pushed', cid: submission.cid, code: 'chain-rpc', detail: 'not enough funds' } as const;
		for (const at of [NOW + 1, NOW + 2]) {
			bench.give(refusal);
			bench.see(at, { posted: [1] });
		}
		assert.deepEqual(refused(bench), [submission.work]);
		return { bench, submission };
	};
	const refused = ({ state }: SubmitBench): readonly string[] =>
		state.alarms.values().flatMap(({ alarm: { code, subject } }) => (code === 'submission-refused' ? [subject] : []));
	const seen = refusedTwice().bench;
	seen.see(NOW + 3, { posted: [0, 1] });
	assert.deepEqual(refused(seen), []);
	// In the last tipset before the close, after which no view shows it.
	const { bench, submission } = refusedTwice();
	const at = epoch(challenge.close);
	const lookup = { message: submission.cid, exitCode: 0, height: at, tipSet: [], gasUsed: 0 };
	bench.give({ type: 'searched', cid: submission.cid, epoch: at, lookup, posted: true });
	assert.deepEqual(refused(bench), []);
});

test('a stored result is verified after a restart even if its prover is now distrusted', () => {
	const bench = new SubmitBench();
	bench.receive('other', { kind: 'ann', body: { challenge, items: [dueOf(0), dueOf(1)] } }, NOW);
	bench.prove(0);
	receiveResult(bench, 'p', resultOf(workOf(1).id, { fill: 99 }), NOW, 'bad');
	bench.restart();
	const effects = [...bench.see(NOW), ...bench.give({ type: 'manifest-held', root: dueOf(0).sectorRoot, sectors })];
	for (let i = 0; i < 8; i++) effects.push(...bench.second());
	assert.deepEqual(
		of(effects, 'verify').map(({ work }) => work.id),
		[workOf(0).id],
	);
});

test("a distrusted prover's queued results are dropped", () => {
	const bench = new SubmitBench({ first: 'self' });
	const tell = (partition: number, fill: number) =>
		bench.receive('p', { kind: 'res', body: resultOf(workOf(partition).id, { fill }) }, NOW);
	const first = firstOf(tell(0, 100), 'verify');
	for (let i = 0; i < limits.candidates; i++) tell(1, 101 + i);
	assert.equal(bench.state.results.get(workOf(1).id)?.candidates.size, limits.candidates);
	bench.give({ type: 'verified', work: first.work.id, hash: first.hash, verdict: 'bad' });
	assert.ok((bench.state.results.get(workOf(1).id)?.candidates.size ?? 0) <= 1, 'at most the one being verified');
});
