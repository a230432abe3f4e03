/** Says for one receiver what has become of each incident. Receipts keep a fault together after its cause has ended. */
import type { Severity } from '../../../domain/alarms.ts';
import { explain } from '../alarms/causes.ts';
import { endingOf, isLoss, minersOf, overlap } from '../alarms/faults.ts';
import { type Group, groupsOf, hasGrown, sectorsOf, severityOf } from '../alarms/group.ts';
import type { Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import type { ReceiptBody } from './receipts.ts';
import { type Finding, wasSent } from './transitions.ts';

export interface Case {
	readonly finding: Finding;
	readonly incident: Incident;
	/** The open incidents that its notification lists. For `lost`, those into which it has turned. */
	readonly consequences: readonly Incident[];
	/** For an effect, the incident that covers it. For a loss, the one that explains it. */
	readonly cause?: Incident | undefined;
}

export class Findings {
	readonly cases: Case[] = [];
	/** The incidents that should wait for an absent member. It may be their cause, make them critical, or go down with them. */
	readonly held: ReadonlySet<string>;
	readonly #mesh: MeshStatus;
	readonly #open: ReadonlyMap<string, ReceiptBody>;
	readonly #minSeverity: Severity;
	readonly #present: ReadonlySet<string>;
	/** Those that the receiver got by themselves, apart from losses. */
	readonly #standalone: ReadonlySet<string>;

	/** `open` has the receipts that are not resolved, by incident. */
	constructor(mesh: MeshStatus, open: ReadonlyMap<string, ReceiptBody>, minSeverity: Severity) {
		this.#mesh = mesh;
		this.#open = open;
		this.#minSeverity = minSeverity;
		this.#present = new Set(mesh.incidents.map(({ id }) => id));
		const receipts = [...open.values()];
		this.#standalone = new Set(
			receipts.flatMap((one) => (wasSent(one) && !isLoss(one.incident) ? one.incident.id : [])),
		);
		const earlier = receipts.map(({ incident }) => incident);
		const all = [...mesh.incidents, ...earlier.filter(({ id }) => !this.#present.has(id))];
		this.held = this.#findHeld(all);
		const explained = explain(all, [...earlier, ...mesh.incidents], mesh.delays, this.#standalone);
		const groups = groupsOf(explained).flatMap(({ cause, consequences }): (Group & { root?: Incident })[] => [
			// A loss is notified by itself, even if its cause is known.
			...consequences.filter(isLoss).map((loss) => ({ cause: loss, consequences: [], root: cause })),
			{ cause, consequences },
		]);
		const leaders = this.#leadersOfLosses(groups.map(({ cause }) => cause).filter(isLoss));
		const followers = Map.groupBy(groups, ({ cause }) => leaders.get(cause.id));
		for (const { root, ...group } of followers.get(undefined) ?? []) {
			this.#visit(group, root, followers.get(group.cause.id) ?? []);
		}
	}

	#findHeld(all: readonly Incident[]): ReadonlySet<string> {
		const impending = this.#mesh.impending.filter(({ id }) => !this.#open.has(id));
		if (impending.length === 0) return new Set();
		const isImpending = (id: string | undefined): boolean => impending.some((one) => one.id === id);
		const feared = explain([...all, ...impending], [], this.#mesh.delays, this.#standalone);
		return new Set(
			feared.flatMap(({ id, code, causedBy }) => {
				if (isImpending(causedBy)) return id;
				const cause = isImpending(id) ? all.find((one) => one.id === causedBy) : undefined;
				return cause?.severity === 'warning' || cause?.code === code ? cause.id : [];
			}),
		);
	}

	/** Losses of one code that wait for their notification share that of the first. Returns its id for each of the others. */
	#leadersOfLosses(losses: readonly Incident[]): ReadonlyMap<string, string> {
		const leaders = new Map<string, string>();
		for (const { incident, joined = [] } of this.#open.values()) {
			// The same deadline can be missed again a day later.
			const isSame = (id: string): boolean => this.#present.has(incident.id) || this.#open.has(id);
			for (const id of joined.filter(isSame)) leaders.set(id, incident.id);
		}
		const waiting = losses.filter(({ id, silenced }) => !this.#open.has(id) && !leaders.has(id) && !silenced);
		const oldestFirst = waiting.toSorted((a, b) => a.sinceWallMs - b.sinceWallMs || a.id.localeCompare(b.id));
		for (const [first, ...others] of Map.groupBy(oldestFirst, ({ code }) => code).values()) {
			for (const { id } of others) leaders.set(id, (first as Incident).id);
		}
		return leaders;
	}

	#visit({ cause, consequences }: Group, root: Incident | undefined, joined: readonly Group[]): void {
		const isPresent = ({ id }: Incident): boolean => this.#present.has(id);
		const ownEffects = (all: readonly Incident[]): Incident[] => all.filter((one) => !isLoss(one));
		const effects = [
			...ownEffects(consequences),
			...joined.flatMap((one) => [one.cause, ...ownEffects(one.consequences)]),
		];
		const receipt = this.#open.get(cause.id);
		// Those that were notified before their cause showed still give it their severity.
		const told = this.#mesh.incidents.filter((one) => one.causedBy === cause.id && this.#standalone.has(one.id));
		const heard = [...effects.filter(isPresent), ...told].filter(({ silenced }) => !silenced || cause.silenced);
		// A warning that was sent before `min_severity` was raised must not be reported as resolved while it lasts.
		const isSevere =
			this.#minSeverity === 'warning' ||
			(wasSent(receipt) && receipt.incident.severity === 'warning') ||
			severityOf({ cause, consequences: heard }) === 'critical';
		const remaining = consequences.filter(isPresent);
		// Incidents that need the same repair share a notification. It lasts until the last of them has ended.
		const isUnfinished =
			wasSent(receipt) &&
			!isLoss(cause) &&
			!cause.silenced &&
			remaining.some(({ code, silenced }) => code === cause.code && !silenced);
		const isOpen = (isPresent(cause) || isUnfinished) && isSevere;
		const losses = receipt === undefined || isPresent(cause) ? [] : this.#lossesOf(receipt, remaining);
		if (isOpen) this.#add(cause.silenced ? 'quiet' : 'open', cause, heard, root);
		else if (losses.length > 0)
			this.#add(losses.some(({ silenced }) => silenced) ? 'lostQuiet' : 'lost', cause, losses);
		else this.#add('ended', cause, remaining);
		for (const effect of effects) {
			const isCovered = isPresent(effect) && (isOpen || receipt !== undefined || !isPresent(cause));
			this.#add(isCovered ? 'effect' : 'ended', effect, [], cause);
		}
	}

	#add(finding: Finding, incident: Incident, consequences: readonly Incident[], cause?: Incident): void {
		this.cases.push({ finding, incident, consequences, cause });
	}

	/** The losses into which an incident has turned. */
	#lossesOf(receipt: ReceiptBody, consequences: readonly Incident[]): readonly Incident[] {
		const { incident, sectors = 0 } = receipt;
		const isFaulty = (one: Incident): boolean => endingOf(one) === 'recovery';
		if (!wasSent(receipt) || ['repair', 'quiet', 'recovery'].includes(endingOf(incident))) return [];
		// The miner may have had faulty sectors before, so they need not be a consequence of the miss.
		if (isLoss(incident) && incident.component === 'deadline')
			return this.#mesh.incidents.filter((one) => isFaulty(one) && overlap(incident.miners ?? [], one.miners));
		if (endingOf(incident) === 'event') return [];
		const losses = consequences.filter((one) => isFaulty(one) || isLoss(one));
		// The deadline may have been notified by itself, and is no consequence then.
		const deadlines = this.#mesh.incidents.filter(
			(one) =>
				one.component === 'deadline' &&
				!losses.includes(one) &&
				(incident.deadline ?? one.deadline) === one.deadline &&
				overlap(minersOf(incident), minersOf(one)),
		);
		return hasGrown(sectors, sectorsOf(losses)) ? [] : [...losses, ...deadlines];
	}
}
