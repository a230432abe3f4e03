/**
 * Raises `chain-stalled` for a full node that answers but does not keep up with the chain, or whose chain has
 * hardly any blocks (sparse-chain.ts).
 *
 * Invariant: a single lag below `limits.chainStallEpochs` raises nothing, because null rounds look the same. Nor does an
 * unreachable full node, which `chain-lost` reports.
 *
 * Example: the head stays at epoch 100. After 9 epochs the full node is still healthy, and after 10 it is stalled. It
 * is stalled at once if another chain node reports epoch 120.
 */

import type { TipSet } from '../../../../domain/chain/chain.ts';
import { epoch as toEpoch } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Clock } from '../../../../ports/clock.ts';
import { powerText } from '../../../../text/format.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { ReportedAlarm } from '../sectors/alarms/sector-alarms.ts';
import type { DeadlineSummary, MinerSummary } from '../sectors/api.ts';
import { dueSectors } from '../sectors/chain/due-sectors.ts';
import { RECENT_TIPSETS, SparseChain } from './sparse-chain.ts';

/** A head must be unchanged for at least this long to count as stalled, however short the epochs are. */
const CHAIN_STALL_MIN_MS = 5_000;
/** The lower bound until the head first advances, because a test chain may start paused. */
const CHAIN_STALL_START_MS = 60_000;

export interface FullNodeOptions {
	readonly name: () => string;
	/** Undefined while the full node is unreachable. */
	readonly head: () => TipSet | undefined;
	/** The epoch that the other chain nodes report, or -1. */
	readonly meshEpoch: () => number;
	readonly epochMs: () => number;
	/** Only public networks follow the wall clock. A test chain may pause, or skip epochs. */
	readonly isPublic: boolean;
}

/** The head's latest change of height. */
interface Progress {
	readonly height: number;
	/** When this node first saw that height. */
	readonly at: number;
	/** How long the head must keep it to count as stalled. */
	readonly minMs: number;
}

export class FullNodeWatch {
	readonly head: FullNodeOptions['head'];
	readonly #clock: Clock;
	readonly #options: FullNodeOptions;
	readonly #chain = new SparseChain();
	#progress: Progress | undefined;
	/** The first head of the current network version, if this node saw the version change. */
	#upgradeEpoch: number | undefined;
	/** The network version, and the head at which it was last read. */
	#version: { readonly value: number; readonly at: TipSet } | undefined;
	#hasLookedBack = false;

	constructor({ clock }: Needs<'clock'>, options: FullNodeOptions) {
		this.#clock = clock;
		this.#options = options;
		this.head = options.head;
	}

	get isHealthy(): boolean {
		return this.head() !== undefined && this.#epochsBehind() === 0 && !this.#chain.isSparse;
	}

	/**
	 * Looks for a network upgrade. An upgrade raises no alarm. But the full node pauses for its migration, and the advice
	 * for that stall must not suggest a restart.
	 */
	async readVersion(chain: Pick<Chain, 'networkVersion'>): Promise<void> {
		const at = this.head();
		if (at === undefined || at === this.#version?.at) return;
		const value = await chain.networkVersion(at.key);
		if (value > (this.#version?.value ?? value)) this.#upgradeEpoch = at.height;
		this.#version = { value, at };
	}

	/** Reads the tipsets before this node's start once, so that a restart does not make a sparse chain look sound. */
	async lookBack(chain: Pick<Chain, 'tipSetByHeight'>): Promise<void> {
		let child = this.head();
		if (this.#hasLookedBack || !this.#options.isPublic || child === undefined) return;
		// We look back only once, and a full node that is still syncing would show old tipsets instead of the recent ones.
		if (this.#epochsBehind() > 0) return;
		const nullRounds: number[] = [];
		while (nullRounds.length < RECENT_TIPSETS && child.height > 0) {
			// For a null round, the full node returns the last tipset before it.
			const parent: TipSet = await chain.tipSetByHeight(toEpoch(child.height - 1), child.key);
			nullRounds.unshift(child.height - parent.height - 1);
			child = parent;
		}
		for (const count of nullRounds) this.#chain.noteTipSet(count);
		this.#hasLookedBack = true;
	}

	alarms(miners: readonly MinerSummary[]): readonly ReportedAlarm[] {
		const behind = this.#epochsBehind();
		const isSparse = this.head() !== undefined && this.#chain.isSparse;
		return behind > 0 || isSparse ? [this.#stalled(behind, miners)] : [];
	}

	#stalled(epochsBehind: number, miners: readonly MinerSummary[]): ReportedAlarm {
		const node = this.#options.name();
		const epoch = this.#progress?.height ?? 0;
		const { reason: stalled, advice } = this.#diagnose(node, epoch, epochsBehind);
		const alarm = {
			code: 'chain-stalled',
			subject: node,
			facts: { reason: stalled, advice, node, epoch, epochsBehind },
		} as const;
		const next = nextDueDeadline(miners, epoch + epochsBehind);
		if (next === undefined) return alarm;
		const { miner, index: deadline } = next;
		const count = dueSectors(next);
		const powerBytes = count * next.sectorSize;
		const epochsLeft = next.close - epoch - epochsBehind;
		// The stall concerns every miner, so the figures of one would be wrong for the others.
		if (miners.length > 1) return { ...alarm, facts: { ...alarm.facts, epochsLeft } };
		// The text leaves out the time until the close. The verdict shows the time left for a repair, which is shorter.
		const reason = `${stalled} Deadline ${deadline} of ${miner} (${powerText(powerBytes)}) is the next one due.`;
		return { ...alarm, facts: { ...alarm.facts, reason, miner, deadline, count, powerBytes, epochsLeft } };
	}

	#diagnose(node: string, epoch: number, epochsBehind: number): { readonly reason: string; readonly advice: string } {
		const age = `its head, epoch ${epoch}, is about ${epochsBehind} epochs old.`;
		// The first tipset of a version becomes the head before the full node migrates the state to execute it.
		if (this.#upgradeEpoch !== undefined && epoch - this.#upgradeEpoch < limits.chainStallEpochs && epochsBehind > 0) {
			return {
				reason: `The full node of ${node} has paused at the network upgrade to version ${this.#version?.value}: ${age}`,
				advice: "Follow the upgrade's migration in the full node's log. Do not restart the full node while it runs.",
			};
		}
		const state = this.#chain.isSparse
			? 'follows a chain whose recent epochs are mostly empty. It may be on a fork, where a proof counts for nothing.'
			: `is stalled or syncing: ${age}`;
		return {
			reason: `The full node of ${node} ${state}`,
			advice:
				"Check the full node's peers and disk, and that its version supports the last network upgrade. If you have a second full node, add it to [chain] fallback.",
		};
	}

	/**
	 * The largest lag by three measures: the time without a new head, the head's timestamp, and the other chain nodes.
	 * Returns 0 for a lag that null rounds can explain. Call it before you read `#chain`, because it records the head.
	 */
	#epochsBehind(): number {
		const head = this.head();
		if (head === undefined) return 0;
		const { meshEpoch, epochMs, isPublic } = this.#options;
		const { at, minMs } = this.#recordHead(head);
		const unchangedMs = this.#clock.now() - at;

		const byProgress = unchangedMs < minMs ? 0 : unchangedMs / epochMs();
		const byTimestamp = isPublic ? (this.#clock.wallMs() - head.timestamp * 1000) / epochMs() : 0;
		const byOtherNodes = meshEpoch() - head.height;
		const behind = Math.floor(Math.max(byProgress, byTimestamp, byOtherNodes));
		return behind < limits.chainStallEpochs ? 0 : behind;
	}

	#recordHead(head: TipSet): Progress {
		const now = this.#clock.now();
		this.#chain.follow(head, now, this.#options.epochMs());
		if (this.#progress?.height !== head.height) {
			const minMs = this.#progress === undefined ? CHAIN_STALL_START_MS : CHAIN_STALL_MIN_MS;
			this.#progress = { height: head.height, at: now, minMs };
		}
		return this.#progress;
	}
}

type MinerDeadline = DeadlineSummary & Pick<MinerSummary, 'miner' | 'sectorSize'>;

/** The first deadline of any miner that closes after `epoch` and still needs a proof. */
function nextDueDeadline(miners: readonly MinerSummary[], epoch: number): MinerDeadline | undefined {
	const isDue = ({ close, provenPartitions, duePartitions }: DeadlineSummary): boolean =>
		provenPartitions < duePartitions && close > epoch;
	const byClose = (a: DeadlineSummary, b: DeadlineSummary): number => a.close - b.close;
	const [next] = miners
		.flatMap(({ miner, sectorSize, deadlines }) => {
			const [first] = deadlines.filter(isDue).sort(byClose);
			return first === undefined ? [] : { miner, sectorSize, ...first };
		})
		.sort(byClose);
	return next;
}
