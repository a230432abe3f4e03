/** What a node's machine gives it: files, disks, memory and a clock. A fault changes one machine only. */
import { execFile, spawnSync } from 'node:child_process';
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { CLI_MAIN } from '../../support/cli.ts';
import { descendants } from '../../support/descendants.ts';

export const run = promisify(execFile);

/** Root ignores file modes unless it gives up these capabilities. */
const OBEY_MODES = process.getuid?.() === 0 ? ['setpriv', '--bounding-set=-dac_override,-dac_read_search'] : [];

/** False if file modes can bind a node here, or else the reason. */
export const WITHOUT_MODES: string | false =
	OBEY_MODES.length > 0 &&
	spawnSync('setpriv', [...OBEY_MODES.slice(1), 'true']).status !== 0 &&
	'root ignores file modes, and `setpriv` cannot drop its capabilities';

export type WorkerMode = 'vanilla' | 'check' | 'prove' | 'verify';

/** Too little for any worker to start its threads. */
const SCARCE_KIB = 1024;

export class Machine {
	/** The node's own copy of the parameter folder. */
	readonly params: string;
	readonly spool: string;
	readonly tokenFile: string;
	readonly keyFile: string;
	/** A script that applies the memory limits and becomes the native worker. */
	readonly worker: string;
	readonly #folder: string;
	readonly #clockFile: string;

	constructor(folder: string) {
		this.#folder = folder;
		this.#clockFile = join(folder, 'clock-offset');
		this.params = join(folder, 'params');
		this.spool = join(folder, 'spool');
		this.tokenFile = join(folder, 'chain-token');
		this.keyFile = join(folder, 'sender-key');
		this.worker = join(folder, 'poster-native');
	}

	async install(native: string, parameters: string): Promise<void> {
		await mkdir(this.#folder, { recursive: true });
		await cp(parameters, this.params, { recursive: true, filter: (path) => path === parameters || /v28-/.test(path) });
		const limit = `[ -e "${this.#folder}/scarce-$1" ] && ulimit -d ${SCARCE_KIB}`;
		await writeFile(this.worker, `#!/bin/sh\n${limit}\nexec "${native}" "$@"\n`, { mode: 0o755 });
		await this.setClock(0);
	}

	/** The command line of `poster-node` on this machine. */
	command(...args: readonly string[]): [string, ...string[]] {
		const clock = pathToFileURL(join(import.meta.dirname, 'settable-clock.ts'));
		clock.searchParams.set('file', this.#clockFile);
		const node = [process.execPath, '--import', clock.href, CLI_MAIN, ...args];
		return [...(WITHOUT_MODES ? [] : OBEY_MODES), ...node] as [string, ...string[]];
	}

	setClock(offsetMs: number): Promise<void> {
		return writeFile(this.#clockFile, String(offsetMs));
	}

	/** Allocations fail in every worker of this mode that starts from now on. */
	limitMemory(mode: WorkerMode): Promise<void> {
		return writeFile(join(this.#folder, `scarce-${mode}`), '');
	}

	freeMemory(mode: WorkerMode): Promise<void> {
		return rm(join(this.#folder, `scarce-${mode}`));
	}
}

/** Kills a node's workers of one mode, as the kernel does when memory runs out. */
export async function killWorkers(nodePid: number, mode: WorkerMode): Promise<void> {
	for (const pid of await descendants(nodePid)) {
		const words = (await readFile(`/proc/${pid}/cmdline`, 'latin1').catch(() => '')).split('\0');
		if (words[1] === mode) process.kill(pid, 'SIGKILL');
	}
}

/** Mounts a small file system. Returns false, or the reason why this machine cannot. */
export async function mountSmallDisk(path: string, mib: number, stack: AsyncDisposableStack): Promise<string | false> {
	await mkdir(path, { recursive: true, mode: 0o700 });
	try {
		await run('mount', ['-t', 'tmpfs', '-o', `size=${mib}m,mode=0700`, 'poster-drill', path]);
	} catch (error) {
		return `no tmpfs can be mounted: ${(error as Error).message.trim()}`;
	}
	stack.defer(async () => void (await run('umount', ['--lazy', path])));
	return false;
}
