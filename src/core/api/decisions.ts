/** Alarms and decisions, which the core reports to the operator. docs/alarms.md explains each alarm. */

import type { NodeId, WorkId } from '../../domain/ids.ts';

export type { Alarm } from '../../domain/monitoring/alarms.ts';

export const DECISION_NAMES = [
	'claim',
	'takeover',
	'hedge',
	'yield',
	'release',
	'prove',
	'skip',
	'result-stored',
	'result-refused',
	'result-acknowledged',
	'ask',
	'object',
	'reopen',
	'sign',
	'push',
	'replace',
	'adopt',
	'submission-refused',
	'included',
	'displaced',
	'reverted',
	'done',
	'announce',
	'retire',
	'suspect',
	'presume-dead',
] as const;

export type DecisionName = (typeof DECISION_NAMES)[number];

export interface Decision {
	readonly name: DecisionName;
	readonly reason: string;
	readonly work?: WorkId;
	readonly peer?: NodeId;
	readonly facts?: Readonly<Record<string, string | number>>;
}
