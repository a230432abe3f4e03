/**
 * Runs the rules of submission for each miner. Normally one submitter signs a deadline's messages. The others push the
 * same bytes, and sign only for a partition that has no live message.
 *
 * Invariant: each pass updates what it knows of the signed messages before it signs anything. A sender then signs one
 * message at a time, and unblocking its queue comes before adding to it.
 *
 * Example: in one view, the message at nonce 7 has landed, the one at 8 is stuck with a fee cap below the base fee, and
 * a third proof is ready. The pass searches for the receipt of 7 and has a replacement for 8 signed. The third proof is
 * prepared in a later pass, when the sender is free again.
 */

import { minerAddress } from '../../codec/chain/address.ts';
import type { ChainView } from '../api.ts';
import { isSynced, selfHasRole, senderOf } from '../membership/index.ts';
import { alarmFacts, clearAlarm, type Runtime, raiseAlarm, updateAlarm } from '../runtime/index.ts';
import { prepareRecovery } from './content/declare.ts';
import { requestFallbacks } from './content/fallback.ts';
import { replaceStuck } from './fees/replace-by-fee.ts';
import { fillGap } from './nonces/nonce-gaps.ts';
import { yieldNonces } from './nonces/precedence.ts';
import { trackInclusion } from './outcome/inclusion.ts';
import { trackOldSenders } from './outcome/old-senders.ts';
import { reportStuck } from './outcome/stuck-alarm.ts';
import { maySend } from './schedule/modes.ts';
import { unpostedOf, whyViewUnusable } from './schedule/readiness.ts';
import { repushMissing } from './sending/mpool.ts';
import { prepareNext } from './sending/prepare.ts';
import { progressOf, type SubmissionContext, senderAt, type Uses } from './state.ts';
import { resolveWithheld } from './withheld.ts';

export function driveSubmissions(state: SubmissionContext): void {
	for (const view of state.chain.views.values()) {
		const address = senderOf(state, view.miner);
		if (address === undefined || view.sender.address !== address) continue;
		if (!selfHasRole(state, 'submitter', view.miner)) continue;
		const reason = whyViewUnusable(state, view);
		if (reason !== null) {
			for (const partition of unpostedOf(state, view)) progressOf(state, partition).reason = reason;
			// A message that is already signed needs no usable view.
			if (maySend(view)) repushMissing(state, view);
			continue;
		}
		const sender = senderAt(state, address);
		resolveWithheld(state, view, sender);
		trackInclusion(state, view, sender);
		trackOldSenders(state, view);
		yieldNonces(state, view, sender);
		const sends = maySend(view);
		if (sends) repushMissing(state, view);
		// Before the first sync, peers may already have a replacement. A second process with this node's key would sign at
		// the same rank.
		if (sends && isSynced(state) && !state.identity.cloned) {
			reportStuck(state, view, sender);
			replaceStuck(state, view, sender);
			fillGap(state, view, sender);
		}
		if (sender.busy === null) prepareNext(state, view, sender);
	}
	prepareRecovery(state);
	requestFallbacks(state);
}

/** Keeps `sender-refused` raised while the chain would reject the sender's messages. */
export function reportSenderFault(state: Runtime, { miner, sender: { address, fault = null } }: ChainView): void {
	const subject = minerAddress(miner);
	const raised = alarmFacts(state, 'sender-refused', subject);
	// The figures of a shortfall change with every base fee, so the same code is still the same alarm.
	if (raised?.code !== undefined && raised.code === fault?.code) {
		updateAlarm(state, 'sender-refused', subject, fault);
		return;
	}
	if (raised?.reason === fault?.reason) return;
	clearAlarm(state, 'sender-refused', subject);
	if (fault === null) return;
	// No other submitter can make up for an empty account.
	const component = fault.code === 'not-enough-funds' ? 'sender' : 'submitter';
	raiseAlarm(state, 'sender-refused', subject, { component, miner: subject, sender: address, ...fault });
}

/** After a roster change, clears the alarms of removed senders, whose messages are no longer tracked. */
export function pruneSenders(state: Uses<'roster'>): void {
	const senders = state.roster.roster.miners.map(({ sender }) => sender);
	for (const { alarm: raised } of state.alarms.values()) {
		if (raised.code === 'submission-stuck' && !senders.includes(raised.facts.sender))
			clearAlarm(state, raised.code, raised.subject);
	}
}
