/**
 * Real nodes at two sites, with a router in between. This process, the chain and the webhook are at the near site.
 * All three network namespaces are private, and vanish with their processes.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { MemberPlan } from '../../../../src/cli/demo/mesh-homes.ts';
import { ownCommand } from '../../../../src/cli/demo/processes.ts';
import { cli } from '../../../support/cli.ts';
import { alertReceiver } from '../../../support/fakes/alert-receiver.ts';
import type { LinkFault } from '../../../support/fakes/memory-mesh.ts';
import { MeshBench, prepareStandInKey } from '../../../support/mesh-bench.ts';
import { type Layout, type MachineLayout, sectorsOf } from '../layout.ts';
import { World } from '../world.ts';
import { REAL_LINK_FAULTS } from './cases/links.ts';
import { Trial } from './trial.ts';

const UNSHARE = [...(process.getuid() === 0 ? [] : ['--map-root-user']), '--net', '--mount'];

const NETWORK = `
	mount -t tmpfs drill /run
	ip netns add router
	ip netns add far
	ip link add eth0 type veth peer name near netns router
	ip -n far link add eth0 type veth peer name far netns router
	# With segmentation offload, the router would see packets of up to 64 KiB.
	site() { $1 link set lo up; $1 addr add $2.2/24 dev eth0; $1 link set eth0 gso_max_segs 1 up; $1 route add default via $2.1; }
	port() { ip -n router addr add $2.1/24 dev $1; ip -n router link set dev $1 up; }
	port near 10.56.1; site ip 10.56.1
	port far 10.56.2; site 'ip -n far' 10.56.2
	ip netns exec router sh -c 'echo 1 > /proc/sys/net/ipv4/ip_forward'
	ip netns exec router nft 'add table ip drill; add chain ip drill tunnel { type filter hook forward priority 0; }'
	ip netns exec router nft 'add set ip drill young { type inet_service . inet_service; flags dynamic; timeout 10s; }'`;

const RULES: Record<LinkFault, readonly string[]> = {
	mtu: ['ip length > 1420 drop'],
	'mtu-one-way': ['iifname far ip length > 1420 drop'],
	// A firewall that forgets each connection after ten seconds.
	resets: [
		'tcp flags & syn == syn add @young { tcp sport . tcp dport }',
		'tcp sport . tcp dport != @young reject with tcp reset',
	],
};

/** Plays a case of `REAL_LINK_FAULTS` in a child process that has new namespaces. Rejects if the case fails. */
export async function playIsolated(name: string): Promise<void> {
	const unshare = (...words: string[]) => promisify(execFile)('unshare', [...UNSHARE, ...words]);
	await unshare('sh', '-ec', `${NETWORK}; ping -V`).catch((cause: unknown) => {
		throw new Error('This test needs iproute2, nftables, iputils-ping and the right to create namespaces.', { cause });
	});
	await unshare(process.execPath, import.meta.filename, name);
}

const nft = (command: string) => execFileSync('ip', ['netns', 'exec', 'router', 'nft', command]);

/** The part of `World` that a trial uses. A machine with a `site` is at the far site, whose control APIs are out of reach. */
class RealWorld {
	readonly layout: Layout;
	readonly bench: MeshBench;
	readonly #requests: readonly { readonly body: unknown }[];
	readonly find = World.prototype.find;
	readonly until = World.prototype.until;
	readonly verdicts = World.prototype.verdicts;
	readonly troubles = World.prototype.troubles;

	private constructor(layout: Layout, bench: MeshBench, requests: readonly { readonly body: unknown }[]) {
		this.layout = layout;
		this.bench = bench;
		this.#requests = requests;
	}

	static async start(layout: Layout, stack: AsyncDisposableStack): Promise<RealWorld> {
		assert.deepEqual(networkInterfaces(), {}, 'this process must have a new network namespace');
		execFileSync('sh', ['-ec', NETWORK]);
		const owner = { after: (close) => stack.defer(close), diagnostic: console.error };
		const { machines, miners, epochMs, startEpoch } = layout;
		const hook = await alertReceiver(owner);
		const bench = await MeshBench.start(owner, [miners[0]], epochMs, { startEpoch, prepareKeys: prepareStandInKey });
		const world = new RealWorld(layout, bench, hook.requests);
		await bench.createMesh(bench.mesh(await Promise.all(machines.map((one) => world.#planOf(one, hook.url)))));
		await bench.cluster.chain.call('Devnet.Resume');
		for (const machine of machines) await world.#start(machine);
		return world;
	}

	get time() {
		return { now: performance.now() };
	}

	get notifications() {
		return this.#requests.map(({ body }) => body);
	}

	get running() {
		return [...this.bench.cluster.nodes.values()].filter(({ running }) => running);
	}

	epochs(count: number): Promise<void> {
		return sleep(count * this.layout.epochMs);
	}

	machine(name: string) {
		return { cli: (...words: string[]) => cli(...words, '--home', this.bench.cluster.node(name).home.paths.root) };
	}

	/** Returns the repair. */
	breakTunnel(fault: LinkFault): () => unknown {
		for (const rule of RULES[fault]) nft(`add rule ip drill tunnel ${rule}`);
		return () => nft('flush chain ip drill tunnel');
	}

	/** True if `ping` with these arguments gets an answer. */
	async ping(words: string): Promise<boolean> {
		const [code] = await once(spawn('ping', ['-W', '1', ...words.split(' ')], { stdio: 'ignore' }), 'exit');
		return code === 0;
	}

	async #planOf({ name, roles, receivers }: MachineLayout, url: string): Promise<MemberPlan> {
		const { bench, layout } = this;
		const [miner] = layout.miners;
		const common = { network: { listen: ['/ip4/0.0.0.0/tcp/0'] }, alerts: { webhook: receivers ? [url] : [] } };
		const plan = (example, config) => ({ name, roles, example, config: { ...common, ...config } });
		if (roles.includes('chain')) return plan('chain-submitter', bench.chainConfig());
		if (roles.includes('prover')) return { ...plan('prover', bench.standInConfig()), slots: 1 };
		return plan('storage', { storage: { paths: [await bench.storage(name, { [miner.id]: sectorsOf(miner) })] } });
	}

	async #start({ name, site }: MachineLayout): Promise<void> {
		const { cluster, native } = this.bench;
		const bootstrap = this.running[0]?.addresses.filter((address) => address.includes('/10.56.')) ?? [];
		if (site === undefined) return cluster.startNodes([name], bootstrap);
		const start = ownCommand(
			'start',
			'--json',
			'--home',
			cluster.node(name).home.paths.root,
			'--bootstrap',
			...bootstrap,
		);
		const env = { ...process.env, POSTER_NATIVE: native };
		await (await cluster.processes.start(name, ['ip', 'netns', 'exec', 'far', ...start], env)).firstLine;
	}
}

async function play(name: string): Promise<void> {
	await using stack = new AsyncDisposableStack();
	const world = await RealWorld.start(REAL_LINK_FAULTS[name].layout, stack);
	await new Trial(world).run(REAL_LINK_FAULTS[name]);
	world.bench.finish();
}

if (import.meta.main) {
	await play(process.argv[2]);
	process.exit();
}
