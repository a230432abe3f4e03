/**
 * Finds the misses that the core cannot: those of deadlines that came and went while this node or its full nodes were
 * down. It reads every closed deadline from the chain once, in order, and stores how far it got.
 */

import { hash } from 'node:crypto';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { CoreReader } from '../../../../core/reader.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { TipSet } from '../../../../domain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import { type ActorId, deadlineIndex, epoch } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { isPublicNetwork } from '../../../../domain/network.ts';
import { isGranted, minerIds, type Roster } from '../../../../domain/roster.ts';
import type { WorkItem } from '../../../../domain/work.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Needs } from '../../../base/node-base.ts';
import { readClosedDeadline } from '../../../proving/chain/closed-deadline.ts';
import type { History } from './history.ts';
import { HistoryRow, rowKey } from './row.ts';
import { read, writeOf } from './table.ts';

const KEY = 'history/audit';
/** A snapshot of the chain holds the state of at least this many epochs. A full node may have dropped older state. */
const FINALITY_EPOCHS = 900;
/** One week. */
const LOOK_BACK_EPOCHS = 20_160;

const Stored = z.object({
	/** The close of the next deadline to read, by miner address. */
	next: z.record(z.string(), z.int()),
	/** The misses whose alarm is raised. A restart must not end it before it is notified. */
	raised: z.array(z.object({ row: HistoryRow, untilWallMs: z.number() })),
});

export interface AuditedChain {
	readonly client: Pick<Chain, 'provingDeadline' | 'tipSetByHeight' | 'deadlines' | 'partitions'>;
	readonly follower: { readonly head: TipSet | undefined; readonly isUnreachable: boolean };
}

type AuditPorts = Needs<'store' | 'clock' | 'log' | 'alarms' | 'roster'> & {
	readonly core: Pick<CoreReader, 'epoch' | 'longEpochMs' | 'hasRole' | 'partitions' | 'isWatched'>;
};

export class MissAudit {
	readonly #ports: AuditPorts;
	readonly #chain: AuditedChain;
	readonly #history: History;
	#state: z.infer<typeof Stored> = { next: {}, raised: [] };
	#saved: string | undefined;

	constructor(ports: AuditPorts, chain: AuditedChain, history: History) {
		this.#ports = ports;
		this.#chain = chain;
		this.#history = history;
	}

	/** Calls must not overlap. After a chain error, the next call continues at the same deadline. Rejects `store-…`. */
	async run(signal: AbortSignal): Promise<void> {
		const { store, roster, core, clock, log, alarms } = this.#ports;
		if (this.#saved === undefined) {
			this.#state = read(Stored, await store.get(KEY)) ?? this.#state;
			this.#saved = JSON.stringify(this.#state);
		}
		const { next } = this.#state;
		const miners = minerIds(roster()).filter((miner) => core.hasRole('chain', miner));
		for (const address of Object.keys(next)) if (!miners.map(minerAddress).includes(address)) delete next[address];
		for (const miner of miners) {
			const { head, isUnreachable } = this.#chain.follower;
			if (head === undefined || isUnreachable || signal.aborted) break;
			const error = await this.#audit(miner, head, signal).catch(expected);
			if (error) log.debug({ error, miner: minerAddress(miner) }, 'failed to read a closed deadline');
		}
		const raised = this.#state.raised.filter(({ untilWallMs }) => untilWallMs > clock.wallMs()).slice(-limits.alarms);
		this.#state = { next, raised };
		alarms.replace('deadline-missed', new Map(raised.map(({ row }) => [row.work, factsOf(row, roster())])));
		const state = JSON.stringify(this.#state);
		if (state === this.#saved) return;
		// The stored position must not be ahead of the stored rows.
		await this.#history.save();
		await store.write([writeOf(KEY, this.#state)]);
		this.#saved = state;
	}

	async #audit(miner: ActorId, head: TipSet, signal: AbortSignal): Promise<void> {
		const { client } = this.#chain;
		const [{ next }, address] = [this.#state, minerAddress(miner)];
		const isSettled = (close: number): boolean => head.height >= close + limits.confirmationEpochs;
		if (!isSettled(next[address] ?? Number.NEGATIVE_INFINITY)) return;
		const info = await client.provingDeadline(miner, head.key);
		// Deadlines that closed before this node first followed the miner are not the mesh's.
		const from = Math.max(next[address] ?? this.#now(head) + 1, head.height - LOOK_BACK_EPOCHS);
		for (let steps = Math.ceil((from - info.close) / info.challengeWindow); ; steps++) {
			const close = epoch(info.close + steps * info.challengeWindow);
			next[address] = close;
			if (!isSettled(close) || signal.aborted) return;
			const deadline = deadlineIndex(
				(info.index + (steps % info.periodDeadlines) + info.periodDeadlines) % info.periodDeadlines,
			);
			const closed = await readClosedDeadline(client, { miner, deadline, close }, head).catch(expected);
			if (!(closed instanceof Error)) {
				for (const [partition, sectors] of closed.missed)
					this.#report({ miner, deadline, close }, partition, sectors, head);
			} else if (closed.code === 'chain-rpc' && head.height - close >= FINALITY_EPOCHS) {
				const facts = { error: closed, miner: address, deadline, close };
				this.#ports.log.warn(facts, 'the full node no longer shows whether a deadline was missed');
			} else throw closed;
		}
	}

	#report(at: Pick<WorkItem, 'miner' | 'deadline' | 'close'>, partition: number, sectors: number, head: TipSet): void {
		const { core, clock } = this.#ports;
		const { deadline, close } = at;
		const isSame = ({ kind, miner, ...item }: WorkItem): boolean =>
			kind === 'post' && miner === at.miner && item.close === close && item.partition === partition;
		// The core reports the partitions that it saw due.
		if (core.partitions().some(({ item }) => isSame(item) && core.isWatched(item.id))) return;
		const [miner, epochMs] = [minerAddress(at.miner), core.longEpochMs()];
		const row: HistoryRow = {
			// A work id depends on the challenge, which nobody may have read.
			work: hash('sha256', `missed/${miner}/${close}/${partition}`),
			kind: 'post',
			miner,
			deadline,
			partition,
			close,
			wallMs: Math.max(0, Math.round(clock.wallMs() - (this.#now(head) - close) * epochMs)),
			outcome: 'missed',
			sectors,
			...UNKNOWN,
		};
		// Another chain node has reported it.
		if (this.#history.get(rowKey(row))?.outcome === 'missed') return;
		this.#history.add(row);
		this.#state.raised.push({ row, untilWallMs: clock.wallMs() + limits.pastEventEpochs * epochMs });
	}

	/** The head of a syncing full node is old. Block timestamps follow the wall clock only on public networks. */
	#now(head: TipSet): number {
		const { core, clock, roster } = this.#ports;
		const ageMs = isPublicNetwork(roster().network) ? clock.wallMs() - head.timestamp * 1000 : 0;
		return Math.max(head.height + Math.max(0, Math.floor(ageMs / core.longEpochMs())), core.epoch());
	}
}

const UNKNOWN = {
	skipped: null,
	prover: null,
	signer: null,
	proveMs: null,
	stepMs: null,
	message: null,
	includedAt: null,
	gasUsed: null,
	fee: null,
	marginEpochs: null,
	marginMs: null,
	leadMs: null,
} as const;

function factsOf(
	{ miner, deadline, partition, close, sectors }: HistoryRow,
	{ miners, peers }: Roster,
): Facts<'deadline-missed'> {
	const id = minerIds({ miners }).find((each) => minerAddress(each) === miner);
	const advice =
		id !== undefined && peers.filter((peer) => isGranted(peer, 'chain', id)).length > 1
			? `Find out in \`poster-node history\` why no other chain node took over. Chain nodes should share neither a machine nor their only full node.`
			: 'Make sure that the chain node and its full node run again. To prevent another miss, add a full node to [chain] fallback, or a second chain node.';
	const reason = `No proof was on chain when the deadline closed at epoch ${close}. This node was stopped or had no working full node during that deadline.`;
	return { miner, deadline, partition, close, reason, advice, ...(sectors && { count: sectors }) };
}
