/** The kinds of node that the demo can kill, each with its key and the most disruptive moment. */
import type { ControlEvent } from '../../node/entry/reports.ts';

export const VICTIM_KINDS = ['prover', 'submitter', 'storage', 'full-node'] as const;
export type VictimKind = (typeof VICTIM_KINDS)[number];

/** A prover is killed when this phase starts. */
const KILL_PHASE = 'synthesis';

export interface KillTrigger {
	readonly key: string;
	readonly label: string;
	/** `when` describes the moment of the kill, and `moment` recognizes its event. */
	readonly when: string;
	readonly moment: (event: ControlEvent) => boolean;
}

export const KILL_TRIGGERS: Readonly<Record<VictimKind, KillTrigger>> = {
	prover: {
		key: 'p',
		label: 'prover',
		when: 'when it begins to compute a proof',
		moment: ({ type, facts }) => type === 'progress' && facts['phase'] === KILL_PHASE && facts['state'] === 'start',
	},
	submitter: {
		key: 's',
		label: 'submitter',
		when: 'when it has signed its first message',
		moment: ({ type }) => type === 'sign',
	},
	storage: {
		key: 't',
		label: 'storage node',
		when: 'when the deadline is announced',
		moment: ({ type }) => type === 'announce',
	},
	'full-node': {
		key: 'f',
		label: 'full node',
		when: 'just before it sends the first message',
		moment: ({ type }) => type === 'sign',
	},
};

export function victimOfKey(key: string): VictimKind | undefined {
	return VICTIM_KINDS.find((kind) => KILL_TRIGGERS[kind].key === key);
}
