/**
 * Asks one machine of lotus-miner, Curio or Damocles whether it can work.
 *
 * Invariant: read permission suffices, and no call changes the program's state.
 *
 * Example: Curio's `Info` lists the miner f01000 and the task WinPost, but not WdPost. The answer has
 * `miners: [1000]`, `minesBlocks: true`, and an `idle` problem that advises EnableWindowPost.
 */
import { z } from 'zod';
import { CurioInfo } from '../../../../../compat/curio/info.ts';
import { RpcClient, type RpcTarget } from '../../../../../compat/rpc-client.ts';
import { expected, isPosterError } from '../../../../../domain/errors.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { parseMiner } from '../../../../../input/values.ts';
import type { Http } from '../../../../../ports/http.ts';

/** Why one server cannot work. `title` says what follows if no other server replaces it. */
export interface Problem {
	readonly title: string;
	readonly reason: string;
	readonly advice: string;
	/** The machine can still mine blocks. */
	readonly sparesBlocks?: boolean;
}

export interface ApiAnswer {
	/** The miners that the machine works for. Absent if it does not tell. */
	readonly miners?: readonly ActorId[];
	/** Why it can do nothing at all. */
	readonly problem?: Problem;
	/** Why it makes no WindowPoSt, although it runs. */
	readonly idle?: Problem;
	/** False for a machine of a cluster that has only other tasks. */
	readonly minesBlocks?: boolean;
	/** Whether it reaches its full node. Absent if it does not tell. */
	readonly hasFullNode?: boolean;
}

/** Rejects like `RpcClient.call` if the machine does not answer. */
export type ProbeApi = (target: RpcTarget, http: Pick<Http, 'post'>, signal: AbortSignal) => Promise<ApiAnswer>;

/**
 * `ActorSectorSize` asks the daemon, and `ActorAddress` does not (lotus node/impl/storminer.go). `MiningBase` would also
 * show a stuck daemon, but it changes the state of the mining loop (miner/miner.go:418), so we do not call it.
 */
export const probeLotus: ProbeApi = async (target, http, signal) => {
	const rpc = new RpcClient(target, http);
	const address = await rpc.call('ActorAddress', [], z.string(), signal);
	const size = await rpc.call('ActorSectorSize', [address], z.int(), signal).catch(expected);
	return { miners: [parseMiner(address)], hasFullNode: !isPosterError(size, 'adapter-rpc', 'adapter-unreachable') };
};

/** `Version` is part of `SealerCliAPI` (damocles-manager/core/api.go). */
export const probeDamocles: ProbeApi = async (target, http, signal) => {
	await new RpcClient(target, http, 'Venus').call('Version', [], z.string(), signal);
	return {};
};

const Info = CurioInfo.omit({ HostPort: true });
const NO_WINDOW_POST = 'No Curio machine runs WindowPoSt';

/** `Info` does nothing but read the machine's row, so it fails only without the database (curio cmd/curio/rpc/rpc.go:392). */
export const probeCurio: ProbeApi = async (target, http, signal) => {
	const info = await new RpcClient(target, http).call('Info', [], Info, signal).catch(expected);
	if (isPosterError(info)) {
		if (info.code !== 'adapter-rpc') throw info;
		const advice = "Start or repair Curio's database. If it runs, restart Curio.";
		return { problem: { title: 'Curio cannot use its database', reason: `${info.message}.`, advice } };
	}
	const { host } = new URL(target.label);
	const work = { miners: info.Miners.map(parseMiner), minesBlocks: info.Tasks.includes('WinPost') };
	if (!info.Tasks.includes('WdPost')) {
		const reason = `Curio on ${host} lacks the task WdPost.`;
		const advice = `Give Curio on ${host} a layer with EnableWindowPost, and restart it.`;
		return { ...work, idle: { title: NO_WINDOW_POST, reason, advice, sparesBlocks: true } };
	}
	// A cordoned machine starts no task, not even a WindowPoSt (harmony/harmonytask/harmonytask.go:455).
	if (info.Unschedulable) {
		const reason = `Curio on ${host} is cordoned.`;
		return { ...work, idle: { title: NO_WINDOW_POST, reason, advice: `Run \`curio uncordon\` on ${host}.` } };
	}
	return work;
};
