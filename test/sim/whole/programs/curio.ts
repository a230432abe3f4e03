/** Curio, which keeps its work in a database. Files are those of tasks/window at commit e0294b0f. */
import assert from 'node:assert/strict';
import type { PostStatement } from '../../../../src/ports/verifier.ts';
import { fakeVanilla } from '../../../support/fakes/fake-proofs.ts';
import { COMPUTE_ATTEMPTS } from '../../../support/programs/curio/api.ts';
import { proofIn, proveRequest } from '../../../support/programs/curio/cuzk-client.ts';
import { CurioSender } from '../../../support/programs/curio/sender.ts';
import { FIL } from '../../../support/programs/daemon.ts';
import type { Disk } from '../fakes/disk.ts';
import type { ProcessClock } from '../fakes/time.ts';
import { hostOf } from '../layout.ts';
import { CurioMachine } from './curio-machine.ts';
import { type Answer, Caller, type Partition, type Post } from './program.ts';

const PORT = 9820;
/** `MaxFailures` in submit_task.go:199. */
const SUBMIT_ATTEMPTS = 10;
/** lib/paths/local.go:513 */
const REDECLARE_MS = 4 * 3_600_000;
/**
 * A dead machine keeps its tasks for 10 minutes (harmony/resources/resources.go:22), and then until the next cleanup,
 * which runs every 5 minutes (harmony/harmonytask/scheduler.go:107).
 */
const RELEASE_MS = 12.5 * 60_000;
const ROW = String.raw`WHERE sp_id = (\d+) AND proving_period_start = (-?\d+)`;
const DELETE_TASKS = new RegExp(
	String.raw`^DELETE FROM curio\.wdpost_partition_tasks ${ROW} AND deadline_index = (\d+) AND partition_index IN \(([\d, ]+)\);$`,
);
const RESET_PROOFS = new RegExp(
	String.raw`^UPDATE curio\.wdpost_proofs SET submit_task_id = NULL ${ROW} AND deadline = (\d+) AND partition IN \(([\d, ]+)\) AND message_cid IS NULL;$`,
);

interface Task {
	readonly miner: number;
	/** `ended` aborts when its machine dies. */
	readonly run: (ended: AbortSignal) => Promise<void>;
	attemptsLeft: number;
	owner?: CurioMachine;
	/** The owner's process that works on it, or that died during the work. */
	process?: ProcessClock;
	releaseMs?: number;
}

interface ProofRow {
	readonly post: Post;
	hasSubmitTask: boolean;
	hasMessage: boolean;
}

/** The unique key of both tables. */
const rowOf = ({ miner, info, index }: Partition): string => [miner, info.periodStart, info.index, index].join();

export class Curio extends Caller {
	/** `MaxWindowPoStGasFee` and `MaximizeFeeCap` in deps/config/types.go:40,43. */
	maxFee = 5n * FIL;
	maximizesCap = true;
	hasDatabase = true;
	/** `kill` and `start` act on all of them. */
	readonly machines = this.#machinesOfLayout();
	readonly #sender = new CurioSender(this.daemon);
	/** `harmony_task` */
	readonly #tasks = new Set<Task>();
	/** `wdpost_partition_tasks`. A row outlasts its task, so a failed partition does not start again. */
	readonly #partitions = new Set<string>();
	/** `wdpost_proofs` */
	readonly #proofs = new Map<string, ProofRow>();

	override get parts(): readonly CurioMachine[] {
		return this.machines;
	}

	/** By default, two machines mount every disk. On a member's machine, the cluster has no second one. */
	#machinesOfLayout(): CurioMachine[] {
		const { layout } = this.world;
		const ids = this.miners.map(({ id }) => id);
		if (layout.softwareMachines) return layout.softwareMachines.map((one) => CurioMachine.of(this, one, ids));
		const hosts = [this.host, ...(hostOf(layout, 'miner-software') ? [] : ['curio-2.invalid'])];
		return hosts.map((host) => new CurioMachine(this, host, ids));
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
		this.clock.after(0, () => this.#assign());
		if (startMs > 0 && this.world.time.now > 0) this.readHead();
	}

	onMachineDown(machine: CurioMachine): void {
		for (const task of this.#tasks) if (task.owner === machine) task.releaseMs = this.world.time.now + RELEASE_MS;
		if (this.isRunning && !this.machines.some(({ isRunning }) => isRunning)) super.kill();
	}

	#settings(): object {
		const fees = { max_fee_fil: `${Number(this.maxFee) / 1e18}`, maximize_fee_cap: this.maximizesCap };
		const addresses = [{ miners: this.miners.map(({ id }) => `f0${id}`) }];
		return { ...fees, addresses };
	}

	/** Knows only the two statements that have run against Curio's real schema. Returns the number of changed rows. */
	execute(sql: string): number {
		const [, miner, periodStart, deadline, list] =
			DELETE_TASKS.exec(sql) ?? RESET_PROOFS.exec(sql) ?? assert.fail(`not tried on Curio's schema: ${sql}`);
		const rows = list.split(',').map((index) => [miner, periodStart, deadline, Number(index)].join());
		if (DELETE_TASKS.test(sql)) return rows.filter((row) => this.#partitions.delete(row)).length;
		const unsent = rows.flatMap((row) => this.#proofs.get(row) ?? []).filter(({ hasMessage }) => !hasMessage);
		for (const row of unsent) row.hasSubmitTask = false;
		return unsent.length;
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
	protected looksIn({ path }: Disk, miner: number, sector: number): boolean {
		return this.machines.some((machine) => machine.serves(path)) && this.index.sectors(miner, path).includes(sector);
	}

	/** `EnableWindowPost` starts both tasks (cmd/curio/tasks/tasks.go:193), for the miners of `[[Addresses]]`. */
	protected onHead(height: number): void {
		if (!this.hasDatabase) return;
		this.#assign();
		const proven = this.attached.filter((miner) => this.machines.some((machine) => machine.proves(miner)));
		// It looks only at the open deadline, and not at what has landed (compute_task.go:496-526).
		const open = proven.flatMap((miner) => this.windowsOf(miner)).filter(({ info }) => height >= info.open);
		for (const partition of open.flatMap((window) => this.partitionsOf(window))) {
			if (this.#partitions.has(rowOf(partition))) continue;
			this.#partitions.add(rowOf(partition));
			this.#add(partition.miner, COMPUTE_ATTEMPTS, (ended) => this.#compute(partition, ended));
		}
		// submit_task.go:223-241
		for (const row of this.#proofs.values().filter(({ hasSubmitTask }) => !hasSubmitTask)) {
			row.hasSubmitTask = true;
			this.#add(row.post.miner, SUBMIT_ATTEMPTS, () => this.#submit(row));
		}
		this.#sender.replaceStuck(height).catch(this.warn);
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

	#add(miner: number, attemptsLeft: number, run: Task['run']): void {
		this.#tasks.add({ miner, run, attemptsLeft });
		this.#assign();
	}

	/** Gives each task that nobody works on to its restarted owner. A free task goes to the machine with the fewest. */
	#assign(): void {
		const loadOf = (machine: CurioMachine): number => [...this.#tasks].filter(({ owner }) => owner === machine).length;
		for (const task of this.#tasks) {
			if (task.process?.ended.aborted === false) continue;
			const able = this.machines.filter((machine) => machine.proves(task.miner));
			const isFree = task.owner === undefined || task.owner.isUp || this.world.time.now >= task.releaseMs;
			if (able.length === 0 || !isFree) continue;
			if (!able.includes(task.owner)) [task.owner] = able.sort((a, b) => loadOf(a) - loadOf(b));
			task.process = task.owner.clock;
			void this.#work(task, task.process.ended);
		}
	}

	/** Neither task has a `RetryWait`, so its attempts follow at once (harmony/harmonytask/task_type_handler.go:376-390). */
	async #work(task: Task, ended: AbortSignal): Promise<void> {
		while (task.attemptsLeft > 0) {
			try {
				await task.run(ended);
				break;
			} catch (error) {
				if (ended.aborted) return;
				if (--task.attemptsLeft === 0) this.warn(error);
			}
		}
		this.#tasks.delete(task);
	}

	/** It skips the sectors whose read fails (compute_do.go:499-539). An invalid proof uses up an attempt (:228). */
	async #compute(partition: Partition, ended: AbortSignal): Promise<void> {
		if (this.world.chain.height > partition.info.close) return;
		const read = this.dueSectors(partition).filter((sector) => this.canRead(partition.miner, sector));
		if (read.length === 0) throw new Error('no sectors to prove');
		const { post } = await this.attempt(partition, read);
		ended.throwIfAborted();
		if (post === undefined) throw new Error('proof was invalid');
		// compute_task.go:285
		if (this.#proofs.has(rowOf(partition))) throw new Error('duplicate key in wdpost_proofs');
		this.#proofs.set(rowOf(partition), { post, hasSubmitTask: false, hasMessage: false });
	}

	/** submit_task.go:102-162 */
	async #submit(row: ProofRow): Promise<void> {
		const { chain } = this.world;
		if (chain.height > row.post.info.close) return;
		await this.#sender.send(row.post.miner, await this.messageOf(row.post), this, chain.height);
		row.hasMessage = true;
	}
}
