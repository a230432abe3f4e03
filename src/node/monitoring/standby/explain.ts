/**
 * In standby mode the mesh normally waits for the miner software's proof. After a fault of that software, it sends its
 * own first (soundness.ts). This file tells the operator why, and what ends that. `status`, `claims`, `mode` and the
 * warning share the text.
 *
 * Example: the mesh "tries to send the proofs of deadline 7 first, because your miner software was unable to prove.
 * Standby returns to its usual timing with the first challenge after epoch 1045".
 */
import { actorIdOfAddress } from '../../../codec/chain/address.ts';
import type { ActorId } from '../../../domain/ids.ts';
import type { Needs } from '../../base/node-base.ts';
import type { MinerModes, ModeRow } from '../../proving/modes/miner-modes.ts';
import type { MemberDirectory } from '../observations/members/members.ts';
import type { Health } from '../observations/sectors/api.ts';
import { soundnessOf } from './soundness.ts';

interface Sources extends Needs<'values' | 'roster'> {
	readonly modes: MinerModes;
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly health: Pick<Health, 'summaries'>;
}

export function modeRows(sources: Sources): ModeRow[] {
	return sources.modes.rows(sources.roster()).map((row) => {
		const sendsFirst = sendsFirstText(sources, actorIdOfAddress(row.miner));
		return { ...row, ...(sendsFirst && { sendsFirst }) };
	});
}

/** The text follows "the mesh". It is undefined if standby waits in every deadline that still needs a proof. */
export function sendsFirstText({ values, members, health }: Sources, miner: ActorId): string | undefined {
	const { since, cause, address } = soundnessOf(values, members.list(), miner);
	const summary = health.summaries().find(({ minerId }) => minerId === miner);
	// The software has been sound after the epoch `since`, which is Infinity while the cause lasts.
	const affected = (summary?.deadlines ?? [])
		.filter(({ challenge, duePartitions, provenPartitions }) => challenge <= since && provenPartitions < duePartitions)
		.map(({ index }) => `deadline ${index}`);
	if (since !== Infinity && affected.length === 0) return undefined;
	const proofs = since === Infinity ? 'every proof' : `the proofs of ${affected.join(' and ')}`;
	const program = address === undefined ? 'your miner software' : `your miner software on ${address}`;
	// After the repair, the text must not sound as if the operator still had to act.
	const isOrWas = since === Infinity ? 'is' : 'was';
	const [reason, repair] = {
		outage: [`${program} ${isOrWas} unable to prove`, 'that software works again'],
		unreadable: [`${program} ${isOrWas} unable to read some sectors`, 'that software can read them again'],
		skip: [`${program} has skipped sectors`, 'you repair the cause and run `poster-node sectors forget`'],
		unwatched: [`no member ${isOrWas} watching ${program}`, 'a member with its [[miner_software]] entry runs'],
		machine: [`${program} has stopped or started`],
		disk: ['a storage path has failed or returned'],
	}[cause];
	const end = since === Infinity ? repair : `epoch ${since}`;
	// With `--before-close 59` the usual timing still sends whole batches first, so the text must not promise a wait.
	const condition = cause === 'unwatched' ? ' if it has proven the whole batch' : '';
	return `tries to send ${proofs} first${condition}, because ${reason}. Standby returns to its usual timing with the first challenge after ${end}`;
}
