/** Values of every body of the mesh protocol, for property tests of the codecs. */

import { encodeSignedMessage } from '../../../src/codec/chain/message.ts';
import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import { TOMBSTONE_REASONS } from '../../../src/codec/mesh/announcement.ts';
import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import { LEASE_PHASES, RELEASE_REASONS } from '../../../src/codec/mesh/lease.ts';
import { estimateKey } from '../../../src/codec/mesh/record.ts';
import { submissionOf } from '../../../src/codec/mesh/submission.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import {
	actorId,
	attoFil,
	deadlineIndex,
	epoch,
	hex32,
	nodeId,
	partitionIndex,
	sectorNumber,
	workIdOf,
} from '../../../src/domain/ids.ts';
import { challengeKeyOf } from '../../../src/domain/work.ts';
import { fc } from '../../support/seeded.ts';

/** Records as the codecs make them: plain objects. */
export const plain = <T extends object>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> =>
	fc.record(model, { noNullPrototype: true }) as fc.Arbitrary<T>;

export const hex = (bytes: number): fc.Arbitrary<string> =>
	fc.uint8Array({ minLength: bytes, maxLength: bytes }).map((raw) => Buffer.from(raw).toString('hex'));
export const hash = hex(32).map(hex32);
export const work = hex(32).map(workIdOf);
export const u32 = fc.integer({ min: 0, max: 0xffff_ffff });
export const u53 = fc.maxSafeNat();
const anyEpoch = fc.integer({ min: -100_000, max: 10_000_000 }).map(epoch);
export const node = fc
	.string({
		unit: fc.constantFrom(...'123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz'.split('')),
		minLength: 4,
		maxLength: 52,
	})
	.map(nodeId);
export const sectors = fc.array(fc.nat({ max: 4_000 }), { maxLength: 60 }).map((numbers) => Bitfield.of(numbers));
/** A list in strictly ascending order of a field, of a function of its members, or of the members themselves. */
export function ascending(member, { by = (value) => value, ...lengths }) {
	const selector = typeof by === 'string' ? (value) => value[by] : by;
	return fc
		.uniqueArray(member, { selector, ...lengths })
		.map((all) => all.toSorted((a, b) => (selector(a) < selector(b) ? -1 : 1)));
}

export const challenge = fc
	.record({
		dry: fc.boolean(),
		nonce: fc.integer({ min: 1, max: 2 ** 40 }),
		miner: u53.map(actorId),
		periodStart: anyEpoch,
		deadline: fc.nat({ max: 47 }).map(deadlineIndex),
		challenge: fc.nat({ max: 10_000_000 }),
		lookback: fc.nat({ max: 100 }),
		window: fc.integer({ min: 1, max: 100 }),
		randomness: hash,
		proofType: fc.constantFrom(10, 11, 12, 13, 14),
	})
	.map(({ dry, nonce, challenge: at, lookback, window, randomness, ...rest }) => ({
		kind: dry ? ('dry' as const) : ('post' as const),
		nonce: dry ? nonce : 0,
		...rest,
		challenge: epoch(at),
		open: epoch(at + lookback),
		close: epoch(at + lookback + window),
		randomness: hex32(`${randomness.slice(0, 62)}3f`),
	}));

const due = plain({
	partition: fc.nat({ max: 2_999 }).map(partitionIndex),
	sectorCount: fc.integer({ min: 1, max: 2_349 }),
	sectorRoot: hash,
});
const announcement = plain({ challenge, items: ascending(due, { by: 'partition', minLength: 1, maxLength: 8 }) });
const tombstone = plain({
	challenge,
	reason: fc.constantFrom(...TOMBSTONE_REASONS),
	works: ascending(work, { minLength: 1, maxLength: 4 }),
});
const lease = plain({
	work,
	term: fc.integer({ min: 1, max: 1_000 }),
	backup: fc.boolean(),
	phase: fc.constantFrom(...LEASE_PHASES),
	permille: fc.nat({ max: 1_000 }),
	workSeconds: u32,
	replaces: fc.option(node),
});
const estimate = plain({
	proofType: fc.nat({ max: 14 }),
	device: fc.string({ maxLength: 8 }),
	p50Ms: u32,
	p95Ms: u32,
	p99Ms: u32,
});

const challengeKey = hex(16).map(challengeKeyOf);
const partitions = fc.array(fc.nat({ max: 2_999 }), { maxLength: 40 }).map((numbers) => Bitfield.of(numbers));

const record = plain({
	rosterVersion: u32,
	rosterHash: hash,
	slots: fc.nat({ max: 64 }),
	idle: fc.nat({ max: 64 }),
	health: fc.nat({ max: 8 }),
	chain: fc.boolean(),
	synced: fc.boolean(),
	keys: fc.option(hash),
	estimates: ascending(estimate, { by: estimateKey, maxLength: 3 }),
	leases: ascending(lease, { by: 'work', maxLength: 4 }),
	ended: ascending(plain({ work, reason: fc.constantFrom(...RELEASE_REASONS) }), { by: 'work', maxLength: 4 }),
	have: ascending(plain({ key: challengeKey, partitions }), { by: 'key', maxLength: 3 }),
	submissions: fc.array(hex(8), { maxLength: 4 }),
	objections: fc.array(
		plain({ work, sector: fc.nat({ max: Number.MAX_SAFE_INTEGER - 1 }).map(sectorNumber), holder: node }),
		{ maxLength: 3 },
	),
	suspects: ascending(node, { maxLength: 3 }),
});
const proof = fc.uint8Array({ minLength: 192, maxLength: 192 });
const result = plain({
	work,
	proof,
	skipped: sectors,
	refusals: fc.array(fc.uint8Array({ minLength: 1, maxLength: 200 }), { maxLength: 3 }),
	proveMs: u32,
});
export const submission = fc
	.record({
		work,
		proof,
		skipped: sectors,
		nonce: u53,
		premium: fc.bigInt({ min: 0n, max: 2n ** 80n }),
		randomness: hash,
	})
	.map(({ work: id, proof: bytes, skipped, nonce, premium, randomness }) => {
		const call = encodeMinerCall({
			kind: 'submit-post',
			params: {
				deadline: deadlineIndex(3),
				partition: partitionIndex(1),
				skipped,
				proofType: 13,
				proof: bytes,
				commitEpoch: epoch(100),
				commitRandomness: randomness,
			},
		});
		const message = {
			version: 0 as const,
			to: 'f01000',
			from: 'f0100',
			nonce,
			value: attoFil(0n),
			gasLimit: 1_000,
			gasFeeCap: attoFil(premium + 1n),
			gasPremium: attoFil(premium),
			...call,
		};
		const signed = { message, signatureType: 1 as const, signature: new Uint8Array(65).fill(5) };
		encodeSignedMessage(signed);
		return submissionOf(id, signed);
	});
const refusal = plain({ work, sectors, first: anyEpoch });
const holdings = plain({ miner: u53.map(actorId), sectors });

const body = fc.oneof(
	announcement.map((value) => ({ kind: 'ann' as const, body: value })),
	record.map((value) => ({ kind: 'rec' as const, body: value })),
	result.map((value) => ({ kind: 'res' as const, body: value })),
	submission.map((value) => ({ kind: 'sub' as const, body: value })),
	tombstone.map((value) => ({ kind: 'tomb' as const, body: value })),
	refusal.map((value) => ({ kind: 'ref' as const, body: value })),
	plain({ key: fc.stringMatching(/^[!-~]{1,128}$/), expires: anyEpoch, data: fc.uint8Array() }).map((value) => ({
		kind: 'ext' as const,
		body: value,
	})),
	holdings.map((value) => ({ kind: 'hold' as const, body: value })),
);

export const envelope: fc.Arbitrary<Envelope> = fc
	.tuple(
		plain({ network: fc.string({ maxLength: 16 }), from: node, incarnation: u32, sequence: u53, epoch: anyEpoch }),
		body,
	)
	.map(([head, rest]) => ({ ...head, ...rest }) as Envelope);

const byAuthor = (fields) => ascending(plain({ author: node, ...fields }), { by: 'author', maxLength: 3 });
const byChallenge = (fields, maxLength) => ascending(plain({ key: challengeKey, ...fields }), { by: 'key', maxLength });
const shortHashes = ascending(hex(8), { maxLength: 5 });
export const digest = plain({
	rosterVersion: u32,
	rosterHash: hash,
	records: ascending(plain({ node, incarnation: u32, sequence: u53 }), { by: 'node', maxLength: 5 }),
	holdings: hash,
	challenges: byChallenge({ announcements: hash, results: hash, submissions: hash, refusals: hash }, 4),
	extensions: byAuthor({ hash }),
});
const results = ascending(plain({ work, hash: hex(8) }), { by: 'work', maxLength: 4 });

export const pull = plain({
	roster: fc.boolean(),
	records: ascending(node, { maxLength: 4 }),
	holdings: fc.option(fc.array(plain({ node, miner: u53, incarnation: u32, sequence: u53 }), { maxLength: 4 })),
	challenges: byChallenge({ announcements: shortHashes, results, submissions: shortHashes, refusals: shortHashes }, 3),
	extensions: byAuthor({
		known: fc.array(plain({ key: hex(4), incarnation: u32, sequence: u53 }), { maxLength: 3 }),
	}),
});
