/**
 * The operator can silence notifications in two ways. An ack accepts one open incident with its consequences. A mute
 * matches all incidents of a member or an alarm code, also future ones. Each stores its harm, which is the number of
 * sectors that the operator has accepted (harm.ts).
 *
 * silences.ts calls `scopesOf` at each pass. It finds the open incidents of each silence, and whether they now affect
 * more sectors than it has stored.
 *
 * Invariant: an ack covers at most the harm at the time when it was typed. A mute may be typed before its incident
 * begins, so it starts with the present harm and widens only in the first minutes of each cause that it matches.
 *
 * Example: the operator mutes a storage node, and then stops it.
 *
 *     after 1 minute    the member is down, 300 sectors are at risk    the mute widens to 300 sectors
 *     after 2 hours     its absence now puts 500 sectors at risk       the mute is exceeded, and silences nothing
 */
import type { Clock } from '../../../ports/clock.ts';
import { membersAtFault, outlastsCause } from '../alarms/faults.ts';
import type { Group } from '../alarms/group.ts';
import { groupIdOf, type Incident } from '../alarms/incident.ts';
import type { MeshStatus } from '../alarms/mesh-alarms.ts';
import { assign } from './assign.ts';
import { type Coverage, Harms, includesProofs } from './harm.ts';
import { hasCritical } from './incident-kinds.ts';
import type { Silence } from './silence-record.ts';
import { ackedGroup } from './uncounted-records.ts';

export type Mesh = Pick<MeshStatus, 'incidents' | 'delays' | 'isSettling'>;
type Covered = Omit<NonNullable<Silence['covered']>, 'severity'>;

/** A silence with the open incidents that it concerns. */
export interface Scope {
	readonly silence: Silence;
	/** What it covers now. While a mute widens, this is more than `silence.covered` has stored. */
	readonly coverage: Coverage;
	readonly group: readonly Incident[];
	/** True while the group does more harm than the silence covers. It then silences nothing. */
	readonly isExceeded: boolean;
}

export const isMiss = ({ code }: Incident): boolean => code === 'deadline-missed';

export function scopesOf(silences: readonly Silence[], mesh: Mesh, clock: Clock): Scope[] {
	const { incidents } = mesh;
	if (silences.length === 0) return [];
	const harms = new Harms(incidents);
	const all = silences.map((silence) => ({ silence, coverage: coverageOf(silence, mesh) }));
	const acks = all.flatMap(({ silence, coverage }) => (silence.kind === 'ack' ? coverage : []));
	const assigned = assign(incidents, acks, harms);
	return all.map(({ silence, coverage }) => {
		const isAck = silence.kind === 'ack';
		const group = isAck ? ackedBy(coverage, assigned.get(coverage.id) ?? [], incidents) : mutedBy(silence, mesh);
		const isExceeded = !harms.covers(coverage, group);
		const scope = { silence, coverage, group, isExceeded };
		if (isAck) return scope;

		// Only a mute can widen: to what is open when it is typed, and to what a new cause turns out to cost.
		const isNewMute = silence.covered === undefined;
		const isExceededByNewCause = isExceeded && group.some((one) => isNewCause(one, coverage, mesh, clock));
		if (!isNewMute && !isExceededByNewCause) return scope;
		const severity = severityToCover(group);
		return { silence, coverage: { ...coverage, severity, harm: harms.of(group) }, group, isExceeded: false };
	});
}

/** A flapping fault is listed as a warning between its failures, but an ack or a mute is meant for its returns. */
export function severityToCover(group: readonly Incident[]): Incident['severity'] {
	return hasCritical(group) || group.some(({ isPaused }) => isPaused) ? 'critical' : 'warning';
}

/**
 * True in the first minutes of a cause, while the checks are still finding its consequences. A restart of its reporter
 * makes an old incident look young, so a cause that the mute has already recorded is never new.
 */
export function isNewCause(incident: Incident, { joined }: Coverage, { delays }: Mesh, clock: Clock): boolean {
	if (groupIdOf(incident) !== incident.id || joined.includes(incident.id)) return false;
	const ageMs = Math.abs(clock.wallMs() - incident.sinceWallMs);
	return ageMs < delays.downMs + delays.togetherMs;
}

/** What an ack of this group covers if it is typed now. `open` lists all open incidents of the mesh. */
export function coveredByAck({ cause, consequences }: Group, open: readonly Incident[]): Covered {
	const all = [cause, ...consequences];
	// All silences must fit one statement, so the ack stores only the ids that can outlast the cause. The other
	// consequences are found through their cause.
	const joined = all.filter((one) => one.code === cause.code || outlastsCause(one)).map((one) => one.id);
	return { harm: new Harms(open).of(all), joined };
}

/** `covered` replaces the defaults. They remain for a new mute, and for an old ack whose group cannot be rebuilt. */
function coverageOf(silence: Silence, mesh: Mesh): Coverage {
	const { id, incident, changedWallMs } = silence;
	const rebuilt = silence.covered ? undefined : ackedGroup(silence, mesh);
	const covered = rebuilt ? coveredByAck(rebuilt, mesh.incidents) : silence.covered;
	return {
		id,
		joined: incident === undefined ? [] : [id],
		severity: incident?.severity ?? 'warning',
		harm: undefined,
		wallMs: changedWallMs,
		...covered,
	};
}

/** The incidents that an ack applies to. `assigned` are those that assign.ts has given it. */
function ackedBy(ack: Coverage, assigned: readonly Incident[], incidents: readonly Incident[]): Incident[] {
	// An ack has the id of its first incident. That one leaves `joined` if it ends while the others last. If it then
	// returns, it is a new fault, and the equal id must not silence it.
	const isCovered = ({ id }: Incident): boolean => id !== ack.id || ack.joined.includes(id);
	// An operator who has acknowledged that a miner's proofs will not land also expects the missed deadline.
	const misses = incidents.filter((one) => isMiss(one) && one.miners?.some((miner) => includesProofs(ack.harm, miner)));
	return [...new Set([...assigned.filter(isCovered), ...misses])];
}

/** The incidents that match a mute, and their consequences. */
function mutedBy({ node, code, covered }: Silence, { incidents, isSettling }: Mesh): Incident[] {
	const matches = (incident: Incident): boolean => {
		if (code !== undefined && code !== incident.code) return false;
		const members = [...membersAtFault(incident), ...(incident.scope === 'node' ? incident.nodes : [])];
		return node === undefined || members.includes(node);
	};
	const matchedCodeById = new Map(incidents.filter(matches).map((incident) => [incident.id, incident.code]));
	// Two members that go down together share a group. The mute of one must not hide the other.
	const hasMutedCause = ({ code, causedBy = '', groupedWith = '' }: Incident): boolean =>
		[causedBy, groupedWith].some((id) => (matchedCodeById.get(id) ?? code) !== code);
	// A member that has just returned is no longer a cause, but needs a moment to take up the proofs that it had stopped.
	const awaitsMember = (incident: Incident): boolean => {
		if (!isSettling || incident.code !== 'deadline-at-risk') return false;
		return (incident.miners ?? []).some((miner) => includesProofs(covered?.harm, miner));
	};
	return incidents.filter((one) => matchedCodeById.has(one.id) || hasMutedCause(one) || awaitsMember(one));
}
