/** Takes the CPU from a mesh of many processes, and measures how long it then needs to be whole again. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { CHAIN_NODES, FAULTY_SECTORS } from './machines-plan.ts';
import type { Mesh } from './mesh.ts';
import { EPOCH_MS } from './plan.ts';
import { note } from './report.ts';

/** On two cores, each of 48 nodes is left with less than 1 % of a core. */
const LOOPS_PER_NODE = 4;
/** Without this wait, the first loops would starve this process before it has released the others. */
const LEAD_S = 5;

export async function starve({ options }: Mesh) {
	const length = LOOPS_PER_NODE * options.machines;
	const seconds = options.idleMs / 1000;
	note(`Running ${length} busy loops for ${seconds} s.`);
	// Each loop has its own session, as a node has, and ends even if this process is killed.
	const loop = `read end; sleep ${LEAD_S}; while ((EPOCHSECONDS < end)); do :; done`;
	const loops = Array.from({ length }, () => spawn('bash', ['--norc', '-c', loop], { detached: true }));
	const end = Math.ceil(Date.now() / 1000 + LEAD_S + seconds);
	for (const { stdin } of loops) stdin.end(`${end}\n`);
	await Promise.all(loops.map((one) => once(one, 'exit')));
}

/** Returns the epochs until the first of two whole rounds in a row had ended. One round can precede the timeouts. */
export async function untilWhole(mesh: Mesh) {
	const startMs = performance.now();
	let wholeMs: number | undefined;
	const isConfirmed = async () => {
		const beforeMs = wholeMs;
		wholeMs = undefined;
		for (const name of mesh.running) await assertWhole(mesh, name);
		wholeMs = beforeMs ?? performance.now();
		return beforeMs !== undefined;
	};
	await mesh.until('a whole mesh', isConfirmed, { pollMs: 10_000 });
	const epochs = Number(((wholeMs - startMs) / EPOCH_MS).toFixed(1));
	note(`The mesh was whole after ${epochs} epochs.`);
	return epochs;
}

/** The node has caught up and sees every running member. A chain node also knows the holders. */
async function assertWhole({ cluster, running, options }: Mesh, name: string) {
	const node = cluster.node(name);
	const { nodes } = await node.get('/nodes');
	const missed = nodes.filter((one) => one.state !== 'up' && running.includes(one.name));
	if (missed.length > 0) throw new Error(`${name} misses ${missed.length} members`);
	const { synced, miners } = await node.status();
	if (!synced) throw new Error(`${name} is catching up`);
	if (!CHAIN_NODES.includes(name)) return;
	if (miners.filter(({ noHolder }) => noHolder <= FAULTY_SECTORS).length < options.miners)
		throw new Error(`${name} lacks holders`);
}
