import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import { decodeArrivals, encodeArrivals } from '../../../src/codec/mesh/arrivals.ts';
import { decodeEnvelope, sealEnvelope } from '../../../src/codec/mesh/envelope.ts';
import { decodeGiveUp, encodeGiveUp } from '../../../src/codec/mesh/give-up.ts';
import { decodeManifest, encodeManifest } from '../../../src/codec/mesh/manifest.ts';
import { readRecovery, recoveryExtension, recoveryItem } from '../../../src/codec/mesh/recovery.ts';
import * as requests from '../../../src/codec/mesh/requests.ts';
import { decodeRoster, sealRoster } from '../../../src/codec/mesh/roster.ts';
import { submissionOf } from '../../../src/codec/mesh/submission.ts';
import * as sync from '../../../src/codec/mesh/sync.ts';
import { decodeVanillaRequest, encodeVanillaRequest } from '../../../src/codec/mesh/vanilla-wire.ts';
import { decodeWinningRequest, encodeWinningRequest } from '../../../src/codec/mesh/winning-wire.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { isPosterError } from '../../../src/domain/errors.ts';
import { proofShape } from '../../../src/domain/proofs/proof.ts';
import { ROLES, withoutSender } from '../../../src/domain/roster.ts';
import { fc } from '../../support/seeded.ts';
import {
	ascending,
	digest,
	envelope,
	hash,
	hex,
	node,
	plain,
	pull,
	sectors,
	submission,
	u32,
	u53,
	work,
} from './mesh-arbitraries.ts';

const sign = () => new Uint8Array(64);
const few = (member) => fc.array(member, { minLength: 1, maxLength: 3 });
const fewAscending = (member, by) => ascending(member, { by, minLength: 1, maxLength: 3 });
const withOptional = (value, fields) =>
	fc
		.tuple(value, fc.record(fields, { requiredKeys: [] }))
		.map(([required, optional]) => ({ ...required, ...optional }));

const small = fc.integer({ min: 1, max: 64 });
const bytes = fc.uint8Array({ minLength: 1 });
const sector = { number: u32, commR: hash };
const challenge = { proofType: fc.constantFrom(10, 13), miner: u53, randomness: hex(31).map((start) => `${start}3f`) };
const winning = plain({ ...challenge, proofType: fc.constant(0), sector: plain(sector) });
const vanilla = fc.constant(new Uint8Array(proofShape(0).vanillaBytes));
const peer = plain({
	id: node,
	name: hex(8),
	site: fc.string(),
	weight: small,
	slots: small,
	roles: fc.subarray([...ROLES]),
	miners: fc.subarray([999, 1000]),
});
const roster = withOptional(
	plain({
		network: fc.string(),
		version: small,
		miners: fewAscending(u53.map(withoutSender), 'miner'),
		peers: fewAscending(peer, 'id'),
	}),
	{
		keyChanges: few(
			plain({ action: fc.constantFrom('add', 'remove'), id: node, name: hex(4), signer: node, signature: hex(64) }),
		),
		meshKey: plain({ generation: small, id: hash, graceEndsMs: u53, older: few(plain({ id: hash, endsMs: u53 })) }),
	},
);
const RECOVERY = recoveryItem(1000, 3, 500);
const declaration = fc.tuple(submission, u32).map(([{ signed }, number]) => {
	const declarations = [{ deadline: 3, partition: 0, sectors: Bitfield.of([number]) }];
	const message = { ...signed.message, ...encodeMinerCall({ kind: 'declare-recovered', declarations }) };
	return submissionOf(RECOVERY.id, { ...signed, message });
});
const GIVE_UP = { miner: 1000, version: 7, lastClose: 500 };

/** Valid values, the writer and the reader of each format. */
const FORMATS = {
	envelope: [envelope, (value) => sealEnvelope(value, sign), (sent) => decodeEnvelope(sent).envelope],
	roster: [roster, (value) => sealRoster(value, sign), (sent) => decodeRoster(sent).roster],
	manifest: [fewAscending(plain({ ...sector, updated: fc.boolean() }), 'number'), encodeManifest, decodeManifest],
	digest: [digest, sync.encodeDigest, sync.decodeDigest],
	pull: [pull, sync.encodePull, sync.decodePull],
	'pull answer': [
		plain({ statements: few(plain({ bytes, ageMs: u53 })), roster: fc.option(bytes), more: fc.boolean() }),
		sync.encodePullAnswer,
		sync.decodePullAnswer,
	],
	'vanilla request': [
		plain({ ...challenge, sectors: fewAscending(plain(sector), 'number') }),
		encodeVanillaRequest,
		decodeVanillaRequest,
	],
	'WinningPoSt request': [
		fc.oneof(
			plain({ kind: fc.constant('open'), challenge: winning }),
			plain({ kind: fc.constant('offer'), proofType: fc.nat(4), miner: u53 }),
			withOptional(plain({ kind: fc.constant('prove'), challenge: winning, vanilla }), { maxAhead: fc.nat(7) }),
		),
		encodeWinningRequest,
		decodeWinningRequest,
	],
	'open requests': [
		few(plain({ ...challenge, sectorCount: small, sectorRoot: hash, supplied: fc.boolean() })),
		requests.encodeOpenRequests,
		requests.decodeOpenRequests,
	],
	'time left': [few(plain({ work, ms: small })), requests.encodeTimeLeft, requests.decodeTimeLeft],
	unreadable: [few(plain({ work, sectors })), requests.encodeUnreadable, requests.decodeUnreadable],
	arrivals: [sectors, (value) => encodeArrivals('arriving', { miner: 1000, close: 500 }, value), decodeArrivals],
	'give-up': [
		plain({ undo: fc.boolean(), sectors }).map((decision) => ({ ...decision, ...GIVE_UP })),
		(value) => encodeGiveUp({ ...value, ...GIVE_UP }),
		decodeGiveUp,
	],
	recovery: [declaration, (value) => recoveryExtension(RECOVERY, value), (sent) => readRecovery(sent)?.submission],
};

/** Values of the same type that differ in one place. Many of them break a rule of their format. */
function variants(value) {
	if (typeof value === 'number') return [-1, 0, 0.5, 2 ** 32];
	if (typeof value === 'string') return /^([0-9a-f]{2})+$/.test(value) ? ['', 'f'.repeat(value.length)] : [];
	if (value instanceof Uint8Array) return [value.subarray(1), new Uint8Array(70_000)];
	if (value instanceof Bitfield) return [Bitfield.ofBounds([0, 2 ** 21])];
	if (Array.isArray(value)) {
		const members = value.length === 0 ? [] : variants(value[0]).map((other) => value.with(0, other));
		return [[], value.toReversed(), [...value, ...value], ...members];
	}
	return Object.entries(value ?? {}).flatMap(([name, field]) =>
		variants(field).map((other) => ({ ...value, [name]: other })),
	);
}

for (const [name, [values, write, read]] of Object.entries(FORMATS)) {
	test(`${name}: whatever can be written can be read back`, async () => {
		for (const value of await fc.sample(values, { seed: 57, numRuns: name === 'envelope' ? 60 : 10 })) {
			assert.deepEqual(read(write(value)), value);
			for (const variant of variants(value)) {
				let sent: unknown;
				try {
					sent = write(variant);
				} catch (error) {
					assert.ok(isPosterError(error, 'bad-cbor', 'bad-bitfield', 'bad-address'), error);
					continue;
				}
				assert.deepEqual(write(read(sent)), sent);
			}
		}
	});
}

test('peers can read a retraction whose work ids were given in any order', async () => {
	const [tomb] = await fc.sample(
		envelope.filter(({ body }) => body.works?.length > 1),
		{ seed: 57, numRuns: 1 },
	);
	const works = [...tomb.body.works.toReversed(), ...tomb.body.works];
	assert.deepEqual(decodeEnvelope(sealEnvelope({ ...tomb, body: { ...tomb.body, works } }, sign)).envelope, tomb);
});
