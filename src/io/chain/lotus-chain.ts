/**
 * The chain port over the Lotus JSON-RPC API, which Forest and Venus also implement. State is always read at an
 * explicit tipset, because the head can move between two calls.
 *
 * This file has the calls: their methods, parameters and results. Which full node gets a call is decided by
 * failover.ts, or by key-holders.ts for a borrowed key.
 */
import { encodeCbor, equalBytes } from '../../codec/cbor.ts';
import { addressBytes, minerAddress, parseAddress } from '../../codec/chain/address.ts';
import * as lotus from '../../codec/chain/lotus-json.ts';
import * as state from '../../codec/chain/lotus-json-state.ts';
import { minerMethod } from '../../codec/chain/miner-params.ts';
import { bitfieldToJson } from '../../codec/chain/rle-plus.ts';
import { readBigInt, readBytes, readInteger, readObject, readString, writeBytes } from '../../codec/json-read.ts';
import { Bitfield } from '../../domain/bitfield.ts';
import type {
	ActorState,
	DeadlineInfo,
	DeadlineState,
	HeadChange,
	MessageLookup,
	MinerInfo,
	MiningBase,
	PartitionState,
	SectorOnChain,
	TipSet,
	TipSetKey,
} from '../../domain/chain/chain.ts';
import { openDeadline } from '../../domain/chain/chain.ts';
import type { IncludedGas, IncludedMessage, Message, SignedMessage } from '../../domain/chain/message.ts';
import { assert, PosterError } from '../../domain/errors.ts';
import type { ActorId, AttoFil, CidText, DeadlineIndex, Epoch, Hex32, SectorNumber } from '../../domain/ids.ts';
import { hex32 } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { FullNodeProgram } from '../../domain/monitoring/setup.ts';
import type { Telemetry } from '../../ports/telemetry.ts';
import { ask, BRIEF_CALL_MS, type ChainRequest } from './calls/ask.ts';
import type { Purpose } from './calls/call-queue.ts';
import type { Fault, FullNodeHealth } from './calls/health.ts';
import { type ChainHttp, type EndpointOptions, RpcEndpoint } from './calls/rpc-endpoint.ts';
import { checkHealth } from './checks/health-check.ts';
import { WINDOWED_POST_CHALLENGE_SEED } from './checks/method-check.ts';
import { checkNetwork, NETWORK_NAME } from './checks/network-check.ts';
import { permissionsOf } from './checks/permissions.ts';
import { ForkChoice } from './heads/fork-choice.ts';
import { followHeads } from './heads/heads.ts';
import { searchMessage } from './message-search.ts';
import { Broadcast } from './routing/broadcast.ts';
import { Failover } from './routing/failover.ts';
import { KeyHolders, type LendersOf, walletHas } from './routing/key-holders.ts';
import { sendOnce, sendSpec } from './routing/send-once.ts';
import { BulkDecoder } from './rpc/bulk-decoder.ts';
import { badResponse, rpcError } from './rpc/errors.ts';
import { openSocket, post } from './rpc/json-rpc.ts';
import type { Method } from './rpc/methods.ts';
import { isSameServer } from './rpc/same-server.ts';
import type { StateSource } from './state-cache.ts';

/** Domain separation tags of randomness (go-state-types `crypto/randomness.go`). */
const WINNING_POST_CHALLENGE_SEED = 3;
const POST_CHAIN_COMMIT = 9;

export interface LotusChainComponents extends Telemetry {
	/** @default SOCKETS */
	readonly http?: ChainHttp;
	readonly decoder?: BulkDecoder;
}

/** The machine's own network. */
export const SOCKETS: ChainHttp = { post, openSocket };

export interface LotusChainOptions {
	/** In order of preference. */
	readonly endpoints: readonly EndpointOptions[];
	/** Full nodes on any other network are not used. Undefined accepts every network. */
	readonly network?: string;
	/** Timeout of one call. */
	readonly timeoutMs?: number;
	readonly lendersOf?: LendersOf;
}

/** The wallet of one full node. Its calls do not fail over. */
export interface FullNodeWallet {
	readonly url: string;
	permissions(): Promise<readonly string[]>;
	has(address: string): Promise<boolean>;
}

export class LotusChain implements StateSource {
	readonly #components: LotusChainComponents;
	readonly #failover: Failover;
	readonly #forkChoice: ForkChoice;
	readonly #broadcast: Broadcast;
	readonly #keyHolders: KeyHolders;
	readonly #decoder: BulkDecoder;
	readonly #closing: AbortController;
	readonly #options: LotusChainOptions;
	/** The client that has opened the connections. It is this one, unless `forPurpose` made it. */
	readonly #root: LotusChain;
	readonly #purpose: Purpose;
	readonly #createEndpoint: (options: EndpointOptions) => RpcEndpoint;
	/** As of the last head subscription, or 0 before the first. */
	blockDelaySeconds = 0;
	/** Selects the pending messages that go to every full node, besides those that this process pushed. */
	mayRelay: (message: Message) => boolean = () => false;

	constructor(components: LotusChainComponents, options: LotusChainOptions, root?: LotusChain, purpose?: Purpose) {
		const { endpoints, network, timeoutMs = limits.chainCallMs, lendersOf } = options;
		const { clock, log, metrics, http = SOCKETS, decoder = new BulkDecoder() } = components;
		this.#closing = root ? root.#closing : new AbortController();
		const { signal } = this.#closing;
		this.#decoder = decoder;
		this.#components = { ...components, decoder };
		this.#options = options;
		this.#root = root ?? this;
		this.#purpose = purpose;
		this.#createEndpoint = (options) =>
			new RpcEndpoint({ clock, metrics, http, reader: this.#decoder }, options, timeoutMs);
		const admit = async (endpoint: RpcEndpoint): Promise<void> => {
			if (network !== undefined) await checkNetwork(endpoint, network, log, signal);
		};
		const failover = root ? root.#failover : new Failover(endpoints.map(this.#createEndpoint), admit, { clock, log });
		this.#failover = failover;
		this.#forkChoice = root ? root.#forkChoice : new ForkChoice(failover, clock);
		this.#broadcast = root ? root.#broadcast : new Broadcast(failover, components, signal);
		this.#keyHolders = new KeyHolders({ failover, lendersOf, purpose, signal });
	}

	/** The same client, with calls that the queue ranks by this purpose. */
	forPurpose(purpose: Purpose): LotusChain {
		return new LotusChain(this.#components, this.#options, this, purpose);
	}

	/** Resolves when a read of monitoring would have its turn. */
	async yieldToProving(): Promise<void> {
		const call = { method: 'StateGetActor', purpose: 'monitoring', mayWait: () => true } as const;
		const endTurn = await this.#failover.current.queue.turn(call, this.#closing.signal);
		endTurn();
	}

	repeatTimeouts(): void {
		for (const endpoint of this.#failover.endpoints) endpoint.isForCommand = true;
	}

	get hasFallback(): boolean {
		return this.#failover.endpoints.length > 1;
	}

	/** Undefined if some full node can serve a deadline. */
	get whyNoneServes(): Fault | undefined {
		return this.#failover.whyNoneServes;
	}

	/** True unless the full node in use is sound. */
	get isDegraded(): boolean {
		return this.#failover.current.health.status.state !== 'serving';
	}

	/** The time that the last probe of the full node in use took. */
	get latencyMs(): number {
		return this.#failover.current.health.latencyMs;
	}

	healthAt(url: string): FullNodeHealth | undefined {
		return this.#failover.endpoints.find((endpoint) => endpoint.url === url)?.health;
	}

	/** The program of the full node in use. Undefined until it has answered. */
	get program(): FullNodeProgram | undefined {
		return this.#failover.current.program;
	}

	programAt(url: string): FullNodeProgram | undefined {
		return this.#failover.endpoints.find((endpoint) => endpoint.url === url)?.program;
	}

	/** True if this full node is in use, with this token. */
	uses(options: EndpointOptions): boolean {
		const { href, token } = this.#createEndpoint(options);
		return this.#failover.endpoints.some((endpoint) => endpoint.href === href && endpoint.token === token);
	}

	/** Moves the head subscription and all later calls to these full nodes. */
	replaceEndpoints(endpoints: readonly EndpointOptions[]): void {
		this.#failover.replace(endpoints.map(this.#createEndpoint));
		this.#forkChoice.restart();
	}

	/**
	 * Checks the network of every full node. An unreachable one is checked before its first use instead. Rejects
	 * `chain-network`, or the most informative error if all of them fail.
	 */
	async admit(): Promise<void> {
		await this.#failover.each((endpoint) => this.#failover.admit(endpoint));
	}

	async close(): Promise<void> {
		this.#closing.abort(new PosterError('chain-unreachable', 'the connection to the full node is closed'));
		await this.#decoder.close();
	}

	async version(): Promise<{ version: string; apiVersion: number; blockDelaySeconds: number }> {
		const { BlockDelay, ...info } = await this.#call('Version', [], (result) => {
			const { Version, APIVersion, BlockDelay } = readObject(result, 'version');
			const version = readString(Version, 'version.Version');
			return { version, apiVersion: readInteger(APIVersion, 'version.APIVersion'), BlockDelay };
		});
		if (BlockDelay !== undefined) {
			return { ...info, blockDelaySeconds: readInteger(BlockDelay, 'version.BlockDelay') };
		}
		// Venus omits BlockDelay from Version.
		const blockDelaySeconds = await this.#call('StateGetNetworkParams', [], (result) =>
			readInteger(readObject(result, 'network parameters')['BlockDelaySecs'], 'BlockDelaySecs'),
		);
		return { ...info, blockDelaySeconds };
	}

	networkName(): Promise<string> {
		return this.#request(NETWORK_NAME);
	}

	networkVersion(at: TipSetKey): Promise<number> {
		return this.#call('StateNetworkVersion', [key(at)], (result) => readInteger(result, 'network version'));
	}

	async permissions(): Promise<readonly string[]> {
		const granted = await this.#failover.each((endpoint) => permissionsOf(endpoint, 'sign', this.#closing.signal));
		const [first = [], ...others] = granted;
		return first.filter((permission) => others.every((other) => other.includes(permission)));
	}

	/** One check per full node, by URL. health-check.ts lists its errors. */
	checks(
		permission: string | ((url: string) => string),
		senders: readonly string[] = [],
	): ReadonlyMap<string, () => Promise<void>> {
		const permissionAt = typeof permission === 'string' ? (): string => permission : permission;
		const parts = { failover: this.#failover, senders, signal: this.#closing.signal };
		const check = (endpoint: RpcEndpoint) =>
			checkHealth(endpoint, { ...parts, permission: permissionAt(endpoint.url) });
		return new Map(this.#failover.endpoints.map((endpoint) => [endpoint.url, () => check(endpoint)]));
	}

	head(): Promise<TipSet> {
		return this.#call('ChainHead', [], state.tipSetFromJson);
	}

	heads(signal: AbortSignal): AsyncIterable<readonly HeadChange[]> {
		return followHeads(
			{
				...this.#components,
				failover: this.#failover,
				head: () => this.head(),
				forkChoice: this.#forkChoice,
				blockDelaySeconds: async () => (this.blockDelaySeconds = (await this.version()).blockDelaySeconds),
			},
			AbortSignal.any([signal, this.#closing.signal]),
		);
	}

	/** Moves to the heaviest chain. Returns the URL of each full node on a lighter fork, with that of a heavier one. */
	async compareHeads(): Promise<readonly (readonly [lighter: string, heavier: string])[]> {
		await this.#forkChoice.check(this.#closing.signal);
		return this.#failover.endpoints.flatMap(({ url, health }) => (health.heavierUrl ? [[url, health.heavierUrl]] : []));
	}

	tipSetByHeight(height: Epoch, at: TipSetKey): Promise<TipSet> {
		return this.#call('ChainGetTipSetByHeight', [height, key(at)], state.tipSetFromJson);
	}

	provingDeadline(miner: ActorId, at: TipSetKey): Promise<DeadlineInfo> {
		return this.#call('StateMinerProvingDeadline', [minerAddress(miner), key(at)], (result) =>
			openDeadline(state.deadlineInfoFromJson(result)),
		);
	}

	deadlines(miner: ActorId, at: TipSetKey): Promise<readonly DeadlineState[]> {
		return this.#call('StateMinerDeadlines', [minerAddress(miner), key(at)], state.deadlinesFromJson);
	}

	partitions(miner: ActorId, deadline: DeadlineIndex, at: TipSetKey): Promise<readonly PartitionState[]> {
		return this.#call('StateMinerPartitions', [minerAddress(miner), deadline, key(at)], state.partitionsFromJson);
	}

	/** Requests one partition's worth at a time, because each sector is about 900 bytes of JSON. */
	async sectors(miner: ActorId, numbers: Bitfield, at: TipSetKey): Promise<readonly SectorOnChain[]> {
		const found: SectorOnChain[] = [];
		for (const requested of chunks(numbers, limits.manifestSectors)) {
			const method = 'StateMinerSectors';
			const params = [minerAddress(miner), bitfieldToJson(requested), key(at)];
			const read = { reader: 'sectors', senders: [] } as const;
			const sectors = await this.#request<readonly SectorOnChain[]>({ method, params, read });
			if (!Bitfield.of(sectors.map(({ number }) => number)).equals(requested) || sectors.length !== requested.size) {
				throw badResponse(method, 'the sectors differ from the requested ones');
			}
			found.push(...sectors);
		}
		return found;
	}

	/** The epoch that does not apply is 0 (Lotus `GetSectorExpiration`). */
	terminationEpoch(miner: ActorId, sector: SectorNumber, at: TipSetKey): Promise<number> {
		return this.#readOptional('StateSectorExpiration', [minerAddress(miner), sector, key(at)], (result) => {
			const { Early, OnTime } = readObject(result, 'expiration');
			return readInteger(Early, 'expiration.Early') || readInteger(OnTime, 'expiration.OnTime');
		});
	}

	minerInfo(miner: ActorId, at: TipSetKey): Promise<MinerInfo> {
		return this.#call('StateMinerInfo', [minerAddress(miner), key(at)], state.minerInfoFromJson);
	}

	availableBalance(miner: ActorId, at: TipSetKey): Promise<bigint> {
		const params = [minerAddress(miner), key(at)];
		return this.#call('StateMinerAvailableBalance', params, (result) => readBigInt(result, 'balance'));
	}

	qualityAdjustedPower(miner: ActorId, at: TipSetKey): Promise<bigint> {
		return this.#call('StateMinerPower', [minerAddress(miner), key(at)], (result) => {
			const claim = readObject(readObject(result, 'power')['MinerPower'], 'power.MinerPower');
			return readBigInt(claim['QualityAdjPower'], 'power.MinerPower.QualityAdjPower');
		});
	}

	async actor(address: string, at: TipSetKey): Promise<ActorState> {
		const method = 'StateGetActor';
		// For an unknown actor, Forest returns null and Lotus returns an error.
		const found = await this.#call(method, [address, key(at)], (result) =>
			result === null ? undefined : state.actorFromJson(result),
		);
		if (found === undefined) throw rpcError(method, { code: 1, message: 'actor not found' });
		return found;
	}

	minerHead(miner: ActorId, at: TipSetKey): Promise<{ head: CidText; balance: AttoFil }> {
		return this.#call('StateGetActor', [minerAddress(miner), key(at)], (result) => ({
			head: lotus.cidFromJson(readObject(result, 'actor')['Head'], 'actor.Head'),
			balance: state.actorFromJson(result).balance,
		}));
	}

	readBlock(cid: string): Promise<Uint8Array> {
		return this.#readOptional('ChainReadObj', [{ '/': cid }], (result) => readBytes(result, 'block'));
	}

	accountKey(address: string, at: TipSetKey): Promise<string> {
		return this.#call('StateAccountKey', [address, key(at)], (result) => lotus.addressFromJson(result, 'key address'));
	}

	lookupId(address: string, at: TipSetKey): Promise<string> {
		return this.#call('StateLookupID', [address, key(at)], (result) => lotus.addressFromJson(result, 'actor id'));
	}

	blockMiners(height: Epoch, at: TipSetKey): Promise<readonly ActorId[]> {
		return this.#call('ChainGetTipSetByHeight', [height, key(at)], (result) =>
			state.blockMinersFromJson(result, height),
		);
	}

	miningBase(miner: ActorId, height: Epoch, at: TipSetKey): Promise<MiningBase | undefined> {
		return this.#call('MinerGetBaseInfo', [minerAddress(miner), height, key(at)], state.miningBaseFromJson);
	}

	postRandomness(miner: ActorId, challenge: Epoch, at: TipSetKey): Promise<Hex32> {
		return this.#challengeRandomness(WINDOWED_POST_CHALLENGE_SEED, miner, challenge, at);
	}

	winningRandomness(miner: ActorId, height: Epoch, at: TipSetKey): Promise<Hex32> {
		return this.#challengeRandomness(WINNING_POST_CHALLENGE_SEED, miner, height, at);
	}

	async #challengeRandomness(tag: number, miner: ActorId, challenge: Epoch, at: TipSetKey): Promise<Hex32> {
		const entropy = writeBytes(encodeCbor(addressBytes(parseAddress(minerAddress(miner)))));
		const params = [tag, challenge, entropy, key(at)];
		const seed = await this.#call('StateGetRandomnessFromBeacon', params, randomness);
		// Clear the two highest bits so that the randomness is a valid field element.
		const last = Number.parseInt(seed.slice(62), 16) & 0x3f;
		return hex32(seed.slice(0, 62) + last.toString(16).padStart(2, '0'));
	}

	commitRandomness(commitEpoch: Epoch, at: TipSetKey): Promise<Hex32> {
		const params = [POST_CHAIN_COMMIT, commitEpoch, null, key(at)];
		return this.#call('StateGetRandomnessFromTickets', params, randomness);
	}

	async estimateGas(message: Message, maxFee: AttoFil, at: TipSetKey): Promise<Message> {
		const method = 'GasEstimateMessageGas';
		const params = [lotus.messageToJson(message), sendSpec(maxFee), key(at)];
		const estimated = await this.#call(method, params, (result) => lotus.messageFromJson(result));
		if (!sameCall(estimated, message)) throw badResponse(method, 'the estimate is for a different message');
		return estimated;
	}

	marketPremium(sender: string, at: TipSetKey): Promise<AttoFil> {
		// The first parameter asks for inclusion in the next block, for which Lotus looks at the fewest tipsets.
		const params = [1, sender, limits.postGas, key(at)];
		return this.#readOptional('GasEstimateGasPremium', params, (result) => lotus.tokensFromJson(result, 'premium'));
	}

	includedGas(at: TipSetKey): Promise<readonly IncludedGas[]> {
		return this.#readOptional('ChainGetMessagesInTipset', [key(at)], lotus.includedGasFromJson);
	}

	includedProofs(miner: ActorId, at: TipSetKey): Promise<readonly IncludedMessage[]> {
		return this.#call('ChainGetMessagesInTipset', [key(at)], (result) =>
			lotus.includedCallsFromJson(result, minerAddress(miner), minerMethod.submitWindowedPoSt),
		);
	}

	async pending(senders: readonly string[]): Promise<readonly SignedMessage[]> {
		const read = { reader: 'pool', senders } as const;
		const messages = await this.#request<readonly SignedMessage[]>({ method: 'MpoolPending', params: [null], read });
		this.#broadcast.repeat(messages, this.#root.mayRelay);
		return messages;
	}

	nextNonce(sender: string): Promise<number> {
		return this.#call('MpoolGetNonce', [sender], (result) => readInteger(result, 'nonce'));
	}

	push(signed: SignedMessage): Promise<CidText> {
		return this.#broadcast.push(signed);
	}

	async pushMessage(message: Message): Promise<SignedMessage> {
		const endpoint = await this.#keyHolders.choose(message.from);
		return this.#failover.use(endpoint, () => sendOnce(endpoint, message, this.#closing.signal));
	}

	async searchMessage(cid: CidText, at: TipSetKey, lookback: number): Promise<MessageLookup | undefined> {
		return searchMessage(
			this.#failover,
			{ cid, from: key(at), lookback, purpose: this.#purpose },
			this.#closing.signal,
		);
	}

	walletHas(address: string): Promise<boolean> {
		return this.#keyHolders.has(address);
	}

	async walletHasAt(url: string, address: string): Promise<boolean | undefined> {
		return this.wallets()
			.find((wallet) => isSameServer(wallet.url, url))
			?.has(address);
	}

	wallets(): readonly FullNodeWallet[] {
		const { signal } = this.#closing;
		return this.#failover.endpoints.map((endpoint) => ({
			url: endpoint.url,
			permissions: () => permissionsOf(endpoint, 'sign', signal),
			has: (address) => ask(endpoint, walletHas(address), signal),
		}));
	}

	walletSignMessage(message: Message): Promise<SignedMessage> {
		const params = [message.from, lotus.messageToJson(message)];
		return this.#call('WalletSignMessage', params, (result) => lotus.signedMessageFromJson(result));
	}

	#call<T>(method: Method, params: readonly unknown[], read: (result: unknown) => T): Promise<T> {
		return this.#request({ method, params, read });
	}

	/** The caller can do without the answer, so the read is brief, and its failure causes no failover. */
	#readOptional<T>(method: Method, params: readonly unknown[], read: (result: unknown) => T): Promise<T> {
		const request = { method, params, read, purpose: this.#purpose, timeoutMs: BRIEF_CALL_MS };
		return ask(this.#failover.usable[0] as RpcEndpoint, request, this.#closing.signal);
	}

	#request<T>(request: ChainRequest<T>): Promise<T> {
		const { signal } = this.#closing;
		return this.#failover.call((endpoint) => ask(endpoint, { ...request, purpose: this.#purpose }, signal), signal);
	}
}

/** An empty tipset key would mean "current head", and some methods reject it. */
function key(at: TipSetKey): unknown {
	assert(at.length > 0, 'state is read at an explicit tipset');
	return lotus.tipSetKeyToJson(at);
}

function randomness(result: unknown): Hex32 {
	return lotus.hex32FromJson(result, 'randomness');
}

/** Splits the numbers into sets of at most `size`. */
function* chunks(numbers: Bitfield, size: number): Generator<Bitfield> {
	let chunk: { start: number; end: number }[] = [];
	let room = size;
	for (const run of numbers.runs) {
		for (let start = run.start; start < run.end;) {
			const end = Math.min(run.end, start + room);
			chunk.push({ start, end });
			room -= end - start;
			start = end;
			if (room > 0) continue;
			yield Bitfield.ofRuns(chunk);
			chunk = [];
			room = size;
		}
	}
	if (chunk.length > 0) yield Bitfield.ofRuns(chunk);
}

/** True if two messages differ only in gas. A gas estimate must not change what gets signed. */
function sameCall(a: Message, b: Message): boolean {
	return (
		a.to === b.to &&
		a.from === b.from &&
		a.nonce === b.nonce &&
		a.value === b.value &&
		a.method === b.method &&
		equalBytes(a.params, b.params)
	);
}
