/**
 * The table of recoveries, one for each deadline and fault cutoff. It holds the faulty sectors that this node could
 * declare, and tracks the declarations that other submitters publish. declare.ts decides when to sign.
 *
 * Invariant: only a `recoverable` event, which reports this node's own check, adds sectors. A peer's statement adds
 * only its message, so the submitters need not agree on what to declare.
 *
 * Example: a check finds sectors 3 and 4 good. A later one finds 4 bad and 5 good. The recovery now has 3 and 5.
 */

import { readRecovery } from '../../../codec/mesh/recovery.ts';
import { Bitfield } from '../../../domain/bitfield.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import { limits } from '../../../domain/limits.ts';
import type { EventOf } from '../../api.ts';
import { hasRole, selfHasRole, senderOf } from '../../membership/index.ts';
import { clearAlarm, clearAlarmsOf, ignore, isEpochReached, type StatementOf } from '../../runtime/index.ts';
import { addMessage, forgetSubmissions, messagesFor } from '../messages.ts';
import { noteOtherSender } from '../schedule/sender-change.ts';
import type { Recovery, SubmissionContext, Uses } from '../state.ts';

function addRecovery(state: Uses<'recoveries'>, item: RecoveryItem): Recovery {
	return state.recoveries.obtain(item.id, () => ({ item, sectors: Bitfield.empty, dueEpoch: null, preparing: false }));
}

export function onRecoverable(state: Uses<'recoveries'>, { work, good, bad }: EventOf<'recoverable'>): void {
	const recovery = addRecovery(state, work);
	recovery.sectors = recovery.sectors.subtract(bad).union(good);
	state.dirty = true;
}

/** Tracks the message in a recovery statement, and ignores other extension types. */
export function onRecoveryStatement(state: SubmissionContext, statement: StatementOf<'ext'>): void {
	const { from, body, epoch } = statement.envelope;
	const decoded = readRecovery(body);
	if (decoded === null) return;
	const { item, submission } = decoded;
	if (!selfHasRole(state, 'submitter', item.miner) || state.messages.has(submission.cid)) return;
	if (!hasRole(state, from, 'submitter', item.miner)) {
		ignore(state, 'submission-without-role');
	} else if (Math.max(state.messages.size, state.recoveries.size) >= limits.works) {
		ignore(state, 'too-many-submissions');
	} else if (submission.signed.message.from !== senderOf(state, item.miner)) {
		noteOtherSender(state, addRecovery(state, item), submission.signed.message.from, epoch);
	} else {
		const seenEpoch = state.chain.views.get(item.miner)?.epoch ?? epoch;
		addMessage(state, addRecovery(state, item), submission, seenEpoch).statement = statement;
		// The mpool may have shown the message first.
		clearAlarm(state, 'foreign-message', submission.cid);
	}
}

/** Keeps a recovery whose late message is still in the mpool, so that a proof may take its nonce. */
export function retireRecoveries(state: Uses<'recoveries' | 'submissions' | 'messages'>): void {
	for (const [id, recovery] of state.recoveries) {
		if (!isEpochReached(state, recovery.item.close + limits.announcementGraceEpochs)) continue;
		if (messagesFor(state, recovery).some(({ inMpool }) => inMpool)) continue;
		state.recoveries.delete(id);
		forgetSubmissions(state, [id]);
		clearAlarmsOf(state, id);
	}
}
