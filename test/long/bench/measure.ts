/** Measurements shared by the benchmarks. Linux only. */
import { readFileSync } from 'node:fs';

/** User and system time of a process, including its ended threads, in steps of 10 ms. */
export function cpuMs(pid: number | undefined): number {
	const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
	return 10 * (Number(fields[11]) + Number(fields[12]));
}

export function peakRssMb(pid: number | undefined): number {
	return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}

export function median(values: readonly number[]): number {
	return values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN;
}

export function rounded(figures: Readonly<Record<string, number>>): Record<string, number> {
	return Object.fromEntries(Object.entries(figures).map(([name, value]) => [name, Number(value.toFixed(1))]));
}
