/** A whole mesh in one process and in virtual time: machines, network, chain and observers. */
import { secpAddress } from '../../../src/codec/chain/address.ts';
import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import { workItem } from '../../../src/codec/mesh/work-id.ts';
import type { CoreConfig, EffectOf } from '../../../src/core/api.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { type ActorId, epoch, hex32, type NodeId, nodeId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { MinerMode } from '../../../src/domain/modes/mode.ts';
import type { RosterPeer } from '../../../src/domain/roster.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import { Heap } from '../common/heap.ts';
import { drawHeads } from '../common/mainnet.ts';
import { Random } from '../common/random.ts';
import type { Byzantine } from './byzantine.ts';
import { Callers } from './callers.ts';
import { SimChain, type SimMiner, type Slot } from './chain.ts';
import { NodeClock } from './clock.ts';
import { PoolGossip } from './full-node.ts';
import { Lender } from './lender.ts';
import { Nemesis } from './nemesis.ts';
import { Network } from './network.ts';
import { SimNode } from './node.ts';
import { firstSector, type Plan } from './plan.ts';
import { RESERVE } from './prover.ts';
import { sealOwn } from './seal.ts';
import type { Tipset } from './tipset.ts';
import { Trace } from './trace.ts';
import { Watch } from './watch.ts';

const NETWORK = 'simnet';
const PROOF_TYPE = 10;
/** Machines come up one after another. */
const START_MS = 2_000;
const HEAD_SPREAD_MS = 50;
/** The share of an epoch between two of its heads. */
const HEAD_GAP = 0.03;
const NEVER_DUE = Bitfield.ofRuns([{ start: 2 ** 31, end: 2 ** 31 + limits.bitfieldMembers + 1 }]);

export interface WorldOptions {
	/** Records the trace. */
	readonly trace?: boolean;
	/** Per mille of events after which the state is replaced by its snapshot. */
	readonly snapshotPermille?: number;
	/** Runs the rules on every tick, even when the core is idle. */
	readonly restless?: boolean;
}

const ALL = { proofTypes: null, miners: null, readsOwnStorage: false };

export class World {
	readonly plan: Plan;
	readonly snapshotPermille: number;
	readonly restless: boolean;
	readonly heap = new Heap();
	readonly random: Random;
	readonly chain: SimChain;
	readonly pools: PoolGossip;
	readonly nodes: readonly SimNode[];
	readonly network: Network;
	readonly trace: Trace;
	readonly watch: Watch;
	/** Storage machines. */
	readonly holders: readonly SimNode[];
	/** Sectors whose files are gone everywhere. */
	lost: Bitfield;
	/** A miner without an entry is active. */
	readonly modes = new Map<ActorId, MinerMode>();
	readonly lender: Lender | undefined;
	readonly callers = new Callers(this);
	readonly liars = new Map<SimNode, Byzantine>();
	readonly #byId = new Map<NodeId, SimNode>();
	readonly #bySlot = new Map<Slot, readonly WorkItem[]>();

	constructor(plan: Plan, { trace = false, snapshotPermille = 0, restless = false }: WorldOptions = {}) {
		this.plan = plan;
		this.snapshotPermille = snapshotPermille;
		this.restless = restless;
		this.random = Random.of(plan.seed, 'world');
		this.chain = new SimChain(plan);
		this.pools = new PoolGossip(this.heap, this.chain, Random.of(plan.seed, 'pools'));
		this.nodes = this.#populate();
		this.network = new Network(this.heap, Random.of(plan.seed, 'network'), this.nodes, plan.delayMs);
		this.holders = this.nodes.filter(({ config }) => config.roles.includes('storage'));
		this.trace = new Trace(this, trace);
		this.watch = new Watch(this);
		for (const node of this.nodes) this.#byId.set(node.id, node);
		this.lost = plan.fees?.lost ?? Bitfield.empty;
		for (const [i, { mode, lost }] of plan.attached?.entries() ?? []) {
			this.modes.set((this.chain.miners[i] as SimMiner).miner, mode);
			this.lose(lost);
		}
		this.lender = plan.borrowed ? new Lender(this) : undefined;
		for (const { miner, sender } of plan.borrowed ? this.chain.miners : [])
			this.modes.set(miner, { mode: 'active', ...this.modes.get(miner), borrowed: sender });
	}

	#populate(): readonly SimNode[] {
		const { machines, holdings, epochMs, faults } = this.plan;
		const minersOf = (places: readonly number[]): ActorId[] =>
			places.map((place) => (this.chain.miners[place] as SimMiner).miner);
		const peers: RosterPeer[] = machines.map(({ name, roles, slots, miners = [] }, i) => ({
			id: peerId(i),
			name,
			site: 'sim',
			weight: 1,
			slots,
			roles,
			miners: minersOf(miners),
		}));
		const roster = { network: NETWORK, version: 1, miners: this.chain.miners, peers };
		return peers.map(({ id, roles, slots: count }, i) => {
			const slots = Array.from({ length: count }, (_, slot) => `slot${slot}`);
			const kinds = machines[i]?.kinds?.flatMap(({ miners: taken }, slot) =>
				taken === null ? [] : [{ slot: `slot${slot}`, ...ALL, miners: minersOf(taken) }],
			);
			// Some slots get a filter that accepts everything, to exercise the filter code.
			const alike = i % 4 === 3 ? slots.map((slot) => ({ slot, ...ALL })) : [];
			const config: CoreConfig = {
				self: id,
				network: NETWORK,
				roster,
				rosterHash: hex32('11'.repeat(32)),
				roles,
				slots: machines[i]?.reserve === undefined ? slots : [...slots, RESERVE],
				reserveSlots: [RESERVE],
				slotFilters: kinds ?? alike,
				proofTypes: [PROOF_TYPE],
				keys: hex32('22'.repeat(32)),
				epochMs: null,
				epochMsGuess: epochMs,
				firstIncarnation: 1,
			};
			const set = faults.find((fault) => fault.kind === 'clock' && fault.node === i);
			const clock = set?.kind === 'clock' ? new NodeClock(set.ratePermille, set.offsetMs) : new NodeClock();
			return new SimNode(this, i, config, holdings[i] ?? Bitfield.empty, clock);
		});
	}

	/** Starts the machines and the chain, and schedules the faults. */
	begin(): void {
		for (const node of this.nodes) this.heap.after(this.random.between(0, START_MS), () => this.startNode(node));
		this.#nextEpoch();
		new Nemesis(this).begin();
		for (const { node, at } of this.plan.dryRuns ?? []) {
			const asked = this.nodes[node] as SimNode;
			this.heap.after(at, () => {
				if (asked.isAwake) this.dryRun(asked);
			});
		}
	}

	/** From start to end. */
	run(): void {
		this.begin();
		while (this.heap.run(this.plan.endMs));
		this.heap.now = this.plan.endMs;
	}

	#nextEpoch(): void {
		this.heap.after(this.plan.epochMs, () => {
			this.chain.advance();
			this.pools.drop();
			for (const { fullNode } of this.nodes) {
				if (fullNode !== null) this.#deliverHeads(fullNode.node);
			}
			this.watch.epoch();
			this.callers.epoch();
			this.lender?.epoch();
			this.#nextEpoch();
		});
	}

	#deliverHeads(index: number): void {
		const { partial } = this.chain;
		const heads = partial === undefined ? 1 : drawHeads(this.random);
		const firstMs = this.random.between(0, HEAD_SPREAD_MS);
		for (let i = 0; i < heads; i++) {
			const tipset = i < heads - 1 ? { ...partial } : undefined;
			this.heap.after(firstMs + Math.round(i * HEAD_GAP * this.plan.epochMs), () => this.follow(index, tipset));
		}
	}

	/** A full node shows this head, or else the newest of its branch. */
	follow(index: number, tipset?: Tipset): void {
		const node = this.nodes[index];
		if (node?.fullNode?.follow(tipset) === true) node.showHead();
	}

	// -----------------------------------------------------------------------------------------------------------
	// machines

	startNode(node: SimNode): void {
		if (node.up) return;
		this.trace.note(node, 'START');
		node.lostPower = false;
		node.start();
		this.network.changed(node);
	}

	/** The process dies; with `silent` no connection is reset. False when it was down already. */
	crash(node: SimNode, silent = false): boolean {
		if (!node.up) return false;
		this.trace.note(node, silent ? 'POWER LOSS' : 'CRASH');
		node.lostPower = silent;
		node.crash();
		if (silent) this.network.forget(node);
		else this.network.reset(node);
		this.network.changed(node);
		return true;
	}

	/** Pauses the process with its connections open. Returns false if it is down. */
	pause(node: SimNode): boolean {
		if (!node.up) return false;
		this.trace.note(node, 'PAUSE');
		node.pause();
		this.network.changed(node);
		return true;
	}

	resume(node: SimNode): void {
		if (!node.up || node.isAwake) return;
		this.trace.note(node, 'RESUME');
		node.resume();
		this.network.changed(node);
	}

	node(id: NodeId): SimNode {
		const node = this.#byId.get(id);
		if (node === undefined) throw new Error(`no node ${id}`);
		return node;
	}

	nameOf(id: NodeId): string {
		const index = this.#byId.get(id)?.index;
		return index === undefined ? id : (this.plan.machines[index]?.name ?? id);
	}

	named(name: string): SimNode {
		const node = this.nodes[this.plan.machines.findIndex((machine) => machine.name === name)];
		if (node === undefined) throw new Error(`no machine is called ${name}`);
		return node;
	}

	minerIndex(miner: ActorId): number {
		return this.chain.miners.findIndex((other) => other.miner === miner);
	}

	/** Sectors of the miner on the machine's disks. */
	heldOf(node: SimNode, miner: ActorId): Bitfield {
		const index = this.minerIndex(miner);
		const due = node.held.slice(firstSector(this.plan, index), firstSector(this.plan, index + 1));
		// With every fourth seed, every second machine stores too many sectors for a HOLD and publishes pages.
		return this.plan.seed % 4 === 0 && node.index % 2 === 0 ? due.union(NEVER_DUE) : due;
	}

	// ---------------------------------------------------------------------------------------------------------
	// statements

	isHonest(node: SimNode): boolean {
		return !this.liars.has(node);
	}

	publish(node: SimNode, envelope: Envelope): void {
		const liar = this.liars.get(node);
		if (liar !== undefined) {
			liar.publish(envelope);
			return;
		}
		const sealed = sealOwn(node, envelope);
		this.watch.published(node, sealed.envelope);
		for (const other of this.liars.values()) other.receive(sealed);
		this.network.gossip(node, sealed.envelope, sealed.raw);
	}

	twistAnswer(node: SimNode, answer: EffectOf<'answer-pull'>): EffectOf<'answer-pull'> {
		return this.liars.get(node)?.answer(answer) ?? answer;
	}

	// ---------------------------------------------------------------------------------------------------------------
	// work

	/** What is due in a deadline as the winning branch has it; empty before its challenge. */
	itemsOf(slot: Slot): readonly WorkItem[] {
		const challenge = this.chain.challengeOf(slot, this.chain.tip);
		if (challenge === null) return [];
		const known = this.#bySlot.get(slot);
		if (known?.[0]?.randomness === challenge.randomness) return known;
		const items = slot.due.map((due) => workItem(NETWORK, challenge, due));
		this.#bySlot.set(slot, items);
		return items;
	}

	/** The sectors that no healthy holder could deliver to the machine now. */
	lacking(node: SimNode, sectors: Bitfield): Bitfield {
		return this.holders.reduce((left, holder) => {
			const { slow, refusing, lying, offline, hanging, held } = holder.storage;
			const isTroubled = slow + refusing + lying + offline + hanging > 0;
			return isTroubled || !this.network.canStream(node, holder) ? left : left.subtract(held.subtract(this.lost));
		}, sectors);
	}

	/** Requests a dry run of the first partition. */
	dryRun(node: SimNode): void {
		const [slot] = this.chain.slots;
		const due = slot?.due[0];
		if (slot === undefined || due === undefined) throw new Error('nothing is due');
		const challenge = this.chain.challengeWith(slot, hex32(`${'55'.repeat(31)}00`));
		const { epoch: now } = this.chain;
		const window = { challenge: epoch(now), open: epoch(now), close: epoch(now + 60) };
		node.holdManifest(due.sectorRoot);
		node.give({ type: 'dry-run', challenge: { ...challenge, ...window, kind: 'dry', nonce: 77 }, due: [due] });
	}

	/** Replaces the latest tipsets with empty ones. Their messages do not return to any mpool. */
	reorg(epochs: number): void {
		this.chain.rewind(epochs);
		for (const { fullNode } of this.nodes) fullNode?.forget();
	}

	/** Gives these machines a roster with a new sender for each miner. */
	changeSenders(nodes: readonly SimNode[]): void {
		const { chain } = this;
		const miners = chain.miners.map(({ miner }, i) => ({
			miner,
			sender: secpAddress(new Uint8Array(65).fill(99 + i)),
		}));
		for (const [i, { sender }] of miners.entries()) chain.laterSenders.set(sender, chain.miners[i].sender);
		for (const node of nodes) {
			const roster = { ...node.config.roster, version: 2, miners };
			const hash = '22'.repeat(32);
			node.config = { ...node.config, roster, rosterHash: hash };
			if (node.up) node.give({ type: 'roster', roster, hash });
		}
	}

	/** Sector files vanish from every disk. */
	lose(sectors: readonly number[]): void {
		this.lost = this.lost.union(Bitfield.of(sectors));
	}
}

/** Peer ids are base58, which has no zero; ascending like the machines. */
function peerId(index: number): NodeId {
	const digits = (index + 9 ** 3).toString(9);
	return nodeId(`12Sim${digits.replace(/\d/g, (digit) => String(Number(digit) + 1))}`);
}
