/** Statements with which chain nodes announce and withdraw due partitions. */
import type { PartitionIndex } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import type { DuePartition } from '../../domain/work.ts';
import * as wire from './wire.ts';
import { CHALLENGE } from './work-id.ts';

const ORDERED_CHALLENGE = wire.where(
	CHALLENGE,
	'must have its epochs in order',
	({ challenge, open, close }) => challenge <= open && open < close,
);
const ANNOUNCED_CHALLENGE = wire.where(
	ORDERED_CHALLENGE,
	'must be a WindowPoSt without a nonce or a dry run with one',
	({ kind, nonce }) => kind === (nonce === 0 ? 'post' : 'dry'),
);

const DUE_PARTITION: wire.Format<DuePartition> = wire.tuple({
	partition: wire.integer<PartitionIndex>(0, wire.U32_MAX),
	sectorCount: wire.integer(1, limits.manifestSectors),
	sectorRoot: wire.hash,
});

/** ANN: one page of the partitions of a deadline. */
export type Announcement = wire.Value<typeof ANNOUNCEMENT>;
export const ANNOUNCEMENT = wire.tuple({
	challenge: ANNOUNCED_CHALLENGE,
	items: wire.nonEmpty(wire.set(DUE_PARTITION, limits.announcementItems, ({ partition }) => partition)),
});

export const TOMBSTONE_REASONS = ['reorg', 'superseded', 'cancelled'] as const;

/** TOMB: withdraws announced partitions. It has the authority of an ANN and never stops a running proof. */
export type Tombstone = wire.Value<typeof TOMBSTONE>;
export const TOMBSTONE = wire.tuple({
	challenge: ANNOUNCED_CHALLENGE,
	reason: wire.oneOf(TOMBSTONE_REASONS),
	works: wire.nonEmpty(wire.set(wire.work, limits.announcementItems)),
});
