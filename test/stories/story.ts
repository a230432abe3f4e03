/**
 * A story is a text file that drives a small mesh and states the expected decisions, like etcd raft's interaction
 * tests. Each line holds one command, and `#` starts a comment.
 *
 * Setup:
 *     mesh NAME=ROLE+ROLE[*SLOTS][/HOLDS] …  machines; HOLDS is all, even or odd sectors
 *     due N[,N…] [DEADLINES]                 partitions per miner, and consecutive deadlines (default 1, 1)
 *     sectors N                              sectors per partition (default 6)
 *     apart EPOCHS                           offset between miners' deadlines (default 2)
 *     lies NAME KIND                         NAME is Byzantine; faults.ts lists the kinds
 *     proof SECONDS                          proof duration (default 4)
 *     speed NAME SECONDS                     each proof in NAME's one slot takes exactly this long
 *     reserve NAME SECONDS [untimed]         NAME also has a reserve slot, with this proof duration
 *     delay MILLISECONDS                     network delay (default 20)
 *
 * Actions:
 *     run SECONDS | until EPOCH              advance time
 *     crash | start | pause | resume NAME    control a process
 *     stop NAME                              shut down gracefully
 *     drain | signal NAME                    begin `stop --drain`, or send SIGTERM
 *     slots NAME N                           keep N of its slots in service; proofs in the others fail
 *     busy NAME SECONDS                      delay its ticks
 *     lazy NAME                              disable prefetching, so that it never objects
 *     line NAME SECONDS                      queue its streams
 *     sick NAME KIND | well NAME             make its storage refusing, lying, offline or hanging, or repair it
 *     prover NAME hangs|lies|dies            stall its proofs, make them invalid, or crash its provers once
 *     prover NAME crashes                    crash its provers once, in a way that counts against their partitions
 *     prover NAME reserve-hangs              stall the proofs of its reserve slot
 *     split NAME … | heal                    isolate these machines, or reconnect them
 *     lose SECTOR …                          delete sector files everywhere
 *     copying | corrupt | unlist SECTOR …    their files are still being written, damaged, or in no node's holdings
 *     restore SECTOR …                       their files are complete
 *     new SECTOR …                           the chain shows them as recently activated
 *     give-up | take-back NAME SECTOR …      run `sectors give-up` on NAME, or undo it
 *     forge KIND by=NAME                     submission, result, needless-skip, flags (a false manifest),
 *                                            leases (claim everything), clone (a second process with its key),
 *                                            rival (land its own message for the last partition)
 *     pool drop | reorg DEPTH                empty the mpools, or revert tipsets
 *     chain full | chain flows               stop or resume including messages
 *     fee N | premium N                      set the base fee or the minimum premium
 *     gas short                              the next message runs out of gas
 *     dry-run NAME                           announce a dry run of the first partition
 *     mode watch|shadow|standby|active       set the mode of every miner
 *     sender [NAME …]                        give these machines, or all, the roster with a new sender for each miner
 *     broke, solvent                         blocks leave out the messages of the first senders, or take them again
 *     keyless NAME                           NAME says that it cannot sign, and the other submitters that they can
 *     limit NAME N                           set its fee limit per message
 *     request NAME SECONDS [supplied]        request the first deadline's partitions through NAME, with this much time
 *
 * Expectations:
 *     await DECISION [KEY=VALUE] …           run until it is made; keys are by, reason, peer, miner (1000, …),
 *                                            not, within (seconds), and as=X, which binds $X to the machine
 *     never DECISION [KEY=VALUE] …           it has not been made
 *     count DECISION N [KEY=VALUE] …         it has been made exactly N times
 *     why NAME REASON N                      NAME shows this wait reason for N partitions
 *     posted N [DEADLINE]                    partitions on chain
 *     wasted N | skipped N                   wasted messages and skipped sectors on chain
 *     answered N | reported N                requests that got a proof, and sectors reported as unreadable
 *     held NAME EPOCH|no                     NAME shows a result that is held until this epoch
 *     alarms NAME CODE N                     NAME has this many active alarms with the code
 *     up NAME | down NAME                    whether its process runs
 *     breaks RULE                            the story violates this invariant on purpose
 */
import assert from 'node:assert/strict';
import { encodeCbor } from '../../src/codec/cbor.ts';
import { encodeGiveUp } from '../../src/codec/mesh/give-up.ts';
import { KEYLESS } from '../../src/codec/mesh/keyless.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import { limits } from '../../src/domain/limits.ts';
import { MODES } from '../../src/domain/modes/mode.ts';
import type { Role } from '../../src/domain/roster.ts';
import { Random } from '../sim/common/random.ts';
import { type Fault, LIES } from '../sim/core/faults.ts';
import { forge } from '../sim/core/forger.ts';
import type { SimNode } from '../sim/core/node.ts';
import { allSectors, dealSectors, type Machine, type Plan } from '../sim/core/plan.ts';
import { ENDING_MS } from '../sim/core/stopper.ts';
import type { Happening } from '../sim/core/trace.ts';
import { World } from '../sim/core/world.ts';
import { changeSectors } from './sector-files.ts';

const PATIENCE_MS = 240_000;
/** Time after the last line for the nodes to converge. */
const SETTLING_MS = 2_000;
/** The gap between a busy machine's ticks. It exceeds `limits.lateTickMs`. */
const BUSY_MS = 600;

const SICKNESSES = ['refusing', 'lying', 'offline', 'hanging'] as const;
type Sickness = (typeof SICKNESSES)[number];

type Query = Readonly<Record<string, string>>;
const ASKED = ['by', 'not', 'peer', 'reason', 'miner'];
/** The keys that `await` accepts. */
const AWAITED = [...ASKED, 'as', 'within'];

/** `holds` picks sectors of a storage machine. */
interface Placed extends Machine {
	readonly holds?: 'all' | 'even' | 'odd';
}

export class Story {
	readonly #names = new Map<string, string>();
	#machines: readonly Placed[] = [];
	/** Machines that a split has set apart. */
	#side: readonly number[] = [];
	/** Partitions per miner. */
	#due: readonly number[] = [1];
	#minerStep = 2;
	#deadlines = 1;
	#sectors = 6;
	readonly #faults: Fault[] = [];
	#proveMs = 4_000;
	#delayMs = 20;
	/** Rules that the story breaks on purpose. */
	readonly #broken: string[] = [];
	#world: World | null = null;
	/** Happenings before this one were awaited already. */
	#cursor = 0;

	tell(text: string): void {
		for (const [i, raw] of text.split('\n').entries()) {
			const line = raw.replace(/#.*/, '').trim();
			if (line === '') continue;
			try {
				this.#command(line.replace(/\$(\w+)/g, (_, name) => this.#names.get(name) ?? `$${name}`));
			} catch (cause) {
				throw new Error(`line ${i + 1}: ${line}\n${cause instanceof Error ? cause.message : ''}\n${this.#recent()}`, {
					cause,
				});
			}
		}
	}

	/** Checks the simulator's invariants. */
	end(): void {
		const { heap, watch } = this.world;
		this.#runUntil(heap.now + SETTLING_MS);
		watch.end();
		assert.deepEqual(watch.violations.toSorted(), this.#broken.toSorted(), 'rules that were broken');
	}

	#command(line: string): void {
		const [command, ...words] = line.split(/\s+/);
		const [first = ''] = words;
		switch (command) {
			case 'mesh':
				this.#machines = words.map(machineOf);
				return;
			case 'speed': {
				const kinds = [{ proveMs: Number(words[1]) * 1_000, isMeasured: true, miners: null }];
				this.#machines = this.#machines.map((machine) => (machine.name === first ? { ...machine, kinds } : machine));
				return;
			}
			case 'due':
				this.#due = first.split(',').map(Number);
				this.#deadlines = Number(words[1] ?? 1);
				return;
			case 'sectors':
				this.#sectors = Number(first);
				return;
			case 'apart':
				this.#minerStep = Number(first);
				return;
			case 'lies': {
				const node = this.#machines.findIndex(({ name }) => name === first);
				const lie = LIES.find((known) => known === words[1]);
				assert.ok(node >= 0 && lie !== undefined, 'a machine lies in a known way');
				this.#faults.push({ kind: 'byzantine', at: 0, node, lie });
				return;
			}
			case 'proof':
				this.#proveMs = Number(first) * 1_000;
				return;
			case 'reserve': {
				const reserve = { proveMs: Number(words[1]) * 1_000, isMeasured: words[2] !== 'untimed' };
				this.#machines = this.#machines.map((machine) => (machine.name === first ? { ...machine, reserve } : machine));
				return;
			}
			case 'delay':
				this.#delayMs = Number(first);
				return;
			case 'dry-run':
				this.world.dryRun(this.world.named(first));
				return;
			case 'await':
				this.#await(first, this.#asked(words.slice(1), AWAITED));
				return;
			case 'never':
				assert.deepEqual(this.#found(first, this.#asked(words.slice(1))), [], 'it was decided');
				return;
			case 'count':
				assert.equal(this.#found(first, this.#asked(words.slice(2))).length, Number(words[1]), 'times');
				return;
			case 'why':
				assert.equal(this.#waiting(this.world.named(first), words[1]), Number(words[2]), 'partitions');
				return;
			case 'run':
				this.#runUntil(this.world.heap.now + Number(first) * 1_000);
				return;
			case 'until':
				while (this.world.chain.epoch < Number(first)) this.#runUntil(this.world.heap.now + 100);
				return;
			case 'crash':
				assert.ok(this.world.crash(this.world.named(first)), 'it was up');
				return;
			case 'start':
				this.world.startNode(this.world.named(first));
				return;
			case 'pause':
				assert.ok(this.world.pause(this.world.named(first)), 'it was awake');
				return;
			case 'resume':
				this.world.resume(this.world.named(first));
				return;
			case 'busy':
				this.#keepBusy(this.world.named(first), Number(words[1]) * 1_000);
				return;
			case 'lazy':
				this.world.named(first).storage.lazy = true;
				return;
			case 'line':
				this.world.named(first).storage.lineMs = Number(words[1]) * 1_000;
				return;
			case 'sick':
				assert.ok(SICKNESSES.includes(words[1] as Sickness), 'a storage machine is sick in some way');
				this.world.named(first).storage[words[1] as Sickness] = 1;
				return;
			case 'well':
				Object.assign(this.world.named(first).storage, { refusing: 0, lying: 0, offline: 0, hanging: 0 });
				return;
			case 'prover':
				this.#spoilProver(this.world.named(first), words[1]);
				return;
			case 'stop':
				this.world.named(first).give({ type: 'stopping' });
				this.#runUntil(this.world.heap.now + ENDING_MS);
				assert.ok(this.world.crash(this.world.named(first)), 'it was up');
				return;
			case 'drain':
			case 'signal':
				this.world.named(first).stopper.begin(command);
				return;
			case 'slots':
				this.#keepSlots(this.world.named(first), Number(words[1]));
				return;
			case 'up':
			case 'down':
				assert.equal(this.world.named(first).up, command === 'up');
				return;
			case 'mode':
				this.#setMode(first);
				return;
			case 'sender':
				this.world.changeSenders(words.length === 0 ? this.world.nodes : words.map((name) => this.world.named(name)));
				return;
			case 'broke':
				for (const { sender } of this.world.chain.miners) this.world.chain.broke.add(sender);
				return;
			case 'solvent':
				this.world.chain.broke.clear();
				return;
			case 'keyless':
				this.#loseKeys(this.world.named(first));
				return;
			case 'limit':
				this.world.named(first).feeLimit = BigInt(words[1]);
				return;
			case 'request':
				this.#request(this.world.named(first), Number(words[1]) * 1_000, words[2] === 'supplied');
				return;
			case 'answered':
			case 'reported':
				assert.equal(this.world.callers.counts[command], Number(first));
				return;
			case 'gas':
				this.world.chain.outOfGas++;
				return;
			case 'split':
				assert.equal(this.#side.length, 0, 'nothing was split');
				this.#side = words.map((name) => this.world.named(name).index);
				this.world.network.split(this.#side, 1);
				return;
			case 'heal':
				this.world.network.split(this.#side, -1);
				this.#side = [];
				return;
			case 'lose':
			case 'copying':
			case 'corrupt':
			case 'unlist':
			case 'restore':
			case 'new':
				changeSectors(this.world, command, Bitfield.of(words.map(Number)));
				return;
			case 'give-up':
			case 'take-back':
				this.#giveUp(this.world.named(first), Bitfield.of(words.slice(1).map(Number)), command === 'take-back');
				return;
			case 'held': {
				const result = this.world.named(first).view()?.items[0]?.result;
				assert.equal(result?.heldUntil, words[1] === 'no' ? null : Number(words[1]));
				return;
			}
			case 'alarms': {
				const active = this.world.named(first).view()?.alarms;
				assert.equal(active?.filter(({ code }) => code === words[1]).length, Number(words[2]));
				return;
			}
			case 'forge':
				forge(this.world, first, queryOf(words.slice(1))['by'] ?? '');
				return;
			case 'pool':
				this.world.pools.clear();
				return;
			case 'chain':
				this.world.chain.blockMessages = first === 'full' ? 0 : 8;
				return;
			case 'reorg':
				this.world.reorg(Number(first));
				return;
			case 'fee':
				this.world.chain.baseFee = BigInt(first);
				return;
			case 'premium':
				this.world.chain.premium = BigInt(first);
				return;
			case 'breaks':
				this.#broken.push(words.join(' '));
				return;
			case 'posted':
				assert.equal(this.world.chain.tip.posted.get(Number(words[1] ?? 0))?.size ?? 0, Number(first));
				return;
			case 'wasted':
				assert.equal(this.world.chain.landed.filter(({ exitCode }) => exitCode !== 0).length, Number(first));
				return;
			case 'skipped':
				assert.equal(this.world.chain.skippedSectors, Number(first));
				return;
			default:
				throw new Error(`no command is called ${command}`);
		}
	}

	#setMode(name: string): void {
		const mode = MODES.find((known) => known === name);
		assert.ok(mode !== undefined, `no mode is called ${name}`);
		const { chain, modes, nodes } = this.world;
		const setting = mode === 'standby' ? { mode, beforeCloseEpochs: limits.standbyEpochs } : { mode };
		for (const { miner } of chain.miners) modes.set(miner, setting);
		for (const node of nodes) node.showModes();
	}

	#loseKeys(keyless: SimNode): void {
		const { chain, nodes } = this.world;
		for (const node of nodes.filter(({ config }) => config.roles.includes('submitter'))) {
			const data = encodeCbor(node === keyless ? chain.miners.map(({ miner }) => miner) : []);
			node.give({ type: 'publish-extension', key: `${KEYLESS}/`, data, expires: 1_000 });
		}
	}

	#giveUp(node: SimNode, sectors: Bitfield, undo: boolean): void {
		const { chain, heap } = this.world;
		const [{ miner, close }] = chain.slots;
		const decision = { miner, version: heap.now, undo, sectors, lastClose: close };
		node.give({ type: 'publish-extension', ...encodeGiveUp(decision) });
	}

	#request(node: SimNode, ms: number, supplied: boolean): void {
		const { chain, callers, heap } = this.world;
		const items = chain.slots.slice(0, 1).flatMap((slot) => this.world.itemsOf(slot));
		assert.ok(items.length > 0, 'the deadline is challenged');
		for (const item of items) callers.call(node, item, heap.now + ms, { supplied, regroups: true });
	}

	#keepSlots(node: SimNode, count: number): void {
		node.prover.lostSlots = (this.#machines[node.index]?.slots ?? 0) - count;
		const kept = node.prover.slots();
		node.give({ type: 'slots', slots: kept });
		node.prover.fail(
			'native-died',
			node.config.slots.filter((slot) => !kept.includes(slot)),
		);
	}

	#spoilProver({ prover }: SimNode, how: string | undefined): void {
		if (how === 'hangs') prover.hanging++;
		else if (how === 'reserve-hangs') prover.reserveHanging++;
		else if (how === 'lies') prover.wrong++;
		else if (how === 'dies') prover.fail('native-died');
		else if (how === 'crashes') prover.fail('prover-crashed');
		else throw new Error('a prover hangs, lies or dies');
	}

	/** Partitions that the machine does not take for this reason. */
	#waiting(node: SimNode, reason: string | undefined): number {
		return node.view()?.items.filter(({ why }) => why === reason).length ?? 0;
	}

	/** Pauses the machine repeatedly, with brief gaps. */
	#keepBusy(node: SimNode, ms: number): void {
		for (let at = 0; at < ms; at += BUSY_MS) {
			this.world.heap.after(at, () => this.world.resume(node));
			this.world.heap.after(at + 1, () => this.world.pause(node));
		}
		this.world.heap.after(ms, () => this.world.resume(node));
	}

	get world(): World {
		if (this.#world !== null) return this.#world;
		const plan: Plan = {
			seed: 7,
			epochMs: 2_000,
			firstChallenge: 5,
			endMs: Number.MAX_SAFE_INTEGER,
			miners: this.#due.length,
			minerStep: this.#minerStep,
			deadlines: this.#deadlines,
			partitions: Math.max(...this.#due),
			due: this.#due,
			sectors: this.#sectors,
			proveMs: this.#proveMs,
			delayMs: this.#delayMs,
			machines: this.#machines,
			holdings: [],
			faults: this.#faults,
			calmMs: 0,
		};
		this.#world = new World({ ...plan, holdings: this.#holdings(plan) }, { trace: true });
		this.#world.begin();
		return this.#world;
	}

	/** Assigns sectors at random unless the story specifies them. */
	#holdings(plan: Plan): readonly Bitfield[] {
		const dealt = dealSectors(plan, new Random(plan.seed));
		return this.#machines.map(({ holds }, i) => {
			const wanted = (sector: number): boolean => holds === 'all' || sector % 2 === (holds === 'even' ? 0 : 1);
			return holds === undefined ? (dealt[i] as Bitfield) : Bitfield.of(allSectors(plan).filter(wanted));
		});
	}

	#runUntil(at: number): void {
		while (this.world.heap.run(at));
		this.world.heap.now = at;
	}

	/** Rejects misspelled filters, which would match nothing or everything. */
	#asked(words: readonly string[], keys: readonly string[] = ASKED): Query {
		const query = queryOf(words);
		for (const key of Object.keys(query)) assert.ok(keys.includes(key), `unknown filter ${key}=`);
		for (const key of ['by', 'not', 'peer']) if (query[key] !== undefined) this.world.named(query[key]);
		return query;
	}

	#await(name: string, query: Query): void {
		const { world } = this;
		const end = world.heap.now + (query['within'] === undefined ? PATIENCE_MS : Number(query['within']) * 1_000);
		for (;;) {
			for (let i = this.#cursor; i < world.trace.happenings.length; i++) {
				const happening = world.trace.happenings[i] as Happening;
				if (!matches(happening, name, query)) continue;
				this.#cursor = i + 1;
				if (query['as'] !== undefined) this.#names.set(query['as'], happening.node);
				return;
			}
			if (!world.heap.run(end)) throw new Error('it was never decided');
		}
	}

	#found(name: string, query: Query): readonly string[] {
		return this.world.trace.happenings
			.filter((happening) => matches(happening, name, query))
			.map(({ node, name: what, reason }) => `${node} ${what} ${reason}`);
	}

	#recent(): string {
		return (this.#world?.trace.lines ?? [])
			.filter((entry) => !entry.includes(' <- '))
			.slice(-40)
			.join('\n');
	}
}

function matches(happening: Happening, name: string, query: Query): boolean {
	return (
		happening.name === name &&
		(query['by'] === undefined || query['by'] === happening.node) &&
		(query['not'] === undefined || query['not'] !== happening.node) &&
		(query['reason'] === undefined || query['reason'] === happening.reason) &&
		(query['peer'] === undefined || query['peer'] === happening.peer) &&
		(query['miner'] === undefined || Number(query['miner']) === happening.miner)
	);
}

function machineOf(word: string): Placed {
	const match = /^(\w+)=([a-z+]+)(?:\*(\d))?(?:\/(all|even|odd))?$/.exec(word);
	assert.ok(match, `${word} is no machine`);
	const [, name = '', roles = '', slots, holds] = match;
	const machine = {
		name,
		roles: roles.split('+') as Role[],
		slots: Number(slots ?? (roles.includes('prover') ? 1 : 0)),
	};
	return holds === undefined ? machine : { ...machine, holds: holds as 'all' | 'even' | 'odd' };
}

function queryOf(words: readonly string[]): Query {
	return Object.fromEntries(words.map((word) => word.split('=') as [string, string]));
}
