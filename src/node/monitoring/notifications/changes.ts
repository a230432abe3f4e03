/** Runs the action of each transition, and lists what would bring one receiver up to date. */
import type { Severity } from '../../../domain/alarms.ts';
import { mayBeEffect } from '../alarms/causes.ts';
import { isAftermath, isLoss, stoppedRoles } from '../alarms/faults.ts';
import { hasGrown, leadOf, sectorsOf, severityOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import { hasEnded, type MeshStatus } from '../alarms/mesh-alarms.ts';
import { type Case, Findings } from './findings.ts';
import type { Notification } from './notification.ts';
import type { ReceiptBody } from './receipts.ts';
import { type Action, stateOf, TRANSITIONS, wasSent } from './transitions.ts';

export interface Change {
	/** `note` only records the receipt. `silence` ends the alert in Alertmanager, and is a note for a webhook. */
	readonly kind: 'fire' | 'resolve' | 'silence' | 'note';
	readonly receipt: ReceiptBody;
	readonly consequences?: readonly Incident[];
	readonly cause?: Incident | undefined;
	/** The change must have been needed for this long. */
	readonly delayMs: number;
	/** It also waits for an absent member, or for the notification of its cause. */
	readonly isHeld?: boolean;
	/** Only the author of the last receipt does this while it runs. Otherwise nodes that disagree would alternate forever. */
	readonly isForAuthor?: boolean;
}

export class Changes {
	readonly list: Change[] = [];
	/** What the receiver holds as firing and should keep. */
	readonly firing: Notification[] = [];
	readonly #mesh: MeshStatus;
	readonly #open: ReadonlyMap<string, ReceiptBody>;
	readonly #held: ReadonlySet<string>;

	/** The table has no action that needs a receipt in the state `none`. */
	readonly #actions: Readonly<Record<Action, (found: Case, receipt: ReceiptBody) => void>> = {
		fire: (found, receipt) => this.#fire(found, receipt),
		update: (found, receipt) => this.#update(found, receipt, false),
		repeat: (found, receipt) => this.#update(found, receipt, this.#isAnotherTime(found.incident, receipt)),
		remind: ({ consequences }, { quiet: _quiet, ...receipt }) =>
			this.list.push({ kind: 'fire', receipt, consequences, delayMs: this.#mesh.delays.fireMs }),
		resolve: (found, receipt) => this.#end('resolve', found, receipt),
		close: (found, receipt) => this.#end('note', found, receipt),
		await: (found, receipt) => this.#await(found, receipt),
		silence: (found, receipt) => this.#silence(found, receipt),
		cover: (found, receipt) => this.#cover(found, receipt),
		mute: (found) => this.#note({ ...this.#receiptFor(found), quiet: 'unsent' }),
		stay: () => undefined,
	};

	constructor(mesh: MeshStatus, receipts: Iterable<ReceiptBody>, minSeverity: Severity) {
		const open = [...receipts].filter((receipt) => stateOf(receipt) !== 'none');
		this.#mesh = mesh;
		this.#open = new Map(open.map((receipt) => [receipt.incident.id, receipt]));
		const { cases, held } = new Findings(mesh, this.#open, minSeverity);
		this.#held = held;
		for (const found of cases) {
			const receipt = this.#open.get(found.incident.id);
			this.#actions[TRANSITIONS[stateOf(receipt)][found.finding]](found, receipt as ReceiptBody);
		}
	}

	/** An incident that was sent as critical stays so. So does a warning whose spare a later fault has taken. */
	#receiptFor({ incident, consequences }: Case, old?: ReceiptBody): ReceiptBody {
		const group = { cause: incident, consequences };
		const isSettled = wasSent(old) && (old.incident.severity === 'critical' || this.#hasLostSpare(incident));
		const joined = consequences.filter(isLoss).map(({ id }) => id);
		return {
			status: 'firing',
			incident: { ...leadOf(group), severity: isSettled ? old.incident.severity : severityOf(group) },
			sectors: sectorsOf([incident, ...consequences]),
			...(joined.length > 0 && { joined }),
		};
	}

	#fire(found: Case, old: ReceiptBody | undefined): void {
		const { incident, consequences, cause } = found;
		const next = this.#receiptFor(found, old);
		const isGrown = hasGrown(old?.sectors ?? 0, next.sectors ?? 0);
		// Faulty sectors that outlast their cause first get the time to recover.
		const isLeftOver = stateOf(old) === 'covered' && isAftermath(incident) && !isLoss(incident) && !isGrown;
		// An absent member may be about to explain why a warning has turned critical.
		const mayBeExplained = wasSent(old) && old.incident.severity === 'warning' && this.#mesh.impending.length > 0;
		this.list.push({
			kind: 'fire',
			receipt: { ...next, ...(wasSent(old) && isGrown && { grownTo: next.sectors }) },
			consequences,
			cause,
			delayMs: isLeftOver ? this.#mesh.delays.recoveryMs : this.#delayMs(next.incident, wasSent(old)),
			isHeld: !isLoss(incident) && (this.#held.has(incident.id) || mayBeExplained),
		});
	}

	#update(found: Case, old: ReceiptBody, isNews: boolean): void {
		const { incident, sectors = 0 } = this.#receiptFor(found, old);
		const [before, { severity }] = [old.sectors ?? 0, old.incident];
		this.firing.push({ ...old, incident: { ...incident, severity }, consequences: found.consequences });
		// A member that cannot do its role has lost all its sectors at once. Only their count grows, as the checks find them.
		const isWorse = !stoppedRoles(incident)?.length && hasGrown(before, sectors);
		if (isNews || incident.severity !== severity || isWorse) this.#fire(found, old);
		else if (sectors > 0 && (before === 0 || hasGrown(sectors, before)) && this.#mesh.starting.size === 0) {
			// After a partial repair, growth counts from what is left.
			this.#note({ ...old, sectors }, before > 0);
		}
	}

	/** False for a miss that a restarted node has raised again. */
	#isAnotherTime(incident: Incident, old: ReceiptBody): boolean {
		return !isLoss(incident) || incident.sinceWallMs - old.incident.sinceWallMs >= this.#mesh.delays.togetherMs;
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
	#delayMs(incident: Incident, isKnown: boolean): number {
		const { fireMs, causeMs, warningMs, holderMs, pathMs, linkMs } = this.#mesh.delays;
		const [{ component, node = '' }, isWarning] = [incident, incident.severity === 'warning'];
		if (isKnown || component === 'deadline') return fireMs;
		if (isWarning && component === 'member' && this.#mesh.holders.has(node)) return holderMs;
		const isLink = component === 'link' || component === 'connection';
		if (isWarning && isLink && incident.error !== undefined) return linkMs;
		if (isWarning && isLink && this.#isHiddenHolder(node)) return pathMs + holderMs;
		if (component === 'path') return isWarning ? pathMs : fireMs;
		// An adapter withdraws as soon as it loses its link to the provers. The rehearsal needs up to four epochs to confirm that.
		if (incident.error === 'request-no-prover') return holderMs + warningMs;
		if (mayBeEffect(incident)) return causeMs;
		return isWarning ? warningMs : fireMs;
	}

	/** True for a storage node to which a chain node cannot connect. */
	#isHiddenHolder(name: string): boolean {
		const { holders, incidents } = this.#mesh;
		return holders.has(name) && incidents.some(({ component, node }) => component === 'connection' && node === name);
	}

	#await({ consequences }: Case, receipt: ReceiptBody): void {
		this.firing.push({ ...receipt, consequences });
		if (stateOf(receipt) === 'firing' && hasEnded(receipt.incident, this.#mesh))
			this.#note({ ...receipt, leftFaults: true }, true, this.#mesh.delays.resolveMs);
	}

	#cover({ incident, cause }: Case, old: ReceiptBody | undefined): void {
		const [sectors, ofCause] = [sectorsOf([incident]), stateOf(this.#open.get(cause?.id ?? ''))];
		if (ofCause === 'none') {
			// Its delay runs meanwhile, so that a cause that comes and goes cannot keep it from being notified.
			this.list.push({
				kind: 'fire',
				receipt: { status: 'firing', incident, sectors },
				delayMs: Infinity,
				isHeld: true,
			});
			return;
		}
		const quiet = ofCause === 'muted' ? 'unsent' : 'covered';
		const isResized = sectors !== (old?.sectors ?? 0) && this.#mesh.incidents.some(({ id }) => id === cause?.id);
		if (old?.quiet === quiet && old.incident.causedBy === incident.causedBy && !isResized) return;
		this.#note({ status: 'firing', incident, sectors, quiet }, old !== undefined);
	}

	#silence({ incident, consequences }: Case, receipt: ReceiptBody): void {
		const silenced = [incident, ...consequences].find((one) => one.silenced)?.silenced;
		const next = { ...receipt, incident: { ...receipt.incident, silenced }, quiet: 'silenced' } as const;
		this.list.push({ kind: 'silence', receipt: next, delayMs: 0, isForAuthor: true });
	}

	/** A cause stays open for a while if consequences remain that should end with it. */
	#end(kind: 'resolve' | 'note', { consequences }: Case, receipt: ReceiptBody): void {
		if (!hasEnded(receipt.incident, this.#mesh)) return;
		const { resolveMs, togetherMs } = this.#mesh.delays;
		const { silenced: _silenced, ...incident } = receipt.incident;
		const isLingering = stateOf(receipt) !== 'covered' && !consequences.every(isAftermath);
		const delayMs = isLingering ? togetherMs : resolveMs;
		this.list.push({
			kind,
			receipt: { ...receipt, status: 'resolved', incident },
			consequences,
			delayMs,
			isForAuthor: true,
		});
	}

	#note(receipt: ReceiptBody, isForAuthor = false, delayMs = 0): void {
		this.list.push({ kind: 'note', receipt, delayMs, isForAuthor });
	}
}
