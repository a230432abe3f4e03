/**
 * Asks the machines and the full nodes of the miner software whether they work. software-faults.ts decides what the
 * answers mean for a miner.
 *
 * Invariant: each server gets its own result, so one that fails does not hide the others. A refused token is marked
 * as our problem, because that server is running.
 *
 * Example: a record names two Curio machines and one full node, and the second machine is off. The probe has the
 * first machine's miners, the problem "Curio does not answer" for the second, and the full node's height.
 */
import { readInteger, readObject } from '../../../../../codec/json-read.ts';
import { expected, isPosterError, type PosterError } from '../../../../../domain/errors.ts';
import { limits } from '../../../../../domain/limits.ts';
import { programOf } from '../../../../../io/chain/calls/rpc-endpoint.ts';
import { isMissingMethod } from '../../../../../io/chain/rpc/errors.ts';
import { decodeResponse } from '../../../../../io/chain/rpc/responses.ts';
import { postToFullNode } from '../../../../../io/chain/rpc/rpc-request.ts';
import type { RpcTarget } from '../../../../../miner-protocols/rpc-client.ts';
import { type Http, ResponseTooLate } from '../../../../../ports/http.ts';
import type { MinerSoftware } from '../../../../base/config/resolve/miner-software.ts';
import { rpcTargets } from '../../../../base/config/resolve/software-targets.ts';
import type { ApiAnswer, Problem } from '../../../../programs/common/probe-api.ts';
import { PROGRAMS } from '../../../../programs/index.ts';

export interface Server extends ApiAnswer {
	/** With its port. */
	readonly host: string;
	/** It runs, but refuses our token. Its `problem` is then ours, and says nothing about the program. */
	readonly isRefusing?: boolean;
	/** The head of a full node that has answered. */
	readonly height?: number;
	/** Why that full node cannot get the beacon entry for the next block. */
	readonly beaconError?: string;
}

export interface Probe {
	readonly machines: readonly Server[];
	readonly fullNodes: readonly Server[];
}

/** By URL. Forty lotus-miners often use one daemon, so the probes of one round share its answer. */
export type Heads = Map<string, Promise<Head | PosterError>>;

type Head = Pick<Server, 'height' | 'beaconError'>;

/** The entry exists already, and a block must be mined within seconds. */
const BEACON_MS = 5_000;

/** Throws `config-invalid` if the record names an environment variable that is not set. */
export function targetsOf({ api, fullNodes }: MinerSoftware): Record<keyof Probe, RpcTarget[]> {
	return {
		machines: rpcTargets('miner_software.api', api),
		fullNodes: rpcTargets('miner_software.full_nodes', fullNodes, 'v1'),
	};
}

/** Asks every server of the record once. A server that fails has a `problem`. */
export async function probeProgram(
	record: MinerSoftware,
	http: Pick<Http, 'post'>,
	signal: AbortSignal,
	heads: Heads = new Map(),
): Promise<Probe> {
	const { name, probe } = PROGRAMS[record.program];
	const askMachine = async (target: RpcTarget): Promise<Server> => {
		const { host } = new URL(target.label);
		const answer = await probe(target, http, signal).catch(expected);
		if (!isPosterError(answer)) return { host, ...answer };
		const advice = `Start ${name} on ${host}. If it is running, check its log and the network.`;
		return failedServer(host, answer, { title: `${name} does not answer`, advice });
	};
	const askFullNode = async (target: RpcTarget): Promise<Server> => {
		const { host } = new URL(target.label);
		const call = heads.getOrInsertComputed(target.href, () => askHead(target, http, signal).catch(expected));
		const head = await call;
		if (!isPosterError(head)) return { host, ...head };
		const advice = `Start or repair the full node on ${host}.`;
		return failedServer(host, head, { title: `${name} cannot use its full node`, advice });
	};
	const targets = targetsOf(record);
	const [machines, fullNodes] = await Promise.all([
		Promise.all(targets.machines.map(askMachine)),
		Promise.all(targets.fullNodes.map(askFullNode)),
	]);
	return { machines, fullNodes };
}

/**
 * A full node can sync from its peers without reaching drand. But a new block needs the next epoch's beacon entry, which
 * is not on the chain yet (`StateGetBeaconEntry` in Lotus's node/impl/full/state.go). Lotus fetches it at once, but Forest
 * first sleeps until that epoch has begun (src/rpc/methods/state.rs), so its silence is no fault.
 */
async function askHead(target: RpcTarget, http: Pick<Http, 'post'>, signal: AbortSignal): Promise<Head> {
	const call = async <T>(method: string, params: unknown[], timeoutMs: number, read: (result: unknown) => T) => {
		const request = { ...target, method, params, timeoutMs, maxBytes: limits.chainAnswerBytes };
		return decodeResponse(await postToFullNode(http, request, signal), method, read);
	};
	const readHeight = (head: unknown): number => readInteger(readObject(head, 'head')['Height'], 'head.Height');
	const height = await call('ChainHead', [], limits.adapterCallMs, readHeight);
	const error = await call('StateGetBeaconEntry', [height + 1], BEACON_MS, () => undefined).catch(expected);
	const isLate = error?.cause instanceof ResponseTooLate;
	const program = isLate ? await call('Version', [], BEACON_MS, programOf).catch(expected) : undefined;
	// A gateway that refuses the method or limits our rate says nothing about drand.
	const hasFailed = error?.code === 'chain-rpc' ? !isMissingMethod(error) : program === 'lotus' || program === 'venus';
	return { height, ...(error && hasFailed && { beaconError: error.message }) };
}

function failedServer(host: string, error: PosterError, outage: Omit<Problem, 'reason'>): Server {
	if (!['adapter-token', 'chain-permission'].includes(error.code))
		return { host, problem: { ...outage, reason: `The probe failed: ${error.message}.` } };
	const problem = {
		title: 'The mesh cannot check your miner software',
		reason: `${host} refuses the token of the probe.`,
		advice: `Give ${host} a token with read permission in [[miner_software]], and run \`poster-node reload\`. Most servers need none.`,
	};
	return { host, problem, isRefusing: true };
}
