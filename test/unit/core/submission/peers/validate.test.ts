/** Forged messages, mpool nonces and reorgs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Envelope } from '../../../../../src/codec/mesh/envelope.ts';
import { type Submission, submissionOf } from '../../../../../src/codec/mesh/submission.ts';
import type { Effect, Event } from '../../../../../src/core/api.ts';
import type { Partition } from '../../../../../src/core/deadlines/index.ts';
import { type State, step } from '../../../../../src/core/poster.ts';
import { leastPremiumAt } from '../../../../../src/core/submission/fees/fee-policy.ts';
import type { Message } from '../../../../../src/core/submission/index.ts';
import { addMessage, markDead } from '../../../../../src/core/submission/messages.ts';
import { nextNonce } from '../../../../../src/core/submission/nonces/nonces.ts';
import {
	FORGED_SUBMISSIONS,
	MESSAGE_CHECKS,
	MESSAGE_CHECKS_PER_AUTHOR,
} from '../../../../../src/core/submission/peers/validate.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import type { SignedMessage } from '../../../../../src/domain/chain/message.ts';
import { attoFil, epoch } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { World } from '../../../../sim/core/world.ts';
import { Story } from '../../../../stories/story.ts';

/** The exit code of builtin-actors for a partition that is already proven. */
const USR_ILLEGAL_ARGUMENT = 16;

/** A submitter with one pending message, and a second submitter. */
function bench() {
	const story = new Story();
	story.tell(`
		mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover
		chain full
		await push reason=signed by=alpha
		run 4`);
	const { world } = story;
	const { state } = world.named('alpha');
	assert.ok(state !== null);
	const [own] = state.messages.values();
	const work = state.partitions.get(own?.submission.work ?? ('' as never));
	assert.ok(own !== undefined && work !== undefined);
	let sequence = 2 ** 40;
	/** Delivers a message and answers its signature check at once. */
	const receive = (submission: Submission, verdict: 'good' | 'bad' | null): number => {
		const envelope: Envelope = {
			network: state.config.network,
			from: world.named('beta').id,
			incarnation: 1,
			sequence: sequence++,
			epoch: work.item.open,
			kind: 'sub',
			body: submission,
		};
		const raw = new Uint8Array();
		const events: Event[] = [{ type: 'statement', envelope, raw, relay: envelope.from, ageMs: 0 }];
		let checks = 0;
		for (const event of events) {
			for (const effect of step(state, event, state.now).after) {
				if (effect.type !== 'check-message') continue;
				checks++;
				if (verdict !== null) events.push({ type: 'message-checked', cid: effect.cid, verdict });
			}
		}
		return checks;
	};
	return { state, world, own, work, receive };
}

/** The same message under another signature. */
function forged({ submission }: { submission: Submission }, i: number, premium = 1n, type: 1 | 2 = 1): Submission {
	const signature = new Uint8Array(type === 1 ? 65 : 96);
	new DataView(signature.buffer).setUint32(0, i);
	const message = { ...submission.signed.message, gasPremium: attoFil(premium) };
	const signed: SignedMessage = { message, signatureType: type, signature };
	return submissionOf(submission.work, signed);
}

test('forged messages are dropped, and a repeat is not checked again', () => {
	const { state, own, receive } = bench();
	const before = state.messages.size;
	for (let i = 0; i < FORGED_SUBMISSIONS * 2; i++) assert.equal(receive(forged(own, i), 'bad'), 1);
	assert.equal(state.messages.size, before);
	assert.equal(state.senders.get(own.sender)?.forged.length, FORGED_SUBMISSIONS);
	assert.equal(receive(forged(own, FORGED_SUBMISSIONS * 2 - 1), 'bad'), 0);
});

test("one author's unvalidated messages cannot fill the table", () => {
	const { state, own, work, receive } = bench();
	const before = state.messages.size;
	fill(state, own, work, limits.challengeSubmissions, receive);
	assert.equal(state.messages.size, before + limits.challengeSubmissions);
	receive(forged(own, 2 ** 31), null);
	assert.equal(state.messages.size, before + limits.challengeSubmissions);
	const mine = forged(own, 2 ** 31 + 1);
	assert.equal(addMessage(state, work, mine).submission.cid, mine.cid);
});

/** Inserts the messages directly, which is faster than one step each. */
function fill(
	state: State,
	own: { submission: Submission },
	work: Partition,
	count: number,
	receive: (submission: Submission, verdict: null) => number,
): void {
	receive(forged(own, 0), null);
	const [first] = [...state.messages.values()].filter(({ signatureCheck }) => signatureCheck !== 'passed');
	for (let i = 1; i < count; i++) {
		addMessage(state, work, forged(own, i)).statement = first?.statement ?? null;
	}
}

test('a forged copy of a BLS message does not replace the real one with the same CID', () => {
	const { state, own, work, receive } = bench();
	const copy = forged(own, 1, 7n, 2);
	const real = forged(own, 2, 7n, 2);
	assert.equal(copy.cid, real.cid);
	receive(copy, null);
	const message = addMessage(state, work, real);
	message.signatureCheck = 'passed';
	assert.deepEqual(state.messages.get(real.cid)?.submission.bytes, real.bytes);
	// The verdict on the forged bytes comes late.
	step(state, { type: 'message-checked', cid: copy.cid, verdict: 'bad' }, state.now);
	assert.equal(state.messages.get(real.cid)?.status.name, 'pending');
});

test('a forged premium does not raise the price', () => {
	const { state, own, receive } = bench();
	receive(forged(own, 1, 10n ** 30n), null);
	assert.ok(leastPremiumAt(state, own.sender, own.nonce) < 1000n);
});

test('mpool messages reserve their nonces unless they are dead', () => {
	const { state, world, own } = bench();
	const view = world.chain.view();
	assert.deepEqual(
		view.sender.pool?.map(({ cid }) => cid),
		[own.submission.cid],
	);
	assert.equal(nextNonce(state, view, 0), own.nonce + 1);
	markDead(state, own, { name: 'closed' });
	assert.equal(nextNonce(state, view, 0), own.nonce);
	state.messages.delete(own.submission.cid);
	assert.equal(nextNonce(state, view, 0), own.nonce + 1, 'an unknown message may land');
});

test('an underpriced late message is replaced to unblock later ones', () => {
	const { state, world, own, work } = bench();
	markDead(state, own, { name: 'closed' });
	const next = addMessage(state, work, withNonce(own.submission, own.nonce + 1));
	Object.assign(next, { signatureCheck: 'passed', proofCheck: 'passed', inMpool: true, seenInMpool: true });
	world.chain.baseFee = 2_000n;
	const signed: { nonce: number; premium: bigint; feeCap: bigint }[] = [];
	for (let i = 0; i < 12; i++) {
		const view = { ...world.chain.view(), epoch: (world.chain.epoch + i) as typeof work.item.open };
		step(state, { type: 'head', epoch: view.epoch }, state.now + 2_000);
		for (const effect of step(state, { type: 'chain-view', view }, state.now).after) {
			if (effect.type === 'sign') signed.push({ nonce: effect.nonce, ...effect.gas });
		}
	}
	const [fill] = signed;
	assert.equal(fill?.nonce, own.nonce);
	assert.ok(fill.premium * 4n >= own.submission.signed.message.gasPremium * 5n);
	assert.ok(fill.feeCap >= 4_000n);
});

function withNonce({ work, signed }: Submission, nonce: number): Submission {
	return submissionOf(work, { ...signed, message: { ...signed.message, nonce } });
}

/** Answers a search with an included message. */
function landed(state: State, { cid }: Submission, height: number, exitCode: number): readonly string[] {
	const lookup = { message: cid, exitCode, gasUsed: 1, tipSet: [], height: epoch(height) };
	const at = epoch(height + 1);
	const { after } = step(state, { type: 'searched', cid, epoch: at, lookup, posted: exitCode === 0 }, state.now);
	return after.flatMap((effect) => (effect.type === 'alarm' ? [effect.alarm.code] : []));
}

test('a duplicate that fails on chain raises double-submission, whichever message is found first', () => {
	for (const refusedFirst of [false, true]) {
		const { state, world, own, work } = bench();
		show(state, world, own, true);
		const copy = addMessage(state, work, withNonce(own.submission, own.nonce + 1));
		Object.assign(copy, { signatureCheck: 'passed', proofCheck: 'passed' });
		const found = [[own, 0] as const, [copy, USR_ILLEGAL_ARGUMENT] as const];
		const alarms = (refusedFirst ? found.reverse() : found).map(([message, exit]) =>
			landed(state, message.submission, work.item.open + 1 + message.nonce, exit),
		);
		assert.deepEqual(alarms, [[], ['double-submission']]);
	}
});

test('a retry after a failure is not a double submission', () => {
	const { state, world, own, work } = bench();
	show(state, world, own, false);
	const next = addMessage(state, work, withNonce(own.submission, own.nonce + 1));
	Object.assign(next, { signatureCheck: 'passed', proofCheck: 'passed' });
	assert.deepEqual(landed(state, own.submission, work.item.open + 1, USR_ILLEGAL_ARGUMENT), []);
	assert.deepEqual(landed(state, next.submission, work.item.open + 2, 0), []);
});

test('concurrent signature checks are bounded overall and per author', () => {
	const { state, own, receive } = bench();
	let asked = 0;
	for (let i = 0; i < 20; i++) asked += receive(forged(own, i), null);
	assert.equal(asked, MESSAGE_CHECKS_PER_AUTHOR);
	for (let judged = 0; judged < 20; judged++) {
		const [cid] = [...state.messages].find(([, { signatureCheck }]) => signatureCheck === 'running') ?? [];
		assert.ok(cid !== undefined, 'the next one is asked about');
		const effects = step(state, { type: 'message-checked', cid, verdict: 'bad' }, state.now).after;
		asked += effects.filter(({ type }) => type === 'check-message').length;
	}
	assert.equal(asked, 20);
	let all = 0;
	for (let i = 0; i < MESSAGE_CHECKS; i++) {
		for (const author of ['x', 'y', 'z', 'u', 'v', 'w']) {
			const submission = forged(own, 1_000 + 100 * i + author.charCodeAt(0));
			const message = addMessage(state, state.partitions.get(submission.work) as Partition, submission);
			message.statement = { envelope: { from: author } } as never;
		}
	}
	all += step(state, { type: 'tick' }, state.now).after.filter(({ type }) => type === 'check-message').length;
	assert.equal(all, MESSAGE_CHECKS);
});

/** Delivers a view with the partition posted or not. By default the message's nonce is used up. */
function show(
	state: State,
	world: World,
	own: Message,
	posted: boolean,
	nonce: number = own.nonce + 2,
): readonly Effect[] {
	const shown = world.chain.view();
	const proven = posted ? Bitfield.of([own.submission.call.params.partition]) : Bitfield.empty;
	const challenges = shown.challenges.map((entry) => ({ ...entry, posted: proven }));
	const view = { ...shown, challenges, sender: { ...shown.sender, nonce } };
	const now = state.now + 1_000;
	const head = step(state, { type: 'head', epoch: view.epoch }, now).after;
	return [...head, ...step(state, { type: 'chain-view', view }, now).after];
}

test('a confirmed message is searched for again if its partition is no longer posted', () => {
	const { state, world, own, work } = bench();
	world.chain.epoch = work.item.open;
	show(state, world, own, true);
	Object.assign(own, { status: { name: 'confirmed', height: work.item.open - 6 }, searching: false });
	const searched = (posted: boolean): readonly string[] => {
		world.chain.epoch++;
		return show(state, world, own, posted).flatMap((effect) => (effect.type === 'search' ? [effect.cid] : []));
	};
	assert.deepEqual(searched(true), []);
	assert.equal(own.status.name, 'confirmed');
	assert.deepEqual(searched(false), [own.submission.cid]);
	assert.notEqual(own.status.name, 'confirmed');
});

test('a reorg revives a displaced message only if no other was signed', () => {
	for (const answered of [false, true]) {
		const { state, world, own, work } = bench();
		world.chain.epoch = work.item.open;
		show(state, world, own, false);
		Object.assign(own, { status: { name: 'nonce-taken' }, searching: false });
		if (answered) {
			const next = addMessage(state, work, withNonce(own.submission, own.nonce + 1));
			Object.assign(next, { signatureCheck: 'passed', proofCheck: 'passed', inMpool: true });
		}
		world.chain.epoch++;
		show(state, world, own, false, own.nonce);
		assert.equal(own.status.name, answered ? 'nonce-taken' : 'pending');
	}
});
