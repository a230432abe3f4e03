/**
 * Starts an embedded chain with its RPC servers and epoch ticker. All state is in memory. The caller owns the verifier
 * and closes it.
 */
import { mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { isPublicNetwork } from '../domain/chain/network.ts';
import { PosterError } from '../domain/errors.ts';
import type { ActorId } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { Clock } from '../ports/clock.ts';
import type { Log } from '../ports/log.ts';
import type { Verifier } from '../ports/verifier.ts';
import { MINIMUM_BASE_FEE } from './chain/base-fee.ts';
import { type ChainParts, controlMethods } from './control-methods.ts';
import { FullNode } from './full-node.ts';
import { CONTROL_NAMESPACE, Gate } from './gate.ts';
import { type Genesis, type GenesisMiner, makeGenesis } from './genesis.ts';
import { exportedKey } from './keys.ts';
import { checkPolicy, type Policy, REAL_POLICY } from './policy.ts';
import { authMethods, Tokens } from './rpc/auth.ts';
import { API_VERSION, chainMethods, nodeMethods } from './rpc/chain-methods.ts';
import { messageMethods } from './rpc/message-methods.ts';
import { type MethodTable, PERMISSIONS, type Permission } from './rpc/method.ts';
import { RpcServer } from './rpc/server.ts';
import { stateMethods } from './rpc/state-methods.ts';
import { Ticker, type TickerPorts } from './ticker.ts';

export interface DevnetOptions {
	readonly miners: readonly GenesisMiner[];
	/** The beacon, tickets and keys are derived from the seed. Default `poster-devnet`. */
	readonly seed?: string;
	/** Must not name a public network, where nodes refuse test parameters. Default `poster-devnet`. */
	readonly networkName?: string;
	/** Epoch duration, 50 to 30,000 ms. Default 1,000. */
	readonly epochMs?: number;
	/** Height of the first tipset: e.g. just before a deadline's challenge. Default 0. */
	readonly startEpoch?: number;
	/** Proving period and fee constants. Default: mainnet's. */
	readonly policy?: Partial<Policy>;
	/** attoFIL per gas. Default: the minimum, 100. */
	readonly baseFee?: bigint;
	/** Unix time of the first tipset in seconds. The default is fixed so that runs are reproducible. */
	readonly genesisTimestamp?: number;
	/** Default 127.0.0.1. */
	readonly host?: string;
	/** Default 0, which picks a free port. */
	readonly port?: number;
	/** Number of RPC endpoints. They listen on consecutive ports from `port`, or on free ports. Default 1. */
	readonly fullNodes?: number;
	/** If false, the chain advances only through `Devnet.Mine` or `mine`. Default true. */
	readonly running?: boolean;
	/** Folder for token files (`token-read` …) and the miners' key files (`key-f01000`), all with mode 0600. Default: none. */
	readonly dataDir?: string;
}

export interface DevnetPorts {
	readonly verifier: Verifier;
	readonly clock: Clock;
	readonly log: Log;
	/** What the ticker does in an epoch with blocks. By default it mines one tipset. */
	readonly mine?: TickerPorts['mine'];
}

export interface Devnet {
	/** `http://host:port/rpc/v1` of the first full node, which cannot be killed. */
	readonly url: string;
	/** URLs of all full nodes. They share one chain, mpool, wallet and set of tokens. */
	readonly urls: readonly string[];
	/** Each token also grants the lower permissions. */
	readonly tokens: Readonly<Record<Permission, string>>;
	readonly node: FullNode;
	/** Sender of each miner, and its key as `lotus wallet export` writes it. */
	readonly workers: ReadonlyMap<ActorId, { readonly address: string; readonly exportedKey: string }>;
	/** A funded account that belongs to no miner. It sends disputes, for example. */
	readonly faucet: string;
	/** Drops all connections. Idempotent. */
	close(): Promise<void>;
}

const SEED = 'poster-devnet';
const GENESIS_TIMESTAMP = 1_785_245_223;
const PORT_MAX = 65_535;
const EPOCH_MS = { min: 50, max: 30_000, default: 1_000 } as const;

/** Rejects `devnet-options`, `devnet-genesis`, `devnet-listen`. */
export async function startDevnet(options: DevnetOptions, ports: DevnetPorts): Promise<Devnet> {
	const { node, ticker, gate, tokens, servers, genesis } = createChain(options, ports);
	const { host = '127.0.0.1', port = 0 } = options;
	const closeServers = () => Promise.all(servers.map((server) => server.close()));
	const urls = await listen(servers, host, port).catch(async (error: unknown) => {
		await closeServers();
		throw error;
	});
	const devnet: Devnet = {
		url: urls[0] as string,
		urls,
		tokens: await makeTokens(tokens),
		node,
		workers: exportWorkers(genesis),
		faucet: genesis.faucet.address,
		async close() {
			gate.thaw();
			await Promise.all([ticker.pause(), closeServers()]);
		},
	};
	if (options.dataDir !== undefined) await writeSecrets(options.dataDir, devnet);
	if (options.running ?? true) ticker.resume();
	return devnet;
}

/** Builds a paused chain whose servers do not listen. Throws `devnet-options`, `devnet-genesis`. */
export function createChain(options: DevnetOptions, ports: DevnetPorts): ChainParts & { readonly genesis: Genesis } {
	const { port = 0, fullNodes = 1, seed = SEED, networkName = SEED, startEpoch = 0 } = options;
	const { epochMs = EPOCH_MS.default, genesisTimestamp = GENESIS_TIMESTAMP } = options;
	const policy = { ...REAL_POLICY, ...options.policy };
	checkPolicy(policy);
	checkOptions({ networkName, epochMs, startEpoch, fullNodes, port });
	const genesis = makeGenesis({ seed, policy, startEpoch }, options.miners);
	const baseFee = options.baseFee ?? MINIMUM_BASE_FEE;
	const { world, keys } = genesis;
	const node = new FullNode(ports, {
		seed,
		networkName,
		policy,
		startEpoch,
		epochMs,
		baseFee,
		genesisTimestamp,
		world,
		keys,
	});
	const ticker = new Ticker({ mine: (nulls) => node.mine(nulls), ...ports }, epochMs);
	const gate = new Gate();
	const tokens = new Tokens();
	const servers: RpcServer[] = [];
	for (let i = 0; i < fullNodes; i++) {
		const paths = methodPaths({ node, ticker, gate, tokens, servers }, i);
		servers.push(new RpcServer({ ...ports, node, gate, tokens, paths }));
	}
	return { node, ticker, gate, tokens, servers, genesis };
}

/** URLs in the order of the servers. */
async function listen(servers: readonly RpcServer[], host: string, port: number): Promise<string[]> {
	const urls: string[] = [];
	for (const [i, server] of servers.entries()) {
		urls.push(`http://${host}:${await server.listen(host, port === 0 ? 0 : port + i)}/rpc/v1`);
	}
	return urls;
}

function methodPaths(parts: ChainParts, index: number): Readonly<Record<string, MethodTable>> {
	const { node, tokens } = parts;
	const v1 = {
		...nodeMethods(node, API_VERSION.v1),
		...chainMethods(node),
		...stateMethods(node),
		...messageMethods(node, index),
		...authMethods(tokens),
	};
	return {
		'/rpc/v1': {
			...inNamespace('Filecoin', v1),
			...inNamespace(CONTROL_NAMESPACE, controlMethods(parts)),
		},
		'/rpc/v0': inNamespace('Filecoin', nodeMethods(node, API_VERSION.v0)),
	};
}

function inNamespace(namespace: string, methods: MethodTable): MethodTable {
	return Object.fromEntries(Object.entries(methods).map(([name, method]) => [`${namespace}.${name}`, method]));
}

async function makeTokens(tokens: Tokens): Promise<Devnet['tokens']> {
	return {
		read: await tokens.upTo('read'),
		write: await tokens.upTo('write'),
		sign: await tokens.upTo('sign'),
		admin: await tokens.upTo('admin'),
	};
}

function exportWorkers({ workers }: Genesis): Devnet['workers'] {
	return new Map([...workers].map(([miner, key]) => [miner, { address: key.address, exportedKey: exportedKey(key) }]));
}

async function writeSecrets(folder: string, { tokens, workers }: Devnet): Promise<void> {
	await mkdir(folder, { recursive: true, mode: 0o700 });
	for (const permission of PERMISSIONS) await writeSecret(join(folder, `token-${permission}`), tokens[permission]);
	for (const [miner, key] of workers) await writeSecret(join(folder, `key-f0${miner}`), key.exportedKey);
}

/** Sets the mode before writing, because an existing file may have a wider one. */
async function writeSecret(path: string, text: string): Promise<void> {
	await using file = await open(path, 'w', 0o600);
	await file.chmod(0o600);
	await file.writeFile(`${text}\n`);
}

type CheckedOptions = Required<Pick<DevnetOptions, 'networkName' | 'epochMs' | 'startEpoch' | 'fullNodes' | 'port'>>;

function checkOptions({ networkName, epochMs, startEpoch, fullNodes, port }: CheckedOptions): void {
	const invalid = (message: string): PosterError =>
		new PosterError('devnet-options', message, { advice: 'See `poster-node devnet --help` for the valid ranges.' });
	if (isPublicNetwork(networkName)) throw invalid(`${networkName} is the name of a public network`);
	if (!Number.isSafeInteger(epochMs) || epochMs < EPOCH_MS.min || epochMs > EPOCH_MS.max) {
		throw invalid(`the epoch duration must be ${EPOCH_MS.min} to ${EPOCH_MS.max} ms, got ${epochMs}`);
	}
	if (!Number.isSafeInteger(startEpoch) || startEpoch < 0) throw invalid(`invalid start epoch ${startEpoch}`);
	if (!Number.isSafeInteger(fullNodes) || fullNodes < 1 || fullNodes > limits.devnetFullNodes) {
		throw invalid(`expected 1 to ${limits.devnetFullNodes} full nodes, got ${fullNodes}`);
	}
	if (port + fullNodes - 1 > PORT_MAX)
		throw invalid(`${fullNodes} full nodes starting at port ${port} would exceed port ${PORT_MAX}`);
}
