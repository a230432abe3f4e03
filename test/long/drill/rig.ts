/** A running mesh whose links, disks and machines the drill can break, and the webhook that hears of it. */
import assert from 'node:assert/strict';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parse, stringify } from 'smol-toml';
import type { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import type { MemberPlan } from '../../../src/cli/demo/mesh-homes.ts';
import { PERMISSIONS } from '../../../src/devnet/rpc/method.ts';
import { withoutSender } from '../../../src/domain/roster.ts';
import { alertReceiver } from '../../support/fakes/alert-receiver.ts';
import { epochsOf, MeshBench, PATIENCE_MS, prepareStandInKey } from '../../support/mesh-bench.ts';
import { FAST, type SlowMount, slowMount, WITHOUT_FUSE } from '../../support/slow-mount.ts';
import { quietPort } from '../interop/faults/quiet-port.ts';
import { type Caller, startCaller } from './callers.ts';
import { type Layout, MINER, SECOND_MINER } from './layouts.ts';
import { LinkProxy } from './link-proxy.ts';
import { Machine, mountSmallDisk, WITHOUT_MODES } from './machine.ts';
import { command } from './operator.ts';

export const FULL_NODE = 'full-node';
/** LevelDB needs tens of MiB to recover from a full disk. */
const HOME_MIB = 96;
const SPOOL_MIB = 8;

/** The body of a webhook request. */
export interface Notification {
	readonly status: 'firing' | 'resolved';
	readonly id: string;
	readonly code: string;
	readonly severity: string;
	readonly fix: string;
	readonly text: string;
}

export type Need = 'tmpfs' | 'fuse' | 'modes';

export class Rig {
	readonly layout: Layout;
	readonly bench: MeshBench;
	readonly links: LinkProxy;
	/** For each need, why this machine cannot meet it. */
	readonly lacks: Record<Need, string | false> = { tmpfs: false, fuse: WITHOUT_FUSE, modes: WITHOUT_MODES };
	/** Storage paths. The first holds sectors 0 to 3. The second holds the others, and is `mount` where FUSE works. */
	disk = '';
	nas = '';
	mount: SlowMount | undefined;
	/** The system that an attached mesh proves for. */
	caller: Caller | undefined;
	readonly #machines = new Map<string, Machine>();
	readonly #hook: Awaited<ReturnType<typeof alertReceiver>>;

	private constructor(layout: Layout, bench: MeshBench, hook: Awaited<ReturnType<typeof alertReceiver>>) {
		this.layout = layout;
		this.bench = bench;
		this.#hook = hook;
		const nodes = () => new Map(this.running.map(({ name, process }) => [process.pid as number, name]));
		this.links = new LinkProxy(nodes);
	}

	/** Starts the nodes and the chain. Disposing of `stack` removes everything, but keeps the logs until `bench.finish`. */
	static async start(layout: Layout, stack: AsyncDisposableStack): Promise<Rig> {
		const owner = { after: (close) => stack.defer(close), diagnostic: () => undefined };
		const miners = [
			{ id: MINER, deadlines: layout.deadlines },
			{ id: SECOND_MINER, deadlines: { [Object.keys(layout.deadlines)[0]]: [0, 1] } },
		];
		const bench = await MeshBench.start(owner, miners, layout.epochMs, {
			policy: layout.policy,
			fullNodes: layout.fullNodes,
			startEpoch: epochsOf(0).open + (layout.startOffset ?? 0),
			...(!layout.builtIn && { prepareKeys: prepareStandInKey }),
		});
		const rig = new Rig(layout, bench, await alertReceiver(owner));
		stack.defer(() => rig.links.close());
		await rig.#mountDisks(stack);
		// The nodes must stop before their disks go, and a process cannot exit while it waits for a mount.
		stack.defer(async () => {
			rig.mount?.resume();
			await bench.cluster.close();
		});
		rig.caller = layout.caller && (await startCaller(layout.caller, rig, stack));
		await rig.#createMesh();
		await rig.chain.call('Devnet.Resume');
		await Promise.all(rig.names.map((name) => rig.start(name)));
		await bench.cluster.untilConnected(rig.names, PATIENCE_MS);
		await rig.caller?.attach?.();
		if (layout.caller && rig.names.includes('chain-1')) await rig.#watchMiner();
		return rig;
	}

	get names(): string[] {
		return Object.keys(this.layout.members);
	}

	get running(): ClusterNode[] {
		return [...this.bench.cluster.nodes.values()].filter(({ running }) => running);
	}

	get chain() {
		return this.bench.cluster.chain;
	}

	get sender(): string {
		return this.chain.started.miners[0].sender;
	}

	get notifications(): Notification[] {
		return this.#hook.requests.map(({ body }) => body);
	}

	takeNotifications(): Notification[] {
		return this.#hook.requests.splice(0).map(({ body }) => body);
	}

	node(name: string): ClusterNode {
		return this.bench.cluster.node(name);
	}

	machine(name: string): Machine {
		const machine = this.#machines.get(name);
		assert.ok(machine, `no machine ${name}`);
		return machine;
	}

	home(name: string): string {
		return join(this.bench.folder, 'homes', name);
	}

	async start(name: string, ...options: readonly string[]): Promise<void> {
		const machine = this.machine(name);
		const words = machine.command('start', '--json', '--home', this.home(name), ...options);
		const env = { ...process.env, POSTER_NATIVE: machine.worker };
		await this.node(name).runs(await this.bench.cluster.processes.start(name, words, env));
	}

	async restart(name: string): Promise<void> {
		await this.node(name).stop();
		await this.start(name);
	}

	async editConfig(name: string, edit: (config) => void): Promise<void> {
		const file = this.node(name).home.paths.config;
		const config = parse(await readFile(file, 'utf8'));
		edit(config);
		await writeFile(file, stringify(config));
	}

	/** Does what `lotus auth create-token --perm PERMISSION > TOKEN_FILE` does. */
	async installToken(name: string, permission: 'read' | 'sign'): Promise<void> {
		const allowed = PERMISSIONS.slice(0, PERMISSIONS.indexOf(permission) + 1);
		const token = Buffer.from(await this.chain.call('Filecoin.AuthNew', [allowed]), 'base64');
		await writeFile(this.machine(name).tokenFile, token, { mode: 0o600 });
	}

	/** Drops all packets between the two until the returned function is called. */
	firewall(a: string, b: string): () => void {
		const rules = [this.links.block(a, b), this.links.block(b, a)];
		return () => {
			for (const remove of rules) remove();
		};
	}

	/** The command needs every member's release, which arrives with its profile. */
	async #watchMiner(): Promise<void> {
		const hasProfiles = async () => (await this.node('chain-1').get('/nodes')).nodes.every(({ version }) => version);
		await this.bench.waitFor('every profile', hasProfiles);
		await command(this, 'chain-1', 'mode', `f0${MINER}`, 'watch');
	}

	async #mountDisks(stack: AsyncDisposableStack): Promise<void> {
		const { bench } = this;
		for (const name of this.names) {
			const machine = new Machine(join(bench.folder, 'machines', name));
			this.#machines.set(name, machine);
			await machine.install(bench.native, bench.testParameters);
		}
		this.lacks.tmpfs =
			(await mountSmallDisk(this.machine('prover-1').spool, SPOOL_MIB, stack)) ||
			(await mountSmallDisk(this.home('chain-1'), HOME_MIB, stack));
		this.disk = await bench.storage('disk', { [MINER]: [0, 1, 2, 3], [SECOND_MINER]: [0, 1] });
		this.nas = await bench.storage('export', { [MINER]: [4, 5, 6, 7] });
		if (WITHOUT_FUSE) return;
		// Real sectors are too large for the page cache.
		this.mount = stack.use(await slowMount(this.nas, FAST, { at: join(this.nas, '../nas'), pageCache: false }));
		this.nas = this.mount.path;
	}

	async #createMesh(): Promise<void> {
		const { bench, links } = this;
		const fullNode = new URL(this.chain.started.url);
		fullNode.port = String(await links.open(FULL_NODE, Number(fullNode.port)));
		const members: MemberPlan[] = [];
		const addresses = new Map<string, string>();
		for (const name of this.names) {
			const port = await quietPort();
			addresses.set(name, `/ip4/127.0.0.1/tcp/${await links.open(name, port)}`);
			const { config, ...member } = await this.#role(name, fullNode.href);
			const network = { listen: [`/ip4/127.0.0.1/tcp/${port}`], announce: [addresses.get(name)] };
			const webhook = this.layout.notifiers.includes(name) ? [this.#hook.url] : [];
			const proofs = { test_parameters: this.machine(name).params };
			members.push({ name, ...member, config: { ...config, network, proofs, alerts: { webhook } } });
		}
		const plan = bench.mesh(members);
		const miners = plan.miners.slice(0, this.layout.hasSecondMiner ? 2 : 1);
		await bench.createMesh({ ...plan, miners: this.caller ? miners.map(({ miner }) => withoutSender(miner)) : miners });
		for (const name of this.names) {
			const others = this.names.filter((other) => other !== name);
			const lines = others.map((other) => `${addresses.get(other)}/p2p/${this.node(other).home.identity.id}\n`);
			await writeFile(this.node(name).home.paths.addresses, lines.join(''));
		}
	}

	async #role(name: string, fullNodeUrl: string): Promise<Omit<MemberPlan, 'name'>> {
		const { members, builtIn, hasSecondMiner } = this.layout;
		const machine = this.machine(name);
		if (members[name] === 'storage') {
			const config = { storage: { paths: [this.disk, this.nas] }, ...this.caller?.config };
			return { example: 'storage', roles: ['storage'], config };
		}
		if (members[name] === 'prover') {
			const config = { ...(!builtIn && this.bench.standInConfig()), spool: { path: machine.spool } };
			return { example: 'prover', roles: ['prover'], slots: 1, config };
		}
		const chain = { url: fullNodeUrl.replace(/^http/, 'ws'), token_file: machine.tokenFile };
		await this.installToken(name, this.caller ? 'read' : 'sign');
		if (this.caller) return { example: 'chain-submitter', roles: ['chain'], config: { chain, submitter: null } };
		const [{ miner, keyFile }, second] = this.chain.started.miners;
		await cp(keyFile, machine.keyFile);
		const miners = [{ miner, wallet: builtIn ? machine.keyFile : 'node' }];
		if (hasSecondMiner) miners.push({ miner: second.miner, wallet: 'node' });
		const config = { chain, submitter: { miners } };
		return { example: 'chain-submitter', roles: ['chain', 'submitter'], config };
	}
}
