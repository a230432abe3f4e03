/** The limits and answers of Curio e0294b0f that the simulator shares with the tests that use real sockets. */

/** `MaxFailures` in tasks/window/compute_task.go:458. The task has no `RetryWait`. */
export const COMPUTE_ATTEMPTS = 5;
/** The tasks that `EnableWindowPost` starts (cmd/curio/tasks/tasks.go:193). */
export const WINDOW_POST_TASKS = ['WdPost', 'WdPostSubmit', 'WdPostRecover'];

interface Machine {
	readonly hostPort: string;
	readonly isCordoned: boolean;
	readonly tasks: readonly string[];
	readonly miners: readonly number[];
	/** By its own clock (cmd/curio/tasks/tasks.go:746). */
	readonly startedAt: Date;
}

/** Go's `sql.NullString`. */
export const nullable = (text: string): object => ({ String: text, Valid: true });

/** The fields of `Info` (cmd/curio/rpc/rpc.go:392) that say which work a machine takes, and since when. */
export function workInfo({ hostPort, isCordoned, tasks, miners, startedAt }: Machine): object {
	return {
		HostPort: hostPort,
		Unschedulable: isCordoned,
		StartupTime: { Time: startedAt.toISOString(), Valid: true },
		Tasks: nullable(tasks.join()),
		Miners: nullable(miners.map((miner) => `t0${miner}`).join()),
	};
}

/** The line of /debug/metrics for one store (lib/paths/db_index.go:365). */
export function storeMetric(id: string): string {
	return `curio_stor_capacity_bytes{can_seal="false",can_store="true",id="${id}"} 1.8e+13\n`;
}
