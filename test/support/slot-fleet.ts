/** Provers of known speed, for comparing the time of a deadline with the best possible schedule. */

/** `4x60,1x600` is one prover with four slots that need 60 s per proof, and one with a slot that needs 600 s. */
export function parseProvers(text: string) {
	return text.split(',').map((word, index) => {
		const [, slots, seconds] = /^([1-9]|1[0-6])x([1-9]\d{0,2})$/.exec(word) ?? [];
		if (slots === undefined) throw new Error(`expected 1 to 16 slots and their seconds, such as 8x60, got "${word}"`);
		return { name: `prover-${index + 1}`, slots: Number(slots), proveMs: 1000 * Number(seconds) };
	});
}

/** The best schedule has no overhead, and gives each partition to the slot that would finish it first. */
export function bestScheduleMs(provers: ReturnType<typeof parseProvers>, partitions: number): number {
	const endsOfSlot = (proveMs: number) => Array.from({ length: partitions }, (_, index) => (index + 1) * proveMs);
	const ends = provers.flatMap(({ slots, proveMs }) => Array(slots).fill(endsOfSlot(proveMs)).flat());
	return ends.sort((a, b) => a - b)[partitions - 1];
}
