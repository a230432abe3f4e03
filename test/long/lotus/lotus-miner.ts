/** The operator's real lotus-miner. It has the default settings for proving, fees and batching. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.ts';
import { MINER } from './chain.ts';
import { kill, type LotusPrograms, untilServing } from './programs.ts';
import { callLotus } from './rpc.ts';

export class LotusMiner {
	readonly hostPort: string;
	/** The storage path with its sectors. */
	readonly disk: string;
	/** The longest that a start has taken so far. */
	startMs = 0;
	readonly #programs: LotusPrograms;
	readonly #port: number;
	#server: ChildProcess;

	private constructor(programs: LotusPrograms, port: number) {
		this.#programs = programs;
		this.#port = port;
		this.hostPort = `127.0.0.1:${port}`;
		this.disk = join(programs.folder, MINER.address);
	}

	/** The chain must be running, because `init` sends a message. */
	static async create(programs: LotusPrograms): Promise<LotusMiner> {
		const miner = new LotusMiner(programs, await freePort());
		const sectors = `--pre-sealed-sectors ${miner.disk} --pre-sealed-metadata ${miner.disk}/pre-seal-${MINER.address}.json`;
		await programs.type(
			`lotus-miner init --actor ${MINER.address} --sector-size 2KiB --nosync --confidence 1 ${sectors}`,
		);
		await miner.configure('');
		await miner.start();
		return miner;
	}

	/** Rewrites its config with a further line under `[Subsystems]`. The block producer mines in its place. */
	configure(subsystem: string): Promise<void> {
		const lines = [
			'[API]',
			`ListenAddress = "/ip4/127.0.0.1/tcp/${this.#port}/http"`,
			`RemoteListenAddress = "${this.hostPort}"`,
			'[Subsystems]',
			'DisableWinningPoSt = true',
			subsystem,
		];
		return writeFile(join(this.#programs.minerRepo, 'config.toml'), `${lines.join('\n')}\n`);
	}

	/** `--nosync`, because a daemon without peers never counts as synced. */
	async start(): Promise<void> {
		const startedMs = Date.now();
		this.#server = this.#programs.serve('lotus-miner run --nosync');
		const url = `http://${this.hostPort}/rpc/v0`;
		await untilServing(this.#server, () => callLotus(url, this.#programs.minerRepo, 'ActorAddress', []));
		this.startMs = Math.max(this.startMs, Date.now() - startedMs);
	}

	async stop(): Promise<void> {
		await Promise.all([once(this.#server, 'exit'), this.#programs.type('lotus-miner stop')]);
	}

	kill(): Promise<void> {
		return kill(this.#server);
	}
}
