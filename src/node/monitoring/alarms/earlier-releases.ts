/**
 * A part of the decoder of incidents. Those that a release before 0.7 has stored, for example in a receipt, have no
 * component, and may name the miner, the deadline or the path only in the subject. This file recovers those fields.
 *
 * Invariant: the result has a component that this release knows, or null.
 *
 * Example: `deadline-missed` with the subject "f01000 deadline 7" and no component gets `{ component: 'deadline',
 * miners: ['f01000'], deadline: 7 }`.
 */
import { type Code, rowOf } from '../../../domain/monitoring/alarms.ts';
import { COMPONENTS, type Component } from '../../../domain/monitoring/path.ts';

interface Received {
	readonly code: string;
	readonly subject: string;
	readonly component?: string | null | undefined;
	readonly severity: string;
	readonly raisedSeverity?: string | undefined;
	readonly error?: string | undefined;
	readonly miners?: readonly string[] | undefined;
	readonly node?: string | undefined;
}

interface Place {
	readonly component: Component | null;
	readonly miners?: string[];
	readonly deadline?: number;
	readonly node?: string;
	readonly path?: string;
}

/** The codes that can concern several components. False selects the one in the catalogue of alarms. */
const COMPONENT_OF: Partial<Record<Code, (incident: Received) => Component | false>> = {
	'chain-permission': ({ severity, raisedSeverity = severity }) => raisedSeverity === 'warning' && 'token-file',
	'sender-refused': ({ error }) => error === 'not-enough-funds' && 'sender',
	'params-unusable': ({ subject }) => subject.endsWith('.vk') && 'verifier',
	'storage-unavailable': ({ subject }) => subject === 'worker' && 'reader',
	'role-missing': ({ subject }) => subject.endsWith('/submitter') && 'signers',
	'rehearsal-failed': ({ subject }) => {
		if (subject.startsWith('sectors of ')) return 'read';
		if (subject === 'check worker') return 'spool';
		return subject === 'verifier' && 'verifier';
	},
	'adapter-disconnected': ({ subject, error }) => {
		const isWinning = subject.includes('-winning/');
		if (error === 'request-no-prover') return isWinning ? 'block' : 'capacity';
		return isWinning && 'winning-adapter';
	},
};

/**
 * The fields that place a received incident on the proving path. An unknown code or component of a later release gives
 * null.
 */
export function withPlace(incident: Received): Place {
	const { code, subject, component, miners, node } = incident;
	if (component !== undefined) {
		const isKnown = Object.hasOwn(COMPONENTS, component ?? '');
		return { component: isKnown ? (component as Component) : null };
	}
	// The incident is from before release 0.7. `row` is its entry in the catalogue of alarms.
	const row = rowOf(incident);
	// Matches "f01000", "f01000 deadline 7", and any other subject that begins with a miner, such as "f01000/submitter".
	const [, miner, deadline] = /^(f0\d+)(?: deadline (\d+)$|$|[ /])/.exec(subject) ?? [];
	return {
		component: row === undefined ? null : COMPONENT_OF[code as Code]?.(incident) || row.component,
		...(miners === undefined && miner !== undefined && { miners: [miner] }),
		...(deadline !== undefined && { deadline: Number(deadline) }),
		...(node === undefined && row?.blames && { node: subject }),
		...(row?.component === 'path' && subject.startsWith('/') && { path: subject }),
	};
}
