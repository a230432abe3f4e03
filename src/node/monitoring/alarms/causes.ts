/**
 * One fault raises many alarms: a dead disk also puts sectors at risk, and later makes a proof skip them. This file
 * guesses which incident explains which, so that the operator gets one notification. Start reading at `explain`.
 *
 * Each incident concerns a component, such as a storage path or a slot, and domain/path.ts says what each component
 * depends on. A cause must not have begun clearly after its effect. `findCause` then tries three rules in order:
 *
 * 1. The effect's component uses the cause's on the same member, as a slot uses its parameter file.
 * 2. The cause is at an earlier stage of the miner's proofs and costs as much, as a dead prover before a late deadline.
 * 3. They began together and look like the same fault, as two disks of one server do.
 *
 * Checks run at different intervals, so two incidents count as having begun together if they are at most `togetherMs`
 * apart. Within the shorter `settleMs`, they count as simultaneous (delays.ts).
 *
 * Invariant: `causedBy` names a root, which has no cause itself. The guess decides only grouping and wording. An
 * incident that is put under the wrong cause is still sent if it adds harm (notifications/harm.ts).
 *
 * Example: /mnt/1 fails on the member "disks". The `sectors-at-risk` of that path gets it as its cause, by rule 1. So
 * does the failure of /mnt/2 ten seconds later, by rule 3. If /mnt/3 fails an hour later, it is a root of its own.
 */
import { ALARMS, DEGRADED } from '../../../domain/alarms.ts';
import { COMPONENTS, type Component, type Dependencies } from '../../../domain/path.ts';
import type { Delays } from './delays.ts';
import {
	brokenBy,
	hostsOf,
	isEvent,
	isFaulty,
	membersAtFault,
	minersOf,
	outlastsCause,
	overlap,
	pathsOf,
} from './faults.ts';
import type { Incident } from './incident.ts';

/** True if `cause` can explain `effect`, as far as one condition goes. */
type Relation = (effect: Incident, cause: Incident, delays: Delays) => boolean;

const RANKS = new Map(Object.keys(ALARMS).map((code, rank) => [code, rank]));
const rankOf = ({ code }: Incident): number => RANKS.get(code) ?? RANKS.size;
/** Sorts the preferred cause first: by its row in the catalogue of alarms, and then the oldest. */
const byPreference = (a: Incident, b: Incident): number =>
	rankOf(a) - rankOf(b) || a.sinceWallMs - b.sinceWallMs || a.id.localeCompare(b.id);

/** The row of the incident's component in domain/path.ts. */
export function dependenciesOf({ component }: Incident): Dependencies {
	return component === null ? {} : COMPONENTS[component];
}

/** How long after the cause the effect began. It is negative if the effect came first, which `beganEarlyEnough` limits. */
const lagMs = (effect: Incident, cause: Incident): number => effect.sinceWallMs - cause.sinceWallMs;
const beganTogether: Relation = (effect, cause, { togetherMs }) => lagMs(effect, cause) <= togetherMs;
/** True if the incident's component does not work at all, which affects every deadline. */
const isBroken = (incident: Incident): boolean => brokenBy(incident) !== null;
const sameMiner = (a: Incident, b: Incident): boolean => overlap(minersOf(a), minersOf(b));

/**
 * An incident usually begins when a check finds it, so a cause may appear up to `togetherMs` after its effect. An event
 * such as a missed deadline has an exact time, and nothing that began later can explain it.
 */
const beganEarlyEnough: Relation = (effect, cause, { togetherMs }) =>
	lagMs(effect, cause) >= (isEvent(effect) ? 0 : -togetherMs);

/**
 * A fault that comes and goes stays listed between its failures, with `isPaused`. It can then explain what it has left
 * behind, such as a missed deadline, but nothing that is still broken. A full node that still serves proofs explains
 * only further warnings of that kind.
 */
function mayExplain(effect: Incident, cause: Incident): boolean {
	if (cause.error === DEGRADED && effect.error !== DEGRADED) return false;
	return !cause.isPaused || effect.isPaused === true || outlastsCause(effect);
}

/** True if the effect is on the cause's member and, if the cause is a storage path, on that path. */
function samePlace(effect: Incident, cause: Incident): boolean {
	const isHost = (name: string): boolean => hostsOf(cause).includes(name);
	const atFault = membersAtFault(effect);
	// An effect that blames no member is placed where it is reported. So is the absence of a member, because the reporter
	// itself may be the one that is cut off.
	const isPlacedAtReporters = atFault.length === 0 || effect.component === 'member';
	const isSameMember = (isPlacedAtReporters && effect.nodes.every(isHost)) || atFault.some(isHost);
	if (!isSameMember) return false;
	return cause.component !== 'path' || overlap(pathsOf(effect), pathsOf(cause));
}

/** Rule 1. A mere warning about a component that still works explains only what began together with it. */
const usesLocally: Relation = (effect, cause, delays) => {
	if (!sameMiner(effect, cause) || !samePlace(effect, cause)) return false;
	const isSerious = isBroken(cause) || cause.severity === 'critical';
	return isSerious || beganTogether(effect, cause, delays);
};

/** Rule 1, for a path or a server on another member's machine. */
const isServedBy: Relation = ({ servedBy }, { code, node }) => code === 'member-down' && node === servedBy;

/**
 * Rule 1, for the miner software's full node, which often only one member probes. Suppose that a and b lose their full
 * node at the same moment, and a also reports that the miner software's is down. They probably all use the same one, so
 * that report explains the incident of b too.
 */
function sharesFullNode(incidents: readonly Incident[]): Relation {
	return (effect, cause, delays) =>
		incidents
			.filter((other) => other.code === effect.code && Math.abs(lagMs(effect, other)) <= delays.settleMs)
			.some((other) => usesLocally(other, cause, delays));
}

/**
 * Rule 2. For example, the only prover of f01000 is down, which stops its proofs and so explains its
 * `deadline-at-risk`. The verdict gives each incident two lists of miners. Those in `stops` lose whole proofs, and
 * those in `endangers` may lose some power.
 */
const costsAsMuch: Relation = (effect, cause, delays) => {
	if (!sameMiner(effect, cause)) return false;
	const stopsProofs = Boolean(effect.stops?.length);
	return stopsProofs ? stopsSameProofs(effect, cause, delays) : endangersSamePower(effect, cause, delays);
};

/** An effect that stops whole proofs needs a cause that stops them too. A few unreadable sectors do not explain it. */
const stopsSameProofs: Relation = (effect, cause, delays) => {
	const { stops = [] } = effect;
	const isTogether = beganTogether(effect, cause, delays);
	const isSameDeadline = cause.deadline === undefined ? isTogether : cause.deadline === effect.deadline;
	const affectsThatDeadline = isBroken(cause) || isSameDeadline;
	return affectsThatDeadline && stops.every((miner) => cause.stops?.includes(miner));
};

/** For an effect that stops no whole proof, the cause need only be critical for one of its miners. */
const endangersSamePower: Relation = (effect, cause, delays) => {
	const endangersSameMiner = cause.endangers?.length !== 0 && overlap(minersOf(effect), cause.endangers);
	const isCostly = endangersSameMiner && cause.severity === 'critical';
	// An outcome, such as a skipped sector, can show hours after its cause. If it is a warning, any cause will do.
	if (dependenciesOf(effect).isOutcome) return isCostly || effect.severity === 'warning';
	// A storage node can read through the miner software, and that path is a URL. Its failure shows only when it is next
	// used, which may be long after the software has stopped.
	const isProxy = effect.component === 'path' && URL.canParse(effect.subject);
	// If the software's lost machine is a known member, it does not explain the disks of another member.
	const isElsewhere = cause.component === 'caller-process' && cause.node && effect.node && cause.node !== effect.node;
	return isCostly && (isProxy || (beganTogether(effect, cause, delays) && !isElsewhere));
};

/** Rule 3, for two incidents of one component. Neither really causes the other, so `byPreference` chooses the cause. */
const isSameFault: Relation = (effect, cause, delays) => {
	const isCausePreferred = byPreference(effect, cause) > 0;
	if (!isCausePreferred) return false;
	if (effect.code === cause.code) return isRepeatedFinding(effect, cause, delays);
	return isFoundByTwoChecks(effect, cause, delays);
};

/** Two alarms with different codes describe one fault if they agree on the miner, the deadline, the place and the time. */
const isFoundByTwoChecks: Relation = (effect, cause, delays) => {
	const isSamePart = effect.component !== null && sameMiner(effect, cause) && effect.deadline === cause.deadline;
	// A deadline's proofs are the same on every member, even if one of their alarms names a storage node.
	const isSamePlace = effect.component === 'proof' || samePlace(effect, cause);
	return isSamePart && isSamePlace && beganTogether(effect, cause, delays);
};

/** One check has raised the same alarm twice, as for two disks of a server. */
const isRepeatedFinding: Relation = (effect, cause, delays) => {
	// After a long stop, old and new losses seem to have begun together. Their severity still tells them apart.
	if (isFaulty(effect) && effect.severity !== cause.severity) return false;
	// Only a root can take in others of its code. Otherwise a chain of close failures would join distant ones.
	if (cause.causedBy !== undefined) return false;
	// The mute of one member must not hide another.
	if (effect.silenced?.kind !== cause.silenced?.kind) return false;
	// Some checks number their outages, so that no guess is needed.
	if (cause.outage !== undefined) return effect.outage === cause.outage;
	// Failures within 30 s are one fault wherever they are, as in a power cut. Later ones must share a subject or place.
	if (lagMs(effect, cause) <= delays.settleMs) return true;
	return beganTogether(effect, cause, delays) && (effect.subject === cause.subject || samePlace(effect, cause));
};

/** Returns copies of the incidents, in the same order, with `causedBy` set to the root cause of each. */
export function explain(incidents: readonly Incident[], delays: Delays): Incident[] {
	const all = incidents.map(({ causedBy: _causedBy, ...incident }): Incident => incident);
	const byId = new Map(all.map((incident) => [incident.id, incident]));
	const rootOf = (incident: Incident): Incident => {
		const cause = byId.get(incident.causedBy ?? '');
		return cause === undefined ? incident : rootOf(cause);
	};
	const ordered = all.toSorted(byPreference);
	const byComponent = Map.groupBy(ordered, ({ component }) => component);
	// The text of a lost block already gives its cause, from the record of its request. That needs no guess.
	for (const effect of ordered.filter(({ code }) => code !== 'block-lost')) {
		// An incident that already leads back to the effect cannot be its cause, because that would be a cycle.
		const search: Search = (rule, components = []) =>
			components
				.values()
				.flatMap((component) => byComponent.get(component) ?? [])
				.filter((one) => mayExplain(effect, one) && beganEarlyEnough(effect, one, delays))
				.find((one) => rule(effect, one, delays) && rootOf(one) !== effect);
		const cause = findCause(effect, all, search);
		if (cause !== undefined) effect.causedBy = cause.id;
	}
	return all.map((incident) => (incident.causedBy ? { ...incident, causedBy: rootOf(incident).id } : incident));
}

/** Returns the first incident of these components that can explain the effect by this rule. */
type Search = (rule: Relation, components?: readonly (Component | null)[]) => Incident | undefined;

/** Tries the three rules. `uses` lists the components for rule 1, and `follows` the earlier stages for rule 2. */
function findCause(effect: Incident, all: readonly Incident[], search: Search): Incident | undefined {
	const { uses, follows } = dependenciesOf(effect);
	const usedPart =
		search(usesLocally, uses) ??
		search(isServedBy, effect.servedBy ? ['member'] : []) ??
		search(sharesFullNode(all), uses?.includes('caller-full-node') ? ['caller-full-node'] : []);
	return usedPart ?? search(costsAsMuch, follows) ?? search(isSameFault, [effect.component]);
}
