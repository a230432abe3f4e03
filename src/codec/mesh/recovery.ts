/**
 * Members share a signed DeclareFaultsRecovered message, as they share that of a proof (submission.ts). A SUB can
 * carry only a proof, so a recovery travels as the extension `recovery/<miner id>`.
 *
 * A recovery belongs to no announced partition. So the statement names its miner, deadline and fault cutoff, from which
 * every member derives the same work id.
 */

import type { RecoveryItem } from '../../domain/chain/recovery.ts';
import { type ActorId, deadlineIndex, epoch, workIdOf } from '../../domain/ids.ts';
import { limits } from '../../domain/limits.ts';
import { minerAddress } from '../chain/address.ts';
import { decodeSignedMessage } from '../chain/message.ts';
import { type Extension, extensionData } from './extension.ts';
import { type Submission, submissionOf } from './submission.ts';
import * as wire from './wire.ts';
import { textHash } from './work-id.ts';

const PREFIX = 'recovery/';

const WIRE_FIELDS = wire.tuple({
	miner: wire.miner,
	deadline: wire.u53,
	/** The fault cutoff. */
	close: wire.epoch,
	/** The signed message. */
	bytes: wire.bytes(1, limits.submissionBytes),
});
const RECOVERY = wire.convert(
	WIRE_FIELDS,
	({ miner, deadline, close, bytes }) => {
		const item = recoveryItem(miner, deadline, close);
		return { item, submission: submissionOf(item.id, decodeSignedMessage(bytes)) };
	},
	({ item, submission }) => ({ ...item, bytes: submission.bytes }),
);
const DATA = extensionData('recovery', RECOVERY);

export function recoveryItem(miner: ActorId, deadline: number, cutoff: number): RecoveryItem {
	const id = workIdOf(textHash(`poster-node/recovery/1/${miner}/${deadline}/${cutoff}`));
	return { kind: 'recovery', id, miner, deadline: deadlineIndex(deadline), close: epoch(cutoff) };
}

/** One key per miner is enough, because a sender has at most one recovery pending. */
export function recoveryExtension(item: RecoveryItem, submission: Submission): Extension {
	const expires = epoch(item.close + limits.announcementGraceEpochs);
	return { key: `${PREFIX}${item.miner}`, expires, data: DATA.encode({ item, submission }) };
}

/** Returns null unless the statement holds a recovery declaration for the miner and deadline that it names. */
export function readRecovery({ key, data }: Extension): wire.Value<typeof RECOVERY> | null {
	const recovery = key.startsWith(PREFIX) ? DATA.decode(data) : null;
	return recovery !== null && isDeclarationFor(recovery.submission, recovery.item) ? recovery : null;
}

function isDeclarationFor({ signed, call }: Submission, { miner, deadline }: RecoveryItem): boolean {
	return (
		signed.message.to === minerAddress(miner) &&
		signed.message.value === 0n &&
		call.kind === 'declare-recovered' &&
		call.declarations.every((declaration) => declaration.deadline === deadline)
	);
}
