/**
 * One simulated machine. Like the real loop, it steps the core through a batch of events, syncs their writes, and then
 * executes their effects.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Envelope } from '../../../src/codec/mesh/envelope.ts';
import type { CoreConfig, Effect, Event, View } from '../../../src/core/api.ts';
import { createState, isIdle, type State, step, view } from '../../../src/core/poster.ts';
import { CoreReader } from '../../../src/core/reader.ts';
import { buildDigest } from '../../../src/core/sync/digest.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { epoch, type Hex32, type NodeId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { Write } from '../../../src/domain/write.ts';
import { LOOP_BATCH_EVENTS } from '../../../src/node/base/runtime/loop.ts';
import { decodeSnapshot, encodeSnapshot } from '../../support/core-snapshot.ts';
import type { Actor } from '../common/heap.ts';
import { Random } from '../common/random.ts';
import type { NodeClock } from './clock.ts';
import { Disk } from './disk.ts';
import { carryOut } from './effects.ts';
import { FullNode } from './full-node.ts';
import { SimGather } from './gather.ts';
import { SimProver } from './prover.ts';
import { offerRecoveries } from './recoveries.ts';
import { sealOwn } from './seal.ts';
import { SecondProofs } from './second-proofs.ts';
import { SimStopper } from './stopper.ts';
import { SimStorage } from './storage.ts';
import type { World } from './world.ts';

const SECOND_MS = 1_000;

const TICK: Event = Object.freeze({ type: 'tick' });
/** For this long after a start, dials do not wait for the redial delay. */
const FRESH_MS = 5_000;
const HEAD_MS = [5, 100] as const;
const VIEW_MS = 20;
/** The pause before a prover's first DHT lookup, and between the later ones. */
const LOOKUP_MS = [200, 120_000] as const;
/** The chance that a lookup misses a running holder. */
const LOOKUP_MISS_PERMILLE = 200;

/** The tick source for one run of the process. */
class Metronome {
	readonly life: number;

	constructor(life: number) {
		this.life = life;
	}
}

export class SimNode implements Actor {
	readonly id: NodeId;
	readonly index: number;
	/** A story may replace its roster. */
	config: CoreConfig;
	/** The limit per message that a story has set. */
	feeLimit: bigint | undefined;
	readonly clock: NodeClock;
	readonly world: World;
	readonly disk: Disk;
	readonly storage: SimStorage;
	readonly prover: SimProver;
	readonly gather: SimGather;
	readonly stopper = new SimStopper(this);
	readonly secondProofs = new SecondProofs(this);
	/** Null on machines without the chain role. */
	readonly fullNode: FullNode | null;
	/** Peers' requests that await the core's answer. */
	readonly asked = new Map<number, (effect: Effect) => void>();
	up = false;
	/** The machine is off, so probes time out instead of being refused. */
	lostPower = false;
	life = 0;
	state: State | null = null;
	/** The number of active pauses. */
	#pauses = 0;
	/** World time of the last start. */
	startedAt = 0;
	/** World time of the last resume. */
	resumedAt = 0;
	/** A step is in progress or its batch is being synced: events wait. */
	#busy = false;
	#inbox: Event[] = [];
	#tickQueued = false;
	/** Callbacks that came due during a pause. */
	#overdue: (() => void)[] = [];
	#requests = 0;
	/** A separate random stream, so that snapshots do not change the run. */
	readonly #snapshots: Random;

	constructor(world: World, index: number, config: CoreConfig, held: Bitfield, clock: NodeClock) {
		const { seed, proveMs } = world.plan;
		this.world = world;
		this.index = index;
		this.id = config.self;
		this.config = config;
		this.clock = clock;
		this.disk = new Disk(Random.of(seed, `disk/${index}`));
		this.storage = new SimStorage(this, held, Random.of(seed, `storage/${index}`));
		this.prover = new SimProver(this, Random.of(seed, `prover/${index}`), proveMs);
		this.gather = new SimGather(this);
		const hasChain = config.roles.includes('chain');
		this.fullNode = hasChain ? new FullNode(index, world.chain, world.pools, world.plan) : null;
		this.#snapshots = Random.of(seed, `snapshots/${index}`);
	}

	/** The operator's limit per message. */
	get maxFee(): bigint | undefined {
		const { prices, epoch: now } = this.world.chain;
		return prices[now]?.maxFee ?? this.feeLimit;
	}

	get held(): Bitfield {
		return this.storage.held;
	}

	/** True if the process is running. */
	get isAwake(): boolean {
		return this.up && this.#pauses === 0;
	}

	get isFresh(): boolean {
		return this.world.heap.now - this.startedAt < FRESH_MS;
	}

	seal(envelope: Envelope): Uint8Array {
		return sealOwn(this, envelope).raw;
	}

	get now(): number {
		return this.clock.read(this.world.heap.now);
	}

	/** The machine must be up. */
	reader(): CoreReader {
		return new CoreReader(this.state as State, () => this.now);
	}

	view(): View | null {
		return this.state === null ? null : view(this.state, this.now);
	}

	// ---------------------------------------------------------------------------------------------------------------
	// life

	start(): void {
		this.up = true;
		this.life++;
		this.startedAt = this.world.heap.now;
		const firstIncarnation = Math.max(1, Math.floor(this.startedAt / SECOND_MS));
		this.state = createState({ ...this.config, firstIncarnation }, this.disk.entries());
		this.act(new Metronome(this.life));
		if (this.config.slots.length > 0) {
			this.prover.measure();
			if (this.prover.lostSlots > 0) this.give({ type: 'slots', slots: this.prover.slots() });
		}
		for (const [root, sectors] of this.world.chain.manifests) {
			if (this.disk.has(manifestKey(root))) this.give({ type: 'manifest-held', root, sectors });
		}
		if (this.config.roles.includes('storage')) {
			for (const { miner } of this.world.chain.miners) {
				this.give({ type: 'holdings', miner, sectors: this.world.heldOf(this, miner) });
			}
		}
		if (this.world.modes.size > 0) this.showModes();
		this.showHead();
		if (!this.config.roles.includes('prover')) return;
		this.#lookUpHolders(Random.of(this.world.plan.seed, `lookups/${this.index}/${this.life}`));
	}

	/** The answers are often incomplete, and they go stale as machines die and return. */
	#lookUpHolders(random: Random): void {
		this.later(random.between(...LOOKUP_MS), () => {
			const reachable = this.world.network.reachable(this, this.world.holders).filter((id) => id !== this.id);
			for (const { miner } of this.world.chain.miners) {
				const peers = reachable.filter(() => !random.chance(LOOKUP_MISS_PERMILLE));
				if (peers.length > 0) this.give({ type: 'holders-found', miner, peers });
			}
			this.#lookUpHolders(random);
		});
	}

	/** The process dies: what was not synced may be lost, and so is everything in flight. */
	crash(): void {
		this.world.watch.wrote(this, this.disk.crash(this.world.heap.now));
		this.up = false;
		this.life++;
		this.state = null;
		this.#pauses = 0;
		this.#busy = false;
		this.#inbox = [];
		this.#tickQueued = false;
		this.#overdue = [];
		this.asked.clear();
		this.prover.stop();
		this.gather.stop();
		this.storage.stop();
	}

	pause(): void {
		this.#pauses++;
	}

	resume(): void {
		if (this.#pauses === 0 || --this.#pauses > 0) return;
		this.resumedAt = this.world.heap.now;
		const overdue = this.#overdue;
		this.#overdue = [];
		for (const run of overdue) run();
		this.#drain();
	}

	// ---------------------------------------------------------------------------------------------------------------
	// loop

	/** Handles a queued message or tick. */
	act(payload: unknown): void {
		if (!(payload instanceof Metronome)) {
			this.give(payload as Event);
			return;
		}
		if (payload.life !== this.life) return;
		this.world.heap.post(this.clock.worldMs(limits.tickMs), this, payload);
		// One queued tick is enough.
		if (this.#tickQueued) return;
		const { state, now } = this;
		const isFree = !this.#busy && this.#pauses === 0 && this.#inbox.length === 0;
		if (state !== null && isFree && !this.world.restless && isIdle(state, now)) {
			const { persist, after } = step(state, TICK, now);
			if (persist.length + after.length > 0) this.world.watch.violations.push(`${this.id} decides with an idle tick`);
			return;
		}
		this.#tickQueued = true;
		this.give(TICK);
	}

	/** One event; what it persists is on disk before its effects leave. */
	give(event: Event): void {
		if (this.state === null) return;
		if (this.#busy || this.#pauses > 0) {
			this.#inbox.push(event);
			return;
		}
		this.#busy = true;
		const { persist, after } = this.#step(this.state, event);
		this.#finish(persist, after);
		if (this.#inbox.length > 0) this.#drain();
	}

	/** Processes batches of queued events until none is left or one needs a write. */
	#drain(): void {
		while (!this.#busy && this.#pauses === 0 && this.#inbox.length > 0 && this.state !== null) {
			this.#busy = true;
			const run = this.#inbox.splice(0, LOOP_BATCH_EVENTS);
			const persist: Write[] = [];
			const after: Effect[] = [];
			for (const event of run) {
				const out = this.#step(this.state, event);
				persist.push(...out.persist);
				after.push(...out.after);
			}
			this.#finish(persist, after);
		}
	}

	#step(state: State, event: Event): ReturnType<typeof step> {
		if (event === TICK) this.#tickQueued = false;
		this.world.watch.before(this, event);
		const out = event === TICK && this.world.restless ? this.#restlessTick(state) : step(state, event, this.now);
		const { snapshotPermille } = this.world;
		if (snapshotPermille > 0 && this.#snapshots.chance(snapshotPermille))
			this.state = decodeSnapshot(encodeSnapshot(state));
		this.world.watch.after(this, out.after);
		return out;
	}

	/** Forces the rules to run on an idle tick, and checks that they do nothing. */
	#restlessTick(state: State): ReturnType<typeof step> {
		const { now } = this;
		if (!isIdle(state, now)) return step(state, TICK, now);
		const { decidedAt, wakeAt, housekeepingWakeAt, syncAt } = state;
		state.wakeAt = Number.MIN_SAFE_INTEGER;
		state.housekeepingWakeAt = Number.MIN_SAFE_INTEGER;
		const out = step(state, TICK, now);
		for (const said of [...out.persist, ...out.after]) {
			this.world.watch.violations.push(`${this.id} is idle but would emit ${JSON.stringify(said)}`);
		}
		const fresh = buildDigest({ ...state, sync: { ...state.sync, cachedDigest: null } });
		if (!isDeepStrictEqual(buildDigest(state), fresh))
			this.world.watch.violations.push(`${this.id} serves a stale digest`);
		Object.assign(state, { decidedAt, wakeAt: Math.max(wakeAt, state.wakeAt), housekeepingWakeAt, syncAt });
		return out;
	}

	#finish(persist: readonly Write[], after: readonly Effect[]): void {
		if (persist.length === 0) {
			this.#carryOut(after);
			return;
		}
		this.later(this.disk.write(persist, this.world.heap.now), () => {
			this.world.watch.wrote(this, this.disk.synced());
			this.#carryOut(after);
			this.#drain();
		});
	}

	/** Events caused by these effects are queued until all of them have run. */
	#carryOut(effects: readonly Effect[]): void {
		for (const effect of effects) {
			this.world.watch.observe(this, effect);
			carryOut(this, effect);
		}
		this.#busy = false;
	}

	/** Runs when the time has come and the process is awake, unless it died meanwhile. */
	later(ms: number, run: () => void): void {
		const { life } = this;
		const due = (): void => {
			if (this.life !== life) return;
			if (this.#pauses > 0) this.#overdue.push(due);
			else run();
		};
		this.world.heap.after(ms, due);
	}

	answer(ms: number, event: Event): void {
		this.later(ms, () => this.give(event));
	}

	/** Passes a peer's request to the core. */
	ask(event: (request: number) => Event, reply: (effect: Effect) => void): void {
		const request = this.#requests++;
		this.asked.set(request, reply);
		this.give(event(request));
	}

	// -------------------------------------------------------------------------------------------------- chain, manifests

	showModes(): void {
		const minersIn = (wanted) => [...this.world.modes].flatMap(([miner, { mode }]) => (mode === wanted ? [miner] : []));
		this.give({ type: 'shadow-miners', miners: minersIn('shadow'), watched: minersIn('watch') });
	}

	/** Delivers the current head, then a view of each miner. */
	showHead(): void {
		const { fullNode } = this;
		if (fullNode === null || fullNode.isDown || !this.up) return;
		const ms = this.world.random.between(...HEAD_MS);
		this.answer(ms, { type: 'head', epoch: epoch(fullNode.head.height) });
		this.later(ms + VIEW_MS, () => {
			if (fullNode.isDown) return;
			const withPool = this.config.roles.includes('submitter');
			for (const miner of this.config.roster.miners) {
				const seen = fullNode.view(miner, withPool);
				const { maxFee } = this;
				const shown = maxFee === undefined ? seen : { ...seen, sender: { ...seen.sender, maxFee } };
				for (const { due } of shown.challenges) for (const { sectorRoot } of due) this.holdManifest(sectorRoot);
				const mode = this.world.modes.get(miner.miner);
				// The provider's own system never has a message pending.
				// These callers send no messages. The whole-node simulator has programs that send batches.
				const software = { partitionsPerMessage: 1, unreadable: Bitfield.empty };
				this.give({
					type: 'chain-view',
					view: mode ? { ...shown, mode, software, pendingPosts: Bitfield.empty } : shown,
				});
			}
			if (withPool) offerRecoveries(this, fullNode.head);
		});
	}

	/** Puts the manifest on disk; a crash before it is synced loses it. */
	holdManifest(root: Hex32): void {
		const sectors = this.world.chain.manifests.get(root);
		if (sectors === undefined || this.disk.has(manifestKey(root))) return;
		this.later(Math.max(1, this.disk.stalledUntil - this.world.heap.now), () => {
			this.disk.put(manifestKey(root), new Uint8Array());
			this.give({ type: 'manifest-held', root, sectors });
		});
	}
}

const manifestKeys = new Map<Hex32, string>();
const MANIFEST_KEYS_MOST = 1_000;

/** Cached, because every view looks the key up. */
export function manifestKey(root: Hex32): string {
	const known = manifestKeys.get(root);
	if (known !== undefined) return known;
	if (manifestKeys.size >= MANIFEST_KEYS_MOST) manifestKeys.clear();
	const key = `m/${root}`;
	manifestKeys.set(root, key);
	return key;
}
