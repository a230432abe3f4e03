/**
 * Holds a message back while its fault may be only a restart, whose alarms end by themselves.
 *
 * Invariant: a page waits for the end of a restart only while the operator would still have time to act. It always
 * waits until an absent member that may be its cause counts as down. notifier.ts limits the length of both waits.
 *
 * Example: a storage node stops, hours before its next deadline.
 *
 *     at first       its sectors are at risk    held, because the member may turn out to be the cause
 *     after 45 s     the member is down         held, because this may be a restart
 *     after 5 min    it is still down           released: one page names the member and its sectors
 */
import { explain } from '../alarms/causes.ts';
import { groupIdOf, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { restartMsOf, tolerableWaitMs } from '../alarms/urgency.ts';
import type { Listed } from './draft.ts';
import { hasCritical } from './incident-kinds.ts';

/** Valid for one tick. */
export class RestartHold {
	readonly #mesh: MeshStatus;
	readonly #wallMs: number;
	/** The result of `groupedWithAbsentMembers`. It is computed at the first use, because most ticks have no message. */
	#awaitingMember: ReadonlySet<string> | undefined;

	constructor(mesh: MeshStatus, wallMs: number) {
		this.#mesh = mesh;
		this.#wallMs = wallMs;
	}

	/** True if the message with these incidents must wait. The first of them is in its headline. */
	appliesTo(listed: Listed): boolean {
		const { incidents, isSettling, delays } = this.#mesh;
		const [lead] = listed;
		this.#awaitingMember ??= groupedWithAbsentMembers(this.#mesh);
		if (listed.some(({ id }) => this.#awaitingMember?.has(id))) return true;

		// A young warning may still turn critical, and should then be sent only once.
		const ageWhenSentMs = this.#wallMs + delays.settleMs - lead.sinceWallMs;
		if (!hasCritical(listed) && ageWhenSentMs < restartMsOf(lead, delays) / 2) return true;

		// A consequence of this fault can appear much later than the fault. It is young and so looks like a restart, but it
		// must not delay the message about its own cause.
		const isConsequence = (one: Incident): boolean =>
			groupIdOf(one) === groupIdOf(lead) && one.id !== groupIdOf(one) && one.code !== lead.code;
		const isRestarting = isSettling || incidents.some((one) => one.isInGrace && !isConsequence(one));
		return isRestarting && tolerableWaitMs(listed, delays) > delays.settleMs;
	}
}

/** The ids of the incidents that would share a notification with a member that is absent, but not down yet. */
function groupedWithAbsentMembers({ incidents, impending, delays }: MeshStatus): ReadonlySet<string> {
	if (impending.length === 0) return new Set();
	// The verdict has not rated these yet. Assume that each stops the proofs of the miners that it names.
	const assumedDown = impending.map((one) => ({ ...one, stops: one.miners }));
	const expected = explain([...assumedDown, ...incidents], delays);
	// `explain` keeps the order, so the absent members come first.
	const roots = new Set(expected.slice(0, impending.length).map(groupIdOf));
	return new Set(expected.filter((one) => roots.has(groupIdOf(one))).map(({ id }) => id));
}
