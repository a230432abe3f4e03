/** Reads the kernel's counters of the TCP connections between nodes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import { sum } from './usage.ts';

export class Traffic {
	readonly #nodes: readonly ClusterNode[];
	/** A closed socket keeps its last reading. Both directions count. Packets include bare ACKs, and bytes are payload. */
	readonly #sockets = new Map<string, { pid: number; bytes: number; packets: number }>();

	constructor(nodes: readonly ClusterNode[]) {
		this.#nodes = nodes;
	}

	/** Returns the highest number of connections that a node has now. */
	async sample() {
		const ports = new Set(this.#nodes.map(({ addresses }) => addresses[0]?.split('/')[4]));
		const { stdout } = await promisify(execFile)('ss', ['-tinpHO', 'state', 'established'], { maxBuffer: 2 ** 28 });
		const open = new Map<number, number>();
		for (const line of stdout.split('\n')) {
			const ends = line.split(/\s+/).slice(2, 4);
			const read = (name: string) => Number(new RegExp(`\\b${name}[:=](\\d+)`).exec(line)?.[1] ?? 0);
			const pid = read('pid');
			if (pid === 0 || !ends.some((end) => ports.has(end.split(':')[1]))) continue;
			const bytes = read('bytes_sent') + read('bytes_received');
			this.#sockets.set(ends.join(), { pid, bytes, packets: read('segs_out') + read('segs_in') });
			open.set(pid, (open.get(pid) ?? 0) + 1);
		}
		return Math.max(0, ...open.values());
	}

	of({ process }: ClusterNode) {
		const own = [...this.#sockets.values()].filter(({ pid }) => pid === process.pid);
		return { bytes: sum(own.map(({ bytes }) => bytes)), packets: sum(own.map(({ packets }) => packets)) };
	}
}
