/** Drives a single core with events and with statements from named members. */

import { encodeCbor } from '../../src/codec/cbor.ts';
import { secpAddress } from '../../src/codec/chain/address.ts';
import { type Envelope, type EnvelopeBody, encodePayload } from '../../src/codec/mesh/envelope.ts';
import type { NodeRecord } from '../../src/codec/mesh/record.ts';
import type { CoreConfig, Effect, Event } from '../../src/core/api.ts';
import { createState, type State, step } from '../../src/core/poster.ts';
import { type ActorId, actorId, deadlineIndex, epoch, hex32, type NodeId, nodeId } from '../../src/domain/ids.ts';
import type { Role, Roster } from '../../src/domain/roster.ts';
import type { Challenge } from '../../src/domain/work.ts';
import type { Write } from '../../src/domain/write.ts';

export const MINER: ActorId = actorId(1000);
export const OTHER_MINER: ActorId = actorId(2000);
const NETWORK = 'corenet';

/** Challenge of deadline 3 of `MINER`. */
export const DUE_CHALLENGE: Challenge = {
	kind: 'post',
	nonce: 0,
	miner: MINER,
	periodStart: epoch(0),
	deadline: deadlineIndex(3),
	challenge: epoch(160),
	open: epoch(180),
	close: epoch(240),
	randomness: hex32('5b'.repeat(31).concat('1b')),
	proofType: 10,
};

/** The last character of each member's id. */
const LETTERS = 'abcdefghijkmnopqrstuvwxyzABCDEFGHJ';

export class CoreBench {
	readonly ids = new Map<string, NodeId>();
	state: State;
	readonly disk = new Map<string, Uint8Array>();
	now = 0;
	#sequence = 0;

	/**
	 * The member named `self`, or else the first, is the node under test. List order determines ids and therefore ranks.
	 */
	constructor(members: Readonly<Record<string, readonly Role[]>>, change: Partial<CoreConfig> = {}) {
		for (const [i, name] of Object.keys(members).entries()) this.ids.set(name, nodeId(`12Core${LETTERS[i]}`));
		const roster = this.rosterOf(members, 1);
		const self = roster.peers.find(({ name }) => name === 'self') ?? roster.peers[0];
		if (self === undefined) throw new Error('no members');
		const config: CoreConfig = {
			self: self.id,
			network: NETWORK,
			roster,
			rosterHash: hex32('11'.repeat(32)),
			roles: self.roles,
			slots: self.roles.includes('prover') ? ['slot0'] : [],
			slotFilters: [],
			proofTypes: [10],
			keys: hex32('22'.repeat(32)),
			epochMs: 30_000,
			epochMsGuess: 30_000,
			firstIncarnation: 1,
			...change,
		};
		this.state = createState(config, []);
		this.give({ type: 'tick' });
	}

	rosterOf(members: Readonly<Record<string, readonly Role[]>>, version: number): Roster {
		const peers = Object.entries(members).map(([name, roles]) => ({
			id: this.id(name),
			name,
			site: 'bench',
			weight: 1,
			slots: 1,
			roles,
			miners: [],
		}));
		const miners = [MINER, OTHER_MINER].map((miner, i) => ({ miner, sender: secpAddress(new Uint8Array(65).fill(i)) }));
		return { network: NETWORK, version, miners, peers };
	}

	/** The process is killed and started again on the same disk. */
	restart(): readonly Effect[] {
		this.state = createState(
			this.state.config,
			[...this.disk].sort(([x], [y]) => (x < y ? -1 : 1)),
		);
		return this.give({ type: 'tick' });
	}

	/** Gives a member more slots in the roster; this node has as many workers. */
	grow(name: string, slots: number): void {
		const { roster } = this.state.roster;
		const peers = roster.peers.map((peer) => (peer.id === this.id(name) ? { ...peer, slots } : peer));
		const version = roster.version + 1;
		this.give({ type: 'roster', roster: { ...roster, version, peers }, hash: hex32('12'.repeat(32)) });
		if (name === 'self') this.give({ type: 'slots', slots: Array.from({ length: slots }, (_, i) => `slot${i}`) });
	}

	id(name: string): NodeId {
		const id = this.ids.get(name);
		if (id === undefined) throw new Error(`no member is called ${name}`);
		return id;
	}

	give(event: Event): readonly Effect[] {
		const { persist, after } = step(this.state, event, this.now);
		for (const write of persist) this.#write(write);
		return after;
	}

	/** Reports a slot's proof time for 2 KiB sectors. */
	timeSlot(slot: string, ms: number): void {
		const estimate = { proofType: 10, device: slot, p50Ms: ms, p95Ms: ms, p99Ms: ms };
		this.give({ type: 'slot-time', slot, estimate });
	}

	/** Lets a second pass. */
	second(): readonly Effect[] {
		const effects: Effect[] = [];
		for (let i = 0; i < 4; i++) {
			this.now += 250;
			effects.push(...this.give({ type: 'tick' }));
		}
		return effects;
	}

	/** Delivers a member's statement with the next sequence number. */
	receive(name: string, body: EnvelopeBody, at: number): readonly Effect[] {
		return this.#deliver(name, body, at, this.#sequence++);
	}

	/** Like `receive`, with an explicit sequence number. */
	receiveAs(name: string, body: EnvelopeBody, at: number, sequence: number): readonly Effect[] {
		return this.#deliver(name, body, at, sequence);
	}

	/** Like `receive`, through a relay. */
	receiveBy(relay: string, name: string, body: EnvelopeBody, at: number): readonly Effect[] {
		return this.#deliver(name, body, at, this.#sequence++, this.id(relay));
	}

	#deliver(name: string, body: EnvelopeBody, at: number, sequence: number, by?: NodeId): readonly Effect[] {
		const from = this.id(name);
		const envelope = { network: NETWORK, from, incarnation: 1, sequence, epoch: epoch(at), ...body } as Envelope;
		return this.give({ type: 'statement', envelope, raw: seal(envelope), relay: by ?? from, ageMs: 0 });
	}

	#write(write: Write): void {
		if (write.type === 'put') this.disk.set(write.key, write.value);
		else this.disk.delete(write.key);
	}
}

/** Encodes an envelope with a dummy signature. */
export function seal(envelope: Envelope): Uint8Array {
	// `sealEnvelope` would refuse the loose fixtures of the core's tests, such as unmasked randomness.
	return encodeCbor([encodePayload(envelope), new Uint8Array(64)]);
}

export function published(effects: readonly Effect[], kind: Envelope['kind']): readonly Envelope[] {
	return effects.flatMap((effect) =>
		effect.type === 'publish' && effect.envelope.kind === kind ? [effect.envelope] : [],
	);
}

/** The record of a synced, idle prover. */
export function idleRecord(change: Partial<NodeRecord> = {}): NodeRecord {
	return {
		rosterVersion: 1,
		rosterHash: hex32('11'.repeat(32)),
		slots: 1,
		idle: 1,
		health: 0,
		chain: false,
		synced: true,
		keys: null,
		estimates: [],
		leases: [],
		ended: [],
		have: [],
		submissions: [],
		objections: [],
		suspects: [],
		...change,
	};
}
