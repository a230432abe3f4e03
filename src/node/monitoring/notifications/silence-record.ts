/** An ack or a mute, as the members store it and share it. */
import { z } from 'zod';
import { limits } from '../../../domain/limits.ts';
import { shownText as text, wallMs } from '../../base/messaging/bounds.ts';
import { renewedValue } from '../../base/messaging/shared-values.ts';
import { incidentFields } from '../alarms/incident.ts';
import { harmSchema } from './harm.ts';

export const silenceSchema = z.object({
	/** An ack has the id of its incident. The id of a mute is a hash of its `node` and `code`. */
	id: z.hex().length(16),
	kind: z.enum(['ack', 'mute']),
	/** A mute applies to the incidents of this member that have this alarm code. An absent field matches all. */
	node: text.optional(),
	code: text.optional(),
	/** The incident of an ack, with the severity and the sectors of its group at that time. */
	incident: incidentFields
		.pick({ code: true, subject: true, severity: true, scope: true, nodes: true, summary: true, count: true })
		.optional(),
	/**
	 * The harm and the incidents that it covers. `Silences.update` keeps this current. It is absent until the first
	 * update in a mute, and in an ack that uncounted-records.ts has to complete.
	 */
	covered: z
		.object({
			severity: incidentFields.shape.severity,
			harm: harmSchema,
			joined: z.array(incidentFields.shape.id).max(limits.queryItems),
		})
		.optional(),
	reason: text,
	/** The member on which it was typed. */
	by: text,
	/** When it expires. It is 0 if the silence was ended early. */
	untilWallMs: wallMs,
	/** The duration that was asked for. A silence that a release before 0.9 has stored lacks it. */
	forMs: wallMs.optional(),
	/** The version. It rises with each change, and the highest wins. */
	changedWallMs: wallMs,
	/**
	 * No earlier than any version's expiry. An ended silence is kept until then, because a member that was away could otherwise
	 * bring back an older version that is still in force.
	 */
	keptWallMs: wallMs,
});
export type Silence = z.infer<typeof silenceSchema>;

export const SILENCES = renewedValue('alert-silences', limits.incidentEpochs, z.array(silenceSchema));
