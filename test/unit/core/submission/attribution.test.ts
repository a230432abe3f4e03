/** Messages that a peer attributes to the wrong work id. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EnvelopeBody } from '../../../../src/codec/mesh/envelope.ts';
import { submissionOf } from '../../../../src/codec/mesh/submission.ts';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import type { Event } from '../../../../src/core/api.ts';
import { step } from '../../../../src/core/poster.ts';
import { isAccepted, type Message } from '../../../../src/core/submission/index.ts';
import { hex32, type WorkId } from '../../../../src/domain/ids.ts';
import { Story } from '../../../stories/story.ts';

const FALSE_ROOT = hex32('ab'.repeat(32));

/**
 * A submitter with no message for its partition, a second work id for the same partition, and a peer's message that is
 * valid for the first.
 */
function bench({ manifestComes = true, verdicts = 'at once' } = {}) {
	const story = new Story();
	story.tell(`
		mesh alpha=chain+submitter beta=chain+submitter gamma=chain+submitter store=storage/all p1=prover
		chain full
		await push reason=signed as=signer
		run 4`);
	const { world } = story;
	const { state } = world.named('alpha');
	assert.ok(state);
	const [own] = state.messages.values();
	const work = state.partitions.get(own?.submission.work ?? ('' as WorkId));
	assert.ok(own !== undefined && work !== undefined);
	// Forget this node's own message.
	state.messages.delete(own.submission.cid);
	const { cid, signed } = own.submission;
	const judged: WorkId[] = [];
	const waiting: Event[] = [];
	/** Answers all checks. The proof is valid for only one work id. */
	const feed = (...events: Event[]): void => {
		for (const event of events) {
			for (const effect of step(state, event, state.now).after) {
				if (effect.type === 'check-message') events.push({ type: 'message-checked', cid: effect.cid, verdict: 'good' });
				if (effect.type !== 'verify') continue;
				judged.push(effect.work.id);
				const verdict = effect.work.id === work.item.id ? 'good' : 'bad';
				const answer: Event = { type: 'verified', work: effect.work.id, hash: effect.hash, verdict };
				if (verdicts === 'later') waiting.push(answer);
				else events.push(answer);
			}
		}
	};
	let sequence = 2 ** 40;
	const say = (name: string, body: EnvelopeBody): void => {
		const { id: from } = world.named(name);
		const { network } = state.config;
		const envelope = { network, from, incarnation: 1, sequence: sequence++, epoch: work.item.open, ...body };
		feed({ type: 'statement', envelope, raw: new Uint8Array(), relay: from, ageMs: 0 });
	};
	const { partition, sectorCount, ...challenge } = work.item;
	const due = { partition, sectorCount, sectorRoot: FALSE_ROOT };
	const other = workItem(state.config.network, challenge, due);
	say('beta', { kind: 'ann', body: { challenge, items: [due] } });
	assert.ok(state.partitions.has(other.id));
	const sectors = state.manifests.get(work.item.sectorRoot)?.sectors;
	assert.ok(sectors);
	if (manifestComes) feed({ type: 'manifest-held', root: FALSE_ROOT, sectors });
	return {
		state,
		world,
		feed,
		own: own.submission,
		right: work.item.id,
		wrong: other.id,
		tell: (name: string, id: WorkId): void => say(name, { kind: 'sub', body: submissionOf(id, signed) }),
		taken: (): Message | undefined => state.messages.get(cid),
		/** The work ids that the proof was verified against. */
		judged: (): readonly WorkId[] => judged,
		judge: (): void => feed(...waiting.splice(0)),
	};
}

type Bench = ReturnType<typeof bench>;

function assertTaken({ taken, right }: Bench): void {
	const message = taken();
	assert.ok(message !== undefined && isAccepted(message));
	assert.equal(message.status.name, 'pending');
	assert.equal(message.submission.work, right);
	assert.equal(message.statement?.envelope.body.work, right, 'and told on as such');
}

test('a misattributed message is accepted once the right attribution arrives', () => {
	const mesh = bench();
	mesh.tell('beta', mesh.wrong);
	assert.deepEqual(mesh.taken()?.status, { name: 'invalid', fault: 'proof' });
	assert.deepEqual(
		mesh.state.alarms.values().flatMap(({ alarm: { code, subject } }) => (code === 'bad-submission' ? [subject] : [])),
		[mesh.world.named('beta').id],
	);
	mesh.tell('gamma', mesh.right);
	assertTaken(mesh);
});

test('an attribution that arrives during a verification is checked next', () => {
	const mesh = bench({ verdicts: 'later' });
	mesh.tell('beta', mesh.wrong);
	mesh.tell('gamma', mesh.right);
	assert.equal(mesh.taken()?.submission.work, mesh.wrong);
	mesh.judge();
	assertTaken(mesh);
});

test('an attribution without a manifest does not block the right one', () => {
	const mesh = bench({ manifestComes: false });
	mesh.tell('beta', mesh.wrong);
	assert.equal(mesh.taken()?.status.name, 'pending', 'it cannot be judged');
	mesh.tell('gamma', mesh.right);
	assertTaken(mesh);
});

test('a peer may correct its own attribution', () => {
	const mesh = bench();
	mesh.tell('gamma', mesh.wrong);
	mesh.tell('gamma', mesh.right);
	assertTaken(mesh);
});

test('a wrong attribution is verified only once', () => {
	const mesh = bench();
	for (let i = 0; i < 3; i++) mesh.tell('beta', mesh.wrong);
	assert.deepEqual(mesh.judged(), [mesh.wrong]);
	mesh.tell('gamma', mesh.right);
	for (const name of ['beta', 'gamma']) mesh.tell(name, mesh.wrong);
	assertTaken(mesh);
	assert.ok(!mesh.judged().slice(1).includes(mesh.wrong));
});

test('an mpool message is attributed by the local view', () => {
	const mesh = bench();
	mesh.tell('beta', mesh.wrong);
	const view = mesh.world.chain.view();
	const { cid, bytes, signed, call } = mesh.own;
	mesh.feed({
		type: 'chain-view',
		view: { ...view, sender: { ...view.sender, pool: [{ cid, bytes, signed, call }] } },
	});
	assertTaken(mesh);
});

test("signing a message locally overrides a peer's attribution of the same bytes", () => {
	const mesh = bench();
	mesh.tell('beta', mesh.wrong);
	const sender = mesh.state.senders.get(mesh.own.signed.message.from);
	assert.ok(sender);
	sender.busy = { work: mesh.right, nonce: mesh.own.signed.message.nonce };
	mesh.feed({ type: 'signed', submission: mesh.own });
	assertTaken(mesh);
});
