/**
 * Remembers the proofs of a miner that the mesh did not send. They show that another program sends, whatever its
 * settings say (old-window-post.ts), and how late it can be (core/submission/schedule/modes.ts). Each chain node takes
 * them from its history, and publishes a note for the other members.
 *
 * Invariant: a proof of the other program shows that it sends, but a proof of the mesh never shows that it has stopped.
 * The mesh may simply have been first. So a landing counts for as long as the history has it.
 *
 * Example: lotus-miner lands the deadline that closes at epoch 160 in epoch 145. The note has both epochs, and for a
 * day also `marginEpochs: 15`.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { PROVING_PERIOD_EPOCHS } from '../../../../domain/chain/chain-timing.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { renewedValue, type SharedValues } from '../../../base/messaging/shared-values.ts';
import type { HistoryRow } from '../history/row.ts';

const OtherSender = z.object({
	/** The close of the last deadline in which the other program has landed a proof. */
	close: z.int().optional(),
	/** The epoch of its last proof. Only this field counts those from a key that the mesh has borrowed. */
	landedEpoch: z.int().optional(),
	/** The fewest epochs that it has left before a close within the last day. */
	marginEpochs: z.int().optional(),
	/** The mesh has landed a deadline since `close`. */
	isMeshLatest: z.boolean(),
	/** Since when the settings have said that the software's WindowPoSt is off. */
	offEpoch: z.int().optional(),
	/** Since when the miner's take-over has been unfinished. */
	changeOverEpoch: z.int().optional(),
	/** When the miner's last rescue began. It stays until the other program has landed a proof again. */
	rescueEpoch: z.int().optional(),
});
export type OtherSender = z.infer<typeof OtherSender>;

/** A dead member cannot forget a landing, so its note expires. */
export const OTHER_SENDERS = renewedValue('other-sender', limits.retentionEpochs, OtherSender);

export function otherSenderNotes(values: Pick<SharedValues, 'list'>, miner: ActorId): OtherSender[] {
	return values.list(OTHER_SENDERS).flatMap(({ subject, value }) => (subject === String(miner) ? value : []));
}

/** True if the miner was rescued, and no proof shows yet that its software works again. */
export function awaitsLanding(notes: readonly Pick<OtherSender, 'landedEpoch' | 'rescueEpoch'>[]): boolean {
	const lastLanding = Math.max(...notes.map(({ landedEpoch = -Infinity }) => landedEpoch));
	return notes.some(({ rescueEpoch }) => rescueEpoch !== undefined && lastLanding <= rescueEpoch);
}

/** Reads the rows once, and answers for any miner. */
export function landingsIn(rows: readonly HistoryRow[], epoch: number): (miner: ActorId) => OtherSender {
	const posts = rows.filter(({ kind }) => kind === 'post');
	const byMiner = Map.groupBy(posts, ({ miner }) => miner);
	return (miner) => {
		const ofMiner = byMiner.get(minerAddress(miner)) ?? [];
		// A `posted` row has a margin only if a node saw the proof land, and the mesh sent none that the chain accepted.
		const others = ofMiner.filter(({ outcome, marginEpochs }) => outcome === 'posted' && marginEpochs !== null);
		const lastClose = others.reduce((last, { close }) => Math.max(last, close), -Infinity);
		const landedEpoch = others.reduce((last, row) => Math.max(last, row.close - (row.marginEpochs ?? 0)), -Infinity);
		// A proof that an outage has delayed says nothing about the usual time.
		const usual = others.filter(({ close, isAfterOutage }) => close > epoch - PROVING_PERIOD_EPOCHS && !isAfterOutage);
		return {
			...(others.length > 0 && { close: lastClose, landedEpoch }),
			...(usual.length > 0 && { marginEpochs: Math.min(...usual.flatMap((row) => row.marginEpochs ?? [])) }),
			isMeshLatest: ofMiner.some(({ outcome, close }) => outcome === 'landed' && close > lastClose),
		};
	};
}
