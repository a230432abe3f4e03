/** The stored and replicated format of a history entry that is not a partition. events.ts keeps the log of them. */
import { z } from 'zod';
import { limits } from '../../../../domain/limits.ts';
import { shownText as text, wallMs } from '../../../base/messaging/bounds.ts';

/** The kind of event for the time in which a chain node was not running. */
export const NODE_STOPPED = 'node-stopped';
export const MOST_DEADLINES = 48;

export const PastEvent = z.object({
	/** `incident`, `recovery`, `message-failed`, `member-removed` or `node-stopped`. A later release may add others. */
	kind: text,
	/** The incident's id, the message's CID or the member's peer id. */
	id: text,
	/** When the event began and ended. The two differ only for an incident and a stop. */
	wallMs,
	endWallMs: wallMs,
	summary: text,
	/** Empty if the event concerns no particular miner. */
	miners: z.array(text).max(limits.rosterMiners),
	/** Member names: those that reported the incident, or the one that was removed. */
	nodes: z.array(text).max(limits.rosterPeers),
	/** For an incident: its alarm code, worst severity, most affected sectors, and the code of its cause. */
	code: text.optional(),
	severity: text.optional(),
	sectors: z.number().optional(),
	cause: text.optional(),
	/** For an incident that threatened particular deadlines: their indexes, and what it said about the last of them. */
	deadlines: z.array(z.number()).max(MOST_DEADLINES).optional(),
	detail: text.optional(),
	/** The faults that explained it, as whole sentences. */
	causeText: text.optional(),
	/** Set once its deadline has closed. Its texts are then final. */
	isClosed: z.boolean().optional(),
});
export type PastEvent = Readonly<z.infer<typeof PastEvent>>;
