/** The full node of a simulated miner program. */
import { resolve } from '../../../../src/devnet/actor/apply.ts';
import { type Account, type Addresses, Daemon } from '../../../support/programs/daemon.ts';
import type { FullNodeHost } from '../chain.ts';
import { submits } from '../layout.ts';
import type { World } from '../world.ts';

export class SimDaemon extends Daemon {
	readonly #world: World;

	constructor(world: World) {
		super();
		this.#world = world;
	}

	/** A test can also give it to the mesh, by its URL in a machine's `config`. */
	get host(): FullNodeHost {
		return this.#world.chain.fullNodes.at(-1);
	}

	call(method: string, ...params: readonly unknown[]) {
		return this.#world.chain.call(`Filecoin.${method}`, ...params);
	}

	/** The state after the head's messages. */
	account(address: string): Account {
		return resolve(this.#world.chain.parts.node.chain.head.after, address);
	}

	addressesOf(miner: number): Addresses {
		const { owner, worker, control } = this.#world.chain.miner(miner);
		const keyOf = (id: number): string => this.account(`f0${id}`).key;
		return { owner: keyOf(owner), worker: keyOf(worker), control: control.map(keyOf) };
	}

	/** Its wallet lacks the senders that were made for the mesh. */
	holds(key: string): boolean {
		const { chain, layout } = this.#world;
		return (
			chain.parts.node.holdsKey(key) && !layout.miners.some((one) => submits(one) && chain.senderOf(one.id) === key)
		);
	}
}
