/** One machine of a simulated Curio cluster. */

import { CurioApi, WINDOW_POST_TASKS } from '../../../support/programs/curio/api.ts';
import type { CurioDatabase } from '../../../support/programs/curio/database.ts';
import { ProcessClock } from '../fakes/time.ts';
import type { SoftwareMachine } from '../layout.ts';
import type { World } from '../world.ts';
import { type Part, START_MS } from './program.ts';

const PORT = 12300;
/** From a start until the first report of the stores, since Curio v1.29.0 (lib/paths/local.go:36, index.go:17). */
const FIRST_REPORT_MS = 360_000;

interface Cluster {
	readonly world: World;
	readonly database: CurioDatabase;
	readonly unlisted: ReadonlySet<string>;
	onMachineUp(machine: CurioMachine): void;
	onMachineDown(machine: CurioMachine): void;
}

export class CurioMachine extends CurioApi implements Part {
	readonly name: string;
	readonly host: string;
	clock: ProcessClock;
	/** `EnableWindowPost` in its layers. */
	enablesWindowPost = true;
	/** `EnableWinningPost` in its layers. */
	enablesWinningPost = true;
	/** The paths in its storage.json. Undefined if it has mounted them all. */
	stores: readonly string[] | undefined;
	/** From a start until it listens and works. */
	startMs = 0;
	/** That time has passed. */
	isUp = false;
	/** A store that is detached keeps its metric until the next start. */
	#unlistedAtStart: ReadonlySet<string> = new Set();
	readonly #cluster: Cluster;

	constructor(cluster: Cluster, host: string, miners: readonly number[]) {
		super(`${host}:${PORT}`, cluster.database, miners);
		this.#cluster = cluster;
		this.name = host.replace('.invalid', '');
		this.host = host;
	}

	static of(cluster: Cluster, layout: SoftwareMachine, miners: readonly number[]): CurioMachine {
		const { name, stores = [], proves, startMs = START_MS } = layout;
		const posts = { enablesWindowPost: proves !== undefined, enablesWinningPost: proves !== undefined };
		return Object.assign(new CurioMachine(cluster, `${name}.invalid`, miners), { stores, startMs, ...posts });
	}

	get isRunning(): boolean {
		return this.clock?.ended.aborted === false;
	}

	get ended(): AbortSignal {
		return this.clock.ended;
	}

	get tasks(): string[] {
		const post = this.enablesWindowPost ? [...WINDOW_POST_TASKS] : [];
		if (this.enablesWinningPost) post.push('WinPost');
		return ['SendMessage', ...post, 'AlertManager'];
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
		// Its clock is decades behind, which must not matter.
		this.startedAt = new Date(this.#cluster.world.time.now);
		this.#unlistedAtStart = new Set(this.#cluster.unlisted);
		this.database.machines.set(this.hostPort, this.layers);
		this.#cluster.world.web.bind(this, `0.0.0.0:${PORT}`, this);
		this.#cluster.onMachineUp(this);
	}

	/** A store appears with its first report. The machines that run when the simulation begins send theirs soon. */
	protected reportedStores(): string[] {
		const startedMs = this.startedAt.getTime();
		if (this.#cluster.world.time.now < (startedMs === 0 ? 10_000 : startedMs + FIRST_REPORT_MS)) return [];
		return this.#cluster.world.machines
			.flatMap(({ disks }) => disks.filter(({ path }) => this.serves(path) && !this.#unlistedAtStart.has(path)))
			.map(({ path }) => path);
	}
}
