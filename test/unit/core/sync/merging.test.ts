/** Nodes converge on the same state, whatever the order and repetition of statements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BODY_KINDS, type Envelope, type EnvelopeBody, sealEnvelope } from '../../../../src/codec/mesh/envelope.ts';
import { submissionOf } from '../../../../src/codec/mesh/submission.ts';
import { workItem } from '../../../../src/codec/mesh/work-id.ts';
import type { Effect } from '../../../../src/core/api.ts';
import { isCancelled } from '../../../../src/core/deadlines/quorum.ts';
import { contenders } from '../../../../src/core/leases/index.ts';
import { bestResult } from '../../../../src/core/proofs/index.ts';
import { isLive } from '../../../../src/core/submission/messages.ts';
import { buildDigest } from '../../../../src/core/sync/digest.ts';
import { Bitfield } from '../../../../src/domain/bitfield.ts';
import { attoFil, epoch, hex32, type NodeId, partitionIndex, sectorNumber } from '../../../../src/domain/ids.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { PROOF_BYTES } from '../../../../src/domain/proofs/proof.ts';
import type { Role } from '../../../../src/domain/roster.ts';
import type { Challenge } from '../../../../src/domain/work.ts';
import { leaseOf } from '../../../support/claim-bench.ts';
import { CoreBench, DUE_CHALLENGE, idleRecord, MINER } from '../../../support/core.ts';
import { runs } from '../../../support/runs.ts';
import { fc } from '../../../support/seeded.ts';
import { messageOf, paramsOf } from '../../../support/submit-bench.ts';

const LISTENERS = ['x', 'y', 'z'] as const;
const SPEAKERS: Readonly<Record<string, readonly Role[]>> = {
	c1: ['chain', 'submitter'],
	c2: ['chain', 'submitter'],
	s1: ['storage'],
	s2: ['storage'],
	p1: ['prover'],
	p2: ['prover'],
};
const members = { ...Object.fromEntries(LISTENERS.map((name) => [name, []])), ...SPEAKERS };
const ROOT = hex32('33'.repeat(32));
const SECTORS = Bitfield.of([1, 2, 3, 4]);
const NOW = 190;
/** Enough rounds for three members and statements that depend on each other. */
const ROUNDS = 8;
const SENDER = new CoreBench(members).state.roster.roster.miners[0]?.sender ?? '';

/** Two sides of a fork, two partitions each. */
const challenges: readonly Challenge[] = [
	DUE_CHALLENGE,
	{ ...DUE_CHALLENGE, randomness: hex32('6c'.repeat(31).concat('1c')) },
];
const due = [0, 1].map((i) => ({ partition: partitionIndex(i), sectorCount: SECTORS.size, sectorRoot: ROOT }));
const items = challenges.flatMap((challenge) => due.map((one) => workItem('corenet', challenge, one)));

type Speech = readonly [name: string, body: EnvelopeBody];

const item = fc.constantFrom(...items);
const skips = fc.constantFrom(Bitfield.empty, Bitfield.of([1]), Bitfield.of([1, 2]));
const proof = fc.constantFrom(1, 2).map((fill) => new Uint8Array(PROOF_BYTES).fill(fill));
const side = fc.constantFrom(0, 1).map((i) => ({
	challenge: challenges[i] as Challenge,
	works: items
		.slice(2 * i, 2 * i + 2)
		.map(({ id }) => id)
		.sort(),
}));
const said = (...names: readonly string[]) => fc.constantFrom(...names);
const speech: fc.Arbitrary<Speech> = fc.oneof(
	fc.tuple(
		said('c1', 'c2'),
		fc
			.record({ side, items: fc.constantFrom(due, due.slice(0, 1)) })
			.map((drawn): EnvelopeBody => ({ kind: 'ann', body: { challenge: drawn.side.challenge, items: drawn.items } })),
	),
	fc.tuple(
		said('c1', 'c2'),
		side.map(({ challenge, works }): EnvelopeBody => ({ kind: 'tomb', body: { challenge, works, reason: 'reorg' } })),
	),
	fc.tuple(
		said(...Object.keys(SPEAKERS)),
		fc
			.record({ held: fc.subarray(items), term: fc.integer({ min: 1, max: 3 }), permille: fc.nat(999) })
			.map(({ held, term, permille }): EnvelopeBody => {
				const leases = held.map((one) => leaseOf(one, { term, permille })).sort((a, b) => (a.work < b.work ? -1 : 1));
				return { kind: 'rec', body: idleRecord({ leases: leases.slice(0, 1) }) };
			}),
	),
	fc.tuple(
		said('p1', 'p2'),
		fc.record({ item, proof, skipped: skips }).map(
			(drawn): EnvelopeBody => ({
				kind: 'res',
				body: { work: drawn.item.id, proof: drawn.proof, skipped: drawn.skipped, refusals: [], proveMs: 1 },
			}),
		),
	),
	fc.tuple(
		said('c1', 'c2'),
		fc.record({ item, proof, skipped: skips, nonce: fc.nat(2), premium: fc.constantFrom(100n, 200n) }).map(submission),
	),
	fc.tuple(
		said('s1', 's2'),
		fc.record({ item, sectors: fc.constantFrom([1], [1, 2]), first: fc.constantFrom(170, 180) }).map(
			(drawn): EnvelopeBody => ({
				kind: 'ref',
				body: { work: drawn.item.id, sectors: Bitfield.of(drawn.sectors), first: epoch(drawn.first) },
			}),
		),
	),
	fc.tuple(
		said('s1', 's2'),
		fc.subarray([1, 2, 3, 4], { minLength: 1 }).map(
			(sectors): EnvelopeBody => ({
				kind: 'hold',
				body: { miner: MINER, sectors: Bitfield.of(sectors.map(sectorNumber)) },
			}),
		),
	),
	fc.tuple(
		said('s1', 's2'),
		fc.tuple(fc.nat(1), fc.uint8Array()).map(
			([subject, data]): EnvelopeBody => ({
				kind: 'ext',
				body: { key: `later/${subject}`, expires: epoch(10_000), data },
			}),
		),
	),
);

/** A message's proof is valid on only one side of the fork. */
function submission({ item: one, proof: bytes, skipped, nonce, premium }): EnvelopeBody {
	const commitEpoch = epoch(NOW - 1 - (items.indexOf(one) >> 1));
	const params = paramsOf(one.partition, { skipped, proof: bytes, commitEpoch });
	const { signed } = messageOf({ sender: SENDER }, params, { nonce, gasPremium: attoFil(premium) });
	return { kind: 'sub', body: submissionOf(one.id, signed) };
}

/** A passive member that verifies everything and answers sync requests. */
class Listener {
	readonly bench: CoreBench;

	constructor(name: string) {
		const ids = new CoreBench(members);
		this.bench = new CoreBench(members, { self: ids.id(name), roles: [], slots: [] });
		this.#settle(this.bench.give({ type: 'manifest-held', root: ROOT, sectors: SECTORS }));
	}

	receive(envelope: Envelope): void {
		const raw = sealEnvelope(envelope, () => new Uint8Array(64));
		this.#settle(this.bench.give({ type: 'statement', envelope, raw, relay: envelope.from, ageMs: 0 }));
	}

	/** Delivers an event, answers the verifications and returns the effects. */
	give(event: Parameters<CoreBench['give']>[0]): readonly Effect[] {
		return this.#settle(this.bench.give(event));
	}

	#settle(effects: readonly Effect[]): readonly Effect[] {
		return effects.flatMap((effect) => {
			if (effect.type === 'verify') {
				return this.give({ type: 'verified', work: effect.work.id, hash: effect.hash, verdict: 'good' });
			}
			if (effect.type === 'check-message')
				return this.give({ type: 'message-checked', cid: effect.cid, verdict: 'good' });
			return [effect];
		});
	}
}

/** Numbers the statements in order of creation, independent of delivery order. */
function envelopes(bench: CoreBench, speeches: readonly Speech[]): readonly Envelope[] {
	return speeches.map(([name, body], sequence): Envelope => {
		return { network: 'corenet', from: bench.id(name), incarnation: 1, sequence, epoch: epoch(NOW), ...body };
	});
}

/** Everything that decisions rest on. */
function knowledge({ bench: { state } }: Listener, listeners: ReadonlySet<NodeId> = new Set([state.config.self])) {
	const { records, challenges: known, holdings, extensions } = buildDigest(state);
	return {
		known,
		holdings,
		extensions,
		records: records.filter(({ node }) => !listeners.has(node)),
		works: [...state.partitions].map(([id, work]) => ({
			id,
			announcers: work.announcers.keys(),
			tombs: work.tombstones.keys(),
			cancelled: isCancelled(state, work),
			best: bestResult(state, work)?.hash,
			contenders: contenders(state, work).map(({ node, lease }) => [node, lease]),
		})),
		messages: [...state.messages.values()]
			.map((message): [string, boolean] => [message.submission.cid, isLive(message)])
			.sort(([a], [b]) => (a < b ? -1 : 1)),
	};
}

test('statements of every kind merge to the same state in any order and with duplicates', async () => {
	const shuffled = (of: readonly Envelope[], order: readonly number[]): readonly Envelope[] =>
		of
			.map((envelope, i) => ({ envelope, at: order[i] ?? 0 }))
			.sort((a, b) => a.at - b.at)
			.map(({ envelope }) => envelope);
	const kinds = new Set<string>();
	await fc.assert(
		fc.property(
			fc.array(speech, { minLength: 4, maxLength: 24 }),
			fc.array(fc.nat(), { minLength: 24, maxLength: 24 }),
			(speeches, order) => {
				const one = new Listener('x');
				const other = new Listener('x');
				const all = envelopes(one.bench, speeches);
				for (const { kind } of all) kinds.add(kind);
				// Sync redelivers statements that arrived before their dependencies.
				for (let round = 0; round < 3; round++) for (const envelope of all) one.receive(envelope);
				for (let round = 0; round < 3; round++) for (const envelope of shuffled(all, order)) other.receive(envelope);
				assert.deepEqual(knowledge(other), knowledge(one));
				const before = knowledge(one);
				for (const envelope of all) one.receive(envelope);
				assert.deepEqual(knowledge(one), before, 'nothing is new in what is known');
			},
		),
		{ numRuns: runs(40) },
	);
	assert.deepEqual([...kinds].sort(), [...BODY_KINDS].sort(), 'all kinds were drawn');
});

/** Three members with different subsets of the statements. At least one has each author's newest record. */
class Circle {
	readonly listeners = LISTENERS.map((name) => new Listener(name));
	#now = 1_000;

	constructor() {
		for (const one of this.listeners) {
			for (const other of this.listeners) {
				if (one !== other) this.#carry(one, one.give({ type: 'connected', peer: other.bench.state.config.self }));
			}
		}
	}

	/** Advances time until each member has exchanged digests once. */
	round(): void {
		for (let passedMs = 0; passedMs < limits.syncMs; passedMs += limits.lateTickMs) {
			this.#now += limits.lateTickMs;
			for (const one of this.listeners) {
				one.bench.now = this.#now;
				this.#carry(one, one.give({ type: 'tick' }));
			}
		}
	}

	/** Delivers the requested exchanges as the streams would. */
	#carry(one: Listener, effects: readonly Effect[]): void {
		for (const effect of effects) {
			if (effect.type !== 'sync' && effect.type !== 'pull') continue;
			const { peer } = effect;
			const other = this.listeners.find(({ bench }) => bench.state.config.self === peer) as Listener;
			const self = one.bench.state.config.self;
			if (effect.type === 'sync') {
				const asked = other.give({ type: 'sync-asked', request: 1, peer: self, digest: effect.digest });
				const answer = asked.find((found) => found.type === 'answer-sync');
				assert.ok(answer !== undefined);
				this.#carry(one, one.give({ type: 'sync-answered', peer, digest: answer.digest }));
				continue;
			}
			const answer = other
				.give({ type: 'pull-asked', request: 1, peer: self, pull: effect.pull })
				.find((found) => found.type === 'answer-pull');
			assert.ok(answer !== undefined);
			for (const { statement } of answer.statements) one.receive(statement.envelope);
			this.#carry(one, one.give({ type: 'pulled', peer, ok: true, more: answer.more }));
		}
	}
}

test('members with different subsets of the statements converge after a few rounds', async () => {
	await fc.assert(
		fc.property(
			fc.array(fc.tuple(speech, fc.subarray([0, 1, 2], { minLength: 1 })), { minLength: 1, maxLength: 24 }),
			(heard) => {
				const circle = new Circle();
				const all = envelopes(
					(circle.listeners[0] as Listener).bench,
					heard.map(([said]) => said),
				);
				for (const [i, [, who]] of heard.entries()) {
					for (const index of who) circle.listeners[index]?.receive(all[i] as Envelope);
				}
				for (let round = 0; round < ROUNDS; round++) circle.round();
				const selves = new Set(circle.listeners.map(({ bench }) => bench.state.config.self));
				const [first, ...others] = circle.listeners.map((listener) => knowledge(listener, selves));
				for (const other of others) assert.deepEqual(other, first);
			},
		),
		{ numRuns: runs(30) },
	);
});
