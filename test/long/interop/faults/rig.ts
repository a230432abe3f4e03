/** The mesh of one fault case: real nodes and sectors, with the stand-in prover. The gateway runs the adapter. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cp, mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { ClusterNode } from '../../../../src/cli/demo/cluster-node.ts';
import { makeMeshHomes } from '../../../../src/cli/demo/mesh-homes.ts';
import { ownCommand, Processes } from '../../../../src/cli/demo/processes.ts';
import { withoutSender } from '../../../../src/domain/roster.ts';
import { defaultCacheDir } from '../../../../src/io/native/build/build.ts';
import { NativeVerifier } from '../../../../src/io/native/proving/verifier.ts';
import { NativeVanillaSource } from '../../../../src/io/native/storage/vanilla-source.ts';
import { Semaphore } from '../../../../src/ports/semaphore.ts';
import { MINER, STORAGE } from '../../../support/lotus-recordings.ts';
import { ensureNative, nativeChild } from '../../../support/native-fixtures.ts';
import { systemClock } from '../../../support/system-clock.ts';
import { eventually } from '../mesh.ts';
import { quietPort } from './quiet-port.ts';

export type Shared = Awaited<ReturnType<typeof openShared>>;
export type Rig = Awaited<ReturnType<typeof startRig>>;

export interface Member {
	readonly adapter?: boolean;
	readonly slots?: number;
	/** How the node finds its own copy of the sectors. */
	readonly storage?: 'paths' | 'damocles_config';
}

export interface Layout {
	readonly members: Readonly<Record<string, Member>>;
	/** The time of a WinningPoSt. Without it, the mesh has no [winning]. */
	readonly winningMs?: number;
	/** Sectors whose replica is lost. */
	readonly damaged?: readonly number[];
}

const STAND_IN = join(import.meta.dirname, '../../../support/fakes/trapdoor-prover.ts');

/** What all cases of a run use together. */
export async function openShared(root: string, stack: AsyncDisposableStack) {
	const closing = (part) => stack.adopt(part, () => part.close());
	const native = await ensureNative();
	const params = join(defaultCacheDir(process.env), 'test-params-stand-in-both');
	await promisify(execFile)(native, ['params', 'generate-test', '--dir', params, '--fast', '--kind', 'both']);
	const source = closing(new NativeVanillaSource(await nativeChild('vanilla', '--storage', STORAGE), systemClock));
	return {
		native,
		params,
		verifier: closing(new NativeVerifier(await nativeChild('verify', '--params', params, '--test-params'))),
		processes: closing(new Processes(join(root, 'logs'))),
		/** Starting a mesh takes most of a case's CPU time. In turns, it does not slow the running cases. */
		starts: new Semaphore(2),
		/** Reads vanilla proofs from the caller's own copy of the sectors, which no fault touches. */
		vanilla: async (wanted) =>
			(await Array.fromAsync(source.generate(wanted, new AbortController().signal)))
				.sort((a, b) => a.sector - b.sector)
				.map(({ proof }) => proof),
	};
}

export async function startRig(shared: Shared, root: string, layout: Layout, caller, stack: AsyncDisposableStack) {
	const hold = join(root, 'hold');
	const homes = await makeHomes(shared.params, root, layout, caller);
	const nodes = Object.fromEntries(homes.entries().map(([name, home]) => [name, new ClusterNode(name, home)]));
	const { gateway } = nodes;
	for (const node of Object.values(nodes)) stack.defer(() => (node.running ? node.kill() : undefined));
	const start = async (name: string) => {
		const peers = name === 'gateway' ? [] : gateway.addresses.flatMap((address) => ['--bootstrap', address]);
		const command = ownCommand('start', '--json', '--home', nodes[name].home.paths.root, ...peers);
		const env = { ...process.env, POSTER_NATIVE: shared.native, ...caller.env };
		const child = await shared.processes.start(`${basename(root)}.${name}`, command, env);
		const line = await child.firstLine;
		assert.equal(JSON.parse(line).error, undefined, `${name} did not start: ${line}`);
		await nodes[name].runs(child);
	};
	const [, ...others] = Object.keys(nodes);
	await start('gateway');
	await Promise.all(others.map(start));
	await eventually('every member is heard', async () => {
		const { peers } = await gateway.get('/peers');
		return others.every((name) => peers.some((peer) => peer.name === name && peer.silentMs !== null));
	});
	const mount = join(root, 'storage', 'store');
	const claims = async () => (await gateway.claims()).claims.filter(({ result }) => !result);
	return {
		nodes,
		gateway,
		start,
		holdProofs: () => writeFile(hold, ''),
		releaseProofs: () => rm(hold, { force: true }),
		isClaimed: async () => (await claims()).some(({ holders }) => holders.length > 0),
		isProving: async () => (await claims()).some(({ holders }) => holders.some(({ phase }) => /^prov/.test(phase))),
		logged: async (text: string) => (await readFile(gateway.process.logFile, 'utf8')).includes(text),
		/** Leaves the storage node an empty directory, as a file system does when it is unmounted. */
		unmount: () => rename(mount, `${mount}.away`).then(() => mkdir(mount)),
		mount: () => rename(`${mount}.away`, mount),
	};
}

async function makeHomes(params: string, root: string, { members, winningMs, damaged = [] }: Layout, caller) {
	const standIn = (...options: string[]) => [STAND_IN, '--params', params, ...options];
	const external = { bin: process.execPath, args: standIn('--hold', join(root, 'hold')), ready_timeout_ms: 240_000 };
	// A prover without a delay must not count as slow on a busy machine.
	const speed = winningMs === 0 ? { max_proof_ms: 3_600_000 } : {};
	const plans = [];
	for (const [name, { adapter, slots = 0, storage }] of Object.entries(members)) {
		const roles = ['bootstrap', ...(slots > 0 ? ['prover'] : []), ...(storage ? ['storage'] : [])];
		const winning = slots > 0 ? { worker: [process.execPath, ...standIn('--delay-ms', `${winningMs}`)], ...speed } : {};
		const config = {
			network: { listen: [`/ip4/127.0.0.1/tcp/${await quietPort()}`] },
			prover: slots > 0 ? { slots: 0, external: Array.from({ length: slots }, () => external) } : null,
			storage: storage ? await makeStorage(join(root, name), storage, damaged) : null,
			winning: winningMs === undefined ? false : winning,
			...(adapter ? await caller.config() : {}),
		};
		plans.push({ name, example: 'bootstrap', roles, slots, config });
	}
	return makeMeshHomes({
		root: join(root, 'homes'),
		network: 'interop',
		miners: [withoutSender(MINER)],
		config: { proofs: { params: null, test_parameters: params }, native: { nice: 0 } },
		members: plans,
	});
}

async function makeStorage(folder: string, key: string, damaged: readonly number[]) {
	const store = join(folder, 'store');
	await cp(STORAGE, store, { recursive: true });
	for (const sector of damaged) await rm(join(store, 'sealed', `s-t0${MINER}-${sector}`));
	if (key === 'paths') return { paths: [store] };
	await writeFile(join(folder, 'sector-manager.cfg'), `[Common]\nScanPersistStores = ["${store}"]\n`);
	return { damocles_config: folder };
}
