/** `demo --keep`: leaves the mesh running after the demo exits, and suggests commands to try on it. */

import { resolve } from 'node:path';
import { limits } from '../../domain/limits.ts';
import { duration } from '../../text/format.ts';
import { shellCommand } from '../../text/shell.ts';
import type { Cluster } from './cluster.ts';
import { BOOTSTRAP, DEADLINE, FULL_NODES } from './plan.ts';

export interface RunningMesh {
	/** The home of a running chain node. */
	readonly home: string;
	/** That node's address, through which a new node can join. */
	readonly address: string;
	/** The home that has the operator key. */
	readonly operatorHome: string;
	/** The chain and the nodes. */
	readonly pids: readonly number[];
}

const COMMANDS = [
	'claims',
	`compute --deadline ${DEADLINE}`,
	'status',
	'nodes',
	'deadlines',
	'history',
	'dashboard',
	'doctor',
];

export async function keepRunning(cluster: Cluster): Promise<RunningMesh> {
	const name = Object.keys(FULL_NODES).find((candidate) => cluster.node(candidate).running) ?? BOOTSTRAP;
	const node = cluster.node(name);
	return {
		home: node.home.paths.root,
		address: String(node.addresses[0]),
		operatorHome: cluster.node(BOOTSTRAP).home.paths.root,
		pids: await cluster.processes.release(limits.demoKeepMs),
	};
}

export function runningText({ home, address, operatorHome, pids }: RunningMesh): string {
	// A checkout does not put the command in PATH.
	const program = import.meta.filename.endsWith('.ts')
		? resolve(import.meta.dirname, '../../../bin/poster-node')
		: 'poster-node';
	const newHome = resolve(home, '../prover-3');
	const join = [program, 'start', '--bootstrap', address, '--listen', '127.0.0.1:0', '--home', newHome];
	return [
		`The mesh keeps running for ${duration(limits.demoKeepMs)}. Try:`,
		...COMMANDS.map((command) => `  ${shellCommand([program, ...command.split(' '), '--home', home])}`),
		'To add a prover, which runs until you stop it with `kill %%`:',
		`  ${shellCommand(join)} 2>${shellCommand([`${newHome}.log`])} &`,
		`Then run the command that it prints, with --home ${shellCommand([operatorHome])}`,
		'To stop the mesh sooner:',
		`  kill ${pids.join(' ')}`,
	].join('\n');
}
