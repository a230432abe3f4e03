/** A signed DeclareFaultsRecovered as an extension statement. Release 0.1 accepts only proofs in a SUB. */
import type { Extension } from '../domain/envelope.ts';
import { isPosterError } from '../domain/errors.ts';
import { type ActorId, actorId, deadlineIndex, epoch, workIdOf } from '../domain/ids.ts';
import { limits } from '../domain/limits.ts';
import type { RecoveryItem } from '../domain/recovery.ts';
import type { Submission } from '../domain/submission.ts';
import { minerAddress } from './address.ts';
import { cborBytes, cborInteger, cborTuple, decodeCbor, encodeCbor } from './cbor.ts';
import { cborEpoch } from './mesh-cbor.ts';
import { decodeSignedMessage } from './message.ts';
import { submissionOf } from './submission.ts';
import { textHash } from './work-id.ts';

const PREFIX = 'recovery/';

export function recoveryItem(miner: ActorId, deadline: number, cutoff: number): RecoveryItem {
	const id = workIdOf(textHash(`poster-node/recovery/1/${miner}/${deadline}/${cutoff}`));
	return { kind: 'recovery', id, miner, deadline: deadlineIndex(deadline), close: epoch(cutoff) };
}

/** One key per miner is enough, because a sender has at most one recovery pending. */
export function recoveryExtension({ miner, deadline, close }: RecoveryItem, { bytes }: Submission): Extension {
	const expires = epoch(close + limits.announcementGraceEpochs);
	return { key: `${PREFIX}${miner}`, expires, data: encodeCbor([miner, deadline, close, bytes]) };
}

/** Returns null unless the statement holds a recovery declaration for the miner and deadline that it names. */
export function readRecovery({ key, data }: Extension): { item: RecoveryItem; submission: Submission } | null {
	if (!key.startsWith(PREFIX)) return null;
	try {
		const [miner, deadline, cutoff, bytes] = cborTuple(decodeCbor(data, limits.extensionBytes, key), 4, key);
		const item = recoveryItem(
			actorId(cborInteger(miner, 0, Number.MAX_SAFE_INTEGER, 'miner')),
			cborInteger(deadline, 0, Number.MAX_SAFE_INTEGER, 'deadline'),
			cborEpoch(cutoff, 'fault cutoff'),
		);
		const signed = decodeSignedMessage(cborBytes(bytes, 1, limits.submissionBytes, 'signed message'));
		const submission = submissionOf(item.id, signed);
		const matches =
			signed.message.to === minerAddress(item.miner) &&
			signed.message.value === 0n &&
			submission.call.kind === 'declare-recovered' &&
			submission.call.declarations.every((declaration) => declaration.deadline === item.deadline);
		return matches ? { item, submission } : null;
	} catch (error) {
		if (isPosterError(error)) return null;
		throw error;
	}
}
