/**
 * Lists the mesh's proving slots for the forecast (mesh-time.ts). `listSlots` reads them from the members' profiles,
 * and `slotStates` says which of them work for one miner. The core has a list of its own, for another question:
 *
 *                     MeshSlot                        ForecastSlot
 *     question        who can prove this now?         would a deadline fit, also after a loss or a repair?
 *     a peer's slots  a number, from its heartbeat    each with its name, device and filters
 *     dead members    left out                        listed, so that their repair can be timed
 *     reserve slots   only this node's                every member's
 *
 * Both get the proof time of a peer's ordinary slot from `publishedTimes`, and both are filled by `fitProofs`.
 */
import { publishedTimes } from '../../../../core/reader.ts';
import type { Member } from '../../observations/members/members.ts';
import { memoize } from '../path/memoize.ts';
import type { PlannedPath } from './planned-path.ts';

export interface ForecastSlot {
	readonly member: Member;
	readonly name?: string | undefined;
	/** The miners and the proof types that the slot accepts. Null means all. */
	readonly miners: readonly number[] | null;
	readonly proofTypes: readonly number[] | null;
	readonly isReserve: boolean;
	/** Stands for the slots of a prover that has none in service, so that their repair can be timed. */
	readonly isOutOfService: boolean;
	/** How long its current proof has run, or 0. */
	readonly elapsedMs: number;
	/** The planning time that its prover publishes. */
	readonly timeOf: (proofType: number) => number | 'untimed' | null;
}

/** `absent`: it works, but the forecast takes its member away. */
export type Availability = 'working' | 'absent' | 'broken';

const ANY_SLOT = { device: null, miners: null, proofTypes: null };

/** Slots that are limited to some miners come first, so that ties leave the general ones free. */
export function listSlots(members: readonly Member[]): readonly ForecastSlot[] {
	const isGeneral = ({ miners, member }: ForecastSlot): boolean => miners === null && member.miners.length === 0;
	return members
		.filter(({ slots }) => slots > 0)
		.flatMap((member) => [...ordinarySlots(member), ...reserveSlots(member)])
		.sort((a, b) => Number(isGeneral(a)) - Number(isGeneral(b)));
}

/** The state of each slot that accepts the miner's partitions. */
export function slotStates(slots: readonly ForecastSlot[], path: PlannedPath): ReadonlyMap<ForecastSlot, Availability> {
	const provers = new Set(path.members('prover'));
	const working = new Set(path.workingMembers('prover'));
	const accepts = ({ member, miners, proofTypes }: ForecastSlot): boolean =>
		provers.has(member) &&
		miners?.includes(path.miner) !== false &&
		proofTypes?.includes(path.summary?.proofType ?? -1) !== false;
	const stateOf = ({ member, name, isOutOfService }: ForecastSlot): Availability => {
		const isAbsent = path.absence.members.includes(member);
		const isIntact = (isAbsent || working.has(member)) && !isOutOfService && path.hasWorkingSlot(member, name);
		if (!isIntact) return 'broken';
		return isAbsent ? 'absent' : 'working';
	};
	return new Map(slots.filter(accepts).map((slot) => [slot, stateOf(slot)]));
}

/** The slots that a member lists, up to the number that the roster grants it. */
function ordinarySlots(member: Member): readonly ForecastSlot[] {
	const { profile, record } = member;
	const listed = profile?.slots ?? Array.from({ length: record?.slots ?? 0 }, () => ANY_SLOT);
	const isOutOfService = listed.length === 0;
	const running = runningProofsMs(member);
	return (isOutOfService ? [ANY_SLOT] : listed).slice(0, member.slots).map(({ device, ...slot }, index) => ({
		...slot,
		member,
		isReserve: false,
		isOutOfService,
		elapsedMs: running[index] ?? 0,
		timeOf: memoize((proofType) => publishedTimes(record?.estimates ?? [], proofType, device).at(-1) ?? 'untimed'),
	}));
}

/** How long each of the member's proofs has run. One that has exceeded its usual time may hang, and does not count. */
function runningProofsMs({ record }: Member): readonly number[] {
	if (record === null) return [];
	const usualMs = Math.min(...record.estimates.flatMap(({ proofType }) => publishedTimes(record.estimates, proofType)));
	return record.leases
		.filter(({ phase, backup }) => phase === 'prove' && !backup)
		.map(({ workSeconds }) => workSeconds * 1000)
		.filter((ms) => ms <= usualMs);
}

/**
 * A reserve slot proves only what the others cannot finish. One without a timing counts as unusable (null), and not as
 * `untimed`. A plan that fails would otherwise seem only to wait for that timing, and would raise no alarm.
 */
function reserveSlots(member: Member): readonly ForecastSlot[] {
	return (member.profile?.reserves ?? []).slice(0, member.slots).map(({ times, ...slot }) => ({
		...slot,
		member,
		isReserve: true,
		isOutOfService: false,
		elapsedMs: 0,
		timeOf: (proofType) => times.find((time) => time.proofType === proofType)?.p95Ms ?? null,
	}));
}
