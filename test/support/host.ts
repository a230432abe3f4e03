/** Variables that hide the machine that runs the tests, which may be that of a real miner. */

const NOWHERE = '/nonexistent';

/** Hides the processes, repos and APIs of Lotus, Curio and Damocles. An empty variable counts as unset. */
export const NO_MINER_SOFTWARE = {
	POSTER_PROC: NOWHERE,
	LOTUS_PATH: NOWHERE,
	LOTUS_MINER_PATH: NOWHERE,
	LOTUS_WORKER_PATH: NOWHERE,
	CURIO_REPO_PATH: NOWHERE,
	DAMOCLES_PATH: NOWHERE,
	FULLNODE_API_INFO: '',
	MINER_API_INFO: '',
	STORAGE_API_INFO: '',
	CURIO_LISTEN: '',
};

/** The settings of those programs and of their proof libraries. Our worker and our downloads obey some of them too. */
const MINER_VARIABLE =
	/^(LOTUS|CURIO|DAMOCLES|VENUS|VSM|FIL_PROOFS|BELLMAN|BELLPERSON|EC_GPU)_|^(WORKER_PATH|IPFS_GATEWAY)$/;

/** With these, the program would color its output, report to systemd, or look for the home of sudo's caller. */
const SHELL_VARIABLE = /^(FORCE_COLOR|NOTIFY_SOCKET|INVOCATION_ID|POSTER_WATCHDOG_SEC|SUDO_USER)$/;

/** The environment in which the tests run. */
export function withoutHost(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
	const kept = Object.entries(env).filter(([name]) => !MINER_VARIABLE.test(name) && !SHELL_VARIABLE.test(name));
	return { ...Object.fromEntries(kept), ...NO_MINER_SOFTWARE };
}
