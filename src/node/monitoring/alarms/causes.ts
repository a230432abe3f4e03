/**
 * Guesses which incident explains which. A cause did not begin after its effect, and one of three things holds:
 *
 * 1. The effect's component uses the cause's, in the same place.
 * 2. The cause comes earlier on the miner's path, and costs at least the proofs that the effect costs.
 * 3. They began together and look like the same fault.
 *
 * The guess only groups and words. What it gets wrong is still sent if it adds harm (notifications/harm.ts).
 */
import { ALARMS } from '../../../domain/alarms.ts';
import { COMPONENTS, type Component, type Dependencies } from '../../../domain/path.ts';
import type { Delays } from './delays.ts';
import { brokenBy, endingOf, hostsOf, isFaulty, membersAtFault, minersOf, overlap, pathsOf } from './faults.ts';
import type { Incident } from './incident.ts';

type Relation = (effect: Incident, cause: Incident, delays: Delays) => boolean;

const RANKS = new Map(Object.keys(ALARMS).map((code, rank) => [code, rank]));
const rankOf = ({ code }: Incident): number => RANKS.get(code) ?? RANKS.size;
const inOrder = (a: Incident, b: Incident): number =>
	rankOf(a) - rankOf(b) || a.sinceWallMs - b.sinceWallMs || a.id.localeCompare(b.id);

const traitsOf = ({ component }: Incident): Dependencies => (component === null ? {} : COMPONENTS[component]);
const gapMs = (effect: Incident, cause: Incident): number => effect.sinceWallMs - cause.sinceWallMs;
const beganTogether: Relation = (effect, cause, { togetherMs }) => gapMs(effect, cause) <= togetherMs;
const sameMiner = (a: Incident, b: Incident): boolean => overlap(minersOf(a), minersOf(b));

/** A check can find a cause later than its effect. A missed deadline has an exact time. */
const beganBefore: Relation = (effect, cause, { togetherMs }) =>
	gapMs(effect, cause) >= (endingOf(effect) === 'event' ? 0 : -togetherMs);

/** An incident that blames nobody happens where it is reported. So does an absence, which may be the reporter's own. */
function samePlace(effect: Incident, cause: Incident): boolean {
	const isHost = (name: string): boolean => hostsOf(cause).includes(name);
	const atFault = membersAtFault(effect);
	const isSeenThere = (atFault.length === 0 || effect.component === 'member') && effect.nodes.every(isHost);
	return (
		(isSeenThere || atFault.some(isHost)) && (cause.component !== 'path' || overlap(pathsOf(effect), pathsOf(cause)))
	);
}

const isUsed: Relation = (effect, cause, delays) =>
	sameMiner(effect, cause) &&
	samePlace(effect, cause) &&
	(brokenBy(cause) !== null || cause.severity === 'critical' || beganTogether(effect, cause, delays));

const costsAsMuch: Relation = (effect, cause, delays) => {
	if (!sameMiner(effect, cause)) return false;
	const [{ stops = [] }, isTogether] = [effect, beganTogether(effect, cause, delays)];
	const isSameDeadline = cause.deadline === undefined ? isTogether : cause.deadline === effect.deadline;
	if (stops.length > 0)
		return (brokenBy(cause) !== null || isSameDeadline) && stops.every((miner) => cause.stops?.includes(miner));
	const endangers = cause.endangers?.length !== 0 && overlap(minersOf(effect), cause.endangers);
	const isCostly = endangers && cause.severity === 'critical';
	return traitsOf(effect).isOutcome ? isCostly || effect.severity === 'warning' : isCostly && isTogether;
};

/** The earlier row of the catalogue, or else the older incident, stands for both. */
const isSameFault: Relation = (effect, cause, delays) => {
	if (inOrder(effect, cause) <= 0) return false;
	if (effect.code !== cause.code) {
		const isSamePart = effect.component !== null && sameMiner(effect, cause) && effect.deadline === cause.deadline;
		return isSamePart && samePlace(effect, cause) && beganTogether(effect, cause, delays);
	}
	// After a restart, old and new losses seem to have begun together.
	if (isFaulty(effect) && effect.severity !== cause.severity) return false;
	// The mute of one member must not hide another.
	if (cause.causedBy !== undefined || effect.silenced?.kind !== cause.silenced?.kind) return false;
	if (cause.outage !== undefined) return effect.outage === cause.outage;
	if (gapMs(effect, cause) <= delays.settleMs) return true;
	return beganTogether(effect, cause, delays) && (effect.subject === cause.subject || samePlace(effect, cause));
};

/** Sets `causedBy` to the first cause of each incident. */
export function explain(incidents: readonly Incident[], delays: Delays): Incident[] {
	const all = incidents.map(({ causedBy: _causedBy, ...incident }): Incident => incident);
	const byId = new Map(all.map((incident) => [incident.id, incident]));
	const rootOf = (incident: Incident): Incident => {
		const cause = byId.get(incident.causedBy ?? '');
		return cause === undefined ? incident : rootOf(cause);
	};
	const ordered = all.toSorted(inOrder);
	const byComponent = Map.groupBy(ordered, ({ component }) => component);
	// A lost block names its own cause, which the request's record shows.
	for (const effect of ordered.filter(({ code }) => code !== 'block-lost')) {
		const find = (holds: Relation, components: readonly (Component | null)[] = []): Incident | undefined =>
			components
				.values()
				.flatMap((component) => byComponent.get(component) ?? [])
				.find((one) => beganBefore(effect, one, delays) && holds(effect, one, delays) && rootOf(one) !== effect);
		const { uses, follows } = traitsOf(effect);
		const cause = find(isUsed, uses) ?? find(costsAsMuch, follows) ?? find(isSameFault, [effect.component]);
		if (cause !== undefined) effect.causedBy = cause.id;
	}
	return all.map((incident) => (incident.causedBy ? { ...incident, causedBy: rootOf(incident).id } : incident));
}
