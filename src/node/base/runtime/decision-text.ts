/** The sentence that the log shows for a decision of the core. The line's other fields hold the details. */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { Decision } from '../../../core/api.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import type { WorkItem } from '../../../domain/work.ts';
import { countOf } from '../../../text/format.ts';

interface Words extends Required<Pick<Decision, 'reason' | 'facts'>> {
	/** What the message carries. */
	readonly content: string;
	readonly member: string;
}

// biome-ignore format: one row per decision
const SENTENCES: Record<Decision['name'], (words: Words) => string> = {
	announce: () => 'this node announced the partitions to prove',
	claim: () => 'this node claimed the partition',
	takeover: ({ member }) => `this node took the partition over from ${member}`,
	hedge: () => 'this node claimed a second proof, in case the first is late',
	yield: ({ member }) => `this node left the partition to ${member}`,
	release: () => 'this node released the partition',
	prove: ({ reason }) => `slot ${reason} started the proof`,
	skip: ({ facts }) => `the proof skips ${countOf(Number(facts['sectors']), 'sector')}`,
	'result-stored': ({ reason }) => `${reason === 'better' ? 'a preferred' : 'the'} proof is verified and stored`,
	'result-refused': ({ member }) => `the proof from ${member} does not verify`,
	'result-acknowledged': () => 'enough members have a copy of the proof',
	ask: () => 'this node asked the storage nodes for the skipped sectors',
	object: () => 'this node found a skipped sector readable',
	reopen: () => 'the partition will be proven again, because a skipped sector is readable',
	sign: ({ content }) => `this node is signing ${content}`,
	push: ({ content }) => `this node is sending ${content} to the mpool`,
	replace: () => 'this node is replacing a message',
	adopt: ({ member }) => `this node stored the message of ${member}`,
	'submission-refused': ({ reason }) => `a message was refused (${reason})`,
	included: ({ content, reason, facts }) => `${content} was included at epoch ${facts['height']}${reason === 'posted' ? '' : ", but the miner's state does not show it"}`,
	displaced: () => 'a message lost its nonce',
	reverted: ({ content }) => `a reorg removed ${content} from the chain`,
	done: ({ content }) => `${content} has landed`,
	retire: () => 'this node stopped tracking the work',
	suspect: ({ member }) => `this node is probing ${member}, whose connection ended`,
	'presume-dead': ({ member }) => `${member} does not answer and counts as down`,
};

/** `member` is the name of the decision's peer. */
export function decisionText(
	{ name, reason, facts = {} }: Decision,
	item: WorkItem | RecoveryItem | undefined,
	member = 'another member',
): string {
	const sentence = SENTENCES[name]({ reason, facts, content: contentOf(item, facts), member });
	return item === undefined ? sentence : `${minerAddress(item.miner)} ${placeOf(item)}: ${sentence}`;
}

function contentOf(item: WorkItem | RecoveryItem | undefined, facts: Words['facts']): string {
	if (item?.kind === 'recovery' || 'declarations' in facts) return 'the recovery declaration';
	return item ? 'the proof' : 'a message';
}

/** The miner software's request does not name its deadline. */
function placeOf(item: WorkItem | RecoveryItem): string {
	if (item.kind === 'request') return 'requested partition';
	if (item.kind === 'recovery') return `deadline ${item.deadline}`;
	return `deadline ${item.deadline} partition ${item.partition}${item.kind === 'dry' ? ' (dry run)' : ''}`;
}
