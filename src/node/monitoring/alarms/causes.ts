/**
 * One fault raises many alarms: a dead disk also puts sectors at risk, and later makes a proof skip them. This file
 * decides which incident explains which, for the notifications, the verdict and the history. Start at `explain`.
 *
 * Each incident concerns a component, such as a storage path or a slot, and domain/monitoring/path.ts says what each
 * one depends on. A cause must lie on its effect's path, and must not have begun clearly after it. `findCause` tries:
 *
 * 1. The effect's component uses the cause's on the same member, as a slot uses its parameter file.
 * 2. The cause is at an earlier stage of the miner's proofs and costs as much, as a dead prover before a late deadline.
 * 3. Two checks have found the same part broken.
 *
 * Faults that only begin together do not explain each other. `findCompanion` lets them share a notification. Checks run
 * at different intervals, so "together" means at most `togetherMs` apart, and "at once" `settleMs` (delays.ts).
 *
 * Invariant: `causedBy` names a root, which has no cause itself. An incident that is put into the wrong group is still
 * sent if it adds harm (notifications/harm.ts).
 *
 * Example: /mnt/1 fails, and causes the `sectors-at-risk` of that path. /mnt/2 fails ten seconds later. It has no cause,
 * but it and its own sectors are `groupedWith` /mnt/1. If /mnt/3 fails an hour later, it forms another group.
 */
import { ALARMS, DEGRADED, UNDERPRICED } from '../../../domain/monitoring/alarms.ts';
import { COMPONENTS, type Component, type Dependencies } from '../../../domain/monitoring/path.ts';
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
import { groupIdOf, type Incident } from './incident.ts';

/** True if `cause` can explain `effect`, as far as one condition goes. */
type Relation = (effect: Incident, cause: Incident, delays: Delays) => boolean;

const RANKS = new Map(Object.keys(ALARMS).map((code, rank) => [code, rank]));
const rankOf = ({ code }: Incident): number => RANKS.get(code) ?? RANKS.size;
/** Sorts the preferred cause first: by its row in the catalogue of alarms, and then the oldest. */
const byPreference = (a: Incident, b: Incident): number =>
	rankOf(a) - rankOf(b) || a.sinceWallMs - b.sinceWallMs || a.id.localeCompare(b.id);

/** The row of the incident's component in domain/monitoring/path.ts. */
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

/** Rule 1, for proxy storage, whose path is a URL of the miner software. It may fail long after that has stopped. */
const isReadThrough: Relation = (effect, cause) => URL.canParse(effect.path ?? '') && isCostly(effect, cause);

/**
 * Rule 2. For example, the only prover of f01000 is down, which stops its proofs and so explains its
 * `deadline-at-risk`. The verdict gives each incident two lists of miners. Those in `stops` lose whole proofs, and
 * those in `endangers` may lose some power.
 */
const costsAsMuch: Relation = (effect, cause, delays) => {
	if (!sameMiner(effect, cause)) return false;
	// Sectors cost only the deadlines that have them.
	if (effect.component === 'proof' && cause.deadlines?.includes(effect.deadline ?? -1) === false) return false;
	// A message that waits for a lower base fee needs no member any more.
	if (effect.error === UNDERPRICED && !dependenciesOf(cause).isOnChain) return false;
	return effect.stops?.length ? stopsSameProofs(effect, cause) : endangersSamePower(effect, cause, delays);
};

/** An effect that stops whole proofs needs a cause that stops them too. A few unreadable sectors do not explain it. */
export function stopsSameProofs({ stops = [], deadline }: Incident, cause: Incident): boolean {
	const affectsThatDeadline = isBroken(cause) || cause.deadline === deadline;
	return affectsThatDeadline && stops.length > 0 && stops.every((miner) => cause.stops?.includes(miner));
}

function isCostly(effect: Incident, cause: Incident): boolean {
	const endangersSameMiner = cause.endangers?.length !== 0 && overlap(minersOf(effect), cause.endangers);
	return cause.severity === 'critical' && sameMiner(effect, cause) && endangersSameMiner;
}

/** An outcome, such as a skipped sector, can show hours after its cause. In shadow mode, both are only warnings. */
const endangersSamePower: Relation = (effect, cause, delays) => {
	if (!dependenciesOf(effect).isOutcome) return isCostly(effect, cause) && beganTogether(effect, cause, delays);
	const slowsSameMiner = cause.slows?.length !== 0 && overlap(minersOf(effect), cause.slows);
	return isCostly(effect, cause) || (effect.severity === 'warning' && slowsSameMiner);
};

/** Rule 3. The two must agree on the miner, the deadline, the place and the time, and `byPreference` chooses the cause. */
const isFoundByTwoChecks: Relation = (effect, cause, delays) => {
	if (rankOf(effect) <= rankOf(cause)) return false;
	const isSamePart = effect.component !== null && sameMiner(effect, cause) && effect.deadline === cause.deadline;
	// A deadline's proofs are the same on every member, even if one of their alarms names a storage node.
	const isSamePlace = effect.component === 'proof' || samePlace(effect, cause);
	return isSamePart && isSamePlace && beganTogether(effect, cause, delays);
};

/** One check has raised the same alarm twice, as for two disks of a server. */
const isRepeatedFinding: Relation = (effect, cause, delays) => {
	if (effect.code !== cause.code || byPreference(effect, cause) <= 0) return false;
	// After a long stop, old and new losses seem to have begun together. Their severity still tells them apart.
	if (isFaulty(effect) && effect.severity !== cause.severity) return false;
	// Only a root can take in others of its code. Otherwise a chain of close failures would join distant ones.
	if (groupIdOf(cause) !== cause.id) return false;
	// The mute of one member must not hide another.
	if (effect.silenced?.kind !== cause.silenced?.kind) return false;
	// Some checks number their outages, so that no guess is needed.
	if (cause.outage !== undefined) return effect.outage === cause.outage;
	// Failures within 30 s are one fault wherever they are, as in a power cut. Later ones must share a subject or place.
	if (lagMs(effect, cause) <= delays.settleMs) return true;
	return beganTogether(effect, cause, delays) && (effect.subject === cause.subject || samePlace(effect, cause));
};

/** The machine of the miner software may export the storage, unless that machine is known to be another member. */
const mayShareMachine: Relation = (effect, cause, delays) => {
	const isElsewhere = cause.node && effect.node && cause.node !== effect.node;
	return isCostly(effect, cause) && beganTogether(effect, cause, delays) && !isElsewhere;
};

/** a and b lose their full node at once, and only a probes that of the miner software. They may all use the same one. */
function mayShareFullNode(incidents: readonly Incident[]): Relation {
	return (effect, cause, delays) =>
		incidents
			.filter((other) => other.code === effect.code && Math.abs(lagMs(effect, other)) <= delays.settleMs)
			.some((other) => usesLocally(other, cause, delays));
}

/** Returns copies of the incidents, in the same order, with `causedBy` and `groupedWith` set anew. */
export function explain(incidents: readonly Incident[], delays: Delays, before = incidents): Incident[] {
	const all = incidents.map(({ causedBy: _causedBy, groupedWith: _groupedWith, ...incident }): Incident => incident);
	const byId = new Map(all.map((incident) => [incident.id, incident]));
	const follow = (incident: Incident, nextId: (one: Incident) => string | undefined): Incident => {
		const next = byId.get(nextId(incident) ?? '');
		return next === undefined || next === incident ? incident : follow(next, nextId);
	};
	// At the close, the sectors that a proof lacked become faulty, and their alarm no longer leads to the cause. So the
	// alarms about that deadline, which have one subject, keep the cause that they had `before`.
	const explained = before.filter(({ component, causedBy }) => component === 'proof' && causedBy);
	const earlierCauses = new Map(explained.map(({ subject, causedBy = '' }) => [subject, byId.get(causedBy)]));
	const ordered = all.toSorted(byPreference);
	const byComponent = Map.groupBy(ordered, ({ component }) => component);
	// The text of a lost block already gives its cause, from the record of its request.
	for (const effect of ordered.filter(({ code }) => code !== 'block-lost')) {
		// An incident that already leads back to the effect cannot be its cause, because that would be a cycle.
		const search: Search = (rule, components = []) =>
			components
				.values()
				.flatMap((component) => byComponent.get(component) ?? [])
				.filter((one) => mayExplain(effect, one) && beganEarlyEnough(effect, one, delays))
				.find((one) => rule(effect, one, delays) && follow(one, groupIdOf) !== effect);
		const earlier = effect.component === 'proof' ? earlierCauses.get(effect.subject) : undefined;
		const cause = findCause(effect, search) ?? search((_, one) => one === earlier, earlier && [earlier.component]);
		const companion = cause ? undefined : findCompanion(effect, all, search);
		if (cause) effect.causedBy = cause.id;
		if (companion) effect.groupedWith = companion.id;
	}
	return all.map((incident) => {
		const root = follow(incident, ({ causedBy }) => causedBy);
		const head = follow(root, groupIdOf);
		return {
			...incident,
			...(root !== incident && { causedBy: root.id }),
			...(head !== root && { groupedWith: head.id }),
		};
	});
}

/** Returns the first incident of these components that has this relation to the effect. */
type Search = (rule: Relation, components?: readonly (Component | null)[]) => Incident | undefined;

const isStorage = ({ component }: Incident): boolean => component === 'path' || component === 'sectors';

/** `uses` lists the components for rule 1, and `follows` the earlier stages for rule 2. */
function findCause(effect: Incident, search: Search): Incident | undefined {
	const { uses, follows } = dependenciesOf(effect);
	return (
		search(usesLocally, uses) ??
		search(isServedBy, effect.servedBy ? ['member'] : []) ??
		search(isReadThrough, isStorage(effect) ? ['caller-process'] : []) ??
		search(costsAsMuch, follows) ??
		search(isFoundByTwoChecks, [effect.component])
	);
}

function findCompanion(effect: Incident, all: readonly Incident[], search: Search): Incident | undefined {
	const usesFullNode = dependenciesOf(effect).uses?.includes('caller-full-node');
	return (
		search(mayShareFullNode(all), usesFullNode ? ['caller-full-node'] : []) ??
		search(mayShareMachine, isStorage(effect) ? ['caller-process'] : []) ??
		search(isRepeatedFinding, [effect.component])
	);
}
