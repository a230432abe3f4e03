/**
 * Stores acks and mutes, which are both called silences. An ack stops the reminders of an open incident. A mute also
 * holds back future incidents of a member or an alarm code. This file marks the incidents that a silence applies to
 * (silence-scope.ts), and changes.ts decides what is sent.
 *
 * Invariant: a silence holds only while its incidents do no more harm than it covers (harm.ts). What is repaired is no
 * longer covered.
 *
 * Example: the operator acknowledges a lost disk with 300 sectors.
 *
 *     50 of them become faulty       the ack holds
 *     200 are restored               it holds, and now covers only the other 100
 *     one of those 200 fails again   it no longer holds, so the disk pages again
 *
 * Every node publishes all silences that it knows, and the newest version of each wins. So a silence outlives the node
 * on which it was typed.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { PosterError } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import { fitStatement } from '../../base/messaging/bounds.ts';
import type { SharedValues } from '../../base/messaging/shared-values.ts';
import { type Group, sectorsOf } from '../alarms/group.ts';
import { groupIdOf, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { Harms } from './harm.ts';
import { KnownLosses } from './known-losses.ts';
import { SILENCES, type Silence, silenceSchema } from './silence-record.ts';
import { coveredByAck, isMiss, isNewCause, type Mesh, type Scope, scopesOf, severityToCover } from './silence-scope.ts';

/** Who sets a silence, why, and for how long. */
export type Terms = Pick<Silence, 'reason' | 'by'> & { readonly forMs: number };

export class Silences {
	readonly #values: Pick<SharedValues, 'publish' | 'list'>;
	readonly #clock: Clock;
	readonly #log: Log;
	readonly #losses: KnownLosses;
	/** The newest version of each silence, by id. Ended ones stay until their `keptWallMs`. Only `#merge` changes it. */
	#byId = new Map<string, Silence>();
	/**
	 * When each wait of `update` began. The key is `gone/ID` for an ack whose incidents are gone, and `ID` for a silence
	 * that covers more than is left. Each update drops the waits whose condition no longer holds.
	 */
	#waitingSinceMs = new Map<string, number>();

	constructor(values: Pick<SharedValues, 'publish' | 'list'>, clock: Clock, log: Log) {
		this.#log = log;
		this.#values = values;
		this.#clock = clock;
		this.#losses = new KnownLosses(values, clock);
	}

	/** Merges the silences and known losses that the members have published. */
	sync(): void {
		this.#merge(this.#values.list(SILENCES).flatMap(({ value }) => value));
		this.#losses.sync();
	}

	/** The silences that have not ended, the first to expire first. */
	list(): Silence[] {
		const now = this.#clock.wallMs();
		return [...this.#byId.values()]
			.filter((one) => one.untilWallMs > now)
			.sort((a, b) => a.untilWallMs - b.untilWallMs);
	}

	/** Like `list`, but without the silences whose incidents have outgrown them. */
	inForce(mesh: Mesh): Silence[] {
		return this.#scopes(mesh).flatMap(({ silence, isExceeded }) => (isExceeded ? [] : silence));
	}

	/**
	 * Marks the silenced incidents, and lowers known losses to warnings. If both an ack and a mute apply, the mark is
	 * that of the ack, because only an ack turns lost power into a known loss.
	 */
	apply(mesh: Mesh): readonly Incident[] {
		const marks = new Map<string, NonNullable<Incident['silenced']>>();
		for (const { silence, group, isExceeded } of this.#scopes(mesh)) {
			if (isExceeded) continue;
			const { kind, untilWallMs } = silence;
			for (const { id } of group) {
				if (marks.get(id)?.kind !== 'ack') marks.set(id, { kind, untilWallMs });
			}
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
		const severity = severityToCover(all);
		const incident = { code, subject, scope, nodes: nodes.slice(0, limits.alertSenders), summary, severity };
		const covered = { severity, ...coveredByAck(group, open) };
		return this.#add({ id, kind: 'ack', incident: { ...incident, count: sectorsOf(all) }, covered }, terms);
	}

	/** Replaces an earlier mute of the same node and code. */
	mute({ node, code }: Pick<Silence, 'node' | 'code'>, terms: Terms): Silence {
		const id = hash('sha256', `mute/${node ?? ''}/${code ?? ''}`).slice(0, 16);
		return this.#add({ id, kind: 'mute', ...(node && { node }), ...(code && { code }) }, terms);
	}

	/** Writes a version that has expired. A deleted silence would come back from the other members. */
	end(silence: Silence): Silence {
		return this.#write({ ...silence, untilWallMs: 0 });
	}

	/** Accepts a silence that another member sends directly, before gossip delivers it. */
	adopt(silence: Silence): void {
		this.#merge([silence]);
	}

	/**
	 * Makes each silence follow its incidents, and publishes the changes. Call it after each pass. An ack ends when its
	 * incidents have stayed away. Any other silence stores what it covers now: the ids of its incidents in `joined`, and
	 * their numbers of sectors in `harm`.
	 */
	update(mesh: MeshStatus): void {
		this.#losses.update(mesh);
		this.#capDurations(mesh);
		const now = this.#clock.now();
		const harms = new Harms(mesh.incidents);
		const isOpen = (id: string): boolean => mesh.incidents.some((incident) => incident.id === id);
		const previousWaits = this.#waitingSinceMs;
		this.#waitingSinceMs = new Map();
		// Starts or continues a wait, and says whether it is over. A wait that this update does not ask about is dropped.
		const hasWaited = (key: string, forMs: number): boolean => {
			const sinceMs = previousWaits.get(key) ?? now;
			this.#waitingSinceMs.set(key, sinceMs);
			return now - sinceMs >= forMs;
		};
		for (const scope of this.#scopes(mesh)) {
			const { silence, coverage, group } = scope;
			const { id, kind } = silence;
			// A fault that returns within `collectMs` is the same incident, so its ack is kept that long.
			if (kind === 'ack' && group.length === 0 && !isOpen(id)) {
				if (hasWaited(`gone/${id}`, mesh.delays.collectMs)) this.end(silence);
				continue;
			}
			const added = this.#incidentsToRecord(scope, mesh);
			const joined = [...new Set([...coverage.joined.filter(isOpen), ...added.map((one) => one.id)])];
			const covered = { severity: coverage.severity, harm: harms.remaining(coverage.harm, group), joined };
			if (isDeepStrictEqual(covered, silence.covered)) continue;

			// Lower counts wait, because a flaky disk can pass one check. These four changes do not depend on such a check.
			const isFirstCount = silence.covered === undefined;
			const hasWidened = coverage.harm !== silence.covered?.harm;
			const isRecovery = harms.isLoweredByRecovery(coverage.harm, covered.harm);
			const hasNewIncident = joined.some((one) => !coverage.joined.includes(one));
			const isCertain = isFirstCount || hasWidened || isRecovery || hasNewIncident;
			if (isCertain || hasWaited(id, mesh.delays.togetherMs)) this.#write({ ...silence, covered });
		}
	}

	/** The incidents whose ids a silence must store. */
	#incidentsToRecord({ silence, coverage, group }: Scope, mesh: Mesh): Incident[] {
		// A miss stays listed after the repair has lowered the ack's counts. Only its id keeps it acknowledged then.
		if (silence.kind === 'ack') return group.filter(isMiss);
		// A mute stores the causes whose first minutes are over, so that they can never widen it again.
		return group.filter((one) => groupIdOf(one) === one.id && !isNewCause(one, coverage, mesh, this.#clock));
	}

	/**
	 * A silence that was typed while a clock was ahead would last too long. It is cut to the duration that was asked for.
	 */
	#capDurations({ delays }: Mesh): void {
		for (const silence of this.list()) {
			const untilWallMs = this.#clock.wallMs() + (silence.forMs ?? Infinity);
			if (silence.untilWallMs > untilWallMs + delays.restartMs) this.#write({ ...silence, untilWallMs });
		}
	}

	#scopes(mesh: Mesh): Scope[] {
		return scopesOf(this.list(), mesh, this.#clock);
	}

	#add(target: Pick<Silence, 'id' | 'kind' | 'node' | 'code' | 'incident' | 'covered'>, terms: Terms): Silence {
		const others = this.list().filter(({ id }) => id !== target.id);
		const untilWallMs = this.#clock.wallMs() + terms.forMs;
		// A node that starts after the work has overrun must still learn that it was announced (announced-work.ts).
		const keptWallMs = untilWallMs + (target.kind === 'mute' ? limits.muteMs : 0);
		const silence = silenceSchema.parse({ ...target, ...terms, untilWallMs, changedWallMs: 0, keptWallMs });
		const hasRoom = others.length < limits.silences && fitStatement([...others, silence]).length > others.length;
		if (!hasRoom) {
			throw new PosterError('alerts-too-many', `the mesh already has ${others.length} acks and mutes`, {
				advice: 'End some with `poster-node alerts unack --all` or `poster-node alerts unmute --all`.',
			});
		}
		return this.#write(silence);
	}

	#write(silence: Silence): Silence {
		const old = this.#byId.get(silence.id);
		// The new version must win, even if the clock of the last writer was ahead.
		const changedWallMs = Math.max(this.#clock.wallMs(), (old?.changedWallMs ?? 0) + 1);
		const keptWallMs = Math.max(silence.untilWallMs, silence.keptWallMs, old?.keptWallMs ?? 0);
		const next = { ...silence, changedWallMs, keptWallMs };
		this.#merge([next]);
		return next;
	}

	#merge(incoming: readonly Silence[]): void {
		const now = this.#clock.wallMs();
		const all = [...incoming, ...this.#byId.values()].filter(({ keptWallMs }) => keptWallMs > now).sort(byVersion);
		const newest = [...new Map(all.map((silence) => [silence.id, silence])).values()];
		// If space runs out, the silences that have ended are dropped first.
		newest.sort((a, b) => b.untilWallMs - a.untilWallMs || b.changedWallMs - a.changedWallMs);
		const kept = newest.slice(0, limits.silences);
		const isUnchanged = kept.length === this.#byId.size && kept.every((one) => this.#byId.get(one.id) === one);
		if (isUnchanged) return;
		this.#byId = new Map(kept.map((silence) => [silence.id, silence]));
		// A silence grows with the miners that it covers. One that no longer fits the statement still holds, because each
		// running member got it directly. But a member that restarts cannot get it back.
		const shared = fitStatement(kept);
		this.#values.publish(SILENCES, 'all', shared);
		if (kept.slice(shared.length).some(({ untilWallMs }) => untilWallMs > now))
			this.#log.warn({}, 'some acks and mutes are too large to store, and end if this node restarts; end unused ones');
	}
}

/** Sorts the winning version last: the newest, and then the one that ends first. */
function byVersion(a: Silence, b: Silence): number {
	return a.changedWallMs - b.changedWallMs || b.untilWallMs - a.untilWallMs;
}
