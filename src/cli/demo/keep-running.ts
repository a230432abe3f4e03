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
	/** The chain and the nodes. */
	readonly pids: readonly number[];
}

const COMMANDS = ['status', 'nodes', 'deadlines', 'history', `compute --deadline ${DEADLINE}`, 'dashboard', 'doctor'];

export async function keepRunning(cluster: Cluster): Promise<RunningMesh> {
	const name = Object.keys(FULL_NODES).find((candidate) => cluster.node(candidate).running) ?? BOOTSTRAP;
	return { home: cluster.node(name).home.paths.root, pids: await cluster.processes.release(limits.demoKeepMs) };
}

export function runningText({ home, pids }: RunningMesh): string {
	// A checkout does not put the command in PATH.
	const program = import.meta.filename.endsWith('.ts')
		? resolve(import.meta.dirname, '../../../bin/poster-node')
		: 'poster-node';
	return [
		`The mesh keeps running for ${duration(limits.demoKeepMs)}. Try:`,
		...COMMANDS.map((command) => `  ${shellCommand([program, ...command.split(' '), '--home', home])}`),
		'To stop it sooner:',
		`  kill ${pids.join(' ')}`,
	].join('\n');
}
