/**
 * Loads the stored messages, recoveries and watched partitions after a restart.
 *
 * Invariant: only validated proof messages were stored, so they are not checked again. No outcome was stored: a message
 * returns as pending, and inclusion.ts finds out what became of it.
 *
 * Example: alpha restarts with two stored messages. The one that beta published is live at once. Its own one may never
 * have left the node, so it is withheld (withheld.ts).
 */

import { readSubmissionExtension } from '../../codec/mesh/submission.ts';
import type { CidText } from '../../domain/ids.ts';
import { partitionReader } from '../deadlines/index.ts';
import { type StoreReader, storedStatements } from '../runtime/index.ts';
import { onRecoveryStatement } from './content/recoveries.ts';
import { addMessage, noteStored } from './messages.ts';
import { type MessageStatement, progressOf, type SubmissionContext } from './state.ts';

export function submissionReaders(state: SubmissionContext): readonly StoreReader[] {
	return [
		{
			prefix: 's',
			restore: storedStatements(state, ['sub', 'ext'], (statement) => restoreMessage(state, statement)),
			isOrphan: ([, , cid]) => !state.messages.has(cid as CidText),
		},
		{ prefix: 'ext', restore: storedStatements(state, 'ext', (statement) => onRecoveryStatement(state, statement)) },
		partitionReader(state, 'w', (partition) => {
			progressOf(state, partition).watched = true;
		}),
	];
}

function restoreMessage(state: SubmissionContext, statement: MessageStatement): void {
	const { envelope, raw } = statement;
	const submission = envelope.kind === 'sub' ? envelope.body : readSubmissionExtension(envelope.body);
	const partition = submission === null ? undefined : state.partitions.get(submission.work);
	if (submission === null || partition === undefined) return;
	// No head is known yet, so date the message by its envelope.
	const message = addMessage(state, partition, submission, envelope.epoch);
	message.statement = statement;
	// Only validated messages are stored.
	message.proofCheck = 'passed';
	message.signatureCheck = 'passed';
	// Only this node's own statements are stored without the signed bytes of their envelope.
	message.withheld = raw === null;
	if (!message.withheld) noteStored(state, message);
}
