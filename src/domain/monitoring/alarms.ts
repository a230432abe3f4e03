/**
 * The catalogue of alarms. An alarm has a code, a subject such as a miner or a slot, and facts. The row of its code
 * says which facts it needs, which component of the proving path it concerns (path.ts), and how it ends.
 *
 * A new alarm needs its raiser (the code that detects it), a row here, and its text in alarm-texts.ts and
 * docs/alarms.md.
 */
import type { Component } from './path.ts';
import type { FullNodeProgram, Step } from './setup.ts';

/** `critical`: power is lost, or will be unless the operator acts. */
export type Severity = 'critical' | 'warning';

/**
 * - `repair`: when its cause is gone.
 * - `close`: at the latest when the deadline that it names closes.
 * - `loss`: by a repair, or when the power that it warns of is lost.
 * - `event`: it reports what has happened, and is listed for a while.
 * - `quiet`: after a day without a repeat.
 * - `recovery`: when the chain restores the power.
 */
export type Ending = 'repair' | 'close' | 'loss' | 'event' | 'quiet' | 'recovery';

/** The facts that any alarm can have. Reports show facts as a flat record, so a list is separated by commas. */
type Common = Step & {
	/** For this one alarm, these two override the values in its code's row. */
	component?: Component;
	severity?: Severity;
	/** The addresses of the affected miners. Without it, the alarm concerns every miner of its members. */
	miner?: string;
	/** The members at fault, and their storage paths or files. */
	node?: string;
	path?: string;
	/** The site of the member at fault. `ownSite` is that of the reporter, if it reaches no member of the other site. */
	site?: string;
	ownSite?: string;
	/** The first deadline that is affected, and its close. */
	deadline?: number;
	close?: number;
	/** All deadlines that are affected. */
	deadlines?: string;
	/**
	 * An alarm about a partition has `partition`, and one about a recovery has `method`. Its subject is then the id of
	 * that partition or recovery. If the subject is something else, such as a member, the id is in `work`.
	 */
	partition?: number;
	method?: string | number;
	work?: string;
	/** The size of the problem, such as a number of sectors. */
	count?: number;
	powerBytes?: number;
	epochsLeft?: number;
	/** The code of the error behind the alarm, and the advice of that error or of the check that found it. */
	code?: string;
	advice?: string;
	/** The program of the full node at fault, which may be a fallback of another kind than the one in use. */
	program?: FullNodeProgram;
	/**
	 * Set if the fault may be only a restart of another program. The alarm is then not notified for this long, unless a
	 * deadline is near.
	 */
	graceEpochs?: number;
	/** An id that the raiser chooses. Alarms of one code with the same id are one event, however far apart they begin. */
	outage?: number;
	/** Replaces the title of the code, if the raiser knows a plainer one. */
	title?: string;
	/** It began this long before the node learned of it. */
	ageMs?: number;
	/** The number of further alarms with this code that exceed a limit. */
	omitted?: number;
};

/** A check that can fail in many ways describes what it saw, and what repairs that. */
type Reason = { reason: string };
export type Diagnosis = Readonly<Step & { reason: string; advice: string }>;
type OfMiner = { miner: string };
type OfJob = { work: string };
type Digests = { ours: string; theirs: string };
type Sectors = OfMiner & { sectors: string; count: number; deadline: number; epochsLeft: number };
type Skips = { skipped: number; sectors: number; first: string };

/** The `code` in the facts of `full-node-unusable` if that full node still serves proofs. */
export const DEGRADED = 'degraded';

/** The `code` in the facts of a late or missed deadline whose message offers less than the base fee. */
export const UNDERPRICED = 'underpriced';

export interface AlarmRow {
	/** Null if no proof depends on it. */
	readonly component: Component | null;
	/** The component does not work at all. A stage of a miner then stops all of that miner's proofs. */
	readonly breaks?: true;
	readonly ends: Ending;
	readonly severity: Severity;
	/** Nodes that raise a `mesh` alarm for one subject report the same incident. A `node` alarm concerns only its node. */
	readonly scope: 'node' | 'mesh';
	/** The subject is the member at fault. The alarm then concerns every miner of that member. */
	readonly blames?: 'subject';
	/** `report`: a chain node hands it to every member with the miner's summary. `verdict`: it follows from other alarms. */
	readonly source?: 'report' | 'verdict';
	/**
	 * The alarm is not shared with other members. Each learns of the fault by itself, and a node that was cut off would
	 * share an outdated alarm.
	 */
	readonly isUnshared?: true;
}

/** `Own` is the facts that the raiser must give. The field `facts` exists only in the type. */
const row = <Own extends object = object>(columns: AlarmRow): AlarmRow & { readonly facts?: Own } => columns;

/** Within a component, an earlier row can explain a later one. */
// biome-ignore format: one row per alarm
const ROWS = {
	// Members
	'key-cloned': row<{ incarnation: number; sequence: number }>({ component: 'member', ends: 'repair', severity: 'critical', scope: 'node' }),
	'mesh-key-missing': row<Diagnosis & { generation: number }>({ component: 'member', ends: 'repair', severity: 'warning', scope: 'mesh', blames: 'subject' }),
	'store-stalled': row<Reason>({ component: 'member', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'node-isolated': row<Reason>({ component: 'member', ends: 'repair', severity: 'critical', scope: 'node', isUnshared: true }),
	'member-down': row<Reason & { node: string }>({ component: 'member', breaks: true, ends: 'repair', severity: 'warning', scope: 'mesh', blames: 'subject', isUnshared: true }),
	'member-outdated': row<Reason & { node: string }>({ component: 'member', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', blames: 'subject' }),
	'clock-skew': row<Diagnosis>({ component: 'clock', ends: 'repair', severity: 'warning', scope: 'mesh' }),

	// Full nodes and submitters
	'chain-permission': row<Diagnosis & { permission: string }>({ component: 'token', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'chain-lost': row<Reason>({ component: 'full-node', breaks: true, ends: 'repair', severity: 'warning', scope: 'node' }),
	'full-node-unusable': row<Diagnosis & { methods?: string }>({ component: 'full-node', ends: 'repair', severity: 'warning', scope: 'node' }),
	'full-nodes-disagree': row<Diagnosis>({ component: 'full-node', ends: 'repair', severity: 'warning', scope: 'node' }),
	'chain-stalled': row<Diagnosis & { epoch: number; epochsBehind: number }>({ component: 'head', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh', blames: 'subject', source: 'report' }),
	'miner-unread': row<OfMiner & { error?: string }>({ component: 'head', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'announcement-differs': row<OfJob>({ component: 'head', ends: 'quiet', severity: 'warning', scope: 'mesh', blames: 'subject' }),
	'sender-refused': row<Diagnosis & OfMiner & { sender: string }>({ component: 'submitter', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'submitter-fails': row<Diagnosis>({ component: 'submitter', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),

	// Provers
	'params-unusable': row<Diagnosis>({ component: 'params', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'slot-out-of-service': row<Reason>({ component: 'slot', breaks: true, ends: 'repair', severity: 'warning', scope: 'node' }),
	'rehearsal-failed': row<Diagnosis & { component: Component }>({ component: 'slot', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'verifier-unavailable': row({ component: 'verifier', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'keys-differ': row<Digests>({ component: 'verifier', ends: 'repair', severity: 'warning', scope: 'mesh', blames: 'subject' }),
	'own-prover': row<Diagnosis>({ component: 'slot', ends: 'repair', severity: 'warning', scope: 'node' }),
	'slot-fails': row<Reason | { failures: number; code: string }>({ component: 'slot', breaks: true, ends: 'repair', severity: 'warning', scope: 'node' }),
	'crashing-partition': row<{ crashes: number; slots: number }>({ component: 'slot', ends: 'close', severity: 'warning', scope: 'node' }),
	'bad-result': row<OfJob>({ component: 'slot', ends: 'quiet', severity: 'warning', scope: 'mesh', blames: 'subject' }),
	'prover-resources': row<Diagnosis>({ component: 'slot', ends: 'repair', severity: 'warning', scope: 'node' }),
	'reserve-in-use': row<Reason & OfJob>({ component: 'slot', ends: 'repair', severity: 'warning', scope: 'node' }),
	'winning-slow': row<Diagnosis>({ component: 'slot', ends: 'repair', severity: 'warning', scope: 'node' }),
	'spool-unusable': row<Diagnosis>({ component: 'spool', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),

	// Storage, links and adapters
	'storage-unavailable': row<Diagnosis & { node: string }>({ component: 'path', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'storage-slow': row<Diagnosis & { node: string }>({ component: 'path', ends: 'repair', severity: 'warning', scope: 'node' }),
	'storage-unreachable': row<Diagnosis & { node: string }>({ component: 'link', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),
	'member-unreachable': row<Diagnosis & { node: string }>({ component: 'connection', ends: 'repair', severity: 'warning', scope: 'node' }),
	'adapter-disconnected': row<Diagnosis & { component: Component }>({ component: 'adapter', breaks: true, ends: 'repair', severity: 'critical', scope: 'node' }),

	// The stages of a miner
	'role-missing': row<Diagnosis & OfMiner>({ component: 'roles', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'sender-blocked': row<Diagnosis>({ component: 'sender', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'low-balance': row<Diagnosis & OfMiner & { sender: string; balanceFil: string; dailyFil: string; daysLeft: number }>({ component: 'sender', ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'low-fee-limit': row<Diagnosis & OfMiner>({ component: 'submitter', ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'foreign-message': row<Reason & OfMiner & { nonce: number }>({ component: 'sender', ends: 'quiet', severity: 'warning', scope: 'mesh' }),
	'fee-debt': row<Diagnosis & OfMiner & { debtFil: string }>({ component: 'debt', ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'sectors-at-risk': row<Diagnosis & Sectors>({ component: 'sectors', ends: 'loss', severity: 'critical', scope: 'mesh', source: 'report', isUnshared: true }),
	'miner-software-down': row<Diagnosis & OfMiner & { component: Component }>({ component: 'caller-process', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'requests-missing': row<Diagnosis & OfMiner>({ component: 'caller', breaks: true, ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'plan-does-not-fit': row<Diagnosis & OfMiner>({ component: 'plan', ends: 'repair', severity: 'critical', scope: 'mesh', source: 'verdict', isUnshared: true }),
	infeasible: row<{ close: number; items: number; slots: number; neededMs: number; leftMs: number }>({ component: 'capacity', breaks: true, ends: 'loss', severity: 'critical', scope: 'mesh' }),
	'nothing-left-to-prove': row<{ sectors: number }>({ component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'proof-held': row<Diagnosis & Sectors & { sendEpoch: number }>({ component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'unbacked-skip': row<Skips>({ component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'many-skips': row<Skips>({ component: 'proof', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'submission-stuck': row<Diagnosis & OfMiner & { sender: string; nonce: number; next: number; epochs: number }>({ component: 'message', breaks: true, ends: 'loss', severity: 'critical', scope: 'mesh' }),
	'submission-refused': row<Reason & { code: string; detail: string; exit?: number; neededFil?: string }>({ component: 'message', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'submission-fails': row<Reason & { messages: number }>({ component: 'message', ends: 'close', severity: 'critical', scope: 'mesh' }),
	'deadline-at-risk': row<Reason & OfMiner>({ component: 'deadline', ends: 'loss', severity: 'critical', scope: 'mesh' }),
	'deadline-missed': row<Reason & { close: number }>({ component: 'deadline', ends: 'event', severity: 'critical', scope: 'mesh' }),
	'sectors-faulty': row<Diagnosis & Sectors & { recovering: number; deadlineToCheck?: number; checkOrder?: string }>({ component: 'power', ends: 'recovery', severity: 'critical', scope: 'mesh', source: 'report', isUnshared: true }),
	'block-lost': row<Diagnosis & OfMiner>({ component: 'block', ends: 'event', severity: 'critical', scope: 'mesh' }),
	'blocks-missing': row<Reason & OfMiner>({ component: 'block', ends: 'repair', severity: 'critical', scope: 'mesh' }),
	'precheck-behind': row<Diagnosis & OfMiner>({ component: 'evidence', ends: 'repair', severity: 'warning', scope: 'mesh', source: 'report' }),
	'verdict-unknown': row<Diagnosis & OfMiner>({ component: 'evidence', ends: 'repair', severity: 'warning', scope: 'mesh', source: 'verdict', isUnshared: true }),

	// Beside the path
	'alert-delivery': row<Reason>({ component: null, ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'bad-submission': row<Reason & OfJob & { fault: string }>({ component: null, ends: 'quiet', severity: 'warning', scope: 'mesh', blames: 'subject' }),
	'double-submission': row<Partial<Reason> & { nonce: number }>({ component: null, ends: 'event', severity: 'warning', scope: 'mesh' }),
	'entries-set-aside': row<{ entries: number }>({ component: null, ends: 'repair', severity: 'warning', scope: 'node' }),
	'holdings-too-large': row<OfMiner & { sectors: number; maxPages: number }>({ component: null, ends: 'repair', severity: 'warning', scope: 'node' }),
	'key-file-unusable': row<Diagnosis>({ component: null, ends: 'repair', severity: 'warning', scope: 'node' }),
	'recovery-undeclared': row<Diagnosis & OfMiner & { deadline: number }>({ component: null, ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'reload-failed': row<Diagnosis>({ component: null, ends: 'repair', severity: 'warning', scope: 'node' }),
	'roster-conflict': row<Digests>({ component: null, ends: 'quiet', severity: 'warning', scope: 'mesh' }),
	'roster-edit-lost': row<Diagnosis>({ component: null, ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'standby-sending': row<Reason & OfMiner>({ component: 'standby', ends: 'repair', severity: 'warning', scope: 'mesh' }),
	'task-failed': row<Diagnosis>({ component: null, ends: 'repair', severity: 'warning', scope: 'node' }),
};

export type Code = keyof typeof ROWS;

export const ALARMS: Readonly<Record<Code, AlarmRow>> = ROWS;

export const CODES = Object.keys(ALARMS) as readonly Code[];

export type Facts<C extends Code> = Readonly<Common & NonNullable<(typeof ROWS)[C]['facts']>>;

/** At most one alarm is active for each code and subject. The subject is an identifier, and says nothing by its form. */
export type Alarm<C extends Code = Code> = {
	[Each in C]: { readonly code: Each; readonly subject: string; readonly facts: Facts<Each> };
}[C];

/** Pairs a code with its facts where the code is a type parameter. */
export function alarmOf<C extends Code>(code: C, subject: string, facts: Facts<C>): Alarm {
	return { code, subject, facts } as Alarm;
}

/** Undefined for an alarm of a later release. */
export function rowOf({ code }: { readonly code: string }): AlarmRow | undefined {
	return Object.hasOwn(ALARMS, code) ? ALARMS[code as Code] : undefined;
}
