/**
 * Finds the missed deadlines that the core cannot know of, because they came and went while this node or its full
 * nodes were down. It reads every closed deadline from the chain, in order, and stores how far it got.
 *
 * Invariant: the stored position passes a deadline only after its misses are stored. A deadline is passed unread only
 * if it is over a week old, or the full node no longer has its state.
 *
 * Example: the only chain node is off from epoch 1000 to 1200, and deadlines close at 1020, 1080 and 1140. After its
 * start, it reads all three. The second had a partition and no proof, which gets a `missed` row and `deadline-missed`.
 */

import { hash } from 'node:crypto';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { CoreReader } from '../../../../core/reader.ts';
import type { TipSet } from '../../../../domain/chain/chain.ts';
import { isPublicNetwork } from '../../../../domain/chain/network.ts';
import { expected } from '../../../../domain/errors.ts';
import { type ActorId, deadlineIndex, epoch } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Facts } from '../../../../domain/monitoring/alarms.ts';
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
/** How far back the audit reads after a long outage: one week. */
const LOOK_BACK_EPOCHS = 20_160;

const Stored = z.object({
	/** The close of the next deadline to read, by miner address. */
	next: z.record(z.string(), z.int()),
	/**
	 * The misses whose alarm is raised, and until when. They are stored so that a restart cannot end an alarm before its
	 * notification is sent.
	 */
	raised: z.array(z.object({ row: HistoryRow, untilWallMs: z.number() })),
});

export interface AuditedChain {
	readonly client: Pick<Chain, 'provingDeadline' | 'tipSetByHeight' | 'deadlines' | 'partitions'>;
	readonly follower: { readonly head: TipSet | undefined; readonly isUnreachable: boolean };
}

type AuditPorts = Needs<'store' | 'clock' | 'log' | 'alarms' | 'roster'> & {
	readonly core: Pick<CoreReader, 'epoch' | 'longEpochMs' | 'hasRole' | 'partitions' | 'wasSeenDue'>;
};

export class MissAudit {
	readonly #ports: AuditPorts;
	readonly #chain: AuditedChain;
	readonly #history: History;
	/** The first `run` loads it from the store. Each run advances it, and writes it back if it has changed. */
	#state: z.infer<typeof Stored> = { next: {}, raised: [] };
	/** The JSON of the state that is in the store. Undefined until it has been loaded. */
	#savedJson: string | undefined;

	constructor(ports: AuditPorts, chain: AuditedChain, history: History) {
		this.#ports = ports;
		this.#chain = chain;
		this.#history = history;
	}

	/** Calls must not overlap. After a chain error, the next call continues at the same deadline. Rejects `store-…`. */
	async run(signal: AbortSignal): Promise<void> {
		const { store, roster, core, clock, log, alarms } = this.#ports;
		if (this.#savedJson === undefined) {
			this.#state = read(Stored, await store.get(KEY)) ?? this.#state;
			this.#savedJson = JSON.stringify(this.#state);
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
		const raised = this.#state.raised.filter(({ untilWallMs }) => untilWallMs > clock.wallMs()).slice(-limits.works);
		this.#state = { next, raised };
		alarms.replace('deadline-missed', new Map(raised.map(({ row }) => [row.work, factsOf(row, roster())])));
		const state = JSON.stringify(this.#state);
		if (state === this.#savedJson) return;
		// The stored position must not be ahead of the stored rows.
		await this.#history.save();
		await store.write([writeOf(KEY, this.#state)]);
		this.#savedJson = state;
	}

	/** Reads the miner's deadlines from its stored position on, up to the first that a reorg could still change. */
	async #audit(miner: ActorId, head: TipSet, signal: AbortSignal): Promise<void> {
		const { client } = this.#chain;
		const { next } = this.#state;
		const address = minerAddress(miner);
		const isSettled = (close: number): boolean => head.height >= close + limits.confirmationEpochs;
		if (!isSettled(next[address] ?? Number.NEGATIVE_INFINITY)) return;
		const info = await client.provingDeadline(miner, head.key);
		// For a new miner, begin with the next close. The mesh was not responsible for its earlier deadlines.
		const from = Math.max(next[address] ?? this.#currentEpoch(head) + 1, head.height - LOOK_BACK_EPOCHS);
		// `steps` counts deadlines from the one that is open at the head, so it is negative for those that have closed.
		for (let steps = Math.ceil((from - info.close) / info.challengeWindow); ; steps++) {
			const close = epoch(info.close + steps * info.challengeWindow);
			next[address] = close;
			if (!isSettled(close) || signal.aborted) return;
			const stepsAhead = (steps % info.periodDeadlines) + info.periodDeadlines;
			const deadline = deadlineIndex((info.index + stepsAhead) % info.periodDeadlines);
			const closed = await readClosedDeadline(client, { miner, deadline, close }, head).catch(expected);
			if (!(closed instanceof Error)) {
				for (const [partition, sectors] of closed.missed)
					this.#reportMiss({ miner, deadline, close }, partition, sectors, head);
			} else if (closed.code === 'chain-rpc' && head.height - close >= FINALITY_EPOCHS) {
				const facts = { error: closed, miner: address, deadline, close };
				this.#ports.log.warn(facts, 'the full node no longer shows whether a deadline was missed');
			} else throw closed;
		}
	}

	#reportMiss(
		at: Pick<WorkItem, 'miner' | 'deadline' | 'close'>,
		partition: number,
		sectors: number,
		head: TipSet,
	): void {
		const { core, clock } = this.#ports;
		const { deadline, close } = at;
		const isSame = ({ kind, miner, ...item }: WorkItem): boolean =>
			kind === 'post' && miner === at.miner && item.close === close && item.partition === partition;
		// If the core saw the partition while it was due, the core reports the miss itself.
		if (core.partitions().some(({ item }) => isSame(item) && core.wasSeenDue(item.id))) return;
		const miner = minerAddress(at.miner);
		const epochMs = core.longEpochMs();
		const row: HistoryRow = {
			// The real work id depends on the challenge, which no member may have read. So the row gets a synthetic one.
			work: hash('sha256', `missed/${miner}/${close}/${partition}`),
			kind: 'post',
			miner,
			deadline,
			partition,
			close,
			wallMs: Math.max(0, Math.round(clock.wallMs() - (this.#currentEpoch(head) - close) * epochMs)),
			outcome: 'missed',
			sectors,
			...NO_PROOF_DETAILS,
		};
		// Another chain node has reported it.
		if (this.#history.get(rowKey(row))?.outcome === 'missed') return;
		this.#history.add(row);
		this.#state.raised.push({ row, untilWallMs: clock.wallMs() + limits.pastEventEpochs * epochMs });
	}

	/**
	 * Estimates the network's epoch. The head of a syncing full node is old, so its age is added. That works only on a
	 * public network, where block timestamps follow the wall clock.
	 */
	#currentEpoch(head: TipSet): number {
		const { core, clock, roster } = this.#ports;
		const ageMs = isPublicNetwork(roster().network) ? clock.wallMs() - head.timestamp * 1000 : 0;
		return Math.max(head.height + Math.max(0, Math.floor(ageMs / core.longEpochMs())), core.epoch());
	}
}

const NO_PROOF_DETAILS = {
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
	const chainNodes = id === undefined ? [] : peers.filter((peer) => isGranted(peer, 'chain', id));
	const advice =
		chainNodes.length > 1
			? `Find out in \`poster-node history\` why no other chain node took over. Chain nodes should share neither a machine nor their only full node.`
			: 'Make sure that the chain node and its full node run again. To prevent another miss, add a full node to [chain] fallback, or a second chain node.';
	const reason = `No proof was on chain when the deadline closed at epoch ${close}. This node was stopped or had no working full node during that deadline.`;
	return { miner, deadline, partition, close, reason, advice, ...(sectors && { count: sectors }) };
}
