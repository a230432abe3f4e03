/** Slots of equal speed. */
export interface SlotGroup {
	readonly slots: number;
	readonly proofMs: number;
}

/** The time to finish all proofs if each free slot starts the next one, fastest slot first. */
export function makespanMs(groups: readonly SlotGroup[], proofs: number): number {
	const startedBy = (at: number, { proofMs }: SlotGroup): number => Math.floor(at / Math.max(1, proofMs)) + 1;
	// Binary search for the start of the last proof, since there may be thousands.
	let lastAt = 0;
	let latest = proofs * Math.max(...groups.map(({ proofMs }) => proofMs));
	while (lastAt < latest) {
		const at = Math.floor((lastAt + latest) / 2);
		const started = groups.reduce((sum, group) => sum + group.slots * startedBy(at, group), 0);
		if (started >= proofs) latest = at;
		else lastAt = at + 1;
	}
	let left = proofs;
	let endMs = 0;
	for (const group of groups.toSorted((a, b) => a.proofMs - b.proofMs)) {
		if (left <= 0) break;
		left -= group.slots * startedBy(lastAt, group);
		endMs = Math.max(endMs, startedBy(lastAt, group) * group.proofMs);
	}
	return endMs;
}
