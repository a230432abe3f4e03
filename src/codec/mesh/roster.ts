/**
 * Encodes the roster: the operator's list of the members and miners. The file is [payload, signature], signed by an
 * operator key with a domain separation prefix. Its hash is the SHA-256 of the payload, without the signature.
 *
 * The payload has two formats. A roster keeps format 1, which every release reads, until the operator keys change or
 * the mesh key is rotated. Format 2 adds the fields for those.
 */
import { concatBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import type { Hex32 } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import {
	type KeyChange,
	ROLES,
	type Roster,
	type RosterMeshKey,
	type RosterMiner,
	type RosterPeer,
	rosterFormat,
} from '../../domain/roster.ts';
import { badCbor, cborTuple, encodeCbor } from '../cbor.ts';
import { normalizeAddress } from '../chain/address.ts';
import * as wire from './wire.ts';
import { sha256Hex } from './work-id.ts';

/** Length of the longest Filecoin address, an f4. */
const ADDRESS_CHARS = 120;

const FORMAT_1 = 'poster-node/roster/1';
const FORMAT_2 = 'poster-node/roster/2';
const KEY_CHANGE_PREFIX = utf8ToBytes('poster-node/key-change/1\0');
const SIGNATURE_BYTES = 64;
const SIGNING_PREFIX = utf8ToBytes(`${FORMAT_1}\0`);
const WEIGHT_MAX = 64;

export interface DecodedRoster {
	readonly roster: Roster;
	/** Short hashes of the rosters that this one was made from, newest first. Format 1 has none. */
	readonly ancestors: readonly string[];
	readonly hash: Hex32;
	/** The bytes that the operator key signed. */
	readonly signingBytes: Uint8Array;
	readonly signature: Uint8Array;
}

const NAME = wire.text(limits.rosterNameChars);
const ADDRESS = wire.text(ADDRESS_CHARS);

const MINER: wire.Format<RosterMiner> = wire.tuple({
	miner: wire.miner,
	sender: wire.where(ADDRESS, 'must be in canonical form', (address) => normalizeAddress(address) === address),
});

const PEER: wire.Format<RosterPeer> = wire.tuple({
	id: wire.node,
	name: NAME,
	site: NAME,
	weight: wire.integer(1, WEIGHT_MAX),
	slots: wire.integer(0, limits.slots),
	roles: wire.ascending(wire.oneOf(ROLES), ROLES.length, (role) => ROLES.indexOf(role)),
	miners: wire.ascending(wire.miner, limits.rosterMiners, (miner) => miner),
});

const MINERS = wire.ascending(MINER, limits.rosterMiners, ({ miner }) => miner);
const PEERS = wire.ascending(PEER, limits.rosterPeers, ({ id }) => id);
const COMMON_FIELDS = {
	network: wire.text(limits.networkNameChars),
	version: wire.integer(1, wire.U32_MAX),
	/** Each miner's submitters choose their nonces independently, so two miners must not share a sender. */
	miners: distinct(MINERS, 'sender'),
	peers: distinct(PEERS, 'name'),
};

const CHANGE_FIELDS = { action: wire.oneOf(['add', 'remove']), id: wire.node, name: NAME, signer: wire.node };
const KEY_CHANGE: wire.Format<KeyChange> = wire.tuple({ ...CHANGE_FIELDS, signature: wire.hex(SIGNATURE_BYTES) });
const CHANGE_TO_SIGN = wire.tuple({ previous: wire.text(2 * SIGNATURE_BYTES), ...CHANGE_FIELDS });

const MESH_KEY: wire.Format<RosterMeshKey> = wire.tuple({
	generation: wire.integer(1, wire.U32_MAX),
	id: wire.hash,
	graceEndsMs: wire.u53,
	older: wire.list(wire.tuple({ id: wire.hash, endsMs: wire.u53 }), limits.rosterOlderMeshKeys),
});

/** Every format has five fields, so that a reader can tell an unknown format from a damaged file. */
const PAYLOAD_1 = wire.tuple({ format: wire.unknown, common: wire.inline(COMMON_FIELDS) });
const PAYLOAD_2 = wire.tuple({
	format: wire.unknown,
	common: wire.tuple(COMMON_FIELDS),
	keyChanges: wire.list(KEY_CHANGE, limits.operatorKeyChanges),
	meshKey: wire.nullable(MESH_KEY),
	ancestors: wire.list(wire.shortHash, limits.rosterAncestors),
});

const PAYLOAD = wire.message<Pick<DecodedRoster, 'roster' | 'ancestors'>>('roster payload', limits.rosterBytes, {
	read(item, what) {
		const [format] = cborTuple(item, 5, what);
		if (format === FORMAT_1) return { roster: PAYLOAD_1.read(item, what).common, ancestors: [] };
		if (format !== FORMAT_2) throw badCbor('unknown roster format');
		const { common, keyChanges, meshKey, ancestors } = PAYLOAD_2.read(item, what);
		const roster = { ...common, ...(keyChanges.length > 0 && { keyChanges }), ...(meshKey !== null && { meshKey }) };
		if (rosterFormat(roster) !== 2) throw badCbor('the roster has format 2 but none of its fields');
		return { roster, ancestors };
	},
	write({ roster, ancestors }) {
		if (rosterFormat(roster) === 1) return PAYLOAD_1.write({ format: FORMAT_1, common: roster });
		const { keyChanges = [], meshKey = null } = roster;
		return PAYLOAD_2.write({ format: FORMAT_2, common: roster, keyChanges, meshKey, ancestors });
	},
});
const SEALED = wire.message(
	'roster',
	limits.rosterBytes,
	wire.tuple({ payload: wire.bytes(1, limits.rosterBytes), signature: wire.bytes(SIGNATURE_BYTES) }),
);

/** Encodes and signs a roster. Throws `bad-cbor` if readers would reject it. */
export function sealRoster(
	roster: Roster,
	sign: (bytes: Uint8Array) => Uint8Array,
	ancestors: readonly string[] = [],
): Uint8Array {
	const payload = PAYLOAD.encode({ roster, ancestors });
	return SEALED.encode({ payload, signature: sign(rosterSigningBytes(payload)) });
}

/** Throws `bad-cbor`, `bad-address`. No signature is checked. */
export function decodeRoster(bytes: Uint8Array): DecodedRoster {
	const { payload, signature } = SEALED.decode(bytes);
	return { ...PAYLOAD.decode(payload), hash: sha256Hex(payload), signingBytes: rosterSigningBytes(payload), signature };
}

/** `previous` is the signature of the previous change, or the id of the mesh's first operator key. */
export function keyChangeSigningBytes(previous: string, change: Omit<KeyChange, 'signature'>): Uint8Array {
	return concatBytes(KEY_CHANGE_PREFIX, encodeCbor(CHANGE_TO_SIGN.write({ previous, ...change })));
}

export function shortRosterHash(hash: Hex32): string {
	return hash.slice(0, 2 * wire.SHORT_HASH_BYTES);
}

/** Both formats use one prefix, because the payload names its format. */
function rosterSigningBytes(payload: Uint8Array): Uint8Array {
	return concatBytes(SIGNING_PREFIX, payload);
}

function distinct<T>(list: wire.Format<readonly T[]>, field: keyof T & string): wire.Format<readonly T[]> {
	const isDistinct = (entries: readonly T[]): boolean =>
		new Set(entries.map((entry) => entry[field])).size === entries.length;
	return wire.where(list, `of the roster must not have the same ${field}`, isDistinct);
}
