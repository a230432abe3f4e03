/** A part of the provider is off, and comes back in stages. Its name is a member's, `software`, `full-node` or `disk`. */
import type { Hosted } from '../layout.ts';
import type { Machine } from '../machine.ts';
import type { Provider } from './provider.ts';

/** The epochs before the end of a boot at which the disks are mounted, the full node listens, and it has synced. */
const MOUNT_EPOCHS = 6;
const LISTEN_EPOCHS = 4;
const SYNCED_EPOCHS = 2;

const PROGRAMS: Readonly<Record<string, readonly Hosted[]>> = {
	software: ['miner-software'],
	'full-node': ['full-node'],
};

export const isProgram = (part: string): boolean => part in PROGRAMS;

export class Outage {
	readonly #provider: Provider;
	readonly #part: string;
	readonly #machine: Machine | undefined;
	readonly #programs: readonly Hosted[];
	/** A full node starts again at the head at which it stopped. */
	readonly #lastHead: Promise<object>;

	/** Stops the part at once. */
	static begin(provider: Provider, part: string): Outage {
		return new Outage(provider, part);
	}

	private constructor(provider: Provider, part: string) {
		const { world } = provider;
		this.#provider = provider;
		this.#part = part;
		this.#machine = world.machines.find(({ name }) => name === part);
		this.#programs = this.#machine?.layout.runs ?? PROGRAMS[part] ?? [];
		this.#lastHead = world.chain.call('Filecoin.ChainHead');
		provider.note(`${part} is off`);
		this.#machine?.switchOff();
		if (part === 'disk') world.machine('store').disks[0].outage = 'unmounted';
		if (part === 'full-node') world.chain.fullNodes.at(-1).kill();
		if (part === 'software') for (const program of world.callers) program.kill();
	}

	/** Only a boot with a full node has stages. Any other part looks dead until it works. */
	get bootEpochs(): number {
		return this.#programs.includes('full-node') ? MOUNT_EPOCHS : 0;
	}

	/**
	 * Boots the part so that all of it works in this epoch. Stages whose time has passed follow at once. Nothing orders
	 * the services at boot, so the seed decides whether the node comes first or last.
	 */
	async endAt(epoch: number, isNodeFirst = this.#provider.world.seed % 2 === 0): Promise<void> {
		const provider = this.#provider;
		const { world } = provider;
		const machine = this.#machine;
		const hasSoftware = this.#programs.includes('miner-software');
		if (machine && isNodeFirst) {
			await provider.runTo(epoch - this.bootEpochs);
			this.#mountDisks();
			await machine.start();
		}
		if (this.#programs.includes('full-node')) {
			await provider.runTo(epoch - LISTEN_EPOCHS);
			await this.#syncUntil(hasSoftware ? epoch - SYNCED_EPOCHS : epoch);
		}
		await provider.runTo(epoch);
		this.#mountDisks();
		if (hasSoftware) for (const program of world.callers) await program.start();
		for (const part of world.callers.flatMap(({ parts }) => parts))
			if (part.host === machine?.host && !part.isRunning) part.start();
		if (machine?.isRunning === false) {
			// Attached software then asks before its adapter listens.
			if (hasSoftware && machine.layout.hasAdapter) await world.epochs(1);
			await machine.start();
		}
		provider.note(`${this.#part} is on`);
	}

	#mountDisks(): void {
		const owner = this.#part === 'disk' ? this.#provider.world.machine('store') : this.#machine;
		for (const disk of owner?.disks ?? []) disk.outage = undefined;
	}

	async #syncUntil(epoch: number): Promise<void> {
		const fullNode = this.#provider.world.chain.fullNodes.at(-1);
		fullNode.start();
		const resume = await fullNode.stall(await this.#lastHead);
		await this.#provider.runTo(epoch);
		resume();
	}
}
