/** Members before release 0.7 leave an incident's place on the path to its subject. Only this file reads a subject's form. */
import { type Code, rowOf } from '../../../domain/alarms.ts';
import { COMPONENTS, type Component } from '../../../domain/path.ts';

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

const COMPONENT_OF: Partial<Record<Code, (incident: Received) => Component | false>> = {
	'chain-permission': ({ severity, raisedSeverity = severity }) => raisedSeverity === 'warning' && 'token-file',
	'sender-refused': ({ error }) => error === 'not-enough-funds' && 'sender',
	'params-unusable': ({ subject }) => subject.endsWith('.vk') && 'verifier',
	'storage-unavailable': ({ subject }) => subject === 'worker' && 'reader',
	'role-missing': ({ subject }) => subject.endsWith('/submitter') && 'signers',
	'rehearsal-failed': ({ subject }) =>
		subject.startsWith('sectors of ')
			? 'read'
			: subject === 'check worker'
				? 'spool'
				: subject === 'verifier' && subject,
	'adapter-disconnected': ({ subject, error }) => {
		const isWinning = subject.includes('-winning/');
		if (error === 'request-no-prover') return isWinning ? 'block' : 'capacity';
		return isWinning && 'winning-adapter';
	},
};

/** The fields that place a received incident. A code or component of a later release has no place. */
export function withPlace(incident: Received): Place {
	const { code, subject, component, miners, node } = incident;
	if (component !== undefined)
		return { component: Object.hasOwn(COMPONENTS, component ?? '') ? (component as Component) : null };
	const row = rowOf(incident);
	const [, miner, deadline] = /^(f0\d+)(?: deadline (\d+)$|$|[ /])/.exec(subject) ?? [];
	return {
		component: row === undefined ? null : COMPONENT_OF[code as Code]?.(incident) || row.component,
		...(miners === undefined && miner !== undefined && { miners: [miner] }),
		...(deadline !== undefined && { deadline: Number(deadline) }),
		...(node === undefined && row?.blames && { node: subject }),
		...(row?.component === 'path' && subject.startsWith('/') && { path: subject }),
	};
}
