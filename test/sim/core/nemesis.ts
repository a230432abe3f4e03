/** Injects the plan's faults on schedule. */
import { ARRIVING } from '../../../src/codec/mesh/vanilla.ts';
import { Byzantine } from './byzantine.ts';
import type { Fault, FaultKind } from './faults.ts';
import { lateFilesOf } from './fee-plan.ts';
import type { SimNode } from './node.ts';
import type { World } from './world.ts';

export class Nemesis {
	readonly #world: World;

	constructor(world: World) {
		this.#world = world;
	}

	begin(): void {
		for (const fault of this.#world.plan.faults) {
			if (fault.kind === 'byzantine') {
				const node = this.#node(fault);
				const liar = new Byzantine(node, fault.lie);
				this.#world.liars.set(node, liar);
				if (fault.lie === 'flapper') liar.flap();
				if (fault.lie === 'flooder') liar.flood();
				if (fault.lie === 'staller') liar.stall();
			} else if (fault.kind !== 'clock') {
				this.#world.heap.after(fault.at, () => this.#strike(fault));
			}
		}
	}

	#node({ node }: { readonly node: number }): SimNode {
		return this.#world.nodes[node] as SimNode;
	}

	/** Starts a fault and schedules its end. */
	#strike(fault: Fault): void {
		const world = this.#world;
		world.trace.line(`FAULT ${JSON.stringify(fault)}`);
		const { heap, network } = world;
		const later = (until: number, run: () => void): void => heap.after(Math.max(0, until - heap.now), run);
		switch (fault.kind) {
			case 'crash':
			case 'power': {
				const node = this.#node(fault);
				if (world.crash(node, fault.kind === 'power') && fault.until !== null) {
					later(fault.until, () => world.startNode(node));
				}
				return;
			}
			case 'drain':
			case 'signal': {
				const node = this.#node(fault);
				node.stopper.begin(fault.kind, () => heap.after(fault.downMs, () => world.startNode(node)));
				return;
			}
			case 'disk-loss': {
				const node = this.#node(fault);
				if (!world.crash(node)) return;
				node.disk.wipe();
				world.watch.lostDisk(node);
				later(fault.until, () => world.startNode(node));
				return;
			}
			case 'pause': {
				const node = this.#node(fault);
				const { life } = node;
				if (!world.pause(node)) return;
				later(fault.until, () => {
					if (node.life === life) world.resume(node);
				});
				return;
			}
			case 'split':
				network.split(fault.side, 1);
				later(fault.until, () => network.split(fault.side, -1));
				return;
			case 'flap':
				this.#flap(fault, false);
				return;
			case 'cut':
				network.cut(fault.from, fault.to, 1);
				later(fault.until, () => network.cut(fault.from, fault.to, -1));
				return;
			case 'weather':
				network.begin(fault);
				later(fault.until, () => network.end(fault));
				return;
			case 'disk': {
				const { disk } = this.#node(fault);
				disk.stalledUntil = Math.max(disk.stalledUntil, fault.until);
				return;
			}
			case 'null-rounds':
				world.chain.nullRounds += fault.count;
				return;
			case 'reorg':
				world.chain.fork(fault.depth, fault.nodes, fault.idle);
				return;
			case 'outage':
				this.#outage(fault, later);
				return;
			case 'stale': {
				const { fullNode } = this.#node(fault);
				if (fullNode === null) return;
				fullNode.stale++;
				later(fault.until, () => fullNode.stale--);
				return;
			}
			case 'pool-loss':
				world.pools.lossPermille += fault.permille;
				later(fault.until, () => {
					world.pools.lossPermille -= fault.permille;
				});
				return;
			case 'pool-wipe':
				this.#node(fault).fullNode?.pool.clear();
				return;
			case 'foreign':
				for (const { sender } of world.chain.miners) this.#node(fault).fullNode?.send(sender);
				return;
			case 'base-fee': {
				const factor = BigInt(fault.factor);
				world.chain.baseFee *= factor;
				later(fault.until, () => {
					world.chain.baseFee /= factor;
				});
				return;
			}
			case 'out-of-gas':
				world.chain.outOfGas += fault.count;
				return;
			case 'child-crash':
				this.#node(fault).prover.fail('native-died');
				return;
			case 'straggle':
			case 'hang':
			case 'wrong-proof':
			case 'slot-loss':
				this.#spoilProver(fault, later);
				return;
			case 'storage-slow':
			case 'storage-refuse':
			case 'storage-lie':
			case 'storage-offline': {
				const { storage } = this.#node(fault);
				const trouble = STORAGE_TROUBLES[fault.kind];
				storage[trouble]++;
				later(fault.until, () => storage[trouble]--);
				return;
			}
			case 'no-relay':
				for (const { fullNode } of fault.nodes.map((node) => this.#node({ node }))) {
					fullNode.mute++;
					later(fault.until, () => fullNode.mute--);
				}
				return;
			case 'late-files': {
				const { sectors } = lateFilesOf(world.plan);
				world.lose([...sectors]);
				if (fault.shownBy === 'chain') world.chain.newSectors = sectors;
				else for (const { storage } of world.holders) for (const sector of sectors) storage.codes.set(sector, ARRIVING);
				later(fault.until, () => {
					world.lost = world.lost.subtract(sectors);
				});
				return;
			}
			case 'sender':
				world.changeSenders(world.nodes);
				return;
			case 'empty-sender': {
				const { sender } = world.chain.miners[fault.miner];
				world.chain.empty.add(sender);
				later(fault.until, () => world.chain.empty.delete(sender));
				return;
			}
			case 'lost-sectors':
				for (const node of fault.nodes)
					world.lose([...world.heldOf(this.#node({ node }), world.chain.miners[fault.miner].miner)]);
				return;
			// These are part of the chain's prices.
			case 'spike':
			case 'congestion':
			case 'limit':
			case 'clock':
			case 'byzantine':
				return;
		}
	}

	#flap(fault: Extract<Fault, { kind: 'flap' }>, isSplit: boolean): void {
		const { heap, network } = this.#world;
		const isOver = heap.now >= fault.until;
		if (isOver && !isSplit) return;
		network.split(fault.side, isSplit ? -1 : 1);
		if (!isOver) heap.after(Math.min(fault.periodMs, fault.until - heap.now), () => this.#flap(fault, !isSplit));
	}

	#outage(fault: Extract<Fault, { kind: 'outage' | 'stale' }>, later: Later): void {
		const node = this.#node(fault);
		const { fullNode } = node;
		if (fullNode === null) return;
		if (fullNode.down++ === 0) node.give({ type: 'chain-lost' });
		later(fault.until, () => {
			if (--fullNode.down > 0) return;
			fullNode.follow();
			node.showHead();
		});
	}

	#spoilProver(fault: Extract<Fault, { kind: 'straggle' | 'hang' | 'wrong-proof' | 'slot-loss' }>, later: Later): void {
		const node = this.#node(fault);
		const trouble = PROVER_TROUBLES[fault.kind];
		const change = (by: 1 | -1): void => {
			node.prover[trouble] += by;
			if (fault.kind === 'slot-loss') node.give({ type: 'slots', slots: node.prover.slots() });
			if (fault.kind === 'hang' && by === -1) node.prover.fail('native-died');
		};
		change(1);
		later(fault.until, () => change(-1));
	}
}

type Later = (until: number, run: () => void) => void;

const PROVER_TROUBLES = {
	straggle: 'straggling',
	hang: 'hanging',
	'wrong-proof': 'wrong',
	'slot-loss': 'lostSlots',
} as const satisfies Partial<Record<FaultKind, string>>;

const STORAGE_TROUBLES = {
	'storage-slow': 'slow',
	'storage-refuse': 'refusing',
	'storage-lie': 'lying',
	'storage-offline': 'offline',
} as const satisfies Partial<Record<FaultKind, string>>;
