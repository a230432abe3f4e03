/** Lists of processor cores as `taskset` and the system write them: `0-7,16`. */
export function coreList(text: string): ReadonlySet<number> {
	const cores = new Set<number>();
	for (const range of text.trim().split(',')) {
		const [first = 0, last = first] = range.split('-').map(Number);
		for (let core = first; core <= last; core++) cores.add(core);
	}
	return cores;
}

/** How many cores a list such as `0-7,16` names. */
export function coresOf(cpus: string | undefined): number | undefined {
	return cpus === undefined ? undefined : Math.max(1, coreList(cpus).size);
}
