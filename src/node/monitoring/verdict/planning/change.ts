/**
 * Warns before a roster edit or a change of mode. It forecasts the deadlines twice, and names those that only the
 * change would put at risk. It also says what a miner lacks for a standby that sends first.
 *
 * Example: two provers share deadlines of 4 partitions, and need 10 minutes per proof. Without one of them, each
 * deadline would take 40 minutes, so its removal gets the warning "too slow".
 */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { type ActorId, actorId } from '../../../../domain/ids.ts';
import { MODES } from '../../../../domain/mode.ts';
import { type Component, SOFTWARE } from '../../../../domain/path.ts';
import { ROLES } from '../../../../domain/roster.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { coarseDuration, countOf } from '../../../../text/format.ts';
import { minersText } from '../../../../text/lists.ts';
import { queryMiner } from '../../../base/control/routes.ts';
import { headline } from '../../alarms/incident.ts';
import { probersOf } from '../miner-software.ts';
import { isSubmitting, type Situation } from '../path/situation.ts';
import { NO_ABSENCE } from './absence.ts';
import { Forecast } from './forecast.ts';
import { collectInBatches, outlooksOf, type WindowOutlook } from './outlook.ts';
import { PlannedPath } from './planned-path.ts';
import { whyNot } from './problems.ts';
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
	modes: z.record(queryMiner, z.enum(MODES)).default({}),
	/** The miners whose standby will send before the miner software can. Nodes before release 0.15 refuse this key. */
	sendingFirst: z.array(queryMiner).default([]),
});
type Change = z.infer<typeof Change>;

/** A fault of one of these keeps the miner software from landing a proof. */
const SOFTWARE_PATH: readonly Component[] = [...SOFTWARE, 'caller', 'caller-sender'];

export async function changeWarnings(
	clock: Pick<Clock, 'nextTurn'>,
	situation: Situation,
	change: Change,
): Promise<readonly string[]> {
	const changed = applyChange(situation, change);
	const miners = situation.miners.filter((miner) => change.sendingFirst.includes(minerAddress(miner)));
	const paths = miners.map((miner) => new PlannedPath(changed, miner));
	return [...(await deadlineWarnings(clock, situation, changed)), ...sendingFirstWarnings(paths)];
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

/** Says nothing about a miner whose deadlines are unknown. */
async function deadlineWarnings(
	clock: Pick<Clock, 'nextTurn'>,
	situation: Situation,
	changed: Situation,
): Promise<readonly string[]> {
	const { epoch, epochMs } = situation;
	if (epoch < 0) return [];
	const windows = windowsOf(situation).filter(({ partitions }) => partitions > 0);
	// Each result has one entry for each of the `windows`, in their order.
	const risksIn = (snapshot: Situation): Promise<readonly Risk[]> => {
		const forecast = new Forecast(snapshot, NO_ABSENCE, windows);
		const risks = outlooksOf(forecast).map((outlook) => riskOf(forecast, outlook));
		return collectInBatches(clock, risks);
	};
	const before = await risksIn(situation);
	const after = await risksIn(changed);
	const endangered = after.flatMap((risk, i) => {
		const reason = addedRisk(before[i] as Risk, risk);
		return reason === undefined ? [] : { ...(windows[i] as Window), reason };
	});
	const [first] = endangered;
	if (first === undefined) return [];
	const deadlines = countOf(new Set(endangered.map(({ summary }) => summary)).size, 'deadline');
	const miners = minersText([...new Set(endangered.map(({ miner }) => minerAddress(miner)))]);
	const which = `Deadline ${first.summary.index} of ${minerAddress(first.miner)}`;
	const closesIn = coarseDuration((first.close - epoch) * epochMs);
	return [`this puts ${deadlines} of ${miners} at risk. ${which} closes in ${closesIn}: ${first.reason}.`];
}

/**
 * Two sides can land a deadline's proofs. Active mode relies on the mesh, watch and shadow mode on the miner software,
 * and standby on both. A risk has one entry for each such side: why it would fail, or undefined if it would work.
 */
type Risk = ReadonlyMap<'mesh' | 'software', string | undefined>;

function riskOf({ situation, pathOf }: Forecast, outlook: WindowOutlook): Risk {
	const { miner, summary } = outlook.window;
	const path = pathOf(miner);
	// Sectors that nobody can read today must not hide what the change costs.
	const problems = outlook.problems.filter((one) => one !== 'sectors-lost' || outlook.lostSectors > summary.atRisk);
	const misfit = problems.length > 0 ? whyNot({ ...outlook, problems }) : undefined;
	const faultOf = (components: readonly Component[]): string | undefined => {
		const fault = components.flatMap((one) => path.faults(one)).at(0);
		return fault && headline(fault);
	};
	const risk = new Map<'mesh' | 'software', string | undefined>();
	if (isSubmitting(situation, miner)) risk.set('mesh', misfit ?? faultOf(['sender']));
	if (situation.modeOf(miner) !== 'active') {
		const isAttached = path.requesters().length > 0;
		risk.set('software', faultOf(SOFTWARE_PATH) ?? (isAttached ? misfit : undefined));
	}
	return risk;
}

/** The change matters if it breaks a side that worked, or gives up the last side that works. */
function addedRisk(before: Risk, after: Risk): string | undefined {
	const workedBefore = [...before.keys()].filter((side) => before.get(side) === undefined);
	if (workedBefore.length === 0) return undefined;
	const [newFailure] = workedBefore.flatMap((side) => after.get(side) ?? []);
	if (newFailure !== undefined) return newFailure;
	// For example, the operator leaves standby for watch mode while the miner software is down.
	const reasons = [...after.values()];
	return reasons.every((reason) => reason !== undefined) ? reasons[0] : undefined;
}

function applyChange(situation: Situation, { removed, changed: grants, modes }: Change): Situation {
	const members = situation.members
		.filter(({ id }) => !removed.includes(id))
		.map((member) => {
			const grant = grants.find(({ id }) => id === member.id);
			if (grant === undefined) return member;
			return { ...member, roles: grant.roles, slots: grant.slots, miners: grant.miners.map(actorId) };
		});
	return { ...situation, members, modeOf: (miner: ActorId) => modes[minerAddress(miner)] ?? situation.modeOf(miner) };
}
