/** One machine of the mesh. It runs the real node on fakes of the network, the store, the disks and the worker. */
import { hash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'smol-toml';
import type { SectorChallenge } from '../../../src/codec/mesh/vanilla.ts';
import { decodeBulk } from '../../../src/io/chain/rpc/responses.ts';
import { PrometheusMetrics } from '../../../src/io/observe/metrics.ts';
import { loadWithOrigins } from '../../../src/node/base/config/config.ts';
import type { RunningNode } from '../../../src/node/base/config/reload/start-options.ts';
import { type Home, openHome } from '../../../src/node/base/home/home.ts';
import { loadRoster } from '../../../src/node/base/membership/roster-file.ts';
import { Quarantine } from '../../../src/node/base/runtime/quarantine.ts';
import { programVersion } from '../../../src/node/base/runtime/version.ts';
import { openProxy } from '../../../src/node/compose/open-proxy.ts';
import type { Services } from '../../../src/node/compose/services.ts';
import { runNode } from '../../../src/node/compose/start-node.ts';
import { encodeProveResponse } from '../../../src/node/programs/curio/adapter/messages.ts';
import { curioProver } from '../../../src/node/programs/curio/adapter/prove.ts';
import { ManifestStore } from '../../../src/node/proving/chain/manifest-store.ts';
import { openFullNode } from '../../../src/node/proving/chain/open-full-node.ts';
import { NO_KEYS, readProofKeys, readWinningTypes } from '../../../src/node/proving/params/proof-keys.ts';
import { ProofTimes } from '../../../src/node/proving/prover/proof-times.ts';
import { verifies } from '../../../src/node/proving/workers/native-command.ts';
import { gpuNeeds } from '../../../src/node/proving/workers/resources.ts';
import type { VanillaSource } from '../../../src/ports/vanilla.ts';
import type { CliResult } from '../../support/cli.ts';
import type { MemoryNode } from '../../support/fakes/memory-mesh.ts';
import { MemoryStore } from '../../support/fakes/memory-store.ts';
import { Random } from '../common/random.ts';
import { runCommand } from './command.ts';
import { Disk } from './fakes/disk.ts';
import { ProcessClock } from './fakes/time.ts';
import type { Process, WebResponse } from './fakes/web.ts';
import { Hardware } from './fakes/worker.ts';
import { type MachineLayout, permissionFor } from './layout.ts';
import type { World } from './world.ts';

/** One run of `poster-node start`. */
interface Run extends Process {
	readonly end: AbortController;
	member?: MemoryNode;
	node?: RunningNode;
	token?: string;
	hangUp?: () => void;
}

const VERSION = programVersion();
const NO_DHT = { provide: () => undefined, find: async () => [] };
/** Virtual time would run on while a real thread decodes a full partition. */
const decoder = { readBulk: async (body, response) => decodeBulk(body, response), close: async () => undefined };
const NO_DELAY = { p50Ms: 0, p99Ms: 0, maxMs: 0 };
/** The recorder still encodes every step. With real files, virtual time would wait for each write. */
const NO_RECORDINGS: Services['recordings'] = {
	create: async () => ({ append: async () => undefined, close: async () => undefined }),
	prune: async () => 0,
};

export class Machine {
	readonly name: string;
	readonly host: string;
	readonly layout: MachineLayout;
	readonly home: Home;
	readonly hardware: Hardware;
	/** Its own disks. A test may add one. */
	readonly disks: Disk[];
	/** The challenges that its proxy has read, the newest last. A model program needs them to make a fake vanilla proof. */
	readonly proxyReads: SectorChallenge[] = [];
	readonly tokenFile: string;
	store = new MemoryStore();
	/** The error with which the last run ended, if it did. */
	failure: unknown;
	readonly #world: World;
	/** The operator's shell on this machine. */
	readonly #shell: Process;
	#clockOffsetMs = 0;
	#runs = 0;
	#run: Run | undefined;

	constructor(world: World, layout: MachineLayout, home: Home) {
		this.#world = world;
		this.name = layout.name;
		this.host = `${layout.name}.invalid`;
		this.layout = layout;
		this.home = home;
		this.hardware = new Hardware(join(world.folder, 'machines', layout.name), layout.proveMs ?? world.layout.proveMs);
		this.disks = Object.entries(layout.disks ?? {}).map(([path, sectors]) => new Disk(path, sectors));
		this.tokenFile = join(home.paths.root, 'chain-token');
		this.#shell = { host: this.host, clock: new ProcessClock(world.time) };
	}

	get id() {
		return this.home.identity.id;
	}

	/** How often its node has searched the disks for files with a trait. */
	searches = 0;
	/** The disks that it mounts over the network, each with the machine that has it. */
	get mounts(): { readonly server: Machine; readonly disk: Disk }[] {
		const paths = this.layout.mounts;
		if (paths === undefined) return [];
		return this.#world.machines.flatMap((server) =>
			server.disks.filter(({ path }) => paths.includes(path)).map((disk) => ({ server, disk })),
		);
	}

	get readableDisks(): Disk[] {
		return [...this.disks, ...this.mounts.map(({ disk }) => disk)];
	}

	get isRunning(): boolean {
		return this.#run?.node !== undefined;
	}

	/** Its process is suspended. */
	isFrozen = false;

	/** Resolves once the node runs, and rejects like `poster-node start`. */
	start(): Promise<void> {
		return this.#world.time.during(this.boot());
	}

	/** Like `start`, but it does not run the clock. So a timer can call it. */
	async boot(): Promise<void> {
		if (this.#run !== undefined) throw new Error(`${this.name} is running`);
		const run: Run = { host: this.host, clock: new ProcessClock(this.#world.time), end: new AbortController() };
		run.clock.offsetMs = this.#clockOffsetMs;
		this.#run = run;
		this.failure = undefined;
		const ended = (error?: unknown): void => {
			if (this.#run !== run) return;
			this.failure = error;
			this.kill();
		};
		try {
			run.node = await this.#open(run);
		} catch (error) {
			ended(error);
			throw error;
		}
		run.token = JSON.parse(readFileSync(this.home.paths.control, 'utf8')).token;
		run.node.ended.then(ended, ended);
	}

	/** Like SIGTERM. Resolves when the process has ended. */
	async stop(): Promise<void> {
		const { end, node } = this.#run;
		end.abort();
		await this.#world.time.during(node.ended);
	}

	/** Sends SIGTERM, and does not wait. */
	terminate(): void {
		this.#run.end.abort();
	}

	async restart(): Promise<void> {
		await this.stop();
		await this.start();
	}

	/** Like SIGKILL. Only what the store has synced survives. */
	kill(): void {
		const run = this.#run;
		if (run === undefined) return;
		this.#run = undefined;
		this.isFrozen = false;
		run.clock.kill();
		run.member?.kill();
		this.store = this.store.crash();
	}

	/** Ends the node and the programs on this machine. Its disks hang for those who mount them. */
	switchOff(): void {
		this.kill();
		for (const program of this.#programs()) program.kill();
		for (const disk of this.disks) disk.outage = 'hung';
	}

	async switchOn(): Promise<void> {
		for (const disk of this.disks) disk.outage = undefined;
		for (const program of this.#programs()) await program.start();
		// Nothing orders the services at boot, so attached software can ask before its adapter listens.
		if (this.layout.hasAdapter && this.layout.runs?.includes('miner-software')) await this.#world.epochs(1);
		await this.start();
	}

	#programs() {
		const { chain, callers } = this.#world;
		const parts = callers.flatMap((caller) => caller.parts);
		return [...chain.fullNodes, ...callers, ...parts].filter(({ host }) => host === this.host);
	}

	/** Like SIGSTOP. The returned function is SIGCONT. */
	freeze(): () => void {
		const others = this.#world.machines.filter((other) => other !== this);
		const undo = [this.#run.clock.suspend(), ...others.map(({ id }) => this.#world.network.silence(this.id, id))];
		this.isFrozen = true;
		return () => {
			this.isFrozen = false;
			for (const step of undo) step();
		};
	}

	/** Sends SIGHUP. */
	hangUp(): void {
		this.#run.hangUp();
	}

	setClock(offsetMs: number): void {
		this.#clockOffsetMs = offsetMs;
		if (this.#run !== undefined) this.#run.clock.offsetMs = offsetMs;
	}

	editConfig(edit: (config) => unknown): void {
		const config = parse(readFileSync(this.home.paths.config, 'utf8'));
		edit(config);
		writeFileSync(this.home.paths.config, stringify(config));
	}

	/** Does what `lotus auth create-token --perm PERMISSION > TOKEN_FILE` does. */
	async installToken(permission: 'read' | 'write' | 'sign' = permissionFor(this.layout)): Promise<void> {
		writeFileSync(this.tokenFile, await this.#world.chain.newToken(permission), { mode: 0o600 });
	}

	/** Sends a request to the control API from `from`, a process on this machine. It does not run the clock. */
	send(method: string, path: string, body: Uint8Array, signal?: AbortSignal, from = this.#shell): Promise<WebResponse> {
		const { node, token } = this.#run ?? {};
		if (node === undefined) return Promise.reject(new Error(`${this.name} is not running`));
		const request = { method, headers: { authorization: `Bearer ${token}` }, body: Buffer.from(body) };
		return this.#world.web.send(from, new URL(path, node.controlUrl), request, signal);
	}

	/** Resolves with the response, parsed if it is JSON. Rejects with an error that has the API's `code`. */
	async request(method: string, path: string, content?: Uint8Array | object) {
		const bytes = content instanceof Uint8Array ? content : Buffer.from(JSON.stringify(content) ?? '');
		const { status, type, body } = await this.#world.time.during(this.send(method, path, bytes));
		const text = Buffer.from(body as Uint8Array).toString();
		const value = type.startsWith('application/json') ? JSON.parse(text) : text;
		if (status >= 300) throw Object.assign(new Error(`${path} on ${this.name}: ${text}`), value.error);
		return value;
	}

	get(path: string) {
		return this.request('GET', path);
	}

	post(path: string, content: Uint8Array | object = {}) {
		return this.request('POST', path, content);
	}

	/** Runs the real `poster-node` command in this machine's home. See command.ts for how time passes. */
	cli(...words: readonly string[]): Promise<CliResult> {
		return runCommand(this, this.#world, words);
	}

	/** The `Machine` port. The node must resolve a host name to learn that it is a member's machine. */
	#system(): Services['machine'] {
		const { machines } = this.#world;
		const addressOf = (machine: Machine): string => `2001:db8::${machines.indexOf(machine) + 1}`;
		return {
			addresses: () => [this.name, addressOf(this)],
			lookup: async (name) => machines.filter(({ host }) => host === name).map(addressOf),
			networkMounts: async () =>
				new Map(this.mounts.map(({ server, disk }) => [disk.path, { server: addressOf(server) }])),
			filesWith: async (trait, paths) => {
				this.searches++;
				return this.readableDisks
					.filter(({ path, outage }) => paths.includes(path) && outage === undefined)
					.flatMap(({ path, traits }) =>
						[...traits].flatMap(([name, has]) => (has === trait ? `${path}/cache/${name}` : [])),
					);
			},
		};
	}

	async #open(run: Run): Promise<RunningNode> {
		const { web, network, seed } = this.#world;
		const { clock } = run;
		const home = await openHome(this.home.paths.root);
		shareVerdicts(home.identity, this.#world.signatures);
		const load = () => loadWithOrigins(home.paths.config);
		const { config, origins } = await load();
		const onHangup = (reload: () => void): void => {
			run.hangUp = reload;
		};
		const configSource = { file: home.paths.config, origins, load, onHangup };
		const options = { home, config, configSource, bootstrap: [], version: VERSION, signal: run.end.signal };
		const log = this.#world.logOf(this.name, clock);
		const random = randomOf(Random.of(seed, `${this.name}/${this.#runs++}`));
		const ports = { clock, log, random, http: web.httpOf(run), metrics: new PrometheusMetrics() };
		const stack = new AsyncDisposableStack();
		const workers = this.hardware.workers(config, () => this.readableDisks, ports);
		stack.defer(() => workers.close());
		const source = await openProxy(options, workers, clock, stack, ports.http);
		if (source !== workers.source) recordReads(source, this.proxyReads);
		const { verifier } = workers;
		const { store } = this;
		const member = network.node(this.id, clock);
		run.member = member;
		stack.defer(() => member.stop());
		const services: Services = {
			...ports,
			workers: { ...workers, source },
			...(verifies(config) ? await readProofKeys(config, verifier, log) : NO_KEYS),
			keys: verifies(config) ? await verifier.keys() : [],
			winningTypes: config.winning && (await readWinningTypes(config, verifier, log)),
			...(await openFullNode(options, (await loadRoster(home)).roster, { ...ports, verifier, decoder }, stack)),
			net: {
				...member,
				...(!config.network.dht && { directory: NO_DHT }),
				serveGuests: async () => undefined,
				stop: () => member.stop(),
			},
			machine: this.#system(),
			cloned: new Promise(() => undefined),
			store,
			manifestStore: new ManifestStore(store),
			quarantine: await Quarantine.load(join(home.paths.root, 'quarantine.json')),
			proofTimes: await ProofTimes.load(store, log),
			recordings: NO_RECORDINGS,
			monitorLoop: () => ({ current: () => NO_DELAY, stop: () => undefined }),
			serveGrpc: async (curio, { listen }) => {
				const prove = curioProver(curio);
				const answer = async ({ body }, signal) => ({
					status: 200,
					body: encodeProveResponse(await prove(body, signal)),
				});
				return { address: listen, ...web.bind(run, listen, { answer }) };
			},
		};
		await workers.startProvers(gpuNeeds({ ...services, config, members: 1 }));
		return runNode(options, services, stack);
	}
}

function recordReads(source: VanillaSource, reads: SectorChallenge[]): void {
	const generate = source.generate.bind(source);
	source.generate = (request, signal) => {
		reads.push(request);
		return generate(request, signal);
	};
}

/** Every member verifies the same statements. Here only the first one does the arithmetic. */
function shareVerdicts(identity: Home['identity'], known: Map<string, boolean>): void {
	const verify = identity.verify.bind(identity);
	identity.verify = (id, bytes, signature) => {
		const key = id + hash('sha256', Buffer.concat([signature, bytes]), 'base64');
		if (!known.has(key)) known.set(key, verify(id, bytes, signature));
		return known.get(key);
	};
}

/** The `Random` port on a seeded stream. */
export function randomOf(stream: Random): Services['random'] {
	return {
		below: (bound) => (stream.next() * 2 ** 16 + (stream.next() >>> 16)) % bound,
		bytes: (count) => Buffer.from(Array.from({ length: count }, () => stream.next())),
	};
}
