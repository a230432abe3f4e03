/** Parses a CPU list in `taskset` format, such as `0-7,16`. */
export function coreList(text: string): ReadonlySet<number> {
	const cores = new Set<number>();
	for (const range of text.trim().split(',')) {
		const [first = 0, last = first] = range.split('-').map(Number);
		for (let core = first; core <= last; core++) cores.add(core);
	}
	return cores;
}

/** The number of cores in a CPU list. */
export function coresOf(cpus: string | undefined): number | undefined {
	return cpus === undefined ? undefined : Math.max(1, coreList(cpus).size);
}
