/** The embedded chain behind several full nodes, each on a different host. */

import { activeSectors } from '../../../src/devnet/actor/state.ts';
import { postChallenge } from '../../../src/devnet/chain/randomness.ts';
import { deadlineInfo, nextNotElapsed } from '../../../src/devnet/deadlines.ts';
import { createChain } from '../../../src/devnet/devnet.ts';
import { exportedKey, type Key } from '../../../src/devnet/keys.ts';
import type { Answer, RpcServer } from '../../../src/devnet/rpc/server.ts';
import type { DeadlineInfo } from '../../../src/domain/chain/chain.ts';
import type { Log } from '../../../src/ports/log.ts';
import { TagVerifier, tagProof } from '../../support/fakes/tag-verifier.ts';
import { chunksOf } from '../../support/programs/site.ts';
import { drawHeads } from '../common/mainnet.ts';
import { Random } from '../common/random.ts';
import { commROf, SEAL_TYPE, WINDOW_TYPE } from './fakes/disk.ts';
import { ProcessClock, START_WALL_MS, type VirtualTime } from './fakes/time.ts';
import type { Server, Web } from './fakes/web.ts';
import { hostOf, type Layout, type MinerLayout } from './layout.ts';

export const NETWORK = 'simulation';
const PORT = 1234;
const PING_MS = 5_000;
/** The share of an epoch between two of its heads. */
const HEAD_GAP = 0.03;
const NEVER = new AbortController().signal;

export class SimChain {
	readonly parts: ReturnType<typeof createChain>;
	/** Those of the mesh, and a last one for the caller. */
	readonly fullNodes: readonly FullNodeHost[];
	#adminToken = '';

	constructor(layout: Layout & { epochMs: number }, time: VirtualTime, web: Web, log: Log, seed = 1) {
		const { epochMs, startEpoch, policy } = layout;
		const count = 2 + Math.max(0, ...layout.machines.flatMap(({ fullNodes = [] }) => fullNodes));
		const options = { networkName: NETWORK, epochMs, startEpoch, policy, genesisTimestamp: START_WALL_MS / 1000 };
		const clock = new ProcessClock(time);
		const random = Random.of(seed, 'heads');
		const showPartialHeads = async (nulls: number): Promise<void> => {
			for (let heads = layout.hasManyHeads ? drawHeads(random) : 1; heads > 1; heads--) {
				await this.parts.node.minePartial(nulls);
				await clock.sleep(HEAD_GAP * epochMs, NEVER);
			}
		};
		const mine = async (nulls: number): Promise<void> => {
			await showPartialHeads(nulls);
			const { height } = await this.parts.node.mine(nulls);
			for (let next = height + 1; layout.nullRounds?.includes(next); next++) this.parts.ticker.skip(1);
		};
		this.parts = createChain(
			{ ...options, fullNodes: count, miners: layout.miners.map(genesisMiner) },
			{ clock, log, verifier: new TagVerifier(), mine },
		);
		this.fullNodes = this.parts.servers.map((server, index) => {
			const host = index === count - 1 ? hostOf(layout, 'full-node') : undefined;
			return new FullNodeHost(this, server, index, time, web, host);
		});
	}

	async start(): Promise<void> {
		this.#adminToken = await this.parts.tokens.upTo('admin');
		for (const fullNode of this.fullNodes) fullNode.start();
		this.parts.ticker.resume();
	}

	/** An epoch counts once its last head has arrived. */
	get height(): number {
		return this.parts.node.wholeHead.height;
	}

	get seed(): string {
		return this.parts.node.options.seed;
	}

	/** Calls a `Filecoin.…` or `Devnet.…` method as the administrator, on a full node that no fault touches. */
	call(method: string, ...params: readonly unknown[]) {
		return this.callAt(-1, method, ...params);
	}

	/** Each full node has its own nonce counters. */
	async callAt(fullNode: number, method: string, ...params: readonly unknown[]) {
		const head = { url: '/rpc/v1', headers: { authorization: `Bearer ${this.#adminToken}` } };
		const text = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params });
		const { body } = await this.parts.servers.at(fullNode).answer(head, async () => text, NEVER);
		const { result, error } = JSON.parse(body);
		if (error) throw new Error(`${method}: ${error.message}`);
		return result;
	}

	/** A token that no other machine has. */
	async newToken(permission: 'read' | 'write' | 'sign'): Promise<string> {
		const { tokens } = this.parts;
		// The next token differs from all earlier ones once a token has been revoked.
		tokens.revoke(await tokens.make([]));
		return tokens.upTo(permission);
	}

	/** The control address from which the mesh sends. */
	senderOf(miner: number): string {
		return this.#senderKey(miner).address;
	}

	/** The content of its key file. */
	exportSender(miner: number): string {
		return exportedKey(this.#senderKey(miner));
	}

	/** The address from which the caller sends. */
	workerOf(miner: number): string {
		return this.parts.genesis.workers.get(miner).address;
	}

	/** The miner actor's state at the head. */
	miner(id: number) {
		return this.parts.node.wholeHead.after.miners.get(id);
	}

	/** The epochs of the deadline's next occurrence that has not closed. */
	deadline(miner: number, index: number): DeadlineInfo {
		const { policy } = this.parts.node.options;
		return nextNotElapsed(policy, deadlineInfo(policy, this.miner(miner).periodStart, index, this.height));
	}

	faults(miner: number): number[] {
		return this.miner(miner).deadlines.flatMap(({ partitions }) => partitions.flatMap(({ faults }) => [...faults]));
	}

	/** Whether every partition of the open deadline has a proof on chain. The chain accepts most proofs unverified. */
	hasLanded(miner: number, index: number): boolean {
		const { partitions, posted, proofs } = this.miner(miner).deadlines[index];
		const randomness = postChallenge(this.seed, miner, this.deadline(miner, index).challenge);
		const isValid = ({ partitions: batch, proof }): boolean => {
			const numbers = [...batch]
				.flatMap((partition) => [...activeSectors(partitions[partition])])
				.sort((a, b) => a - b);
			const expected = chunksOf(numbers, this.miner(miner).partitionSectors).map((chunk) => {
				const sectors = chunk.map((number) => ({ number, commR: commROf(miner, number) }));
				return tagProof({ proofType: WINDOW_TYPE, miner, randomness, sectors });
			});
			return Buffer.concat(expected).equals(proof);
		};
		return posted.size === partitions.length && proofs.every(isValid);
	}

	#senderKey(miner: number): Key {
		const { world, keys } = this.parts.genesis;
		const { key } = world.accounts.get(world.miners.get(miner).control[0]);
		return keys.find(({ address }) => address === key);
	}
}

function genesisMiner({ id, deadlines, periodOffset = 0, partitionSectors, activations = {} }: MinerLayout) {
	const sectors = Object.entries(deadlines).flatMap(([deadline, numbers]) =>
		numbers.map((number) => ({
			number,
			commR: commROf(id, number),
			sealProof: SEAL_TYPE,
			deadline: Number(deadline),
			replicaEpoch: activations[number],
		})),
	);
	return { id, proofType: WINDOW_TYPE, periodOffset, partitionSectors, sectors, controlKeys: [{ type: 'secp256k1' }] };
}

/** One Lotus daemon. */
export class FullNodeHost {
	readonly host: string;
	readonly url: string;
	readonly server: RpcServer;
	readonly index: number;
	clock: ProcessClock;
	/** By method. Each replaces the embedded chain's `result` or `error`, so that the node can pass for another program. */
	answers: Record<string, object> = {};
	/** Runs around each HTTP call, so that a test can act just before or after the node does, or change the reply. */
	around = (_method: string, serve: () => Promise<Answer>): Promise<Answer> => serve();
	/** While this is set, the node has no peers: its head stays, and it relays no message. */
	#stalledHead: Answer | undefined;
	readonly #parts: { readonly chain: SimChain; readonly time: VirtualTime; readonly web: Web };

	constructor(chain: SimChain, server: RpcServer, index: number, time: VirtualTime, web: Web, host?: string) {
		this.#parts = { chain, time, web };
		this.server = server;
		this.index = index;
		this.host = host ?? `lotus-${index + 1}.invalid`;
		this.url = `ws://${this.host}:${PORT}/rpc/v1`;
	}

	get isFollowing(): boolean {
		return !this.clock.ended.aborted && this.#stalledHead === undefined;
	}

	start(): void {
		this.clock = new ProcessClock(this.#parts.time);
		this.#parts.web.bind(this, `0.0.0.0:${PORT}`, this.#served());
	}

	kill(): void {
		this.clock.kill();
	}

	/** It stays at `head`, by default the current one. The returned function lets it sync again. */
	async stall(head?: object): Promise<() => void> {
		const { chain } = this.#parts;
		const result = head ?? (await chain.call('Filecoin.ChainHead'));
		this.#stalledHead = { status: 200, body: JSON.stringify({ jsonrpc: '2.0', id: 1, result }) };
		chain.parts.node.setRelaying(this.index, false);
		return () => {
			this.#stalledHead = undefined;
			chain.parts.node.setRelaying(this.index, true);
			// A new subscription starts at the current head.
			this.kill();
			this.start();
		};
	}

	#served(): Server {
		const { server, clock } = this;
		return {
			answer: async (request, signal) => {
				const text = request.body.toString();
				const method = /"Filecoin\.(\w+)"/.exec(text)?.[1];
				const answer = await this.around(method, () => server.answer(request, async () => text, signal));
				const other = answer.status !== 401 && this.answers[method];
				if (other)
					return { type: 'application/json', status: 200, body: JSON.stringify({ jsonrpc: '2.0', id: 1, ...other }) };
				const isHead = answer.status === 200 && text.includes('"Filecoin.ChainHead"');
				return { type: 'application/json', ...((isHead && this.#stalledHead) || answer) };
			},
			accept: (request) => {
				const serve = server.accept(request);
				if (typeof serve !== 'function') return serve;
				return (socket) => {
					const send = socket.send.bind(socket);
					socket.send = (text) => {
						const frame = this.#stalledHead === undefined ? text : this.#whileStalled(text);
						if (frame !== undefined) send(frame);
					};
					const ping = (): void => {
						socket.ping();
						if (!socket.isClosed) clock.after(PING_MS, ping);
					};
					ping();
					serve(socket as never);
				};
			},
		};
	}

	/** A stalled node reports its old head to a new subscriber, and no change after that. */
	#whileStalled(text: string): string | undefined {
		const frame = JSON.parse(text);
		if (frame.method !== 'xrpc.ch.val') return text;
		const [channel, [{ Type }]] = frame.params;
		const current = [{ Type, Val: JSON.parse(this.#stalledHead.body).result }];
		return Type === 'current' ? JSON.stringify({ ...frame, params: [channel, current] }) : undefined;
	}
}
