/**
 * Puts together a message that changes.ts has decided to send: the incidents that it lists, its heading and its
 * receipt.
 *
 * Invariant: a message names every new loss that its receipt counts. Otherwise those sectors would pass as announced
 * although the operator never read of them.
 *
 * Example: a muted server holds sectors of f01000 and f01001, and 2 sectors of f01000 become faulty. The draft lists
 * only that loss. `withNewLosses` adds the server and the sectors at risk of both miners. The receipt counts them all,
 * so the loss of f01001 at its next deadline needs no second page.
 */
import { isFaulty, isLossEvent } from '../alarms/faults.ts';
import { leadOf, sectorsOf, severityOf } from '../alarms/group.ts';
import { headline, type Incident } from '../alarms/incident.ts';
import { threatsBehind, type Unannounced } from './announced-losses.ts';
import type { Harm, Harms } from './harm.ts';
import type { Notification } from './notification.ts';
import type { ReceiptBody } from './receipts.ts';

/** The incidents of one message. The first is its lead, which gives the headline. */
export type Listed = readonly [Incident, ...Incident[]];

export interface Draft {
	readonly listed: Listed;
	/** If the notification was sent before: its receipt, and the reason to send it again. */
	readonly old?: ReceiptBody;
	readonly why?: Notification['why'];
	/** An earlier page has announced these losses, so a warning is enough. */
	readonly isAlreadyAnnounced?: boolean;
}

interface DraftContext {
	/** All open incidents, and all drafts of this tick. */
	readonly incidents: readonly Incident[];
	readonly drafts: readonly Draft[];
	readonly harms: Harms;
	readonly unannounced: Unannounced;
}

export function ledBy(lead: Incident, all: readonly Incident[]): Listed {
	return [lead, ...all.filter((one) => one !== lead)];
}

/** Losses of one kind that are found together share a message, so that an outage of 40 miners does not send 40. */
export function mergeDrafts(drafts: readonly Draft[]): Draft[] {
	const keyOf = ({ listed: [lead], isAlreadyAnnounced }: Draft): string => {
		if (isAlreadyAnnounced) return 'already announced';
		return isLossEvent(lead) || isFaulty(lead) ? lead.code + lead.severity : lead.id;
	};
	return [...Map.groupBy(drafts, keyOf).values()].map((all) => {
		const [first, ...others] = all as [Draft, ...Draft[]];
		return { ...first, listed: [...first.listed, ...others.flatMap(({ listed }) => listed)] };
	});
}

/**
 * Adds the new losses of the message's miners, and the muted threats behind them. Without those threats, a muted server
 * would page again for each of its miners and deadlines.
 */
export function withNewLosses(own: Listed, { incidents, drafts, harms, unannounced }: DraftContext): Listed {
	const [lead] = own;
	const { faults, threats } = unannounced;
	const ownHarm = harms.of(own);
	const losses = faults.filter(({ subject }) => subject in ownHarm);
	const muted = threatsBehind(losses, threats);
	const harm = harms.of([...own, ...muted]);
	// The message about a missed deadline also gives the total of its miner's faulty sectors.
	const candidates = isLossEvent(lead) ? incidents : [...faults, ...drafts.flatMap((one) => one.listed)];
	const named = candidates.filter((one) => isFaulty(one) && one.subject in harm);
	return ledBy(lead, [...new Set([...own, ...named, ...muted])]);
}

/**
 * Returns a new incident that stands for the whole message. A receiver recognizes a notification by its id and labels.
 * So a repeat keeps those even if it has another lead, and stays critical if it was.
 */
export function headingOf([cause, ...consequences]: Listed, old: ReceiptBody | undefined): Incident {
	const { stops: _stops, ...lead } = leadOf({ cause, consequences });
	const severity = old?.incident.severity === 'critical' ? 'critical' : severityOf({ cause, consequences });
	if (old === undefined || old.incident.id === lead.id) return { ...lead, severity };
	const { id, subject, nodes } = old.incident;
	return { ...lead, severity, title: headline(lead), id, subject, nodes };
}

export function receiptOf({ listed, old, why }: Draft, heading: Incident, harm: Harm, sentWallMs: number): ReceiptBody {
	const sectors = sectorsOf(listed);
	const namedIds = new Set([...listed.map(({ id }) => id), ...(old?.joined ?? [])]);
	// Alertmanager gets these two as labels, and takes new labels for a new alert. So only growth changes them.
	const grownTo = why === 'grown' ? sectors : old?.grownTo;
	const updates = why === 'grown' ? (old?.updates ?? 0) + 1 : old?.updates;
	return {
		status: 'firing',
		incident: heading,
		joined: [...namedIds].filter((id) => id !== heading.id),
		harm,
		sentWallMs,
		sectors,
		...(grownTo && { grownTo }),
		...(updates && { updates }),
	};
}
