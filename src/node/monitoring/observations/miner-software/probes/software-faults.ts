/**
 * Decides what a probe means for each miner. The miner software needs two parts: a machine that works for the miner,
 * and a full node.
 *
 * Invariant: only the software's own servers can replace each other, and only if they do the same job. A second full
 * node of the mesh does not help it.
 *
 * Example: Curio has two WindowPoSt machines and one that only seals. With one of the two dead, the part `works` and
 * lists one fault. With both dead it is `down`, although the sealing machine answers.
 */

import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { SOFTWARE } from '../../../../../domain/monitoring/path.ts';
import type { Problem } from '../../../../programs/common/probe-api.ts';
import type { KnownProgram } from '../../../../programs/common/program.ts';
import type { ProbedWorker } from './machine-workers.ts';
import type { Probe, Server } from './probe.ts';

/**
 * `caller-process` for the software's machines, or `caller-full-node`. In such keys, "caller" is the miner software.
 */
export type Part = (typeof SOFTWARE)[number];

export interface Fault extends Problem {
	readonly host: string;
	/** The server refuses our token, so it may well work. */
	readonly isRefusing?: boolean | undefined;
	/** The full node answers, but its head has stalled. That has already lasted longer than a restart takes. */
	readonly isStalled?: boolean;
	/** The full node's head moves, but stays so many epochs behind. */
	readonly epochsBehind?: number;
	/** The full node serves proofs, but no block can be mined on it. */
	readonly stopsBlocks?: boolean;
	/** The program itself cannot use the server, so it does not help that a member can. */
	readonly isSelfReported?: boolean;
	/** A worker that only serves stores. It may have been retired, so it counts only if sectors are lost with it. */
	readonly onlyStores?: boolean;
}

export interface PartState {
	/** `unknown` if a server may work although the probe cannot tell. */
	readonly state: 'works' | 'down' | 'unknown';
	/** The servers with a problem. There can be some even if the part works. */
	readonly faults: readonly Fault[];
	/** Whether a machine that answers mines the miner's blocks. Set only if the process works. */
	readonly minesBlocks?: boolean;
}

/**
 * Whether some machine of the software does the miner's work. Undefined if the config names no machine. In active mode
 * the software only mines blocks, so `needsWindow` is false.
 *
 * A machine has a `problem` if it can do nothing at all, and is `idle` if it runs but makes no WindowPoSt.
 */
export function processState(
	name: string,
	{ machines }: Probe,
	miner: ActorId,
	needsWindow: boolean,
): PartState | undefined {
	if (machines.length === 0) return undefined;
	const running = machines.filter(({ problem }) => problem === undefined);
	const servingMiner = running.filter(({ miners }) => miners?.includes(miner) ?? true);
	// A machine that takes no work at all is as useless as a dead one. One that only has other tasks is healthy.
	const isPaused = ({ idle }: Server): boolean => idle !== undefined && !idle.sparesBlocks;
	const faults = [...faultsOf(machines), ...idleFaults(servingMiner.filter(isPaused))];
	const working = servingMiner.filter((machine) => !isPaused(machine));
	const doesJob = ({ idle, minesBlocks = true }: Server): boolean => {
		if (needsWindow) return idle === undefined;
		// If every machine answers and none mines, the operator has left the blocks to another program.
		return minesBlocks || faults.length === 0;
	};
	if (working.some(doesJob))
		return { state: 'works', faults, minesBlocks: working.some((one) => one.minesBlocks ?? true) };
	if (machines.some(({ isRefusing }) => isRefusing)) return { state: 'unknown', faults };
	const idle = needsWindow ? idleFaults(working) : [];
	if (faults.length + idle.length > 0) return { state: 'down', faults: [...faults, ...idle] };
	// Every machine is healthy, but none has this miner in its config.
	const address = minerAddress(miner);
	const unlisted = running.map(({ host }) => ({
		host,
		title: `${name} does not work for a miner`,
		reason: `${name} on ${host} does not list ${address}.`,
		advice: `Add ${address} to the config of ${name}.`,
	}));
	return { state: 'down', faults: unlisted };
}

/** Undefined if nothing tells about the program's full node. */
export function fullNodeState(
	{ name, usesFirstFullNode }: KnownProgram,
	{ machines, fullNodes }: Probe,
): PartState | undefined {
	const faults = faultsOf(fullNodes);
	const cutOff = machines.find(({ hasFullNode }) => hasFullNode === false);
	if (cutOff !== undefined) {
		const fault = {
			host: cutOff.host,
			isSelfReported: true,
			title: `${name} cannot use its full node`,
			reason: `${name} on ${cutOff.host} answers, but its calls to its daemon fail.`,
			advice: `Start or repair the daemon in the FULLNODE_API_INFO of ${name}.`,
		};
		return { state: 'down', faults: [fault, ...faults] };
	}
	if (fullNodes.length === 0) return undefined;
	// lotus-miner stays with the first full node that answers. If that one has stalled, a healthy second does not
	// help.
	const inUse = usesFirstFullNode ? fullNodes.find(({ height }) => height !== undefined) : undefined;
	if (inUse?.problem !== undefined) return { state: 'down', faults };
	if (faults.length < fullNodes.length) return { state: 'works', faults };
	// If lotus-miner reaches a daemon and we reach none, the fault lies between us and that daemon.
	const isOurLinkBroken = machines.some(({ hasFullNode }) => hasFullNode) && !faults.some(({ isStalled }) => isStalled);
	const mayWork = isOurLinkBroken || fullNodes.some(({ isRefusing }) => isRefusing);
	return { state: mayWork ? 'unknown' : 'down', faults };
}

/**
 * The full node on which the program mines, if it is behind `epoch` or another of the program's own. A block must build
 * on the newest tipset, so a lag costs blocks long before it costs a proof. Curio moves to its best full node.
 */
export function laggingFullNode(
	{ name, usesFirstFullNode }: KnownProgram,
	{ fullNodes }: Probe,
	epoch: number,
): (Fault & { readonly epochsBehind: number }) | undefined {
	const best = Math.max(...fullNodes.map(({ height = -1 }) => height));
	const inUse = fullNodes.find(({ height }) => (usesFirstFullNode ? height !== undefined : height === best));
	const epochsBehind = Math.max(best, epoch) - (inUse?.height ?? Infinity);
	// Two healthy heads differ by an epoch while a tipset spreads.
	if (inUse === undefined || inUse.problem !== undefined || epochsBehind <= 1) return undefined;
	return {
		host: inUse.host,
		epochsBehind,
		title: `The full node of ${name} stays behind`,
		reason: `The full node on ${inUse.host} is ${epochsBehind} epochs behind another one, so the blocks that ${name} mines on it are lost.`,
		advice: `Check the load, the disk and the peers of the full node on ${inUse.host}, or give ${name} one that is in sync.`,
	};
}

/** The full node on which the program mines, if it cannot reach drand. Curio can move to any other that does. */
export function beaconFault({ name, usesFirstFullNode }: KnownProgram, { machines, fullNodes }: Probe): Fault[] {
	const working = fullNodes.filter(({ problem }) => problem === undefined).slice(0, usesFirstFullNode ? 1 : Infinity);
	const [inUse] = working;
	const minesNothing = machines.length > 0 && machines.every(({ minesBlocks }) => minesBlocks === false);
	if (inUse === undefined || minesNothing || working.some(({ beaconError }) => beaconError === undefined)) return [];
	return [
		{
			host: inUse.host,
			stopsBlocks: true,
			title: `The full node of ${name} cannot reach drand`,
			reason: `The full node on ${inUse.host} gets no beacon entry from drand, and every new block needs one: ${inUse.beaconError}.`,
			advice: `Let the full node on ${inUse.host} reach drand's servers over HTTPS. Check its firewall, its DNS and its log.`,
		},
	];
}

/** Adds the workers that this node has seen before, and that do not answer now. */
export function withDeadWorkers(process: PartState, dead: readonly ProbedWorker[]): PartState {
	// With `onlyStores`, a fault counts only if sectors are lost with the worker. Its proofs do not matter if:
	// - the program has no PoSt worker left, because the fault for that (worker-watch.ts) already names this one;
	// - the program no longer lists it (`isDetached`) and works without it, so it was retired;
	// - it computes no proofs.
	const lacksWorker = process.faults.some(({ isSelfReported }) => isSelfReported);
	const faults = dead.flatMap(({ address, problem, proofs, isDetached = false }) =>
		problem === undefined
			? []
			: { ...problem, host: address, onlyStores: lacksWorker || isDetached || !proofs?.length },
	);
	return { ...process, faults: [...process.faults, ...faults] };
}

function idleFaults(servers: readonly Server[]): Fault[] {
	return servers.flatMap(({ host, idle }) => (idle === undefined ? [] : { host, ...idle }));
}

function faultsOf(servers: readonly Server[]): Fault[] {
	return servers.flatMap(({ host, problem, height, isRefusing }) =>
		problem === undefined ? [] : { host, ...problem, isRefusing, isStalled: height !== undefined },
	);
}
