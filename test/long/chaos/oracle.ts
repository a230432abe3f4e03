/**
 * Decides from the fault schedule alone whether a partition was provable. That needs a prover, a storage node, and a
 * submitter with its full node, each healthy for long enough.
 */
import { type Fault, type FaultKind, SILENCES } from './faults.ts';
import type { NodeShape } from './mesh.ts';

export interface Window {
	readonly challengeMs: number;
	readonly openMs: number;
	readonly closeMs: number;
	readonly epochMs: number;
}

export interface Needs {
	/** The longest proof. */
	readonly proveMs: number;
	/** Time to learn of the partition, detect a failed lease holder, claim, and fetch the vanilla proofs. */
	readonly beforeMs: number;
}

/** Faults that stop or isolate their victims. */
const OUTAGES: readonly FaultKind[] = [
	'kill-node',
	'kill-group',
	'restart',
	'disk-full',
	'partition',
	'clone',
	'full-node',
	...SILENCES,
];
/** Submission starts 4 epochs after the deadline opens, and inclusion takes a few more. */
const SUBMIT_EPOCHS = 4;
const INCLUDE_EPOCHS = 6;
const STEP_MS = 500;

/** Returns the missing role, or undefined if the partition was provable. */
export function excuse(
	window: Window,
	needs: Needs,
	faults: readonly Fault[],
	shape: readonly NodeShape[],
): 'no-prover' | 'no-storage' | 'no-chain' | undefined {
	const outages = faults.filter(({ kind }) => OUTAGES.includes(kind));
	const whole = (name: string, fromMs: number, toMs: number): boolean =>
		!outages.some(
			({ victims, atMs, endMs }) =>
				victims.includes(name) && atMs < toMs && (endMs ?? Number.POSITIVE_INFINITY) > fromMs,
		);
	const some = (role: NodeShape['roles'][number], fromMs: number, toMs: number): boolean =>
		shape.some(({ name, roles }) => roles.includes(role) && whole(name, fromMs, toMs));
	const provingMs = needs.beforeMs + needs.proveMs;
	const submitMs = INCLUDE_EPOCHS * window.epochMs;
	let lacking: ReturnType<typeof excuse> = 'no-prover';
	for (let at = window.challengeMs; at + provingMs + submitMs <= window.closeMs; at += STEP_MS) {
		if (!some('prover', at, at + provingMs)) continue;
		lacking = 'no-storage';
		if (!some('storage', at, at + needs.beforeMs)) continue;
		lacking = 'no-chain';
		const sends = Math.max(at + provingMs, window.openMs + SUBMIT_EPOCHS * window.epochMs);
		for (let sent = sends; sent + submitMs <= window.closeMs; sent += STEP_MS) {
			if (some('submitter', sent, sent + submitMs) && whole('chain', sent, sent + submitMs)) return undefined;
		}
	}
	return lacking;
}
