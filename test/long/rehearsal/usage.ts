/** Reads the memory, CPU time and event loop delay of running nodes. */

import { readFile } from 'node:fs/promises';
import type { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import type { OwnedProcess } from '../../../src/cli/demo/processes.ts';
import { LOOP_RESOLUTION_MS } from '../../../src/io/observe/loop-delay.ts';
import { descendants } from '../../support/descendants.ts';
import { TURN_HEADER } from './turn-meter.ts';

/** Linux reports CPU time in units of 1/100 s. */
const TICK_MS = 10;

export const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

/** Sums over a process and its live workers. Their peaks need not coincide, so the RSS is an upper bound. */
export async function usageOf({ pid }: OwnedProcess) {
	const usage = { peakRssMb: 0, cpuMs: 0, workerCpuMs: 0, cpuMsByWorker: new Map<number, number>() };
	for (const id of pid === undefined ? [] : [pid, ...(await descendants(pid))]) {
		// A worker can exit between the listing and the read.
		const read = (file: string) => readFile(`/proc/${id}/${file}`, 'latin1').catch(() => '');
		const peakKib = Number(/^VmHWM:\s*(\d+)/m.exec(await read('status'))?.[1] ?? 0);
		const stat = await read('stat');
		const fields = stat
			.slice(stat.lastIndexOf(')') + 2)
			.split(' ')
			.map(Number);
		const cpuMs = sum(fields.slice(11, 13)) * TICK_MS;
		const exitedChildrenMs = sum(fields.slice(13, 15)) * TICK_MS;
		usage.peakRssMb += Math.round((peakKib * 1024) / 1e6);
		usage.cpuMs += cpuMs + exitedChildrenMs;
		if (id === pid) continue;
		usage.workerCpuMs += cpuMs;
		usage.cpuMsByWorker.set(id, cpuMs);
	}
	return usage;
}

/** The highest readings per node, across restarts. */
export class Peaks {
	readonly rssMb: Record<string, number> = {};
	readonly loopP99Ms: Record<string, number> = {};
	readonly turnCpuMs: Record<string, number> = {};

	async readMemory(process: OwnedProcess) {
		if (process.running) raise(this.rssMb, process.name, (await usageOf(process)).peakRssMb);
	}

	/** Each scrape resets the node's event loop histogram, so its p99 covers the time since the previous scrape. */
	async scrape(node: ClusterNode) {
		const response = await fetch(node.control.access('/metrics').url);
		const text = await response.text();
		const metric = (name: string) => Number(new RegExp(`^${name} (\\S+)`, 'm').exec(text)?.[1]);
		// prom-client includes its sampling interval in every reading.
		raise(
			this.loopP99Ms,
			node.name,
			Math.round(metric('nodejs_eventloop_lag_p99_seconds') * 1000 - LOOP_RESOLUTION_MS),
		);
		const turnCpuMs = response.headers.get(TURN_HEADER);
		if (turnCpuMs !== null) raise(this.turnCpuMs, node.name, Number(turnCpuMs));
		return metric;
	}
}

function raise(peaks: Record<string, number>, name: string, value: number) {
	peaks[name] = Math.max(peaks[name] ?? 0, value);
}
