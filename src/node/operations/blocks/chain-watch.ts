/** The part of a chain node: it checks each request, and reads each miner's chance. */
import { minerAddress } from '../../../codec/address.ts';
import { expected } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import { servedMinerIds } from '../../base/config/served-miners.ts';
import type { Needs } from '../../base/node-base.ts';
import type { Table } from '../../monitoring/observations/history/table.ts';
import type { ChainFollower } from '../../proving/chain/follower.ts';
import { CHANCES, readChance } from './chances.ts';
import { InclusionCheck } from './inclusion.ts';
import type { BlockRow } from './row.ts';

export interface FollowedChain {
	readonly client: Chain;
	readonly follower: Pick<ChainFollower, 'head' | 'status'>;
}

/** Returns a task that works once for each head. Its calls run one after another, and an error leaves a row unknown. */
export function watchChain(
	node: Needs<'clock' | 'log' | 'roster' | 'core' | 'values'>,
	{ client, follower }: FollowedChain,
	table: Table<BlockRow>,
): (signal: AbortSignal) => Promise<void> {
	const { clock, log, roster, core, values } = node;
	const inclusion = new InclusionCheck(client);
	const nextChance = new Map<ActorId, number>();
	let [done, epochMs] = [follower.head, 0];
	const failed = (error: unknown): undefined => {
		log.debug({ error, code: expected(error).code }, 'cannot read the chain for the history of blocks');
	};
	return async (signal) => {
		const { head } = follower;
		if (head === undefined || head === done || follower.status === 'lost') return;
		epochMs ||= ((await client.version().catch(failed))?.blockDelaySeconds ?? 0) * 1000;
		if (epochMs === 0) return;
		done = head;
		const miners = servedMinerIds(roster(), core.self);
		const addresses = miners.map(minerAddress);
		const oldest = clock.wallMs() - limits.blockCheckMs;
		const open = table
			.byTime()
			.filter(({ outcome, wallMs, miner }) => outcome === 'unknown' && wallMs > oldest && addresses.includes(miner));
		for (const row of open.slice(-limits.blockChecks)) {
			if (signal.aborted) return;
			const checked = await inclusion.check(row, head, epochMs).catch(failed);
			if (checked !== undefined) table.add({ ...checked, checkedWallMs: Math.round(clock.wallMs()) });
		}
		const dueAt = (miner: ActorId): number => nextChance.get(miner) ?? 0;
		const due = miners.filter((miner) => dueAt(miner) <= head.height).sort((a, b) => dueAt(a) - dueAt(b));
		for (const miner of due.slice(0, limits.blockChanceMiners)) {
			if (signal.aborted) return;
			const chance = await readChance(client, miner, head, epochMs).catch(failed);
			nextChance.set(
				miner,
				head.height + (chance === undefined ? limits.blockConfirmEpochs : limits.blockChanceEpochs),
			);
			if (chance !== undefined) values.publish(CHANCES, minerAddress(miner), chance);
		}
	};
}
