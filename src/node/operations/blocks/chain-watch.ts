/**
 * What a chain node does for the history of blocks. At each head, it finds out whether the recent WinningPoSt requests
 * led to a block (inclusion.ts), and reads the miners' chances of winning one (chances.ts). Then it counts their blocks
 * in the epochs that have just been confirmed (gaps.ts).
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import type { TipSet } from '../../../domain/chain/chain.ts';
import { expected } from '../../../domain/errors.ts';
import { type ActorId, epoch } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Table } from '../../monitoring/observations/history/table.ts';
import type { ChainFollower } from '../../proving/chain/follower.ts';
import { CHANCES, expectedBlocks, readChance } from './chances.ts';
import { extendGaps, type Gap, openGap, openGaps } from './gaps.ts';
import { InclusionCheck } from './inclusion.ts';
import type { BlockRow } from './row.ts';

export interface FollowedChain {
	readonly client: Chain;
	readonly follower: Pick<ChainFollower, 'head' | 'status'>;
}

/**
 * After an outage, the count goes back at most this far. The same outage may have stopped the mining, so the older
 * epochs stay uncounted.
 */
const CATCH_UP_EPOCHS = 10;

/** Returns a task that works once for each head. Its calls run one after another, and an error leaves a row unknown. */
export function watchChain(
	node: Needs<'clock' | 'log' | 'roster' | 'core' | 'values'>,
	{ client, follower }: FollowedChain,
	{ table, gaps }: { readonly table: Table<BlockRow>; readonly gaps: Table<Gap> },
): (signal: AbortSignal) => Promise<void> {
	const { clock, log, roster, core, values } = node;
	const inclusion = new InclusionCheck(client);
	// The epoch at which each miner's chance is read again.
	const nextChanceEpoch = new Map<ActorId, number>();
	let lastHead = follower.head;
	let epochMs = 0;
	const logFailure = (error: unknown): undefined => {
		log.debug({ error, code: expected(error).code }, 'cannot read the chain for the history of blocks');
	};
	// By address: each miner's chance of a block in one epoch.
	const chances = new Map<string, number>();
	// The last epoch whose blocks were counted.
	let countedEpoch = 0;

	// A gap is the time since a miner's last block. Each newly confirmed epoch extends it, or ends it with a block.
	const countBlocks = async (head: TipSet, miners: readonly string[], signal: AbortSignal): Promise<void> => {
		const confirmed = head.height - limits.blockConfirmEpochs;
		const nowMs = Math.round(clock.wallMs());
		const watched = new Set(openGaps(gaps.byTime(), miners).map(({ miner }) => miner));
		for (const miner of miners) if (!watched.has(miner)) gaps.add(openGap(miner, 0, head.height, nowMs));
		if (watched.size === 0) countedEpoch = head.height;
		countedEpoch = Math.max(countedEpoch, confirmed - CATCH_UP_EPOCHS);
		for (; countedEpoch < confirmed && !signal.aborted; countedEpoch++) {
			const height = epoch(countedEpoch + 1);
			const winners = (await client.blockMiners(height, head.key)).map(minerAddress);
			// A null round says nothing about a miner, because the whole chain may have halted.
			if (winners.length === 0) continue;
			const wallMs = nowMs - (head.height - height) * epochMs;
			const round = { epoch: height, wallMs, winners, chances };
			for (const gap of extendGaps(openGaps(gaps.byTime(), miners), round)) gaps.add(gap);
		}
	};

	return async (signal) => {
		const { head } = follower;
		if (head === undefined || head === lastHead || follower.status === 'lost') return;
		epochMs ||= ((await client.version().catch(logFailure))?.blockDelaySeconds ?? 0) * 1000;
		if (epochMs === 0) return;
		lastHead = head;
		const miners = servedMinerIds(roster(), core.self);
		const addresses = miners.map(minerAddress);

		const oldestWallMs = clock.wallMs() - limits.blockCheckMs;
		const unchecked = table
			.byTime()
			.filter(
				({ outcome, wallMs, miner }) => outcome === 'unknown' && wallMs > oldestWallMs && addresses.includes(miner),
			);
		for (const row of unchecked.slice(-limits.blockChecks)) {
			if (signal.aborted) return;
			const checked = await inclusion.check(row, head, epochMs).catch(logFailure);
			if (checked !== undefined) table.add({ ...checked, checkedWallMs: Math.round(clock.wallMs()) });
		}

		const dueAt = (miner: ActorId): number => nextChanceEpoch.get(miner) ?? 0;
		const due = miners.filter((miner) => dueAt(miner) <= head.height).sort((a, b) => dueAt(a) - dueAt(b));
		for (const miner of due.slice(0, limits.blockChanceMiners)) {
			if (signal.aborted) return;
			const chance = await readChance(client, miner, head, epochMs).catch(logFailure);
			const pauseEpochs = chance === undefined ? limits.blockConfirmEpochs : limits.blockChanceEpochs;
			nextChanceEpoch.set(miner, head.height + pauseEpochs);
			if (chance === undefined) continue;
			values.publish(CHANCES, minerAddress(miner), chance);
			chances.set(minerAddress(miner), expectedBlocks(chance, epochMs));
		}

		// `extendGaps` leaves out a miner whose chance is unknown. So after a start, the count waits until the read of
		// every miner's chance has been tried.
		if (miners.every((miner) => nextChanceEpoch.has(miner)))
			await countBlocks(head, addresses, signal).catch(logFailure);
	};
}
