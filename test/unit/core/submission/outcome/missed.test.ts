/** When a partition counts as missed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Submission } from '../../../../../src/codec/mesh/submission.ts';
import type { Effect, Event } from '../../../../../src/core/api.ts';
import { view } from '../../../../../src/core/views/view.ts';
import { Bitfield } from '../../../../../src/domain/bitfield.ts';
import { epoch } from '../../../../../src/domain/ids.ts';
import { limits } from '../../../../../src/domain/limits.ts';
import type { Role } from '../../../../../src/domain/roster.ts';
import { CoreBench, DUE_CHALLENGE as challenge } from '../../../../support/core.ts';
import { dueOf, messageOf, paramsOf } from '../../../../support/submit-bench.ts';
import { showChain } from '../../events.ts';

const due = [0, 1].map(dueOf);
const JUDGED = challenge.close + limits.confirmationEpochs;

class MissBench extends CoreBench {
	constructor(self: readonly Role[]) {
		super({ self, other: ['chain', 'submitter'], p: ['prover'] });
		for (let i = 0; i < 24; i++) this.second();
	}

	/** The full node's answer to `look-back`; null if the query fails. */
	ended: Bitfield | null = Bitfield.empty;

	override give(event: Event): readonly Effect[] {
		const effects = super.give(event);
		const asked = effects.flatMap((effect) => (effect.type === 'look-back' ? [effect.work.key] : []));
		return [...effects, ...asked.flatMap((key) => this.give({ type: 'looked-back', key, posted: this.ended }))];
	}

	/** Delivers a local view, which includes the deadline until it closes. */
	see(at: number, posted: readonly number[] = []): readonly Effect[] {
		const seen = { challenge, due, posted: at < challenge.open ? null : Bitfield.of(posted) };
		return [...showChain(this, at, at < challenge.close ? [seen] : []), ...this.second()];
	}

	get sender(): string {
		return this.state.roster.roster.miners[0]?.sender ?? '';
	}

	/** Partitions with the alarm, ascending. */
	get missed(): readonly unknown[] {
		return this.state.alarms
			.values()
			.filter(({ alarm: { code } }) => code === 'deadline-missed')
			.map(({ alarm: { facts } }) => facts['partition'])
			.sort((a, b) => Number(a) - Number(b));
	}

	/** A peer publishes a message for the first partition. */
	tell(): Submission {
		const submission = messageOf(this, paramsOf(0));
		this.receive('other', { kind: 'sub', body: submission }, challenge.open + 5);
		return submission;
	}
}

test('deadline-missed is raised at the first view after the close, however long the outage', () => {
	const bench = new MissBench(['chain', 'submitter']);
	bench.see(challenge.open);
	bench.see(challenge.close - 2, [1]);
	bench.give({ type: 'chain-lost' });
	bench.see(challenge.close + 300);
	assert.deepEqual(bench.missed, [0]);
});

test('a partition is shown as missed once the chain has shown that, and only where it did not land', () => {
	const bench = new MissBench(['chain', 'submitter']);
	const shown = (): readonly boolean[] => view(bench.state, bench.now).items.map(({ missed }) => missed);
	bench.see(challenge.open);
	bench.see(challenge.close - 1, [1]);
	assert.deepEqual(shown(), [false, false]);
	bench.see(challenge.close);
	assert.deepEqual(shown(), [false, false]);
	bench.see(JUDGED);
	assert.deepEqual(shown(), [true, false]);
});

test('a message that may be in the last tipset delays showing a miss', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	const { cid } = bench.tell();
	const message = bench.state.messages.get(cid);
	assert.ok(message !== undefined);
	Object.assign(message, { proofCheck: 'passed', signatureCheck: 'passed' });
	const isMissed = (): boolean | undefined => view(bench.state, bench.now).items[0]?.missed;
	bench.see(JUDGED - 1);
	assert.equal(isMissed(), false);
	bench.see(JUDGED);
	assert.equal(isMissed(), true);
});

test('deadline-missed is raised again after each restart', () => {
	const bench = new MissBench(['chain', 'submitter']);
	bench.see(challenge.open);
	bench.see(challenge.close - 2, [1]);
	for (const at of [JUDGED + 30, JUDGED + 60]) {
		bench.restart();
		assert.deepEqual(bench.missed, []);
		bench.see(at);
		assert.deepEqual(bench.missed, [0]);
	}
});

test('messages are searched for before a miss is reported', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	const { cid } = bench.tell();
	// No view shows it as posted, and this node tracks no messages because it is not a submitter.
	bench.see(challenge.close - 1, [1]);
	const searched = bench.see(JUDGED).filter(({ type }) => type === 'search');
	assert.equal(searched.length, 1);
	assert.deepEqual(bench.missed, []);
	const lookup = { message: cid, exitCode: 0, height: epoch(challenge.close - 1), tipSet: [], gasUsed: 0 };
	bench.give({ type: 'searched', cid, epoch: epoch(JUDGED), lookup, posted: false });
	bench.see(JUDGED + 1);
	assert.deepEqual(bench.missed, []);
	bench.restart();
	bench.see(JUDGED + 2);
	assert.deepEqual(bench.missed, [], 'nor by the next life');
});

test('a failed search is retried, and a message that is not on chain does not prevent the alarm', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	const { cid } = bench.tell();
	bench.see(JUDGED);
	bench.give({ type: 'searched', cid, epoch: epoch(-1), lookup: null, posted: false });
	assert.equal(bench.see(JUDGED + 1).filter(({ type }) => type === 'search').length, 1);
	bench.give({ type: 'searched', cid, epoch: epoch(JUDGED + 1), lookup: null, posted: false });
	bench.see(JUDGED + 2);
	assert.deepEqual(bench.missed, [0, 1]);
});

test('failing searches do not suppress the alarm, and a late success clears it', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	const { cid } = bench.tell();
	bench.see(challenge.close - 1, [1]);
	const fail = (): unknown => bench.give({ type: 'searched', cid, epoch: epoch(-1), lookup: null, posted: false });
	const last = challenge.close + limits.announcementGraceEpochs;
	for (let at = JUDGED; at < last; at++) {
		bench.see(at);
		assert.deepEqual(bench.missed, [], `at ${at}`);
		fail();
	}
	bench.see(last);
	assert.deepEqual(bench.missed, [0]);
	const lookup = { message: cid, exitCode: 0, height: epoch(challenge.close - 1), tipSet: [], gasUsed: 0 };
	bench.give({ type: 'searched', cid, epoch: epoch(last), lookup, posted: false });
	bench.see(last + 1);
	assert.deepEqual(bench.missed, []);
});

test('a node that returns long after the close searches before it reports a miss', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	const { cid } = bench.tell();
	bench.see(challenge.close - 1, [1]);
	const late = JUDGED + limits.announcementGraceEpochs;
	for (const at of [late, late + 1]) {
		bench.see(at);
		assert.deepEqual(bench.missed, [], 'the search is under way');
	}
	bench.give({ type: 'searched', cid, epoch: epoch(-1), lookup: null, posted: false });
	bench.see(late + 2);
	assert.deepEqual(bench.missed, [0]);
});

test('a node that was down while peers posted reports no miss', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	bench.restart();
	bench.ended = Bitfield.of([0]);
	bench.see(JUDGED + 100);
	assert.deepEqual(bench.missed, [1]);
});

test('if look-back keeps failing, the miss is reported when the search period ends', () => {
	const bench = new MissBench(['chain']);
	bench.see(challenge.open);
	bench.ended = null;
	bench.see(JUDGED);
	assert.deepEqual(bench.missed, []);
	bench.see(challenge.close + limits.announcementGraceEpochs);
	assert.deepEqual(bench.missed, [0, 1]);
});
