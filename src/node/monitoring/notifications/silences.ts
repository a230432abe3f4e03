/**
 * Acks and mutes. Every node publishes all that it knows, and the newest version of each wins. So they outlive the node
 * on which they were typed, even if it leaves the roster.
 */
import { hash } from 'node:crypto';
import { z } from 'zod';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import { fitStatement, shownText as text, wallMs } from '../../base/messaging/bounds.ts';
import type { SharedValues, ValueType } from '../../base/messaging/shared-values.ts';
import { isLoss, membersAtFault } from '../alarms/faults.ts';
import { type Group, groupsOf, hasGrown, sectorsOf, severityOf } from '../alarms/group.ts';
import { type Incident, incidentFields } from '../alarms/incident.ts';
import { hasEnded, type MeshStatus } from '../alarms/mesh-alarms.ts';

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
	reason: text,
	/** The member on which it was typed. */
	by: text,
	untilWallMs: wallMs,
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

export class Silences {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #clock: Clock;
	#known = new Map<string, Silence>();
	/** Since when the incident of each ack has been gone. */
	#goneMs = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, clock: Clock) {
		this.#values = values;
		this.#clock = clock;
	}

	/** Takes in what the members have published. */
	sync(): void {
		this.#merge(this.#values.list(SILENCES).flatMap(({ value }) => value));
	}

	/** Those in force, the first to expire first. */
	list(): Silence[] {
		const now = this.#clock.wallMs();
		return [...this.#known.values()]
			.filter((one) => one.untilWallMs > now)
			.sort((a, b) => a.untilWallMs - b.untilWallMs);
	}

	/** Marks the silenced incidents. A consequence is silenced with its cause, unless it reports a loss. */
	apply(incidents: readonly Incident[]): readonly Incident[] {
		const silences = this.list();
		if (silences.length === 0) return incidents;
		const byId = new Map(incidents.map((incident) => [incident.id, incident]));
		return incidents.map((incident) => {
			const cause = (isLoss(incident) ? undefined : byId.get(incident.causedBy ?? '')) ?? incident;
			const found = silences.findLast((silence) => covers(silence, incident) || covers(silence, cause));
			return found ? { ...incident, silenced: { kind: found.kind, untilWallMs: found.untilWallMs } } : incident;
		});
	}

	ack(group: Group, terms: Terms): Silence {
		const { id, code, subject, scope, nodes, summary } = group.cause;
		const count = sectorsOf([group.cause, ...group.consequences]);
		const incident = { code, subject, scope, nodes: nodes.slice(0, limits.alertSenders), summary, count };
		return this.#add({ id, kind: 'ack', incident: { ...incident, severity: severityOf(group) } }, terms);
	}

	/** Replaces an earlier mute of the same node and code. */
	mute({ node, code }: Pick<Silence, 'node' | 'code'>, terms: Terms): Silence {
		const id = hash('sha256', `mute/${node ?? ''}/${code ?? ''}`).slice(0, 16);
		return this.#add({ id, kind: 'mute', ...(node && { node }), ...(code && { code }) }, terms);
	}

	end(silence: Silence): Silence {
		return this.#write({ ...silence, untilWallMs: 0 });
	}

	/** Takes one that another member hands over, ahead of its statement. */
	adopt(silence: Silence): void {
		this.#merge([silence]);
	}

	/** Ends each ack whose incident has grown or is resolved. */
	endAcks(mesh: MeshStatus): void {
		const now = this.#clock.now();
		const groups = groupsOf(mesh.incidents);
		const goneMs = new Map<string, number>();
		for (const ack of this.list()) {
			if (ack.incident === undefined) continue;
			const { severity, count = 0 } = ack.incident;
			const group = groups.find(({ cause }) => cause.id === ack.id);
			const sectors = group === undefined ? 0 : sectorsOf([group.cause, ...group.consequences]);
			const isWorse = group !== undefined && severity === 'warning' && severityOf(group) === 'critical';
			const isGone = !mesh.incidents.some(({ id }) => id === ack.id) && hasEnded(ack.incident, mesh);
			if (isGone) goneMs.set(ack.id, this.#goneMs.get(ack.id) ?? now);
			if (isWorse || hasGrown(count, sectors) || now - (goneMs.get(ack.id) ?? now) >= mesh.delays.resolveMs)
				this.end(ack);
			else if (count === 0 && sectors > 0) this.#write({ ...ack, incident: { ...ack.incident, count: sectors } });
		}
		this.#goneMs = goneMs;
	}

	#add(target: Pick<Silence, 'id' | 'kind' | 'node' | 'code' | 'incident'>, { forMs, ...terms }: Terms): Silence {
		const others = this.list().filter(({ id }) => id !== target.id);
		const untilWallMs = this.#clock.wallMs() + forMs;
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
		const all = [...incoming, ...this.#known.values()]
			.filter(({ keptWallMs }) => keptWallMs > now)
			.sort((a, b) => a.changedWallMs - b.changedWallMs || b.untilWallMs - a.untilWallMs);
		const newest = [...new Map(all.map((silence) => [silence.id, silence])).values()];
		// If space runs out, ended ones go first.
		const kept = fit(newest.sort((a, b) => b.untilWallMs - a.untilWallMs || b.changedWallMs - a.changedWallMs));
		if (kept.length === this.#known.size && kept.every((one) => this.#known.get(one.id) === one)) return;
		this.#known = new Map(kept.map((silence) => [silence.id, silence]));
		this.#values.publish(SILENCES, 'all', kept);
	}
}

const fit = (silences: readonly Silence[]): Silence[] => fitStatement(silences.slice(0, limits.silences));

function covers({ id, kind, node, code }: Silence, incident: Incident): boolean {
	if (kind === 'ack') return id === incident.id;
	const members = [...membersAtFault(incident), ...(incident.scope === 'node' ? incident.nodes : [])];
	return (code ?? incident.code) === incident.code && (node === undefined || members.includes(node));
}
