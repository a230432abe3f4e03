/**
 * Lists the held proofs and the given-up sectors, for `sectors give-up` and the alarm `proof-held`. A proof that skips
 * unreadable sectors is held back in case they return. Giving the sectors up ends that wait.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { CoreReader, HeldProof, MemberGiveUp } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { rangesText } from '../../monitoring/observations/sectors/alarms/text.ts';
import type { Health } from '../../monitoring/observations/sectors/api.ts';
import type { HeldRow, SectorSet } from './api.ts';

/** The held proofs of one deadline. */
export interface HeldDeadline {
	readonly miner: ActorId;
	readonly deadline: number;
	readonly sectors: Bitfield;
	readonly sendEpoch: number;
	/** Some of the sectors can be read again. */
	readonly returning: boolean;
	/** It waits only for files that are still arriving. */
	readonly arriving: boolean;
}

export function heldDeadlines(proofs: readonly HeldProof[]): readonly HeldDeadline[] {
	const deadlines = new Map<string, HeldDeadline>();
	for (const { item, sectors, until, isReopened, isArriving } of proofs) {
		const soFar = deadlines.get(item.key);
		deadlines.set(item.key, {
			miner: item.miner,
			deadline: item.deadline,
			sectors: sectors.union(soFar?.sectors ?? Bitfield.empty),
			sendEpoch: Math.min(until, soFar?.sendEpoch ?? until),
			returning: isReopened || soFar?.returning === true,
			arriving: isArriving && soFar?.arriving !== false,
		});
	}
	return [...deadlines.values()].sort((a, b) => a.sendEpoch - b.sendEpoch);
}

/**
 * The give-ups in force, oldest first. For each sector, the latest decision counts. If the operator gives up 1-10 and
 * then undoes 1-3, this returns the first decision with the sectors 4-10.
 */
export function standingGiveUps(core: Pick<CoreReader, 'giveUps'>, miner: ActorId): readonly MemberGiveUp[] {
	let decidedLater = Bitfield.empty;
	const standing: MemberGiveUp[] = [];
	for (const decision of core.giveUps(miner).toReversed()) {
		const sectors = decision.sectors.subtract(decidedLater);
		if (!decision.undo && sectors.size > 0) standing.unshift({ ...decision, sectors });
		decidedLater = decidedLater.union(sectors);
	}
	return standing;
}

export function sectorSet(health: Pick<Health, 'summaries'>, miner: ActorId, sectors: Bitfield): SectorSet {
	const size = health.summaries().find(({ minerId }) => minerId === miner)?.sectorSize;
	const powerBytes = size === undefined ? null : size * sectors.size;
	return { miner: minerAddress(miner), sectors: rangesText([...sectors]), count: sectors.size, powerBytes };
}

export function heldRow(health: Pick<Health, 'summaries'>, { miner, sectors, ...rest }: HeldDeadline): HeldRow {
	return { ...sectorSet(health, miner, sectors), ...rest };
}
