/** Compares the mesh's incidents with a receiver's receipts, and says what would bring the receiver up to date. */
import type { Severity } from '../../../domain/alarms.ts';
import { explain, mayBeEffect } from '../alarms/causes.ts';
import { componentOf, endingOf, isAftermath, isLoss, minersOf, overlap } from '../alarms/faults.ts';
import { type Group, groupsOf, hasGrown, sectorsOf, severityOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import { hasEnded, type MeshStatus } from '../alarms/mesh-alarms.ts';
import type { Notification } from './notification.ts';
import type { ReceiptBody } from './receipts.ts';

export interface Change {
	/** `note` only records the receipt. `silence` ends the alert in Alertmanager, and is a note for a webhook. */
	readonly kind: 'fire' | 'resolve' | 'silence' | 'note';
	readonly receipt: ReceiptBody;
	readonly consequences?: readonly Incident[];
	readonly cause?: Incident | undefined;
	/** The change must have been needed for this long. */
	readonly delayMs: number;
	/** The incident may be the consequence of a restart, or of a cause that is not notified yet, or may turn critical with it. */
	readonly isHeld?: boolean;
	/** Only the author of the last receipt does this while it runs. Otherwise nodes that disagree would alternate forever. */
	readonly isForAuthor?: boolean;
}

/** Receipts keep a fault together after its cause has ended, across restarts, and when another node takes over. */
export class Changes {
	readonly list: Change[] = [];
	/** What the receiver holds as firing and should keep. */
	readonly firing: Notification[] = [];
	readonly #mesh: MeshStatus;
	readonly #minSeverity: Severity;
	readonly #open: ReadonlyMap<string, ReceiptBody>;
	readonly #present: ReadonlySet<string>;
	readonly #delivered: ReadonlySet<string>;
	readonly #held: ReadonlySet<string>;

	constructor(mesh: MeshStatus, receipts: Iterable<ReceiptBody>, minSeverity: Severity) {
		const open = [...receipts].filter(({ status }) => status === 'firing');
		this.#mesh = mesh;
		this.#minSeverity = minSeverity;
		this.#open = new Map(open.map((receipt) => [receipt.incident.id, receipt]));
		this.#present = new Set(mesh.incidents.map(({ id }) => id));
		const earlier = open.map(({ incident }) => incident);
		const all = [...mesh.incidents, ...earlier.filter(({ id }) => !this.#present.has(id))];
		// An incident that the receiver knows by itself must also be resolved by itself.
		const delivered = new Set(
			open.flatMap((one) => (isDelivered(one) && !isLoss(one.incident) ? one.incident.id : [])),
		);
		this.#delivered = delivered;
		const impending = mesh.impending.filter(({ id }) => !this.#open.has(id));
		const feared = impending.length === 0 ? [] : explain([...all, ...impending], [], mesh.delays, delivered);
		const isImpending = (id: string | undefined): boolean => impending.some((one) => one.id === id);
		const awaiting = ({ id, causedBy }: Incident): string[] => {
			if (isImpending(causedBy)) return [id];
			return isImpending(id) && all.some((one) => one.id === causedBy && one.severity === 'warning')
				? [causedBy as string]
				: [];
		};
		this.#held = new Set(feared.flatMap(awaiting));
		for (const group of groupsOf(explain(all, [...earlier, ...mesh.incidents], mesh.delays, delivered))) {
			this.#visit(group);
		}
	}

	#visit({ cause, consequences: all }: Group, root?: Incident): void {
		const consequences = all.filter(({ id }) => this.#present.has(id));
		const covered = consequences.filter((one) => !isLoss(one));
		for (const one of all) {
			// A loss is notified by itself, even if its cause is known.
			if (isLoss(one)) this.#visit({ cause: one, consequences: [] }, cause);
			else if (!this.#present.has(one.id)) this.#end(one.id, []);
		}
		const receipt = this.#open.get(cause.id);
		const isPresent = this.#present.has(cause.id);
		// Those that were notified before their cause showed still give it their severity.
		const told = this.#mesh.incidents.filter((one) => one.causedBy === cause.id && this.#delivered.has(one.id));
		const heard = [...covered, ...told].filter(({ silenced }) => !silenced || cause.silenced);
		const losses = receipt === undefined || isPresent ? [] : this.#lossesOf(receipt, consequences);
		// A warning that was sent before `min_severity` was raised must not be reported as resolved while it lasts.
		const wasSent = receipt !== undefined && isDelivered(receipt) && receipt.incident.severity === 'warning';
		const isSevere =
			wasSent || this.#minSeverity === 'warning' || severityOf({ cause, consequences: heard }) === 'critical';
		if (isPresent && isSevere) this.#continue({ cause, consequences: heard }, receipt, root);
		else if (receipt !== undefined && losses.length > 0) this.#awaitRecovery(receipt, losses);
		else this.#end(cause.id, consequences);
		if (isPresent && !isSevere && receipt === undefined) {
			for (const { id } of covered) this.#end(id, []);
			return;
		}
		for (const consequence of covered) this.#cover(consequence, receipt, isPresent);
	}

	#continue(group: Group, receipt: ReceiptBody | undefined, root: Incident | undefined): void {
		const { cause, consequences } = group;
		const sectors = sectorsOf([cause, ...consequences]);
		const before = receipt?.sectors ?? 0;
		const isGrown = hasGrown(before, sectors);
		const known = receipt !== undefined && isDelivered(receipt) ? receipt : undefined;
		const isSettled = known?.incident.severity === 'critical' || this.#hasLostSpare(cause);
		const severity = known !== undefined && isSettled ? known.incident.severity : severityOf(group);
		// A restarted node raises a miss again.
		const isRepeat =
			isLoss(cause) && cause.sinceWallMs - (known?.incident.sinceWallMs ?? 0) < this.#mesh.delays.togetherMs;
		const next: ReceiptBody = { status: 'firing', incident: { ...cause, severity }, sectors };
		if (cause.silenced) {
			if (known !== undefined) this.#silence(known, cause.silenced);
			else if (receipt?.quiet !== 'unsent') this.#note({ ...next, quiet: 'unsent' });
			return;
		}
		const isNews =
			known?.quiet !== undefined ||
			(known?.leftFaults && !isRepeat) ||
			known?.incident.severity !== severity ||
			isGrown;
		if (known?.quiet === undefined && known !== undefined) {
			this.firing.push({ ...known, incident: { ...cause, severity: known.incident.severity }, consequences });
		}
		if (isNews) {
			const isLeftOver = receipt?.quiet === 'covered' && isAftermath(cause) && !isLoss(cause) && !isGrown;
			this.list.push({
				kind: 'fire',
				receipt: { ...next, ...(known && isGrown && { grownTo: sectors }) },
				consequences,
				cause: root,
				delayMs: isLeftOver ? this.#mesh.delays.recoveryMs : this.#delayMs(next.incident, known),
				// An absent member may be about to explain why a warning has turned critical.
				isHeld:
					!isLoss(cause) &&
					(this.#held.has(cause.id) || (known?.incident.severity === 'warning' && this.#mesh.impending.length > 0)),
			});
		} else if (sectors > 0 && (before === 0 || hasGrown(sectors, before)) && this.#mesh.starting.size === 0) {
			// After a partial repair, growth counts from what is left.
			this.#note({ ...known, sectors }, before > 0);
		}
	}

	/** True if a later fault has taken the incident's spare. The notification of that fault is the critical one. */
	#hasLostSpare({ id, sinceWallMs, endangers = [] }: Incident): boolean {
		const later = this.#mesh.incidents.filter(
			(one) =>
				(one.causedBy ?? one.id) !== id &&
				one.sinceWallMs >= sinceWallMs &&
				one.severity === 'critical' &&
				!one.silenced,
		);
		return endangers.length > 0 && endangers.every((miner) => later.some((one) => one.endangers?.includes(miner)));
	}

	/** A warning waits for the consequence that turns it critical, and an effect for its cause, unless a close is near. */
	#delayMs(incident: Incident, known: ReceiptBody | undefined): number {
		const { fireMs, causeMs, warningMs, holderMs, pathMs } = this.#mesh.delays;
		const [component, isWarning] = [componentOf(incident), incident.severity === 'warning'];
		if (known !== undefined || component === 'deadline') return fireMs;
		if (isWarning && component === 'member' && this.#mesh.holders.has(incident.subject)) return holderMs;
		if (component === 'path') return isWarning ? pathMs : fireMs;
		if (mayBeEffect(incident)) return causeMs;
		return isWarning ? warningMs : fireMs;
	}

	/** The losses into which an incident has turned. That is no repair, so it is resolved only when the power returns. */
	#lossesOf(receipt: ReceiptBody, consequences: readonly Incident[]): readonly Incident[] {
		const { incident, sectors = 0 } = receipt;
		const isFaulty = (one: Incident): boolean => endingOf(one) === 'recovery';
		if (!isDelivered(receipt) || ['repair', 'quiet', 'recovery'].includes(endingOf(incident))) return [];
		// The miner may have had faulty sectors before, so they need not be a consequence of the miss.
		if (isLoss(incident) && componentOf(incident) === 'deadline')
			return this.#mesh.incidents.filter((one) => isFaulty(one) && minersOf(incident)?.includes(one.subject));
		if (endingOf(incident) === 'event') return [];
		const losses = consequences.filter((one) => isFaulty(one) || isLoss(one));
		// The deadline may have been notified by itself, and is no consequence then.
		const deadlines = this.#mesh.incidents.filter(
			(one) =>
				componentOf(one) === 'deadline' &&
				!losses.includes(one) &&
				(incident.deadline ?? one.deadline) === one.deadline &&
				overlap(minersOf(incident), minersOf(one)),
		);
		return hasGrown(sectors, sectorsOf(losses)) ? [] : [...losses, ...deadlines];
	}

	#awaitRecovery(receipt: ReceiptBody, consequences: readonly Incident[]): void {
		const silenced = consequences.find((one) => one.silenced)?.silenced;
		const { quiet, ...delivered } = receipt;
		if (silenced) this.#silence(receipt, silenced);
		else if (quiet)
			this.list.push({ kind: 'fire', receipt: delivered, consequences, delayMs: this.#mesh.delays.fireMs });
		else {
			this.firing.push({ ...receipt, consequences });
			if (receipt.leftFaults || !hasEnded(receipt.incident, this.#mesh)) return;
			this.#note({ ...receipt, leftFaults: true }, true, this.#mesh.delays.resolveMs);
		}
	}

	#cover(incident: Incident, ofCause: ReceiptBody | undefined, isCausePresent: boolean): void {
		const sectors = sectorsOf([incident]);
		if (ofCause === undefined) {
			// Its delay runs meanwhile, so that a cause that comes and goes cannot keep it from being notified.
			const receipt = { status: 'firing', incident, sectors } as const;
			this.list.push({ kind: 'fire', receipt, delayMs: Infinity, isHeld: true });
			return;
		}
		const quiet = ofCause.quiet === 'unsent' ? 'unsent' : 'covered';
		const old = this.#open.get(incident.id);
		const isResized = isCausePresent && sectors !== (old?.sectors ?? 0);
		if (old?.quiet === quiet && old.incident.causedBy === incident.causedBy && !isResized) return;
		this.#note({ status: 'firing', incident, sectors, quiet }, old !== undefined);
	}

	#silence(receipt: ReceiptBody, silenced: Incident['silenced']): void {
		if (receipt.quiet === 'silenced') return;
		const next = { ...receipt, incident: { ...receipt.incident, silenced }, quiet: 'silenced' } as const;
		this.list.push({ kind: 'silence', receipt: next, delayMs: 0, isForAuthor: true });
	}

	/** A cause stays open for a while if consequences remain that should end with it. */
	#end(id: string, consequences: readonly Incident[]): void {
		const receipt = this.#open.get(id);
		if (receipt === undefined || !hasEnded(receipt.incident, this.#mesh)) return;
		const { resolveMs, togetherMs } = this.#mesh.delays;
		const { silenced: _silenced, ...incident } = receipt.incident;
		const isLingering = receipt.quiet !== 'covered' && !consequences.every(isAftermath);
		this.list.push({
			kind: isDelivered(receipt) ? 'resolve' : 'note',
			receipt: { ...receipt, status: 'resolved', incident },
			consequences,
			delayMs: isLingering ? togetherMs : resolveMs,
			isForAuthor: true,
		});
	}

	#note(receipt: ReceiptBody, isForAuthor = false, delayMs = 0): void {
		this.list.push({ kind: 'note', receipt, delayMs, isForAuthor });
	}
}

function isDelivered({ quiet }: ReceiptBody): boolean {
	return quiet === undefined || quiet === 'silenced';
}
