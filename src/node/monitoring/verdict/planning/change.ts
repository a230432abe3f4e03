/**
 * Checks a roster edit or a change of mode before it is made. It forecasts the deadlines twice, and names those that
 * only the change would put at risk. If nothing else would prove them, the change is a loss, which the commands refuse.
 * It also says what a miner lacks for a standby that sends first.
 *
 * Example: two provers share deadlines of 4 partitions, and need 10 minutes per proof. Without one of them, each
 * deadline would take 40 minutes, which is too slow. In active mode that is a loss. In standby mode it is a warning,
 * because the miner software still proves.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { MODES } from '../../../../domain/modes/mode.ts';
import { type Component, SOFTWARE } from '../../../../domain/monitoring/path.ts';
import { ROLES } from '../../../../domain/roster.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { coarseDuration, countOf } from '../../../../text/format.ts';
import { minersText } from '../../../../text/lists.ts';
import { queryMiner } from '../../../base/control/routes.ts';
import { headline } from '../../alarms/incident.ts';
import { provingOff } from '../../observations/miner-software/find-software.ts';
import { probersOf } from '../miner-software.ts';
import { callersFor } from '../path/attached-software.ts';
import { isSubmitting, type Situation } from '../path/situation.ts';
import { NO_ABSENCE } from './absence.ts';
import { Forecast } from './forecast.ts';
import { collectInBatches, outlooksOf, type WindowOutlook } from './outlook.ts';
import { PlannedPath } from './planned-path.ts';
import { type Misfit, PROBLEMS, whyNot } from './problems.ts';
import { type Window, windowsOf } from './windows.ts';

const count = z.int().min(0);
const Grant = z.object({
	id: z.string(),
	roles: z.array(z.enum(ROLES)).readonly(),
	slots: count,
	miners: z.array(count).readonly(),
});

export const Change = z.strictObject({
	/** The ids of the members that leave. */
	removed: z.array(z.string()).default([]),
	/** The members whose entry in the roster changes. */
	changed: z.array(Grant).default([]),
	/** The miners that leave the roster. */
	removedMiners: z.array(queryMiner).default([]),
	modes: z.record(queryMiner, z.enum(MODES)).default({}),
	/** The miners whose standby will send before the miner software can. */
	sendingFirst: z.array(queryMiner).default([]),
});
type Change = z.infer<typeof Change>;

/** A fault of one of these keeps the miner software from landing a proof. */
const SOFTWARE_PATH: readonly Component[] = [...SOFTWARE, 'caller', 'caller-sender'];

export interface ChangeReport {
	readonly warnings: readonly string[];
	/** Names the deadlines that would lose sectors, and the cause. */
	readonly loss?: string | undefined;
}

export async function checkChange(
	clock: Pick<Clock, 'nextTurn'>,
	situation: Situation,
	change: Change,
): Promise<ChangeReport> {
	const changed = applyChange(situation, change);
	const miners = situation.miners.filter((miner) => change.sendingFirst.includes(minerAddress(miner)));
	const paths = miners.map((miner) => new PlannedPath(changed, miner));
	const endangered = await endangeredWindows(clock, situation, changed);
	const lost = endangered.filter(({ isLost }) => isLost);
	const warning = describe(situation, endangered);
	return { warnings: [warning ?? [], sendingFirstWarnings(paths)].flat(), loss: describe(situation, lost) };
}

function sendingFirstWarnings(paths: readonly PlannedPath[]): readonly string[] {
	const alone = paths.filter((path) => path.workingMembers('submitter').length < 2).map(({ address }) => address);
	const unprobed = paths.filter((path) => probersOf(path, 'caller-process').length === 0).map(({ address }) => address);
	const warnings: string[] = [];
	if (alone.length > 0)
		warnings.push(
			`no second submitter works for ${minersText(alone)}. If the only one fails between two messages, software that sends partitions in batches can no longer land the rest. Give another member that role.`,
		);
	if (unprobed.length > 0)
		warnings.push(
			`no member probes the miner software of ${minersText(unprobed)}. While the mesh sends first, that software can die without a page, and you lose its blocks. Add its \`api\` to [[miner_software]].`,
		);
	return warnings;
}

interface Endangered extends Window {
	readonly reason: string;
	/** Neither the mesh nor the miner software would land its proofs. */
	readonly isLost: boolean;
}

/** Finds nothing for a miner whose deadlines are unknown. */
async function endangeredWindows(
	clock: Pick<Clock, 'nextTurn'>,
	situation: Situation,
	changed: Situation,
): Promise<readonly Endangered[]> {
	if (situation.epoch < 0) return [];
	const windows = windowsOf(situation).filter(({ partitions }) => partitions > 0);
	const current = new Forecast(situation, NO_ABSENCE, windows);
	// Each result has one entry for each of the `windows`, in their order.
	const risksIn = (forecast: Forecast): Promise<readonly Risk[]> => {
		const risks = outlooksOf(forecast).map((outlook) => riskOf(forecast, outlook, current));
		return collectInBatches(clock, risks);
	};
	const before = await risksIn(current);
	const after = await risksIn(new Forecast(changed, NO_ABSENCE, windows));
	return after.flatMap((risk, i) => {
		const reason = addedRisk(before[i] as Risk, risk);
		const isLost = [...risk.values()].every((failure) => failure?.isCertain);
		return reason === undefined ? [] : { ...(windows[i] as Window), reason, isLost };
	});
}

function describe({ epoch, epochMs }: Situation, endangered: readonly Endangered[]): string | undefined {
	const [first] = endangered;
	if (first === undefined) return undefined;
	const deadlines = countOf(new Set(endangered.map(({ summary }) => summary)).size, 'deadline');
	const miners = minersText([...new Set(endangered.map(({ miner }) => minerAddress(miner)))]);
	const which = `Deadline ${first.summary.index} of ${minerAddress(first.miner)}`;
	const closesIn = coarseDuration((first.close - epoch) * epochMs);
	return `this puts ${deadlines} of ${miners} at risk. ${which} closes in ${closesIn}: ${first.reason}.`;
}

/**
 * Two sides can land a deadline's proofs. Active mode relies on the mesh, watch and shadow mode on the miner software,
 * and standby on both. A risk has one entry for each such side: why it would fail, or undefined if it would work.
 */
type Risk = ReadonlyMap<'mesh' | 'software', Failure | undefined>;

interface Failure {
	readonly reason: string;
	/** False if lotus-miner would fall back to its own prover, which we cannot time. */
	readonly isCertain: boolean;
}

/** `current` is the forecast before the change. */
function riskOf({ situation, pathOf }: Forecast, outlook: WindowOutlook, current: Forecast): Risk {
	const { miner, summary } = outlook.window;
	const path = pathOf(miner);
	// Sectors that nobody can read today must not hide what the change costs.
	const problems = outlook.problems.filter((one) => one !== 'sectors-lost' || outlook.lostSectors > summary.atRisk);
	const misfit = { ...outlook, problems };
	const risk = new Map<'mesh' | 'software', Failure | undefined>();
	if (isSubmitting(situation, miner)) risk.set('mesh', failureOf(whyNot(misfit) || faultOf(path, ['sender'])));
	if (situation.modeOf(miner) !== 'active') risk.set('software', softwareFailure(path, current.pathOf(miner), misfit));
	return risk;
}

/** `misfit` says why the mesh would not make the proofs. That matters only to software that requests them. */
function softwareFailure(path: PlannedPath, before: PlannedPath, misfit: Misfit): Failure | undefined {
	const off = provingOff(path.software());
	const fault = off ? `${off.reason} ${off.advice}`.replace(/\.$/, '') : faultOf(path, SOFTWARE_PATH);
	if (fault !== undefined) return failureOf(fault);
	if (path.situation.oldWindowPost(path.miner) === 'off')
		return failureOf(`WindowPoSt is switched off in ${path.software().program.name}`);
	// The change may remove the last adapter, while the software is still set to call it.
	const served = path.situation.miners.includes(path.miner) ? callersFor(path, 'window') : [];
	const callers = [...callersFor(before, 'window'), ...served];
	if (callers.length === 0) return undefined;
	// It sends the proofs itself, and may also read the sectors itself.
	const readsItself = callers.every(({ program }) => program.suppliesVanilla === 'always');
	const unneeded: readonly unknown[] = readsItself ? ['chain', 'submitter', 'storage'] : ['chain', 'submitter'];
	const problems = misfit.problems.filter((one) => !unneeded.includes(PROBLEMS[one].role));
	const reason = served.length > 0 ? whyNot({ ...misfit, problems }) : PROBLEMS['no-adapter'].text;
	return failureOf(reason, !callers.every(({ provesItself }) => provesItself));
}

function failureOf(reason: string | undefined, isCertain = true): Failure | undefined {
	return reason ? { reason, isCertain } : undefined;
}

function faultOf(path: PlannedPath, components: readonly Component[]): string | undefined {
	const fault = components.flatMap((one) => path.faults(one)).at(0);
	return fault && headline(fault);
}

/** The change matters if it breaks a side that worked, or gives up the last side that works. */
function addedRisk(before: Risk, after: Risk): string | undefined {
	const workedBefore = [...before.keys()].filter((side) => before.get(side) === undefined);
	if (workedBefore.length === 0) return undefined;
	const [newFailure] = workedBefore.flatMap((side) => after.get(side) ?? []);
	if (newFailure !== undefined) return newFailure.reason;
	// For example, the operator leaves standby for watch mode while the miner software is down.
	const failures = [...after.values()];
	return failures.every((failure) => failure !== undefined) ? failures[0]?.reason : undefined;
}

function applyChange(situation: Situation, { removed, changed: grants, removedMiners, modes }: Change): Situation {
	const members = situation.members
		.filter(({ id }) => !removed.includes(id))
		.map((member) => {
			const grant = grants.find(({ id }) => id === member.id);
			if (grant === undefined) return member;
			return { ...member, roles: grant.roles, slots: grant.slots, miners: grant.miners.map(actorId) };
		});
	const miners = situation.miners.filter((miner) => !removedMiners.includes(minerAddress(miner)));
	return {
		...situation,
		members,
		miners,
		modeOf: (miner: ActorId) => modes[minerAddress(miner)] ?? situation.modeOf(miner),
	};
}
