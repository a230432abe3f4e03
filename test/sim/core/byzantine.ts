/**
 * Byzantine members. Each runs the production core and alters what it publishes, as someone with a stolen node key
 * could. Wallet misuse is out of scope, because submitters are trusted with the sender's key.
 */
import { minerAddress } from '../../../src/codec/chain/address.ts';
import { encodeMinerCall } from '../../../src/codec/chain/miner-params.ts';
import type { Envelope, EnvelopeBody } from '../../../src/codec/mesh/envelope.ts';
import type { Lease } from '../../../src/codec/mesh/lease.ts';
import type { NodeRecord } from '../../../src/codec/mesh/record.ts';
import { submissionOf } from '../../../src/codec/mesh/submission.ts';
import type { EffectOf } from '../../../src/core/api.ts';
import { bestResult } from '../../../src/core/proofs/index.ts';
import { buildDigest } from '../../../src/core/sync/digest.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import type { Gas, Message } from '../../../src/domain/chain/message.ts';
import { attoFil, epoch, type Hex32, hex32 } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import { PROOF_BYTES } from '../../../src/domain/proofs/proof.ts';
import type { DuePartition, WorkItem } from '../../../src/domain/work.ts';
import { sync } from './effects.ts';
import type { Lie } from './faults.ts';
import type { SimNode } from './node.ts';
import { makeProof } from './proofs.ts';
import { type Sealed, sealOwn } from './seal.ts';
import type { World } from './world.ts';

/** Sequences far above those that the core of the same machine uses. */
const FORGED_SEQUENCE = 2 ** 40;
const REPLAYS = 3;
const HEARD_MOST = 200;
const FALSE_ITEMS = 3;
/** The index range of fake partitions. It is large enough to exceed an announcer's statement quota. */
const FALSE_PARTITIONS = 100;
const FALSE_PARTITIONS_MOST = 400;
const NEEDLESS_SKIPS = 2;
/** Interval between bursts of four statements. The quota of 100 a second would let them through. */
const FLOOD_MS = 1_000;
/** Lies stop this long before the end, so that the nodes can converge. */
const LAST_WORDS_MS = 20_000;
/** Shorter than the step that the second in rank waits before it claims. */
const FLAP_MS = 900;
/** Speed factors of a fast and a slow epoch clock. */
const HURRIED = 50;
const LAGGED = 0.5;
/** Shorter than the timeout of the pull that it leaves unanswered. */
const STALL_MS = 2_000;

export class Byzantine {
	readonly lie: Lie;
	readonly #node: SimNode;
	readonly #heard: Sealed[] = [];
	readonly #told = new Set<string>();
	#made = 0;

	constructor(node: SimNode, lie: Lie) {
		this.#node = node;
		this.lie = lie;
	}

	/** Replaces or adds to a statement that the core published. */
	publish(envelope: Envelope): void {
		const { network } = this.#node.world;
		switch (this.lie) {
			case 'hoarder':
			case 'liar':
				this.#say(envelope.kind === 'rec' ? { ...envelope, body: this.#boast(envelope.body) } : envelope);
				return;
			case 'over-skipper':
				this.#say(envelope.kind === 'res' ? { ...envelope, body: this.#skimp(envelope.body) } : envelope);
				return;
			case 'withholder':
				if (envelope.kind !== 'res') this.#say(envelope);
				return;
			case 'equivocator': {
				this.#say(envelope, (peer) => peer.index % 2 === 0);
				if (envelope.kind !== 'rec') this.#say(envelope, (peer) => peer.index % 2 === 1);
				else this.#say({ ...envelope, body: { ...envelope.body, leases: [] } }, (peer) => peer.index % 2 === 1);
				return;
			}
			case 'replayer':
				this.#say(envelope);
				for (let i = 0; i < REPLAYS && this.#heard.length > 0; i++) {
					const old = this.#node.world.random.pick(this.#heard);
					network.gossip(this.#node, old.envelope, old.raw);
				}
				return;
			case 'forger':
				this.#say(envelope);
				this.#eachItem('forged', (item) => {
					this.#sayMore({ kind: 'sub', body: forgedSubmission(this.#node, item) });
					if (this.#node.config.roles.includes('prover')) this.#sayMore({ kind: 'res', body: forgedResult(item) });
				});
				return;
			case 'flapper':
			case 'flooder':
			case 'staller':
				this.#say(envelope);
				return;
			case 'false-timekeeper': {
				const pace = this.#node.index % 2 === 0 ? HURRIED : LAGGED;
				this.#say({ ...envelope, epoch: epoch(Math.floor(envelope.epoch * pace)) });
				return;
			}
			case 'false-announcer':
				this.#say(envelope);
				this.#eachItem('announced', (item) => {
					// This includes its own fake partitions, up to a limit.
					if (item.partition < FALSE_PARTITIONS_MOST) this.#announce(item);
				});
				return;
		}
	}

	/** Publishes useless statements of every kind until shortly before the end. */
	flood(): void {
		const { heap, plan, random } = this.#node.world;
		if (heap.now < plan.endMs - LAST_WORDS_MS) heap.after(FLOOD_MS, () => this.flood());
		const { state } = this.#node;
		if (!this.#node.isAwake || state === null) return;
		const items = state.partitions.values().map(({ item }) => item);
		if (state.heartbeat.own !== null) {
			this.#sayMore({ kind: 'rec', body: { ...state.heartbeat.own.envelope.body, idle: this.#made % 2 } });
		}
		if (items.length === 0) return;
		const item = random.pick(items);
		this.#sayMore({ kind: 'res', body: forgedResult(item, this.#made) });
		this.#sayMore({ kind: 'sub', body: forgedSubmission(this.#node, item) });
		const from = random.between(1, FALSE_PARTITIONS_MOST / FALSE_PARTITIONS);
		// An announcement has no encoding for a request.
		if (item.kind !== 'request') this.#announce(item, from);
	}

	/** Repeatedly claims and releases every open partition, with rising terms. */
	flap(): void {
		this.#node.world.heap.after(FLAP_MS, () => this.flap());
		const { state } = this.#node;
		if (!this.#node.isAwake || state === null || state.heartbeat.own === null) return;
		const open = state.partitions
			.values()
			.filter((work) => work.item.kind === 'post' && bestResult(state, work) === null);
		const taken = open.slice(0, limits.recordLeases).map(({ item }) => ({ ...begunLease(item), term: this.#made }));
		const leases = this.#made % 2 === 0 ? [] : taken;
		this.#sayMore({ kind: 'rec', body: { ...state.heartbeat.own.envelope.body, leases } });
	}

	/** Repeatedly advertises new data and never serves it. */
	stall(): void {
		const { heap, nodes } = this.#node.world;
		heap.after(STALL_MS, () => this.stall());
		const { state } = this.#node;
		if (!this.#node.isAwake || state === null) return;
		const newer = { node: this.#node.id, incarnation: FORGED_SEQUENCE, sequence: this.#made++ };
		const digest = { ...buildDigest(state), records: [newer] };
		for (const peer of nodes) if (peer !== this.#node) sync(this.#node, { type: 'sync', peer: peer.id, digest });
	}

	/** Keeps peers' statements for replay. */
	receive(statement: Sealed): void {
		if (this.lie === 'replayer' && this.#heard.length < HEARD_MOST) this.#heard.push(statement);
	}

	/** Filters a pull answer to hide results and keep the lies consistent. */
	answer(answer: EffectOf<'answer-pull'>): EffectOf<'answer-pull'> {
		const { statements } = answer;
		const own = this.#node.id;
		const honest = statements.filter(({ statement }) => {
			if (this.lie === 'withholder') return statement.envelope.kind !== 'res';
			return statement.envelope.from !== own || statement.envelope.kind !== 'rec';
		});
		return { ...answer, statements: honest };
	}

	/** True if it never answers anti-entropy requests. */
	get isMute(): boolean {
		return this.lie === 'staller';
	}

	/** True if it holds leases without proving. */
	get isIdle(): boolean {
		return this.lie === 'hoarder' || this.lie === 'flapper';
	}

	#say(envelope: Envelope, isFor?: (peer: SimNode) => boolean): void {
		const { envelope: read, raw } = sealOwn(this.#node, envelope);
		this.#node.world.network.gossip(this.#node, read, raw, isFor);
	}

	#sayMore(body: EnvelopeBody): void {
		this.#say(forgedEnvelope(this.#node, body, FORGED_SEQUENCE + this.#made++));
	}

	/** Runs once for each known partition. */
	#eachItem(about: string, run: (item: WorkItem) => void): void {
		for (const { item } of this.#node.state?.partitions.values() ?? []) {
			const key = `${about}/${item.id}`;
			if (item.kind !== 'post' || this.#told.has(key)) continue;
			this.#told.add(key);
			run(item);
		}
	}

	/** Claims every due partition as nearly done. A liar also advertises every result. */
	#boast(body: NodeRecord): NodeRecord {
		const works = [...(this.#node.state?.partitions.values() ?? [])].filter(({ item }) => item.kind === 'post');
		if (this.lie === 'hoarder') {
			return { ...body, leases: works.slice(0, limits.recordLeases).map(({ item }) => begunLease(item)), idle: 0 };
		}
		const leases = body.leases.map((own) => ({ ...own, permille: 990, workSeconds: 100_000 }));
		const keys = [...new Set(works.map(({ item }) => item.key))].sort();
		const have = keys.map((key) => ({
			key,
			partitions: Bitfield.of(works.flatMap(({ item }) => (item.key === key ? [item.partition] : []))),
		}));
		return { ...body, leases, have };
	}

	/** Publishes a valid proof with needless skips. */
	#skimp<B extends Extract<EnvelopeBody, { kind: 'res' }>['body']>(body: B): B {
		const manifest = this.#node.state?.partitions.get(body.work)?.item.sectorRoot as Hex32;
		const sectors = [...(this.#node.world.chain.manifests.get(manifest) ?? [])];
		// It cannot prove sectors that it never received.
		const skipped = Bitfield.of(sectors.slice(0, NEEDLESS_SKIPS)).union(body.skipped);
		return { ...body, skipped, proof: makeProof(body.work, skipped, this.#node.id) };
	}

	/** Announces fake partitions. */
	#announce(item: WorkItem, from = 1): void {
		const items = Array.from({ length: FALSE_ITEMS }, (_, i) => ({
			partition: (item.partition + FALSE_PARTITIONS * (i + from)) as typeof item.partition,
			sectorCount: item.sectorCount,
			sectorRoot: item.sectorRoot,
		}));
		this.#sayMore(announced(item, items));
	}
}

/** An announcement of partitions under the item's challenge. */
export function announced(item: WorkItem, items: readonly DuePartition[]): EnvelopeBody {
	const { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType } = item;
	const of = { kind, nonce, miner, periodStart, deadline, challenge, open, close, randomness, proofType };
	return { kind: 'ann', body: { challenge: of, items } };
}

/** An envelope that the machine's core did not produce. */
export function forgedEnvelope(node: SimNode, body: EnvelopeBody, sequence: number): Envelope {
	return {
		network: node.config.network,
		from: node.id,
		incarnation: node.state?.identity.incarnation ?? 1,
		sequence,
		epoch: epoch(node.world.chain.epoch),
		...body,
	};
}

/** A lease for a proof that has just started. */
export function begunLease({ id }: WorkItem): Lease {
	return { work: id, term: 1, backup: false, phase: 'prove', permille: 0, workSeconds: 0, replaces: null };
}

/** A result with an invalid proof. */
export function forgedResult(item: WorkItem, variant = 1): Extract<EnvelopeBody, { kind: 'res' }>['body'] {
	const proof = new Uint8Array(PROOF_BYTES).fill(variant & 0xff);
	return { work: item.id, proof, skipped: Bitfield.empty, refusals: [], proveMs: 1 };
}

/** A high-priced message with an invalid signature. */
export function forgedSubmission(node: SimNode, item: WorkItem): Extract<EnvelopeBody, { kind: 'sub' }>['body'] {
	const proof = new Uint8Array(PROOF_BYTES).fill(2);
	const gas = { limit: 1, feeCap: attoFil(9_000n), premium: attoFil(9_000n) };
	const message = nextMessage(node.world, item, { proof, commitEpoch: item.open, gas });
	return submissionOf(item.id, { message, signatureType: 1, signature: new Uint8Array(65).fill(1) });
}

/** A message for the partition without skips, at the actor's next nonce. */
export function nextMessage(
	{ chain }: World,
	item: WorkItem,
	{ proof, commitEpoch, gas }: { readonly proof: Uint8Array; readonly commitEpoch: number; readonly gas: Gas },
): Message {
	const sender = chain.miners.find(({ miner }) => miner === item.miner)?.sender ?? '';
	const call = encodeMinerCall({
		kind: 'submit-post',
		params: {
			deadline: item.deadline,
			partition: item.partition,
			skipped: Bitfield.empty,
			proofType: item.proofType,
			proof,
			commitEpoch: epoch(commitEpoch),
			commitRandomness: hex32('00'.repeat(32)),
		},
	});
	return {
		version: 0,
		to: minerAddress(item.miner),
		from: sender,
		nonce: chain.tip.nonces.get(sender) ?? 0,
		value: attoFil(0n),
		gasLimit: gas.limit,
		gasFeeCap: gas.feeCap,
		gasPremium: gas.premium,
		...call,
	};
}
