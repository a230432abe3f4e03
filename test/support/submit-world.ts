/**
 * Real cores and chain clients on a manually mined embedded chain. This tests submission against real chain timing: a
 * head's state excludes its own messages, although they have left the mpool. All other effects succeed immediately.
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Decision, Effect, Event } from '../../src/core/api.ts';
import { BLOCK_GAS_LIMIT } from '../../src/devnet/chain/base-fee.ts';
import { Bitfield } from '../../src/domain/bitfield.ts';
import type { Message } from '../../src/domain/chain/message.ts';
import { attoFil, type CidText, hex32 } from '../../src/domain/ids.ts';
import { PROOF_BYTES } from '../../src/domain/proofs/proof.ts';
import type { Role } from '../../src/domain/roster.ts';
import type { Submitter } from '../../src/node/proving/chain/submitter.ts';
import { readPool, type ViewReader } from '../../src/node/proving/chain/view-reader.ts';
import { type ChainBench, startChain } from './chain-bench.ts';
import { CoreBench, idleRecord, MINER, seal } from './core.ts';

/** The only deadline with due partitions. */
export const OPEN = 40;
export const CLOSE = 100;
/** The first of the faulty sectors, if there are any. */
export const FAULTY = { number: 1_000, deadline: 2, faulty: true };
/** Just before the challenge. */
const START = 15;
const EPOCH_SECONDS = 30;
/** Enough gas for exactly one proof message. */
const ONE_POST_GAS = 30_000_000;

interface Node {
	readonly name: string;
	readonly core: CoreBench;
	readonly submitter: Submitter;
	readonly enqueue: (event: Event) => void;
	reader: ViewReader;
}

interface Told extends Decision {
	readonly node: string;
	readonly at: number;
}

export class SubmitWorld {
	readonly chain: ChainBench;
	readonly nodes: Node[];
	readonly partitions: number;
	/** What the nodes decided, in order. */
	readonly decisions: Told[] = [];
	/** False models their loss. */
	deliversExtensions = true;
	/** The sectors that every result skips. */
	lost = Bitfield.empty;
	/** Pending events and calls. Running them in sequence makes the test deterministic. */
	readonly #todo: (() => void | Promise<void>)[] = [];

	private constructor(chain: ChainBench, partitions: number, submitters: number) {
		this.chain = chain;
		this.partitions = partitions;
		const names = Array.from({ length: submitters }, (_, i) => `s${i}`);
		const submitter: readonly Role[] = ['chain', 'submitter'];
		const prover: readonly Role[] = ['prover', 'storage'];
		const members = Object.fromEntries([...names.map((name) => [name, submitter] as const), ['p', prover]]);
		const mesh = new CoreBench(members);
		const roster = { ...mesh.rosterOf(members, 1), miners: [{ miner: MINER, sender: chain.sender }] };
		this.nodes = names.map((name) => {
			const core = new CoreBench(members, { self: mesh.id(name), roster });
			const enqueue = (event: Event): void => void this.#todo.push(() => this.#carryOut(node, core.give(event)));
			const ports = { submitter: chain.newSubmitter(enqueue), reader: chain.newReader(enqueue) };
			const node: Node = { name, core, enqueue, ...ports };
			return node;
		});
		for (const node of this.nodes) this.#connect(node);
	}

	/** `at`: head at which the nodes start. `due`: the sectors of all partitions. */
	static async start(
		t: TestContext,
		{
			partitions = 1,
			submitters = 1,
			at = OPEN,
			faulty = 0,
			partitionSectors = 2,
			expiryDays = 1,
			due = partitions * 2,
		} = {},
	): Promise<SubmitWorld> {
		const sectors = Array.from({ length: due }, (_, number) => {
			const expiration = 2_880 * (100 + (number % expiryDays));
			return { number, commR: hex32(number.toString(16).padStart(64, '0')), sealProof: 5, deadline: 0, expiration };
		});
		if (faulty > 0) sectors.push({ ...sectors[0], ...FAULTY, count: faulty });
		const chain = await startChain(
			{ id: MINER, proofType: 10, periodOffset: OPEN, sectors, partitionSectors },
			{ startEpoch: START },
		);
		t.after(() => chain.close());
		while (chain.devnet.node.chain.head.height < at - 1) await chain.devnet.node.mine();
		const world = new SubmitWorld(chain, partitions, submitters);
		await world.reach(at);
		return world;
	}

	get height(): number {
		return this.chain.devnet.node.chain.head.height;
	}

	/** Mines a tipset after the given null rounds, and lets every node read it. */
	async mine({ nulls = 0, readsPool = true } = {}): Promise<void> {
		const { chain, sender, devnet } = this.chain;
		await devnet.node.mine(nulls);
		const head = await chain.head();
		for (const node of this.nodes) {
			node.enqueue({ type: 'head', epoch: head.height });
			const pool = readsPool ? readPool(chain, [sender], head) : Promise.resolve(null);
			node.enqueue({ type: 'chain-view', view: await node.reader.read({ miner: MINER, sender, head, pool }) });
			this.#carryOut(node, node.core.receive('p', { kind: 'rec', body: idleRecord() }, head.height));
		}
		await this.#settle();
	}

	async pass(seconds: number): Promise<void> {
		for (let i = 0; i < seconds; i++) {
			for (const node of this.nodes) this.#carryOut(node, node.core.second());
			await this.#settle();
		}
	}

	/** Advances the chain to this height. */
	async reach(height: number): Promise<void> {
		while (this.height < height) {
			await this.mine();
			await this.pass(EPOCH_SECONDS);
		}
	}

	/** Publishes results for the given partitions, by default all. */
	async prove(...partitions: readonly number[]): Promise<void> {
		for (const node of this.nodes) {
			for (const { item } of node.core.state.partitions.values()) {
				if (partitions.length > 0 && !partitions.includes(item.partition)) continue;
				const proof = new Uint8Array(PROOF_BYTES).fill(item.partition + 1);
				const body = { work: item.id, proof, skipped: this.lost, refusals: [], proveMs: 1 };
				this.#carryOut(node, node.core.receive('p', { kind: 'res', body }, this.height));
			}
		}
		await this.#settle();
	}

	/** Pushes an external message from the mesh's sender, cheap enough that a proof could replace it. */
	async sendAlongside(gasFeeCap = attoFil(200_000n)): Promise<CidText> {
		return this.send(this.chain.sender, { gasLimit: 2_000_000, gasPremium: attoFil(50_000n), gasFeeCap });
	}

	/** Raises the base fee so far above the external messages' fee cap that no later nonce can pay for them. */
	async leaveStuck(count: number): Promise<void> {
		const gas = { gasLimit: 2_000_000, gasFeeCap: attoFil(150_000n) };
		for (let i = 0; i < count; i++) await this.send(this.chain.sender, gas);
		this.chain.devnet.node.chain.pinBaseFee(attoFil(16_000_000n));
	}

	/** Fills the next block with messages that pay a multiple of the estimated premium. */
	async crowd(times: number, leavesRoom = false): Promise<void> {
		const gasPremium = attoFil(BigInt(times) * 100_000n);
		const gasLimit = BLOCK_GAS_LIMIT - (leavesRoom ? ONE_POST_GAS : 0);
		await this.send(this.chain.devnet.faucet, { gasLimit, gasPremium, gasFeeCap: attoFil(2n * gasPremium) });
	}

	async send(from: string, gas: Partial<Message>): Promise<CidText> {
		const { chain, devnet } = this.chain;
		const message: Message = {
			version: 0,
			to: devnet.faucet,
			from,
			nonce: await chain.nextNonce(from),
			value: attoFil(0n),
			gasLimit: 0,
			gasFeeCap: attoFil(200_000n),
			gasPremium: attoFil(100_000n),
			method: 0,
			params: new Uint8Array(),
			...gas,
		};
		return devnet.node.push(devnet.node.sign(from, message));
	}

	/** Restarts a node. It keeps its store and loses its chain view. */
	restart(node: Node): void {
		node.reader = this.chain.newReader(node.enqueue);
		this.#carryOut(node, node.core.restart());
		this.#connect(node);
	}

	/** Counts a decision across all nodes. */
	count(name: Decision['name'], reason?: string): number {
		return this.decisions.filter((told) => told.name === name && told.reason === (reason ?? told.reason)).length;
	}

	/** Asserts that every partition landed by the close, with at most the given number of duplicates. */
	assertLanded(what = 'every partition lands once', twice = 0): void {
		const { node } = this.chain.devnet;
		const {
			acceptedPartitions: accepted,
			missedPartitions: missed,
			paidTwice,
		} = node.statistics.report(node.chain.head);
		const trace = this.decisions.map(
			({ at, node, name, reason, facts }) => `${at} ${node} ${name} ${reason} ${JSON.stringify(facts)}`,
		);
		const isGood = accepted === this.partitions && missed === 0 && paidTwice <= twice;
		assert.ok(isGood, `${what}: ${accepted} accepted, ${missed} missed, ${paidTwice} twice\n${trace.join('\n')}`);
	}

	#connect(node: Node): void {
		for (const peer of node.core.ids.values()) {
			if (peer !== node.core.state.config.self) node.enqueue({ type: 'connected', peer });
		}
	}

	async #settle(): Promise<void> {
		for (let next = this.#todo.shift(); next !== undefined; next = this.#todo.shift()) await next();
	}

	#carryOut(node: Node, effects: readonly Effect[]): void {
		for (const effect of effects) this.#run(node, effect);
	}

	#run(node: Node, effect: Effect): void {
		const { submitter, enqueue, core } = node;
		if (effect.type === 'publish') {
			const { envelope } = effect;
			if (envelope.kind === 'ext' && !this.deliversExtensions) return;
			const statement = {
				type: 'statement',
				envelope,
				raw: seal(envelope),
				relay: core.state.config.self,
				ageMs: 0,
			} as const;
			for (const other of this.nodes) if (other !== node) other.enqueue(statement);
		} else if (effect.type === 'verify') {
			enqueue({ type: 'verified', work: effect.work.id, hash: effect.hash, verdict: 'good' });
		} else if (effect.type === 'check-message') enqueue({ type: 'message-checked', cid: effect.cid, verdict: 'good' });
		else if (effect.type === 'probe') enqueue({ type: 'probed', peer: effect.peer, alive: true });
		else if (effect.type === 'prepare') this.#todo.push(() => submitter.prepare(effect));
		else if (effect.type === 'prepare-recovery') this.#todo.push(() => submitter.prepareRecovery(effect));
		else if (effect.type === 'sign') this.#todo.push(() => submitter.sign(effect));
		else if (effect.type === 'push') this.#todo.push(() => submitter.push(effect));
		else if (effect.type === 'search') this.#todo.push(() => submitter.search(effect));
		else if (effect.type === 'look-back') this.#todo.push(() => submitter.lookBack(effect));
		else if (effect.type === 'decision') this.decisions.push({ ...effect.decision, node: node.name, at: this.height });
	}
}
