/** Records of the injected faults. */

export const FAULT_KINDS = [
	'kill-node',
	'kill-child',
	'kill-group',
	'stop',
	'restart',
	'disk-full',
	'partition',
	'cut',
	'drop',
	'delay',
	'clone',
	'full-node',
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];

/** Faults that end the process and reset its connections. */
export const DEATHS: readonly FaultKind[] = ['kill-node', 'kill-group'];
/** Faults that pause the process and leave its connections open. */
export const SILENCES: readonly FaultKind[] = ['stop'];

export interface Fault {
	readonly kind: FaultKind;
	/** The affected nodes. `chain` means the full node. */
	readonly victims: readonly string[];
	/** Wall-clock start and end. `endMs` is undefined until the fault is healed. */
	readonly atMs: number;
	endMs: number | undefined;
	/** Why the victim did not recover, if it did not. */
	failure: string | undefined;
	/** A human-readable description. */
	readonly detail: string;
}
