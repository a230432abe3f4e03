/**
 * Acks and mutes, which are both called silences. An ack stops the reminders of an open incident. A mute also keeps back
 * future incidents of a member or an alarm code. This file only marks incidents, and changes.ts decides what is sent.
 *
 * Invariant: a silence holds only while its incidents do no more harm than it covers (harm.ts). An ack covers the harm at
 * the time when it was typed. A mute may precede its incident, so it covers the harm of that incident's first minutes.
 *
 * Example: the operator acknowledges a lost disk with 300 sectors.
 *
 *     50 of them become faulty       the ack holds
 *     200 are restored               it holds, and now covers only the other 100
 *     one of those 200 fails again   it no longer holds, so the disk pages again
 *
 * Every node publishes all silences that it knows, and the newest version of each wins. So a silence outlives the node on
 * which it was typed.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { fitStatement, shownText as text, wallMs } from '../../base/messaging/bounds.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { explain } from '../alarms/causes.ts';
import { isAftermath, isLoss, membersAtFault } from '../alarms/faults.ts';
import { alikeIn, type Group, groupsOf, sectorsOf, severityOf } from '../alarms/group.ts';
import { type Incident, incidentFields } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { assign } from './assign.ts';
import { type Coverage, Harms, harmSchema, includesProofs } from './harm.ts';
import { KnownLosses } from './known-losses.ts';

export const silenceSchema = z.object({
	/** An ack has the id of its incident. */
	id: z.hex().length(16),
	kind: z.enum(['ack', 'mute']),
	/** A mute covers the incidents that match both. */
	node: text.optional(),
	code: text.optional(),
	/** The incident of an ack, with the severity and the sectors of its group at that time. */
	incident: incidentFields
		.pick({ code: true, subject: true, severity: true, scope: true, nodes: true, summary: true, count: true })
		.optional(),
	/** The harm and the incidents that it covers. Absent before release 0.8. */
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
	untilWallMs: wallMs,
	/** The duration that was asked for. Absent before release 0.9. */
	forMs: wallMs.optional(),
	/** The version. */
	changedWallMs: wallMs,
	/** The last expiry of any version. Until then, a member that was away could bring back an older one. */
	keptWallMs: wallMs,
});
export type Silence = z.infer<typeof silenceSchema>;
export type Terms = Pick<Silence, 'reason' | 'by'> & { readonly forMs: number };

const SILENCES: ValueType<Silence[]> = {
	name: 'alert-silences',
	schema: z.array(silenceSchema),
	epochs: limits.incidentEpochs,
	renew: true,
};

type Mesh = Pick<MeshStatus, 'incidents' | 'delays'>;

/** A silence with the open incidents that it concerns. */
interface Scope {
	readonly silence: Silence;
	readonly coverage: Coverage;
	readonly group: readonly Incident[];
	/** True while the group does more harm than the silence covers. It then silences nothing. */
	readonly isExceeded: boolean;
}

export class Silences {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #clock: Clock;
	readonly #losses: KnownLosses;
	#known = new Map<string, Silence>();
	/** Since when each silence has had no incident, or has covered more than is left. */
	#sinceMs = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, clock: Clock) {
		this.#values = values;
		this.#clock = clock;
		this.#losses = new KnownLosses(values, clock);
	}

	/** Takes in what the members have published. */
	sync(): void {
		this.#merge(this.#values.list(SILENCES).flatMap(({ value }) => value));
		this.#losses.sync();
	}

	/** Those that have not ended, the first to expire first. */
	list(): Silence[] {
		const now = this.#clock.wallMs();
		return [...this.#known.values()]
			.filter((one) => one.untilWallMs > now)
			.sort((a, b) => a.untilWallMs - b.untilWallMs);
	}

	inForce(mesh: Mesh): Silence[] {
		return this.#scopes(mesh).flatMap(({ silence, isExceeded }) => (isExceeded ? [] : silence));
	}

	/** Marks the silenced incidents and the known losses. An ack prevails over a mute, because the verdict depends on it. */
	apply(mesh: Mesh): readonly Incident[] {
		const marks = new Map<string, NonNullable<Incident['silenced']>>();
		for (const { silence, group, isExceeded } of this.#scopes(mesh)) {
			const { kind, untilWallMs } = silence;
			for (const { id } of isExceeded ? [] : group)
				if (marks.get(id)?.kind !== 'ack') marks.set(id, { kind, untilWallMs });
		}
		return mesh.incidents.map(({ silenced: _silenced, ...incident }) => {
			const silenced = marks.get(incident.id);
			return this.#losses.rate(silenced ? { ...incident, silenced } : incident);
		});
	}

	/** `open` lists all open incidents of the mesh. */
	ack(group: Group, open: readonly Incident[], terms: Terms): Silence {
		const { id, code, subject, scope, nodes, summary } = group.cause;
		const all = [group.cause, ...group.consequences];
		const severity = severityOf(group);
		const incident = { code, subject, scope, nodes: nodes.slice(0, limits.alertSenders), summary, severity };
		const covered = { severity, ...coveredByAck(group, open) };
		return this.#add({ id, kind: 'ack', incident: { ...incident, count: sectorsOf(all) }, covered }, terms);
	}

	/** Replaces an earlier mute of the same node and code. */
	mute({ node, code }: Pick<Silence, 'node' | 'code'>, terms: Terms): Silence {
		const id = hash('sha256', `mute/${node ?? ''}/${code ?? ''}`).slice(0, 16);
		return this.#add({ id, kind: 'mute', ...(node && { node }), ...(code && { code }) }, terms);
	}

	end(silence: Silence): Silence {
		return this.#write({ ...silence, untilWallMs: 0 });
	}

	/** Accepts a silence that another member sends directly, before gossip delivers it. */
	adopt(silence: Silence): void {
		this.#merge([silence]);
	}

	/** A silence stops covering what is repaired. An ack ends once its incidents have stayed away for `collectMs`. */
	update(mesh: MeshStatus): void {
		this.#losses.update(mesh);
		this.#shorten(mesh);
		const now = this.#clock.now();
		const harms = new Harms(mesh.incidents);
		const before = this.#sinceMs;
		this.#sinceMs = new Map();
		const hasLasted = (key: string, forMs: number): boolean => {
			this.#sinceMs.set(key, before.get(key) ?? now);
			return now - (before.get(key) ?? now) >= forMs;
		};
		for (const { silence, coverage, group } of this.#scopes(mesh)) {
			const { id, kind } = silence;
			if (kind === 'ack' && group.length === 0 && !mesh.incidents.some((one) => one.id === id)) {
				if (hasLasted(`gone/${id}`, mesh.delays.collectMs)) this.end(silence);
				continue;
			}
			// A mute records the causes whose first minutes are over. An ack records its misses, which outlast its counts.
			const isSettled = (one: Incident): boolean => !one.causedBy && !this.#isBeginning(one, coverage, mesh);
			const added = group.filter(kind === 'mute' ? isSettled : isMiss);
			const isOpen = (one: string): boolean => mesh.incidents.some((incident) => incident.id === one);
			const joined = [...new Set([...coverage.joined.filter(isOpen), ...added.map((one) => one.id)])];
			const covered = { severity: coverage.severity, harm: harms.remaining(coverage.harm, group), joined };
			if (isDeepStrictEqual(covered, silence.covered)) continue;
			const isCertain =
				silence.covered === undefined ||
				coverage.harm !== silence.covered.harm ||
				harms.isRecovery(coverage.harm, covered.harm) ||
				joined.some((one) => !coverage.joined.includes(one));
			if (isCertain || hasLasted(id, mesh.delays.togetherMs)) this.#write({ ...silence, covered });
		}
	}

	/** A silence that was typed while a clock was ahead would last too long. */
	#shorten({ delays }: Mesh): void {
		for (const silence of this.list()) {
			const untilWallMs = this.#clock.wallMs() + (silence.forMs ?? Infinity);
			if (silence.untilWallMs > untilWallMs + delays.restartMs) this.#write({ ...silence, untilWallMs });
		}
	}

	/** True in the first minutes of a cause. A restart makes old incidents look young, so those in `joined` never count. */
	#isBeginning({ id, causedBy, sinceWallMs }: Incident, { joined }: Coverage, { delays }: Mesh): boolean {
		const ageMs = Math.abs(this.#clock.wallMs() - sinceWallMs);
		return !causedBy && !joined.includes(id) && ageMs < delays.downMs + delays.togetherMs;
	}

	#scopes(mesh: Mesh): Scope[] {
		const { incidents } = mesh;
		const silences = this.list();
		if (silences.length === 0) return [];
		const harms = new Harms(incidents);
		const all = silences.map((silence) => ({ silence, coverage: coverageOf(silence, mesh) }));
		const acks = all.flatMap(({ silence, coverage }) => (silence.kind === 'ack' ? coverage : []));
		const assigned = assign(incidents, acks, harms);
		return all.map(({ silence, coverage }) => {
			const group =
				silence.kind === 'ack'
					? ackedBy(coverage, assigned.get(coverage.id) ?? [], incidents)
					: mutedBy(silence, incidents);
			const isExceeded = !harms.covers(coverage, group);
			const mayWiden =
				silence.covered === undefined || (isExceeded && group.some((one) => this.#isBeginning(one, coverage, mesh)));
			if (silence.kind === 'ack' || !mayWiden) return { silence, coverage, group, isExceeded };
			const severity = group.some((one) => one.severity === 'critical') ? 'critical' : 'warning';
			return { silence, coverage: { ...coverage, severity, harm: harms.of(group) }, group, isExceeded: false };
		});
	}

	#add(target: Pick<Silence, 'id' | 'kind' | 'node' | 'code' | 'incident' | 'covered'>, terms: Terms): Silence {
		const others = this.list().filter(({ id }) => id !== target.id);
		const untilWallMs = this.#clock.wallMs() + terms.forMs;
		const silence = silenceSchema.parse({ ...target, ...terms, untilWallMs, changedWallMs: 0, keptWallMs: 0 });
		if (fit([...others, silence]).length <= others.length) {
			throw new PosterError('alerts-too-many', `the mesh already has ${others.length} acks and mutes`, {
				advice: 'End some with `poster-node alerts unack --all` or `poster-node alerts unmute --all`.',
			});
		}
		return this.#write(silence);
	}

	#write(silence: Silence): Silence {
		const old = this.#known.get(silence.id);
		const changedWallMs = Math.max(this.#clock.wallMs(), (old?.changedWallMs ?? 0) + 1);
		const next = {
			...silence,
			changedWallMs,
			keptWallMs: Math.max(silence.untilWallMs, silence.keptWallMs, old?.keptWallMs ?? 0),
		};
		this.#merge([next]);
		return next;
	}

	#merge(incoming: readonly Silence[]): void {
		const now = this.#clock.wallMs();
		// An earlier release passes a silence on without the fields that it does not know.
		const knownFields = ({ covered, forMs }: Silence): number =>
			Number(covered !== undefined) + Number(forMs !== undefined);
		const all = [...incoming, ...this.#known.values()]
			.filter(({ keptWallMs }) => keptWallMs > now)
			.sort(
				(a, b) => a.changedWallMs - b.changedWallMs || b.untilWallMs - a.untilWallMs || knownFields(a) - knownFields(b),
			);
		const newest = [...new Map(all.map((silence) => [silence.id, silence])).values()];
		// If space runs out, ended ones go first.
		const kept = fit(newest.sort((a, b) => b.untilWallMs - a.untilWallMs || b.changedWallMs - a.changedWallMs));
		if (kept.length === this.#known.size && kept.every((one) => this.#known.get(one.id) === one)) return;
		this.#known = new Map(kept.map((silence) => [silence.id, silence]));
		this.#values.publish(SILENCES, 'all', kept);
	}
}

const isMiss = ({ code }: Incident): boolean => code === 'deadline-missed';
const fit = (silences: readonly Silence[]): Silence[] => fitStatement(silences.slice(0, limits.silences));

type Covered = Omit<NonNullable<Silence['covered']>, 'severity'>;

/** `open` lists all open incidents of the mesh. */
function coveredByAck({ cause, consequences }: Group, open: readonly Incident[]): Covered {
	const all = [cause, ...consequences];
	// The other consequences follow their cause, and all silences must fit one statement.
	const joined = all.filter((one) => one.code === cause.code || isAftermath(one)).map((one) => one.id);
	return { harm: new Harms(open).of(all), joined };
}

/**
 * An ack from before release 0.8 has stored one incident of its group, and the group's number of sectors. A restart makes
 * separate faults look like one group. So the ack takes in only incidents that are older than it, or that this number bounds.
 */
function coveredByOlderAck({ id, incident, changedWallMs }: Silence, { incidents, delays }: Mesh): Covered | undefined {
	if (incident === undefined) return undefined;
	const candidates = incidents
		.filter((one) => !isLoss(one) && (one.id === id || one.sinceWallMs <= changedWallMs || sectorsOf([one]) > 0))
		.map(({ silenced: _silenced, ...one }) => one);
	const group = groupsOf(explain(candidates, delays)).find((one) => alikeIn(one).some((alike) => alike.id === id));
	if (group === undefined || sectorsOf([group.cause, ...group.consequences]) > (incident.count ?? 0)) return undefined;
	return coveredByAck(group, incidents);
}

function coverageOf(silence: Silence, mesh: Mesh): Coverage {
	const { id, incident, covered = coveredByOlderAck(silence, mesh), changedWallMs } = silence;
	return {
		id,
		joined: incident === undefined ? [] : [id],
		severity: incident?.severity ?? 'warning',
		harm: undefined,
		wallMs: changedWallMs,
		...covered,
	};
}

/** An operator who has acknowledged that a miner's proofs will not land also expects the missed deadline. */
function ackedBy(ack: Coverage, assigned: readonly Incident[], incidents: readonly Incident[]): Incident[] {
	// An ack has the id of its first incident. If that one has ended while others last, its return is a new fault.
	const isCovered = ({ id }: Incident): boolean => id !== ack.id || ack.joined.includes(id);
	const misses = incidents.filter((one) => isMiss(one) && one.miners?.some((miner) => includesProofs(ack.harm, miner)));
	return [...new Set([...assigned.filter(isCovered), ...misses])];
}

/** A consequence is muted with its cause. One with the code of its cause is a like fault elsewhere, and is not muted. */
function mutedBy({ node, code }: Silence, incidents: readonly Incident[]): Incident[] {
	const matches = (incident: Incident): boolean => {
		const members = [...membersAtFault(incident), ...(incident.scope === 'node' ? incident.nodes : [])];
		return (code ?? incident.code) === incident.code && (node === undefined || members.includes(node));
	};
	const codes = new Map(incidents.filter(matches).map((incident) => [incident.id, incident.code]));
	const isConsequence = (one: Incident): boolean => (codes.get(one.causedBy ?? '') ?? one.code) !== one.code;
	return incidents.filter((one) => codes.has(one.id) || isConsequence(one));
}
