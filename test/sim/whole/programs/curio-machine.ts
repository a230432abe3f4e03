/** The API of one machine of a Curio cluster, after `Info` in cmd/curio/rpc/rpc.go:392. It needs no token. */
import { dispatch } from '../../../support/fakes/json-server.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { Process } from '../fakes/web.ts';
import type { World } from '../world.ts';

const PORT = 12300;

interface Cluster {
	readonly world: World;
	readonly hasDatabase: boolean;
}

export class CurioMachine implements Process {
	readonly host: string;
	readonly url: string;
	clock: ProcessClock;
	/** `EnableWindowPost` in its layers. */
	enablesWindowPost = true;
	/** `EnableWinningPost` in its layers. */
	enablesWinningPost = true;
	/** A cordoned machine takes no new task (harmony/harmonytask/harmonytask.go:455). */
	isCordoned = false;
	/** `[[Addresses]]` in its layers. */
	miners: readonly number[];
	/** The paths in its storage.json. Undefined if it has mounted them all. */
	stores: readonly string[] | undefined;
	#startedMs = 0;
	readonly #cluster: Cluster;

	constructor(cluster: Cluster, host: string, miners: readonly number[]) {
		this.#cluster = cluster;
		this.host = host;
		this.url = `http://${host}:${PORT}`;
		this.miners = miners;
	}

	get isRunning(): boolean {
		return this.clock?.ended.aborted === false;
	}

	proves(miner: number): boolean {
		return this.isRunning && this.enablesWindowPost && !this.isCordoned && this.miners.includes(miner);
	}

	serves(path: string): boolean {
		return this.isRunning && (this.stores?.includes(path) ?? true);
	}

	start(): void {
		if (this.isRunning) return;
		const { time, web } = this.#cluster.world;
		this.clock = new ProcessClock(time);
		this.#startedMs = this.clock.now();
		web.bind(this, `0.0.0.0:${PORT}`, {
			answer: async ({ url, body }) => {
				if (url === '/debug/metrics') return { status: 200, body: this.#metrics() };
				const { status, json } = await dispatch('Filecoin', { Info: () => this.#info() }, JSON.parse(body.toString()));
				return { status, body: JSON.stringify(json) };
			},
		});
	}

	kill(): void {
		this.clock.kill();
	}

	/** A store appears with its first report, 10 s after the start (lib/paths/local.go:677, db_index.go:365). */
	#metrics(): string {
		if (this.clock.now() - this.#startedMs < 10_000) return '';
		return this.#cluster.world.machines
			.flatMap(({ disks }) => disks.filter(({ path }) => this.serves(path)))
			.map(({ path }) => `curio_stor_capacity_bytes{can_seal="false",can_store="true",id="${path}"} 1.8e+13\n`)
			.join('');
	}

	#info(): object {
		if (!this.#cluster.hasDatabase) throw new Error('failed to connect to the database: connection refused');
		const post = this.enablesWindowPost ? ['WdPost', 'WdPostSubmit', 'WdPostRecover'] : [];
		if (this.enablesWinningPost) post.push('WinPost');
		return {
			HostPort: `${this.host}:${PORT}`,
			Unschedulable: this.isCordoned,
			Tasks: { String: ['SendMessage', ...post, 'AlertManager'].join(), Valid: true },
			Miners: { String: this.miners.map((id) => `t0${id}`).join(), Valid: true },
		};
	}
}
