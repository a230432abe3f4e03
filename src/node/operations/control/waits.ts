/**
 * Only a prover knows why it has not claimed a partition, and only a submitter knows why it has not sent a proof. A node
 * that cannot do the next step itself asks those members, so that `claims` explains a wait on every node.
 */
import { z } from 'zod';
import { actorIdOfAddress } from '../../../codec/chain/address.ts';
import { expected } from '../../../domain/errors.ts';
import { type NodeId, workIdOf } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { list, text } from '../../base/messaging/bounds.ts';
import { query } from '../../base/messaging/fields.ts';
import type { Needs } from '../../base/node-base.ts';
import { hasOnlyOtherSlots, type Member, serves } from '../../monitoring/observations/members/members.ts';
import { type ClaimRow, type MeshWait, UNSUITED } from './api.ts';

/** `claims --watch` repeats its queries, so it asks only a few of a miner's provers or submitters. */
const MEMBERS_ASKED = 3;
/** Keeps an answer within one response. */
const REPORTED_ROWS = 8192;

/** One member's reasons for one partition: why it has not claimed it as a prover, and not sent it as a submitter. */
const WaitReasons = z.object({ work: text, prover: text, submitter: text.nullable() });
type WaitReasons = z.infer<typeof WaitReasons>;

export const WAITS = query('waits', 'members', z.null(), list(WaitReasons, REPORTED_ROWS));

/** This node's answer to `WAITS`. */
export function reportWaits(rows: readonly ClaimRow[]): readonly WaitReasons[] {
	return rows
		.filter(({ epochsLeft }) => epochsLeft > 0)
		.slice(0, REPORTED_ROWS)
		.map(({ work, why, submission }) => ({ work, prover: why, submitter: submission?.reason ?? null }));
}

/** Adds `meshWait` to each row that waits for other members. It asks each member at most once. */
export function explainWaits(
	{ queries, core }: Needs<'queries' | 'core'>,
	members: readonly Member[],
	rows: readonly ClaimRow[],
): Promise<ClaimRow[]> {
	const answers = new Map<NodeId, Promise<ReadonlyMap<string, WaitReasons>>>();
	const ask = async (id: NodeId): Promise<ReadonlyMap<string, WaitReasons>> => {
		const answer = await queries.ask(id, WAITS, null, { timeoutMs: limits.reportAnswerMs }).catch(expected);
		return new Map(answer instanceof Error ? [] : answer.map((reported) => [reported.work, reported]));
	};
	const explain = async (row: ClaimRow, role: MeshWait['role']): Promise<MeshWait> => {
		const miner = actorIdOfAddress(row.miner);
		if (row.kind === 'post' && core.watchedMiners().includes(miner)) {
			return { role, node: null, reason: role === 'prover' ? 'watch-mode' : 'watch' };
		}
		const serving = members.filter((member) => serves(member, role, miner));
		if (serving.length === 0) return { role, node: null, reason: 'no-member' };
		// A prover for other miners is asked only if there is no other kind, because only then is its reason the cause.
		const proofType = core.partition(workIdOf(row.work))?.item.proofType;
		const suited = serving.filter((member) => role !== 'prover' || !hasOnlyOtherSlots(member, miner, proofType));
		const candidates = suited.length > 0 ? suited : serving;
		const asked = candidates.filter(({ state }) => state !== 'down').slice(0, MEMBERS_ASKED);
		if (asked.length === 0) return { role, node: null, reason: 'members-down' };
		for (const { id } of asked) if (!answers.has(id)) answers.set(id, ask(id));
		// The first member that could do the step explains the wait. That a member is unsuited counts only as a last
		// resort.
		let fallback: MeshWait = { role, node: null, reason: 'no-answer' };
		for (const { id, name } of asked) {
			const reason = (await answers.get(id))?.get(row.work)?.[role];
			if (!reason) continue;
			if (!UNSUITED.includes(reason)) return { role, node: name, reason };
			fallback = { role, node: name, reason };
		}
		return fallback;
	};
	return Promise.all(
		rows.map(async (row) => {
			const role = awaitedRole(row);
			return role === undefined ? row : { ...row, meshWait: await explain(row, role) };
		}),
	);
}

/** The role that must act next, unless this node can act itself. */
function awaitedRole({ phase, why, submission, epochsLeft }: ClaimRow): MeshWait['role'] | undefined {
	if (epochsLeft <= 0) return undefined;
	if (phase === 'open' && UNSUITED.includes(why)) return 'prover';
	if (phase === 'proven' && submission?.reason === 'no-submitter-role') return 'submitter';
	return undefined;
}
