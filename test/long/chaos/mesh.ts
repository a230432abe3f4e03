/** Eight real nodes on an embedded chain, with all links routed through the proxy. */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { Cluster } from '../../../src/cli/demo/cluster.ts';
import type { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import type { MemberPlan, MeshPlan } from '../../../src/cli/demo/mesh-homes.ts';
import { actorId } from '../../../src/domain/ids.ts';
import type { ControlEvent } from '../../../src/node/operations/control/api.ts';
import { Random } from '../../sim/random.ts';
import { freePort } from '../../support/free-port.ts';
import { LinkProxy } from './link-proxy.ts';
import { OBSERVER, Observer } from './observer.ts';
import type { Prepared } from './prepare.ts';

const run = promisify(execFile);
const NETWORK = 'poster-chaos';
const FAKE_PROVER = resolve(import.meta.dirname, 'fake-prover.ts');
/** Every process of a run inherits this variable, which identifies leaked processes. */
const MARK = 'POSTER_CHAOS_RUN';
/** Size of each home's tmpfs. LevelDB needs tens of MiB to recover from a full disk. */
const HOME_MIB = 96;
const CONNECT_MS = 120_000;

export interface NodeShape {
	readonly name: string;
	readonly roles: readonly ('chain' | 'submitter' | 'storage' | 'prover')[];
	readonly slots: number;
}

/** Two chain nodes and six provers, two of which also store the sectors. */
export const EIGHT: readonly NodeShape[] = [
	...['chain-1', 'chain-2'].map((name): NodeShape => ({ name, roles: ['chain', 'submitter'], slots: 0 })),
	...['storage-1', 'storage-2'].map((name): NodeShape => ({ name, roles: ['storage', 'prover'], slots: 2 })),
	...['prover-1', 'prover-2', 'prover-3', 'prover-4'].map((name): NodeShape => ({ name, roles: ['prover'], slots: 3 })),
];

export interface SeenEvent extends ControlEvent {
	readonly node: string;
}

export interface MeshOptions {
	readonly prepared: Prepared;
	readonly shape: readonly NodeShape[];
	readonly seed: number;
	/** Median of the drawn proving times. */
	readonly proveMs: number;
	readonly stragglerPermille: number;
	/** Gives each home a small file system of its own, where the kernel allows. */
	readonly smallDisks: boolean;
}

export class ChaosMesh {
	readonly folder: string;
	readonly cluster: Cluster;
	readonly proxy: LinkProxy;
	readonly shape: readonly NodeShape[];
	readonly events: SeenEvent[] = [];
	/** Why the `disk-full` fault is unavailable, if it is. */
	readonly diskRefusal: string | undefined;
	/** Extra processes that act as a node: this process for the observer, and clones for their originals. */
	readonly guests = new Map<number, string>();
	readonly #mounts: readonly string[];

	private constructor(
		parts: Pick<ChaosMesh, 'folder' | 'cluster' | 'proxy' | 'shape' | 'diskRefusal'>,
		mounts: readonly string[],
	) {
		this.folder = parts.folder;
		this.cluster = parts.cluster;
		this.proxy = parts.proxy;
		this.shape = parts.shape;
		this.diskRefusal = parts.diskRefusal;
		this.#mounts = mounts;
	}

	/** Creates the homes and starts the chain paused. No node is started. */
	static async createMesh(options: MeshOptions): Promise<ChaosMesh> {
		const { prepared, shape, seed } = options;
		const { plan, native, testParameters } = prepared;
		const folder = await mkdtemp(join(tmpdir(), 'poster-chaos-'));
		process.env[MARK] = folder;
		const { genesis, epochMs, startEpoch } = plan;
		const cluster = await Cluster.start(folder, {
			...{ genesis, network: NETWORK, epochMs, startEpoch, testParameters, native },
		});
		const random = new Random(seed ^ 0x11_17);
		let mesh: ChaosMesh | undefined;
		const proxy = new LinkProxy({
			nodes: () => mesh?.processes() ?? new Map(),
			random: () => random.next() / 2 ** 32,
		});
		const homes = join(folder, 'homes');
		const disks = options.smallDisks ? await mountDisks(homes, shape) : { mounts: [], refusal: undefined };
		const parts = { folder, cluster, proxy, shape, diskRefusal: disks.refusal };
		mesh = new ChaosMesh(parts, disks.mounts);
		await mesh.#makeHomes(homes, options);
		for (const node of cluster.nodes.values()) mesh.#listen(node);
		return mesh;
	}

	/** Starts all nodes; resolves when everyone is connected to everyone. */
	async start(): Promise<void> {
		const names = this.shape.map(({ name }) => name);
		// Start two at a time, because eight at once overload a small machine.
		for (let at = 0; at < names.length; at += 2) await this.cluster.startNodes(names.slice(at, at + 2), []);
		await this.cluster.untilConnected(names, CONNECT_MS);
	}

	/** Starts the observer, which connects to the nodes as they start. */
	async observe(): Promise<Observer> {
		const { home } = this.node(OBSERVER);
		this.guests.set(process.pid, OBSERVER);
		const endpoints = await readFile(home.paths.addresses, 'utf8');
		return Observer.join(home, endpoints.trim().split('\n'));
	}

	node(name: string): ClusterNode {
		return this.cluster.node(name);
	}

	/** Maps the ID of every process that uses the proxy to its node name. */
	processes(): ReadonlyMap<number, string> {
		const all = new Map(this.guests);
		for (const { name, running, process } of this.#started()) {
			if (running && process.pid !== undefined) all.set(process.pid, name);
		}
		return all;
	}

	/** Stops everything. Returns the IDs of leaked processes. */
	async close(): Promise<readonly number[]> {
		await this.cluster.close();
		await this.proxy.close();
		const left = await this.left();
		for (const pid of left) process.kill(pid, 'SIGKILL');
		for (const mount of this.#mounts) await run('umount', [mount]);
		return left;
	}

	async remove(): Promise<void> {
		await rm(this.folder, { recursive: true });
	}

	/** Lists the other processes of this run. */
	async left(): Promise<readonly number[]> {
		const mark = `${MARK}=${this.folder}`;
		const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
		const marked = await Promise.all(pids.map(async (pid) => (await environmentOf(pid)).includes(mark)));
		return pids.filter((pid, index) => marked[index] === true && pid !== process.pid);
	}

	/** Native children of a node, with the mode each runs in. */
	async children(name: string): Promise<readonly { readonly pid: number; readonly mode: string }[]> {
		const parent = this.node(name).process.pid;
		if (parent === undefined) return [];
		const listed = await readFile(`/proc/${parent}/task/${parent}/children`, 'latin1');
		const pids = listed.split(' ').filter(Boolean).map(Number);
		return Promise.all(pids.map(async (pid) => ({ pid, mode: modeOf(await commandOf(pid)) })));
	}

	#started(): ClusterNode[] {
		return [...this.cluster.nodes.values()].filter(({ running }) => running);
	}

	#listen(node: ClusterNode): void {
		node.onEvent((event, { name }) => void this.events.push({ ...event, node: name }));
	}

	async #makeHomes(root: string, options: MeshOptions): Promise<void> {
		const { shape, prepared } = options;
		const { started } = this.cluster.chain;
		const endpoints = new Map<string, { readonly listen: number; readonly proxied: number }>();
		for (const { name } of shape) {
			const listen = await freePort();
			endpoints.set(name, { listen, proxied: await this.proxy.open(name, listen) });
		}
		const members: MemberPlan[] = shape.map((node) => this.#member(node, endpoints.get(node.name), options));
		members.push({ name: OBSERVER, example: 'bootstrap', roles: ['bootstrap'] });
		const plan: MeshPlan = {
			root,
			network: NETWORK,
			miners: started.miners.map(({ miner, sender }) => ({ miner: actorId(Number(miner.slice(2))), sender })),
			members,
			// Nodes without the chain role would otherwise start by assuming 30 s epochs.
			config: { epoch_ms: prepared.plan.epochMs, proofs: { test_parameters: prepared.testParameters } },
		};
		await this.cluster.createMesh(plan);
		await this.#introduce(endpoints);
	}

	#member(
		{ name, roles, slots }: NodeShape,
		endpoint: { readonly listen: number; readonly proxied: number } | undefined,
		options: MeshOptions,
	): MemberPlan {
		const { started } = this.cluster.chain;
		const has = (role: NodeShape['roles'][number]): boolean => roles.includes(role);
		return {
			name,
			example: 'bootstrap',
			roles,
			slots,
			config: {
				network: { listen: [localAddress(endpoint?.listen)], announce: [localAddress(endpoint?.proxied)] },
				...(has('chain') && {
					chain: { url: started.url.replace(/^http/, 'ws'), token_file: join(started.dir, 'token-sign') },
				}),
				...(has('submitter') && {
					submitter: { miners: started.miners.map(({ miner }) => ({ miner, wallet: 'node' })) },
				}),
				...(has('storage') && {
					storage: { paths: [...options.prepared.plan.sealed.values()].map(({ dir }) => dir), threads: 1 },
				}),
				...(has('prover') && {
					prover: { slots: Array.from({ length: slots }, () => ({ kind: 'cpu', worker: proverLine(options, name) })) },
				}),
			},
		};
	}

	/** Gives each home the addresses of all other nodes. */
	async #introduce(endpoints: ReadonlyMap<string, { readonly proxied: number }>): Promise<void> {
		const all = [...endpoints].map(([name, { proxied }]) => ({
			name,
			address: `${localAddress(proxied)}/p2p/${this.node(name).home.identity.id}`,
		}));
		for (const { name, home } of this.cluster.nodes.values()) {
			const others = all.filter((endpoint) => endpoint.name !== name).map(({ address }) => address);
			await writeFile(home.paths.addresses, `${others.join('\n')}\n`);
		}
	}
}

function proverLine({ prepared, seed, proveMs, stragglerPermille }: MeshOptions, machine: string): string[] {
	const { native, proofs, testParameters } = prepared;
	return [
		...[process.execPath, FAKE_PROVER, '--proofs', proofs, '--seed', String(seed), '--median-ms', String(proveMs)],
		...['--machine', machine, '--straggler-permille', String(stragglerPermille)],
		...['--', native, 'prove', '--params', testParameters, '--test-params', '--threads', '1'],
	];
}

function localAddress(port: number | undefined): string {
	return `/ip4/127.0.0.1/tcp/${port}`;
}

async function mountDisks(
	homes: string,
	shape: readonly NodeShape[],
): Promise<{ readonly mounts: readonly string[]; readonly refusal: string | undefined }> {
	const mounts: string[] = [];
	for (const { name } of shape) {
		const home = join(homes, name);
		await mkdir(home, { recursive: true });
		try {
			await run('mount', ['-t', 'tmpfs', '-o', `size=${HOME_MIB}m,mode=0700`, 'poster-chaos', home]);
		} catch (error) {
			return { mounts, refusal: `no tmpfs can be mounted: ${(error as Error).message.trim()}` };
		}
		mounts.push(home);
	}
	return { mounts, refusal: undefined };
}

/** Works for real and fake workers. */
function modeOf(command: readonly string[]): string {
	return command.find((word) => ['vanilla', 'check', 'prove', 'verify'].includes(word)) ?? 'other';
}

async function commandOf(pid: number): Promise<readonly string[]> {
	return (await procFile(pid, 'cmdline')).split('\0');
}

async function environmentOf(pid: number): Promise<readonly string[]> {
	return (await procFile(pid, 'environ')).split('\0');
}

/** Empty for a process that is gone or a zombie. */
async function procFile(pid: number, name: string): Promise<string> {
	try {
		return await readFile(`/proc/${pid}/${name}`, 'latin1');
	} catch (error) {
		if (['ENOENT', 'ESRCH', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return '';
		throw error;
	}
}
