/**
 * The provider's own system, which requests proofs from the mesh, and the rules R1 and R2 about its answers. A caller
 * turns to the next machine when its own is down or stopping, and asks again without the sectors that are reported.
 *
 * The bare core has no adapters, so this stands for no particular program. `--attached` gives each miner a mode, and
 * adds a model of the miner software that requests every partition of a shadow or standby miner. It also adds lost
 * sectors and a drain or SIGTERM.
 * - R1. No healthy sector is reported as unreadable before the wait is over.
 * - R2. After at most one fault, a request is answered in its time if the oracle finds that possible.
 * - R3. A stopping node abandons no request before its bound.
 */
import { encodeOpenRequests, encodeTimeLeft, type OpenRequest, requestItem } from '../../../src/codec/mesh/requests.ts';
import { textHash } from '../../../src/codec/mesh/work-id.ts';
import { currentLoad, neededMs } from '../../../src/core/leases/planning/load.ts';
import { REQUEST_HOLDER_MS } from '../../../src/core/leases/requests/request-reports.ts';
import type { State } from '../../../src/core/poster.ts';
import { inspect, longEpochMs } from '../../../src/core/runtime/index.ts';
import { Bitfield } from '../../../src/domain/bitfield.ts';
import { type ActorId, hex32, type WorkId } from '../../../src/domain/ids.ts';
import { limits } from '../../../src/domain/limits.ts';
import type { WorkItem } from '../../../src/domain/work.ts';
import { REQUEST_RENEW_MS } from '../../../src/node/proving/requests/window-requests.ts';
import type { SimNode } from './node.ts';
import { excuseFor, excuseForSkip } from './oracle.ts';
import type { World } from './world.ts';

const POLL_MS = 500;
/** Clocks may run 10% fast, and a poll may come late. */
const SHORTEST_WAIT_MS = 0.9 * REQUEST_HOLDER_MS - 2 * POLL_MS;
const OTHER_RANDOMNESS = hex32(`${'66'.repeat(31)}00`);

export interface CallOptions {
	/** The caller has the vanilla proofs, like Curio. */
	readonly supplied: boolean;
	/** The request differs from the partition, so that no shadow proof answers it. */
	readonly regroups: boolean;
}

interface Call {
	readonly item: WorkItem;
	readonly request: OpenRequest;
	readonly work: WorkId;
	readonly dueAt: number;
	node: SimNode;
	/** The run of `node` that holds the call. */
	life: number | null;
	/** When a prover first failed to gather. */
	stalledAt: number | null;
}

export class Callers {
	readonly counts = { answered: 0, reported: 0, excused: 0 };
	/** The partitions for which a caller got a proof of every sector. */
	readonly whole = new Set<WorkId>();
	/** False for a machine that takes no requests for the miner. */
	hasAdapter = (node: SimNode, _miner: ActorId): boolean => node.config.roles.join() !== 'bootstrap';
	readonly #world: World;
	readonly #calls = new Set<Call>();
	readonly #listed = new Map<SimNode, { readonly works: string; readonly at: number }>();
	readonly #asked = new Set<number>();

	constructor(world: World) {
		this.#world = world;
	}

	/** Requests the partitions of each attached miner's new deadline. */
	epoch(): void {
		const { chain, plan, nodes } = this.#world;
		for (const slot of chain.slots) {
			const attached = plan.attached?.[this.#world.minerIndex(slot.miner)];
			const items = attached === undefined || attached.mode.mode === 'active' ? [] : this.#world.itemsOf(slot);
			if (attached === undefined || items.length === 0 || this.#asked.has(slot.index)) continue;
			this.#asked.add(slot.index);
			for (const item of items) this.call(nodes[attached.node] as SimNode, item, slot.close * plan.epochMs, attached);
		}
	}

	call(node: SimNode, item: WorkItem, dueAt: number, { supplied, regroups }: CallOptions): void {
		if (this.#listed.size === 0) this.#world.heap.after(0, () => this.#poll());
		if (!this.#listed.has(node)) this.#listed.set(node, { works: '', at: 0 });
		this.#add(node, item, dueAt, { ...item, supplied, randomness: regroups ? OTHER_RANDOMNESS : item.randomness });
	}

	#add(node: SimNode, item: WorkItem, dueAt: number, request: OpenRequest): void {
		const work = requestItem(node.config.network, request).id;
		this.#calls.add({ item, request, work, dueAt, node, life: null, stalledAt: null });
	}

	openOn(node: SimNode): readonly Call[] {
		return [...this.#calls].filter((call) => call.node === node && call.life === node.life);
	}

	supplies(node: SimNode, id: WorkId): boolean {
		return this.openOn(node).some(({ work, request }) => work === id && request.supplied);
	}

	#poll(): void {
		const { heap, nodes } = this.#world;
		heap.after(POLL_MS, () => this.#poll());
		for (const call of [...this.#calls]) {
			if (nodes.some(({ state }) => state?.claims.get(call.work)?.stalled)) call.stalledAt ??= heap.now;
			if (heap.now >= call.dueAt) this.#expire(call);
			else if (call.life !== call.node.life) this.#connect(call);
			else if (call.node.isAwake) this.#check(call);
		}
		for (const node of nodes) if (node.isAwake) this.#list(node);
	}

	#connect(call: Call): void {
		const { nodes } = this.#world;
		const { node } = call;
		const isOpen = node.isAwake && !node.stopper.isDraining && this.#world.isHonest(node);
		if (isOpen && this.hasAdapter(node, call.item.miner)) call.life = node.life;
		else Object.assign(call, { life: null, node: nodes[(node.index + 1) % nodes.length] });
	}

	/** Publishes the machine's requests as the request service does. */
	#list(node: SimNode): void {
		const { now } = this.#world.heap;
		const open = this.openOn(node);
		const works = `${node.life}/${open.map(({ work }) => work).join()}`;
		const last = this.#listed.get(node);
		if (last === undefined && open.length === 0) return;
		if (last?.works === works && (open.length === 0 || now - last.at < REQUEST_RENEW_MS)) return;
		this.#listed.set(node, { works, at: now });
		for (const { request } of open) node.holdManifest(request.sectorRoot);
		const times = open.map(({ work, dueAt }) => ({ work, ms: Math.min(dueAt - now, limits.requestMs) }));
		node.give({ type: 'publish-extension', ...encodeTimeLeft(times) });
		node.give({ type: 'publish-extension', ...encodeOpenRequests(open.map(({ request }) => request)) });
	}

	#check(call: Call): void {
		const outcome = call.node.reader().requestOutcome(call.work);
		if (outcome === null) return;
		this.#calls.delete(call);
		if ('proof' in outcome) {
			this.counts.answered++;
			if (call.request.sectorRoot === call.item.sectorRoot) this.whole.add(call.item.id);
			return;
		}
		this.counts.reported += outcome.unreadable.size;
		this.#world.trace.note(call.node, `REPORT ${[...outcome.unreadable].join()}`);
		if ([...outcome.unreadable].some((sector) => !this.#mayReport(call, sector)))
			this.#world.watch.violate('R1 a healthy sector is reported as faulty');
		const { manifests } = this.#world.chain;
		const rest = (manifests.get(call.request.sectorRoot) ?? Bitfield.empty).subtract(outcome.unreadable);
		const sectorRoot = textHash([...rest].join());
		if (rest.size === 0) return;
		manifests.set(sectorRoot, rest);
		this.#add(call.node, call.item, call.dueAt, { ...call.request, sectorRoot, sectorCount: rest.size });
	}

	/** A sector must be lost or refused by its holders, or else disturbed until the wait is over. */
	#mayReport({ item, request, work, node, dueAt, stalledAt }: Call, sector: number): boolean {
		const { lost, liars, holders, plan, heap } = this.#world;
		if (request.supplied) return liars.size > 0;
		if (lost.has(sector) || liars.size > 0) return true;
		if (holders.every(({ held, storage }) => !held.has(sector) || storage.hasRefused)) return true;
		const isDisturbed = excuseForSkip(plan, this.#world.minerIndex(item.miner), item.deadline, sector) !== null;
		// A story's faults are not in its plan.
		if (!isDisturbed && plan.attached !== undefined) return false;
		if (heap.now - (stalledAt ?? heap.now) >= SHORTEST_WAIT_MS) return true;
		const state = node.state as State;
		const partition = state.partitions.get(work);
		const provingMs = inspect(state, node.now, () => partition && neededMs(state, partition, currentLoad(state))) ?? 0;
		const spareMs = limits.marginEpochs * longEpochMs(state.clock) + provingMs;
		return dueAt - heap.now <= (spareMs + 0.1 * REQUEST_RENEW_MS) / 0.9 + POLL_MS;
	}

	#expire(call: Call): void {
		const { plan, watch } = this.#world;
		const { miner, deadline, partition } = call.item;
		this.#calls.delete(call);
		const isExcused = plan.faults.length > 1 || excuseFor(plan, this.#world.minerIndex(miner), deadline, partition);
		if (isExcused) this.counts.excused++;
		else watch.violate('R2 a request is not answered in its time');
	}
}
