/** Which incident explains which. A cause lies upstream on the same miner's path, and did not begin after its effect. */
import { ALARMS } from '../../../domain/alarms.ts';
import { COMPONENTS, type Component } from '../../../domain/path.ts';
import type { Delays } from './delays.ts';
import { brokenBy, endingOf, hostsOf, membersAtFault, minersOf, overlap, pathsOf } from './faults.ts';
import type { Incident } from './incident.ts';

interface Pair {
	readonly effect: Incident;
	readonly cause: Incident;
	/** From the start of the cause to that of the effect. It can be negative, because a check takes time to find a fault. */
	readonly gapMs: number;
	readonly isTogether: boolean;
	/** The receiver has got the cause by itself. */
	readonly isSent: boolean;
	readonly delays: Delays;
}

const LINKS: readonly (Component | null)[] = ['link', 'connection'];
const RANKS = new Map(Object.keys(ALARMS).map((code, rank) => [code, rank]));
const rankOf = ({ code }: Incident): number => RANKS.get(code) ?? RANKS.size;

/** A rise of the base fee passes the fee limits of the mesh and of the other system at once. */
const isFeeLimit = ({ error }: Incident): boolean => error === 'wallet-fee-cap';

const isAtFault = (incident: Incident, name = ''): boolean => membersAtFault(incident).includes(name);

function sameMiner({ effect, cause }: Pair): boolean {
	return overlap(minersOf(effect), minersOf(cause));
}

function samePlace(pair: Pair): boolean {
	const { effect, cause } = pair;
	const isOnPath = cause.component !== 'path' || overlap(pathsOf(effect), pathsOf(cause));
	return isOnPath && sameMiner(pair) && overlap(hostsOf(effect), hostsOf(cause));
}

/** The relations in which a cause can stand to its effect, the closest first. */
const RELATIONS: readonly ((pair: Pair) => boolean)[] = [
	/** An earlier row of the catalogue describes the same fault better. */
	(pair) => rankOf(pair.cause) < rankOf(pair.effect) && sameComponent(pair),

	/** The effect's component uses the cause's on the same member. A mere warning explains only what began with it. */
	(pair) => {
		const { effect, cause, isTogether } = pair;
		// Another chain node may still see the sectors, so their alarm can show late.
		const hidesSectors = cause.component === 'connection' && effect.error === 'stream-not-connected';
		const isInEffect = brokenBy(cause) !== null || cause.severity === 'critical' || isTogether || hidesSectors;
		return dependsOn(pair, 'uses') && isInEffect && samePlace(pair) && !hasOtherReporter(effect, cause);
	},

	/**
	 * Both ends report a broken link. Links that fail together and in the same way share a tunnel. The alarms from its far
	 * end can arrive after the notification.
	 */
	({ effect, cause, gapMs, isTogether, isSent }) => {
		if (![effect, cause].every(({ component }) => LINKS.includes(component))) return false;
		const isFirst = (rankOf(effect) - rankOf(cause) || gapMs || effect.id.localeCompare(cause.id)) > 0;
		if (isTogether && cause.error !== undefined && cause.error === effect.error) return isFirst || isSent;
		return isFirst && overlap(effect.nodes, hostsOf(cause)) && overlap(cause.nodes, hostsOf(effect));
	},

	/** A failed member explains the alarms that only this member reports, if they began with the failure. */
	({ effect, cause, isTogether }) =>
		cause.component === 'member' && isTogether && effect.nodes.every((name) => hostsOf(cause).includes(name)),

	/** A member that has lost its storage role also withholds the sectors of miners that have other storage nodes. */
	({ effect, cause, isTogether }) =>
		cause.component === 'roles' && effect.component === 'sectors' && isTogether && isAtFault(cause, effect.node),

	/** The cause comes earlier on the miner's path, and no spare covers it there. A warning can explain a lack of evidence. */
	(pair) => {
		const { effect, cause } = pair;
		if (!precedes(pair)) return false;
		if (endingOf(cause) === 'close') return effect.deadline === cause.deadline;
		// In standby mode the other system's faults endanger nothing.
		if (effect.severity === 'warning' && ['caller', 'deadline'].includes(effect.component ?? ''))
			return brokenBy(cause) !== null || cause.component === 'connection';
		// Nor does a shadow proof that skips sectors.
		if (effect.severity === 'warning' && effect.component === 'proof' && brokenBy(cause) !== null) return true;
		const isEnough = cause.severity === 'critical' || effect.component === 'evidence';
		return isEnough && cause.endangers?.length !== 0 && overlap(minersOf(effect), cause.endangers);
	},

	/**
	 * A spare covers the cause, but may be too slow. Such a cause explains only an effect that began with it. A critical
	 * effect first waits for the verdict, which may find a cause without a spare.
	 */
	(pair) => {
		const { effect, cause, isTogether } = pair;
		// The cause of a warning can be critical for another miner.
		const isCovered = effect.severity === 'warning' || (cause.severity === 'warning' && effect.endangers?.length !== 0);
		return precedes(pair) && isTogether && isCovered && endingOf(cause) !== 'close';
	},

	/** Of incidents with one code, the oldest explains the others if they share a component or one member raised them at once. */
	({ effect, cause, gapMs, isTogether, delays }) => {
		if (effect.code !== cause.code || (gapMs || effect.id.localeCompare(cause.id)) <= 0) return false;
		if (cause.outage !== undefined) return effect.outage === cause.outage;
		if (isFeeLimit(effect) && isFeeLimit(cause) && isTogether) return true;
		const { component } = cause;
		// A member that can ask only one other reports the pair, so one wrong clock can have several subjects.
		if (component === 'clock' && isTogether) return true;
		// Members that go down together are one event, and so are late deadlines. The silence of one must not hide another.
		if (cause.code === 'member-down' || cause.code === 'deadline-at-risk')
			return gapMs <= delays.causeMs && effect.silenced?.kind === cause.silenced?.kind;
		if (component === 'member' || component === 'deadline') return false;
		// Some subjects are only the name of a member.
		const isSame = effect.subject === cause.subject || [effect, cause].every((one) => hostsOf(one)[0] === one.subject);
		if (component !== null && COMPONENTS[component].isShared && isSame && isTogether) return true;
		// Every later message waits behind the first that is stuck.
		if (brokenBy(cause) === 'message' && overlap(minersOf(effect), minersOf(cause))) return true;
		const isFoundLate = component !== null && COMPONENTS[component].isFoundLate === true;
		// A scan and a sample of sectors find the same bad path at different times.
		const isSamePath = isTogether && cause.path !== undefined && cause.path === effect.path;
		const isAtOnce = isFoundLate || isSamePath || gapMs < delays.fireMs || endingOf(cause) === 'quiet';
		return isAtOnce && overlap(hostsOf(effect), hostsOf(cause));
	},

	/** The slots of one member show a common fault one after another, each when it next proves. */
	(pair) => brokenBy(pair.cause) === 'slot' && pair.effect.component === 'slot' && pair.gapMs > 0 && samePlace(pair),
];

function sameComponent(pair: Pair): boolean {
	const { effect, cause, isTogether } = pair;
	const { component } = cause;
	if (component === null || component !== effect.component || effect.code === cause.code) return false;
	if (component === 'proof' || component === 'deadline') return sameMiner(pair) && effect.deadline === cause.deadline;
	const isSamePart = effect.subject === cause.subject || effect.subject === hostsOf(effect)[0];
	return samePlace(pair) && (isTogether || (brokenBy(cause) !== null && isSamePart));
}

function precedes(pair: Pair): boolean {
	// One lost sector makes the plan fail, and that must not explain the trouble of every deadline.
	const isExplainedForecast = pair.cause.component === 'plan' && pair.cause.causedBy !== undefined;
	return dependsOn(pair, 'follows') && sameMiner(pair) && !isExplainedForecast;
}

function dependsOn({ effect, cause }: Pair, how: 'uses' | 'follows'): boolean {
	const [dependent, component] = [effect.component, cause.component];
	return dependent !== null && component !== null && COMPONENTS[dependent][how]?.includes(component) === true;
}

/** A fault of one submitter does not explain what another one sees too. */
function hasOtherReporter(effect: Incident, cause: Incident): boolean {
	return membersAtFault(effect).length === 0 && effect.nodes.some((name) => !hostsOf(cause).includes(name));
}

/** How long after its effect a cause may show. An event allows no delay. Two alarms about one member allow any delay. */
function slackMs(effect: Incident, cause: Incident, { togetherMs }: Delays): number {
	if (endingOf(effect) === 'event') return 0;
	const isOneMember = [effect, cause].every((one) => one.component === 'member') && effect.subject === cause.subject;
	return isOneMember ? Infinity : togetherMs;
}

/** The components in which the incident's cause can lie. */
function upstreamOf(incident: Incident): readonly (Component | null)[] {
	const { component } = incident;
	const { uses = [], follows = [] } = component === null ? {} : COMPONENTS[component];
	const payers = isFeeLimit(incident) ? (['submitter', 'caller-sender'] as const) : [];
	const alike = LINKS.includes(component) ? LINKS : [component];
	return [...new Set(['member', ...uses, ...follows, ...alike, ...payers] as const)];
}

/** A cheap test that every relation implies. A lost file server has hundreds of incidents, and this spares most pairs. */
function mayExplain(effect: Incident, component: Component | null): (cause: Incident) => boolean {
	const [dependent, miners] = [effect.component, minersOf(effect)];
	const needsPath = component === 'path' && !(dependent !== null && COMPONENTS[dependent].follows?.includes('path'));
	const paths = needsPath ? pathsOf(effect) : undefined;
	return (cause) => {
		if (cause.code === effect.code) return cause.causedBy === undefined;
		if (component === 'roles' && isAtFault(cause, effect.node)) return true;
		return component === 'member' || (overlap(paths, pathsOf(cause)) && overlap(miners, minersOf(cause)));
	};
}

/** True if the incident can show before its cause. */
export function mayBeEffect(incident: Incident): boolean {
	const { component } = incident;
	return component !== null && (COMPONENTS[component].uses ?? COMPONENTS[component].follows) !== undefined;
}

/**
 * Sets `causedBy` to the first cause of each incident. `earlier` is a previous result: an incident keeps its cause for as
 * long as that is listed, unless more members report it now. The incidents in `standalone` get no cause.
 */
export function explain(
	incidents: readonly Incident[],
	earlier: readonly Incident[],
	delays: Delays,
	standalone: ReadonlySet<string> = new Set(),
): Incident[] {
	const all = incidents.map(({ causedBy: _causedBy, ...incident }): Incident => incident);
	const byId = new Map(all.map((incident) => [incident.id, incident]));
	const rootOf = (incident: Incident): Incident => {
		const cause = byId.get(incident.causedBy ?? '');
		return cause === undefined ? incident : rootOf(cause);
	};
	const isOpen = ({ id, causedBy }: Incident): boolean => causedBy === undefined && !standalone.has(id);
	// The oldest incident of a code must get its own cause before it explains the others.
	const ordered = all.toSorted(
		(a, b) => rankOf(a) - rankOf(b) || a.sinceWallMs - b.sinceWallMs || a.id.localeCompare(b.id),
	);
	// `deadline-missed` replaces `deadline-at-risk`, whose cause it takes over.
	const causes = [...ordered, ...earlier.filter((one) => one.component === 'deadline' && !byId.has(one.id))];
	const byComponent = Map.groupBy(causes, ({ component }) => component);
	// A lost block names its own cause, which the request's record shows.
	for (const effect of ordered.filter((one) => isOpen(one) && one.code !== 'block-lost')) {
		const candidates = upstreamOf(effect).flatMap((component) =>
			(byComponent.get(component) ?? []).filter(mayExplain(effect, component)),
		);
		const pairs = candidates.flatMap((cause): Pair | never[] => {
			const [root, gapMs] = [rootOf(cause), effect.sinceWallMs - cause.sinceWallMs];
			if (root === effect || !byId.has(root.id) || gapMs < -slackMs(effect, cause, delays)) return [];
			return { effect, cause, gapMs, isTogether: gapMs <= delays.togetherMs, isSent: standalone.has(cause.id), delays };
		});
		const found = RELATIONS.values()
			.flatMap((holds) => pairs.values().filter(holds))
			.next().value;
		if (found !== undefined) effect.causedBy = rootOf(found.cause).id;
	}
	for (const { id, causedBy, nodes } of earlier) {
		const [effect, cause] = [byId.get(id), byId.get(causedBy ?? '')];
		if (effect === undefined || cause === undefined || effect.nodes.length > nodes.length) continue;
		// The maintenance of one member must not hide another that went down with it.
		if (effect.code === cause.code && cause.silenced?.kind === 'mute' && !effect.silenced) continue;
		if (isOpen(effect) && rootOf(cause) !== effect) effect.causedBy = cause.id;
	}
	return all.map((incident) => (incident.causedBy ? { ...incident, causedBy: rootOf(incident).id } : incident));
}
