/** Describes the proofs that are held and the sectors that are given up. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { CoreReader, HeldProof, MemberGiveUp } from '../../../core/reader.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Health } from '../../monitoring/observations/sectors/api.ts';
import { rangesText } from '../../monitoring/observations/sectors/text.ts';
import type { HeldRow, SectorSet } from './api.ts';

/** The held proofs of one deadline. */
export interface HeldDeadline {
	readonly miner: ActorId;
	readonly deadline: number;
	readonly sectors: Bitfield;
	readonly sendEpoch: number;
	readonly returning: boolean;
	/** It waits only for files that are still arriving. */
	readonly arriving: boolean;
}

export function heldDeadlines(proofs: readonly HeldProof[]): readonly HeldDeadline[] {
	const deadlines = new Map<string, HeldDeadline>();
	for (const { item, sectors, until, isReopened, isArriving } of proofs) {
		const known = deadlines.get(item.key);
		deadlines.set(item.key, {
			miner: item.miner,
			deadline: item.deadline,
			sectors: sectors.union(known?.sectors ?? Bitfield.empty),
			sendEpoch: Math.min(until, known?.sendEpoch ?? until),
			returning: isReopened || known?.returning === true,
			arriving: isArriving && known?.arriving !== false,
		});
	}
	return [...deadlines.values()].sort((a, b) => a.sendEpoch - b.sendEpoch);
}

/** The give-ups in force, each without the sectors of later decisions. */
export function standingGiveUps(core: Pick<CoreReader, 'giveUps'>, miner: ActorId): readonly MemberGiveUp[] {
	let later = Bitfield.empty;
	const standing: MemberGiveUp[] = [];
	for (const decision of core.giveUps(miner).toReversed()) {
		const sectors = decision.sectors.subtract(later);
		if (!decision.undo && sectors.size > 0) standing.unshift({ ...decision, sectors });
		later = later.union(sectors);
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
