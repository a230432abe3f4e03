/**
 * A simulated Curio cluster. Files are those of Curio at commit e0294b0f.
 */

import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { proofIn, proveRequest } from '../../../support/programs/curio/cuzk-client.ts';
import { CurioDatabase } from '../../../support/programs/curio/database.ts';
import { CurioSender, DEFAULT_FEES } from '../../../support/programs/curio/sender.ts';
import { CurioWindowPost } from '../../../support/programs/curio/window-post.ts';
import type { Answer, Post } from '../../../support/programs/site.ts';
import type { Disk } from '../fakes/disk.ts';
import { hostOf } from '../layout.ts';
import { CurioMachine } from './curio-machine.ts';
import { Caller } from './program.ts';

const PORT = 9820;
/** lib/paths/local.go:513 */
const REDECLARE_MS = 4 * 3_600_000;

export class Curio extends Caller {
	maxFee = DEFAULT_FEES.maxFee;
	maximizesCap = DEFAULT_FEES.maximizesCap;
	readonly database = new CurioDatabase();
	/** `kill` and `start` act on all of them. */
	readonly machines = this.#machinesOfLayout();
	readonly #sender = new CurioSender(this.daemon);
	readonly #tasks = new CurioWindowPost(this, this.machines);

	override get parts(): readonly CurioMachine[] {
		return this.machines;
	}

	/** By default, two machines mount every disk. On a member's machine, the cluster has no second one. */
	#machinesOfLayout(): CurioMachine[] {
		const { layout } = this.world;
		const ids = this.miners.map(({ id }) => id);
		const hosts = [this.host, ...(hostOf(layout, 'miner-software') ? [] : ['curio-2.invalid'])];
		const machines =
			layout.softwareMachines?.map((one) => CurioMachine.of(this, one, ids)) ??
			hosts.map((host) => new CurioMachine(this, host, ids));
		// The setting covers all miners of the cluster.
		if (this.enabledAtFirst.length === 0) for (const machine of machines) machine.enablesWindowPost = false;
		return machines;
	}

	/** As after `init --attach`, which copies these settings from Curio's layers. */
	adapterConfig(): object {
		return { curio: { listen: `0.0.0.0:${PORT}`, allow: ['192.0.2.0/24'], ...this.#settings() } };
	}

	protected recordKeys(): object {
		return { program: 'curio', api: this.machines.map(({ url }) => url), ...this.#settings() };
	}

	override async start(): Promise<void> {
		if (!this.isRunning) await super.start();
		for (const machine of this.machines) machine.start();
	}

	override kill(): void {
		super.kill();
		for (const machine of this.machines) machine.kill();
	}

	/**
	 * A machine waits for no other. It resumes its tasks (harmony/harmonytask/harmonytask.go:352-389), and ChainNotify
	 * gives it the current head at once. So it skips the sectors of a machine that starts a moment later.
	 */
	onMachineUp({ startMs }: CurioMachine): void {
		if (!this.isRunning) void super.start();
		this.clock.after(0, () => this.#tasks.assign());
		if (startMs > 0 && this.world.time.now > 0) this.readHead();
	}

	onMachineDown(machine: CurioMachine): void {
		this.#tasks.onMachineDown(machine);
		if (this.isRunning && !this.machines.some(({ isRunning }) => isRunning)) super.kill();
	}

	#settings(): object {
		const fees = { max_fee_fil: `${Number(this.maxFee) / 1e18}`, maximize_fee_cap: this.maximizesCap };
		const addresses = [{ miners: this.miners.map(({ id }) => `f0${id}`) }];
		return { ...fees, addresses };
	}

	execute(sql: string): number {
		return this.#tasks.execute(sql);
	}

	/** Runs every statement that the text prints. */
	executeAll(text: string): void {
		for (const [, sql] of text.matchAll(/`((?:DELETE|UPDATE) [^`]+)`/g)) this.execute(sql);
	}

	protected open(): void {
		this.clock.every(REDECLARE_MS, () => {
			for (const { id } of this.miners) for (const disk of this.stores) this.index.scan(id, disk);
		});
	}

	/** It asks the machines of the stores that its index names (lib/paths/remote_prove.go:108). */
	protected looksIn({ path, traits }: Disk, miner: number, sector: number): boolean {
		// `declareableSectorEntry` in lib/paths/local.go of v1.29.0.
		if (traits.get(`s-t0${miner}-${sector}`) === 'link' && this.machines[0].version[1] >= 29) return false;
		return this.machines.some((machine) => machine.serves(path)) && this.index.sectors(miner, path).includes(sector);
	}

	protected onHead(): void {
		if (!this.database.isRunning) return;
		this.#tasks.onHead(...this.miners.map(({ id }) => id));
		this.#sender.replaceStuck(this.height).catch(this.warn);
	}

	/** With `[Cuzk]` it has no prover of its own (compute_do.go:556). */
	protected async prove(wanted: PostStatement): Promise<Answer> {
		if (!wanted.sectors.every(({ number }) => this.canRead(wanted.miner, number))) throw new Error('a read failed');
		if (this.adapter === undefined) return this.proveAlone(wanted);
		const vanilla = wanted.sectors.map((sector) => fakeVanilla(wanted, sector));
		const request = { method: 'POST', headers: {}, body: Buffer.from(proveRequest(wanted, vanilla)) };
		const { body } = await this.world.web.send(this, new URL(`http://${this.adapter.host}:${PORT}`), request);
		return { proof: proofIn(body as Uint8Array), skipped: [] };
	}

	async send(post: Post): Promise<void> {
		await this.#sender.send(post.miner, await this.messageOf(post), this, this.height);
	}
}
