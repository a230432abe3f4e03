/**
 * When a Curio cluster proves and sends, one partition per message. Its work is in a database, and so outlasts its
 * machines. Files are those of tasks/window at commit e0294b0f.
 *
 * No test runs the SQL that the node prints on a real database. docs/compatibility.md says where it has run.
 */
import assert from 'node:assert/strict';
import type { Partition, Post, Site } from '../site.ts';

/** `MaxFailures` in compute_task.go:458. */
const COMPUTE_ATTEMPTS = 5;
/** `MaxFailures` in submit_task.go:199. */
const SUBMIT_ATTEMPTS = 10;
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

interface Machine {
	readonly isUp: boolean;
	/** Aborts when its current process ends. */
	readonly ended: AbortSignal;
	proves(miner: number): boolean;
}

interface Task {
	readonly miner: number;
	/** `ended` aborts when its machine dies. */
	readonly run: (ended: AbortSignal) => Promise<void>;
	attemptsLeft: number;
	owner?: Machine;
	/** That of the owner's process that works on it, or that died during the work. */
	ended?: AbortSignal;
	releaseMs?: number;
}

interface ProofRow {
	readonly post: Post;
	hasSubmitTask: boolean;
	hasMessage: boolean;
}

/** The unique key of both tables. */
const rowOf = ({ miner, info, index }: Partition): string => [miner, info.periodStart, info.index, index].join();

export class CurioWindowPost {
	/** `harmony_task` */
	readonly #tasks = new Set<Task>();
	/** `wdpost_partition_tasks`. A row outlasts its task, so a failed partition does not start again. */
	readonly #partitions = new Set<string>();
	/** `wdpost_proofs` */
	readonly #proofs = new Map<string, ProofRow>();
	readonly #site: Site;
	readonly #machines: readonly Machine[];

	constructor(site: Site, machines: readonly Machine[]) {
		this.#site = site;
		this.#machines = machines;
	}

	get isIdle(): boolean {
		return this.#tasks.size === 0;
	}

	/** `EnableWindowPost` starts both tasks (cmd/curio/tasks/tasks.go:193), for the miners of `[[Addresses]]`. */
	onHead(...miners: number[]): void {
		const { height } = this.#site;
		this.assign();
		const proven = miners.filter((miner) => this.#machines.some((machine) => machine.proves(miner)));
		// It looks only at the open deadline, and not at what has landed (compute_task.go:496-526).
		const open = proven.flatMap((miner) => this.#site.windowsOf(miner)).filter(({ info }) => height >= info.open);
		for (const partition of open.flatMap((window) => this.#site.partitionsOf(window))) {
			if (this.#partitions.has(rowOf(partition))) continue;
			this.#partitions.add(rowOf(partition));
			this.#add(partition.miner, COMPUTE_ATTEMPTS, (ended) => this.#compute(partition, ended));
		}
		// submit_task.go:223-241
		for (const row of this.#proofs.values().filter(({ hasSubmitTask }) => !hasSubmitTask)) {
			row.hasSubmitTask = true;
			this.#add(row.post.miner, SUBMIT_ATTEMPTS, () => this.#submit(row));
		}
	}

	onMachineDown(machine: Machine): void {
		for (const task of this.#tasks) if (task.owner === machine) task.releaseMs = this.#site.clock.now() + RELEASE_MS;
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

	#add(miner: number, attemptsLeft: number, run: Task['run']): void {
		this.#tasks.add({ miner, run, attemptsLeft });
		this.assign();
	}

	/** Gives each task that nobody works on to its restarted owner. A free task goes to the machine with the fewest. */
	assign(): void {
		const loadOf = (machine: Machine): number => [...this.#tasks].filter(({ owner }) => owner === machine).length;
		for (const task of this.#tasks) {
			if (task.ended?.aborted === false) continue;
			const able = this.#machines.filter((machine) => machine.proves(task.miner));
			const isFree = task.owner === undefined || task.owner.isUp || this.#site.clock.now() >= task.releaseMs;
			if (able.length === 0 || !isFree) continue;
			if (!able.includes(task.owner)) [task.owner] = able.sort((a, b) => loadOf(a) - loadOf(b));
			task.ended = task.owner.ended;
			void this.#work(task, task.ended);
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
				if (--task.attemptsLeft === 0) this.#site.warn(error);
			}
		}
		this.#tasks.delete(task);
	}

	/** It skips the sectors whose read fails (compute_do.go:499-539). An invalid proof uses up an attempt (:228). */
	async #compute(partition: Partition, ended: AbortSignal): Promise<void> {
		if (this.#site.height > partition.info.close) return;
		const read = this.#site.dueSectors(partition).filter((sector) => this.#site.canRead(partition.miner, sector));
		if (read.length === 0) throw new Error('no sectors to prove');
		const { post } = await this.#site.attempt([partition], read);
		ended.throwIfAborted();
		if (post === undefined) throw new Error('proof was invalid');
		// compute_task.go:285
		if (this.#proofs.has(rowOf(partition))) throw new Error('duplicate key in wdpost_proofs');
		this.#proofs.set(rowOf(partition), { post, hasSubmitTask: false, hasMessage: false });
	}

	/** submit_task.go:102-162 */
	async #submit(row: ProofRow): Promise<void> {
		if (this.#site.height > row.post.info.close) return;
		await this.#site.send(row.post);
		row.hasMessage = true;
	}
}
