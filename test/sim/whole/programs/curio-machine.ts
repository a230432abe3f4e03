/** The API of one machine of a Curio cluster, after `Info` in cmd/curio/rpc/rpc.go:392. It needs no token. */

import { dispatch } from '../../../support/fakes/json-server.ts';
import { storeMetric, WINDOW_POST_TASKS, workInfo } from '../../../support/programs/curio/api.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { SoftwareMachine } from '../layout.ts';
import type { World } from '../world.ts';
import { type Part, START_MS } from './program.ts';

const PORT = 12300;

interface Cluster {
	readonly world: World;
	readonly hasDatabase: boolean;
	readonly unlisted: ReadonlySet<string>;
	onMachineUp(machine: CurioMachine): void;
	onMachineDown(machine: CurioMachine): void;
}

export class CurioMachine implements Part {
	readonly name: string;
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
	/** From a start until it listens and works. */
	startMs = 0;
	/** That time has passed. */
	isUp = false;
	#startedMs = 0;
	/** A store that is detached keeps its metric until the next start. */
	#unlistedAtStart: ReadonlySet<string> = new Set();
	readonly #cluster: Cluster;

	constructor(cluster: Cluster, host: string, miners: readonly number[]) {
		this.#cluster = cluster;
		this.name = host.replace('.invalid', '');
		this.host = host;
		this.url = `http://${host}:${PORT}`;
		this.miners = miners;
	}

	static of(cluster: Cluster, layout: SoftwareMachine, miners: readonly number[]): CurioMachine {
		const { name, stores = [], proves, startMs = START_MS } = layout;
		const posts = { enablesWindowPost: proves !== undefined, enablesWinningPost: proves !== undefined };
		return Object.assign(new CurioMachine(cluster, `${name}.invalid`, miners), { stores, startMs, ...posts });
	}

	get isRunning(): boolean {
		return this.clock?.ended.aborted === false;
	}

	proves(miner: number): boolean {
		return this.isUp && this.enablesWindowPost && !this.isCordoned && this.miners.includes(miner);
	}

	serves(path: string): boolean {
		return this.isUp && (this.stores?.includes(path) ?? true);
	}

	start(): void {
		if (this.isRunning) return;
		const { time } = this.#cluster.world;
		this.clock = new ProcessClock(time);
		// When the simulation begins, the site has been running for a long time.
		if (this.startMs === 0 || time.now === 0) this.#listen();
		else this.clock.after(this.startMs, () => this.#listen());
	}

	kill(): void {
		if (!this.isRunning) return;
		this.isUp = false;
		this.clock.kill();
		this.#cluster.onMachineDown(this);
	}

	#listen(): void {
		this.isUp = true;
		this.#startedMs = this.#cluster.world.time.now;
		this.#unlistedAtStart = new Set(this.#cluster.unlisted);
		this.#cluster.world.web.bind(this, `0.0.0.0:${PORT}`, {
			answer: async ({ url, body }) => {
				if (url === '/debug/metrics') return { status: 200, body: this.#metrics() };
				const { status, json } = await dispatch('Filecoin', { Info: () => this.#info() }, JSON.parse(body.toString()));
				return { status, body: JSON.stringify(json) };
			},
		});
		this.#cluster.onMachineUp(this);
	}

	/** A store appears with its first report, 10 s after the start (lib/paths/local.go:677, db_index.go:365). */
	#metrics(): string {
		if (this.#cluster.world.time.now - this.#startedMs < 10_000) return '';
		return this.#cluster.world.machines
			.flatMap(({ disks }) => disks.filter(({ path }) => this.serves(path) && !this.#unlistedAtStart.has(path)))
			.map(({ path }) => storeMetric(path))
			.join('');
	}

	#info(): object {
		if (!this.#cluster.hasDatabase) throw new Error('failed to connect to the database: connection refused');
		const post = this.enablesWindowPost ? [...WINDOW_POST_TASKS] : [];
		if (this.enablesWinningPost) post.push('WinPost');
		const tasks = ['SendMessage', ...post, 'AlertManager'];
		const { host, isCordoned, miners } = this;
		// Its clock is decades behind, which must not matter.
		return workInfo({ hostPort: `${host}:${PORT}`, isCordoned, tasks, miners, startedAt: new Date(this.#startedMs) });
	}
}
