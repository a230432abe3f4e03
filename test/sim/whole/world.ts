/**
 * A whole provider in one process and in virtual time: the chain, the mesh, its callers and the operator's webhooks.
 *
 * This simulator runs the real `runNode`, the real chain client and the embedded chain in one process, on one virtual
 * clock.
 * The network, the store, the disks, the worker and the miner programs are fakes. All but the programs pass the
 * compliance tests of the real adapters. Homes, spools and parameter files are real files. The flight recorder encodes
 * each step, but writes no files.
 *
 * Time passes only inside calls such as `until`, so no test depends on the machine's speed. Network messages arrive at
 * once. The fake network keeps the real neighbours and the connection limit. The simulator has no bans and no released
 * nodes. Only fixed layouts have GPU slots, which run the real health checks on fake cards.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { limits } from '../../../src/domain/limits.ts';
import { ROLES, type Roster, withoutSender } from '../../../src/domain/roster.ts';
import { Ed25519Identity } from '../../../src/io/identity/ed25519.ts';
import { createHome } from '../../../src/node/base/home/home.ts';
import { withPeer } from '../../../src/node/base/membership/roster-changes.ts';
import { loadRoster, saveRoster, signRoster } from '../../../src/node/base/membership/roster-file.ts';
import { writeSettings } from '../../../src/node/base/messaging/settings-file.ts';
import { signCommand } from '../../../src/node/base/messaging/signed-commands.ts';
import type { Verdict } from '../../../src/node/monitoring/verdict/api.ts';
import { MODE } from '../../../src/node/proving/modes/miner-modes.ts';
import { MemoryNetwork } from '../../support/fakes/memory-mesh.ts';
import type { LogEntry } from '../../support/memory-log.ts';
import { Random } from '../common/random.ts';
import { NETWORK, SimChain } from './chain.ts';
import { writeConfig } from './config.ts';
import { ProcessClock, VirtualTime } from './fakes/time.ts';
import { Web } from './fakes/web.ts';
import { type Layout, type MinerLayout, type Mode, submits } from './layout.ts';
import { Machine, randomOf } from './machine.ts';
import { callersOf } from './programs/index.ts';
import type { Caller } from './programs/program.ts';
import { type Notification, Receivers } from './receivers.ts';
import { trackSignals } from './signals.ts';

const EPOCH_MS = 30_000;
/** The default limit of a wait. */
const PATIENCE_EPOCHS = 120;
/** A home syncs its files, which costs nothing in memory. */
const SCRATCH = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();

export class World implements Disposable {
	readonly layout: Layout & { readonly epochMs: number; readonly proveMs: number };
	readonly seed: number;
	readonly folder = mkdtempSync(join(SCRATCH, 'poster-whole-'));
	readonly time = new VirtualTime();
	readonly web = new Web();
	readonly network = new MemoryNetwork(new ProcessClock(this.time));
	readonly chain: SimChain;
	readonly receivers = new Receivers(this.time, this.web, () => this.chain.height);
	readonly machines: Machine[] = [];
	/** Whether a signature is valid, by signer and digest. */
	readonly signatures = new Map<string, boolean>();
	callers: readonly Caller[] = [];
	/** What every process has logged, apart from debug lines. */
	readonly logs: (LogEntry & { readonly source: string; readonly epoch: number; readonly ms: number })[] = [];
	readonly #operator: Ed25519Identity;
	readonly #keys: ReturnType<typeof randomOf>;
	readonly #freeSignals = trackSignals();

	private constructor(layout: Layout, seed: number) {
		const { epochMs = EPOCH_MS, proveMs = 2 * epochMs } = layout;
		this.layout = { ...layout, epochMs, proveMs };
		this.seed = seed;
		this.chain = new SimChain(this.layout, this.time, this.web, this.logOf('chain'), seed);
		this.#keys = randomOf(Random.of(seed, 'keys'));
		this.#operator = Ed25519Identity.generate(this.#keys.bytes(32));
	}

	/** Writes the homes and starts the chain and the callers, but no node. */
	static async create(layout: Layout, seed = 1): Promise<World> {
		const world = new World(layout, seed);
		await world.chain.start();
		await world.#createHomes();
		world.callers = callersOf(world);
		for (const caller of world.callers) await caller.start();
		for (const machine of world.machines) await writeConfig(world, machine);
		return world;
	}

	/** Also starts every node. The seed determines the keys and the nodes' random choices. */
	static async start(layout: Layout, seed = 1): Promise<World> {
		const world = await World.create(layout, seed);
		try {
			for (const machine of world.machines) await machine.start();
		} catch (error) {
			world[Symbol.dispose]();
			throw error;
		}
		return world;
	}

	[Symbol.dispose](): void {
		this.#freeSignals();
		rmSync(this.folder, { recursive: true, force: true });
	}

	machine(name: string): Machine {
		return this.machines.find((machine) => machine.name === name) ?? assert.fail(`no machine ${name}`);
	}

	/** The machines whose node can answer the operator. */
	get running(): Machine[] {
		return this.machines.filter(({ isRunning, isFrozen }) => isRunning && !isFrozen);
	}

	get notifications(): readonly Notification[] {
		return this.receivers.notifications;
	}

	/** Lets the time of these epochs pass, whether or not the chain moves. */
	epochs(count: number): Promise<void> {
		return this.time.run(count * this.layout.epochMs);
	}

	/** Lets time pass until the chain has this height. */
	runTo(height: number): Promise<void> {
		return this.time.run((height - this.chain.height + 1) * this.layout.epochMs, () => this.chain.height >= height);
	}

	/** Reaches a height through null rounds, which take no time, and then runs for an epoch. */
	async skipTo(height: number): Promise<void> {
		if (height > this.chain.height) await this.chain.parts.node.mine(height - this.chain.height - 1);
		await this.epochs(1);
	}

	/** Like `skipTo`, but every wall clock moves with the chain. Timers and monotonic clocks do not see the skipped time. */
	async warpTo(height: number): Promise<void> {
		this.time.skippedMs += Math.max(0, height - this.chain.height) * this.layout.epochMs;
		await this.skipTo(height);
	}

	/** Looks twice per epoch, and returns the first value that is truthy. Undefined if the time ends first. */
	async find<T>(look: () => T | Promise<T>, epochs: number): Promise<T | undefined> {
		for (const endMs = this.time.now + epochs * this.layout.epochMs; ; await this.epochs(0.5)) {
			const found = await look();
			if (found || this.time.now >= endMs) return found || undefined;
		}
	}

	/** Like `find`, but fails if the time ends first. */
	async until<T>(what: string, look: () => T | Promise<T>, epochs = PATIENCE_EPOCHS): Promise<T> {
		const found = await this.find(look, epochs);
		return found ?? assert.fail(`not within ${epochs} epochs: ${what}\n${(await this.troubles()).join('\n')}`);
	}

	/** What each running member says about each miner. */
	async verdicts(): Promise<(Verdict & { readonly member: string })[]> {
		const all = [];
		for (const machine of this.running)
			for (const verdict of (await machine.get('/verdicts')).verdicts) all.push({ ...verdict, member: machine.name });
		return all;
	}

	/** The verdicts that are not safe, and the open incidents, as lines of text. */
	async troubles(): Promise<string[]> {
		const lines = (await this.verdicts())
			.filter(({ state }) => state !== 'safe')
			.map(({ member, miner, state, cause, reason }) => `${member}: ${miner} is ${state} (${cause}): ${reason}`);
		for (const machine of this.running) {
			for (const { code, subject, detail } of (await machine.get('/alerts')).incidents)
				lines.push(`${machine.name}: ${code} ${subject}: ${detail}`);
		}
		return lines;
	}

	/** Waits until every running member calls every miner safe and has no incident. */
	async untilHealthy(epochs = PATIENCE_EPOCHS): Promise<void> {
		await this.until('the mesh is healthy', async () => (await this.troubles()).length === 0, epochs);
	}

	/** Drops the packets between two hosts, and between their nodes, until the returned function is called. */
	firewall(a: { readonly host: string }, b: { readonly host: string }): () => void {
		const undo = [this.web.block(a.host, b.host)];
		if (a instanceof Machine && b instanceof Machine) undo.push(this.network.silence(a.id, b.id));
		return () => {
			for (const step of undo) step();
		};
	}

	/** Does what a `poster-node roster` command does, on the first running machine. Returns the edit that undoes it. */
	async editRoster(change: (roster: Roster) => Roster): Promise<() => Promise<unknown>> {
		const [machine] = this.running;
		const before = await loadRoster(machine.home);
		const roster = { ...change(before.roster), version: before.roster.version + 1 };
		await machine.post('/roster', signRoster(roster, this.#operator, before).bytes);
		return () => this.editRoster(() => before.roster);
	}

	/** Does what `poster-node mode` does. */
	async setMode(miner: number, mode: Mode, beforeCloseEpochs?: number): Promise<void> {
		const [machine] = this.running;
		const { version } = await machine.get('/operator');
		await machine.post('/operator', this.#signMode(miner, mode, version, beforeCloseEpochs));
	}

	/** A process that has been killed logs nothing more. */
	logOf(source: string, clock?: ProcessClock, context: object = {}) {
		const at = (level: LogEntry['level']) => (facts: object, message: string) => {
			if (clock?.ended.aborted) return;
			const entry = { source, epoch: this.chain.height, ms: this.time.now };
			this.logs.push({ ...entry, level, message, facts: { ...context, ...facts } });
		};
		const child = (facts: object) => this.logOf(source, clock, { ...context, ...facts });
		const log = { debug: () => undefined, info: at('info'), warn: at('warn'), error: at('error'), child };
		return {
			...log,
			unfiltered: log,
			flush: async () => undefined,
			setLevel: () => undefined,
			addNames: () => undefined,
		};
	}

	#signMode(miner: number, mode: Mode, version: number, beforeCloseEpochs = limits.standbyEpochs): Uint8Array {
		const value = mode === 'standby' ? { mode, beforeCloseEpochs } : { mode };
		return signCommand(this.#operator, MODE, { subject: `f0${miner}`, value, version });
	}

	async #createHomes(): Promise<void> {
		const meshKey = this.#keys.bytes(32);
		mkdirSync(join(this.folder, 'homes'));
		for (const layout of this.layout.machines) {
			const operator = this.machines.length === 0 ? { key: this.#operator } : { id: this.#operator.id };
			const keys = { identity: Ed25519Identity.generate(this.#keys.bytes(32)), meshKey, operator };
			const home = await createHome(join(this.folder, 'homes', layout.name), keys);
			// A simulated node must not search the real machine for tokens.
			writeFileSync(home.paths.weakTokens, '');
			this.machines.push(new Machine(this, layout, home));
		}
		const listed = this.layout.miners.filter(({ isUnlisted }) => !isUnlisted);
		const entryOf = (miner: MinerLayout) =>
			submits(miner) ? { miner: miner.id, sender: this.chain.senderOf(miner.id) } : withoutSender(miner.id);
		const [first, ...others] = this.machines.map(
			({ id, layout: { name, site = 'main', weight = 1, roles, slots = 1, miners } }) => ({
				id,
				name,
				site,
				weight,
				slots: roles.includes('prover') ? slots : 0,
				miners: miners ?? [],
				roles: ROLES.filter((role) => roles.includes(role)),
			}),
		);
		const founded = { network: NETWORK, version: 1, miners: listed.map(entryOf), peers: [first] };
		const roster = signRoster(others.reduce(withPeer, founded), this.#operator);
		const modes = listed.flatMap(({ id, mode = 'active' }) => (mode === 'active' ? [] : [this.#signMode(id, mode, 0)]));
		for (const { home } of this.machines) {
			await saveRoster(home, roster);
			await writeSettings(home.paths, modes);
		}
	}
}
