/** The systems for which an attached mesh proves: when they ask, and where an operator looks if they fail. */
import { minerAddress } from '../../../../codec/address.ts';
import type { Caller as Kind } from '../../../../compat/adapter-list.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import type { Challenge } from '../../../../domain/work.ts';
import type { Member } from '../members/members.ts';
import type { Profile } from '../members/profile.ts';

export interface Caller {
	readonly name: string;
	/** It reads the sectors this many epochs after the challenge, and skips those that fail. */
	readonly startEpochs: number;
	/** It has requested its first proof this many epochs after the opening. That leaves it 20 or more to read its sectors. */
	readonly askEpochs: number;
	/** The setting that limits the fee of a proof. */
	readonly feeSetting: string;
	/** The setting that makes each proof reserve that whole limit. It is on by default. */
	readonly maximizeSetting?: string;
	/** What to do if it requests no proof. */
	asking(miner: string): string;
	/** What to do if it has a proof and does not send it. */
	readonly sending: string;
	/** What makes it request these partitions again. Undefined if no way is known. */
	again?(challenge: Challenge, partitions: readonly number[]): string;
}

export const CALLERS: Readonly<Record<Kind, Caller>> = {
	// It starts 19 epochs before the opening (storage/wdpost/wdpost_changehandler.go).
	lotus: {
		name: 'lotus-miner',
		startEpochs: 1,
		askEpochs: 10,
		feeSetting: 'Fees.MaxWindowPoStGasFee',
		maximizeSetting: 'Fees.MaximizeWindowPoStFeeCap',
		asking: () =>
			'Check that lotus-miner runs, that its full node is in sync, and that `lotus-miner proving workers` shows the mesh as enabled. It also requests nothing if it can read none of the sectors.',
		sending:
			'Look for `wdpost` errors in the log of lotus-miner. Check its balances with `lotus-miner actor control list`.',
	},
	// It starts at the opening. After five failures it deletes the task but keeps the row (tasks/window/compute_task.go).
	curio: {
		name: 'Curio',
		startEpochs: 20,
		askEpochs: 20,
		feeSetting: 'Fees.MaxWindowPoStGasFee',
		maximizeSetting: 'Fees.MaximizeFeeCap',
		asking: (miner) =>
			`Check that a Curio machine runs WindowPoSt for ${miner}, that its full node is in sync, and that its [Cuzk] Address names this mesh. Its log shows the error under \`generating window PoSt failed\`.`,
		sending: "Look at Curio's WdPostSubmit and SendMessage tasks, and at the balance of its control addresses.",
		again: ({ miner, periodStart, deadline }, partitions) =>
			`If Curio has given up, this statement in its database makes it ask again: \`DELETE FROM curio.wdpost_partition_tasks WHERE sp_id = ${miner} AND proving_period_start = ${periodStart} AND deadline_index = ${deadline} AND partition_index IN (${partitions.join(', ')});\``,
	},
	// It starts 10 epochs before the opening (modules/poster/scheduler.go).
	damocles: {
		name: 'Damocles',
		startEpochs: 10,
		askEpochs: 10,
		feeSetting: 'MaxFeeCap under [Miners.PoSt]',
		asking: (miner) =>
			`Check that damocles-manager runs with PoSt enabled for ${miner}, and that its full node is in sync. Its log shows errors under \`poster\`.`,
		sending:
			'Look for `poster` errors in the log of damocles-manager. Check the message in sophon-messager, and the balance of its sender.',
	},
};

export type Offer = NonNullable<Profile['adapters']>[number] & { readonly member: Member };

/** The adapters that take the miner's WindowPoSt. Those that name the miner come first. */
export function offersFor(members: readonly Member[], miner: ActorId): readonly Offer[] {
	return members
		.filter((member) => isAssigned(member, miner))
		.flatMap((member) => (member.profile?.adapters ?? []).map((adapter) => ({ ...adapter, member })))
		.filter(({ window, miners }) => window && (miners?.includes(miner) ?? true))
		.sort((a, b) => Number(a.miners === null) - Number(b.miners === null));
}

/** Also describes a system that proves without the mesh. */
export function callerOf([offer]: readonly Offer[], miner: ActorId): Caller {
	if (offer !== undefined) return CALLERS[offer.caller];
	const advice = 'Check that it runs, that its full node is in sync, and that its message is not stuck in the mpool.';
	const name = `The system that proves ${minerAddress(miner)}`;
	return {
		name,
		startEpochs: 1,
		askEpochs: Infinity,
		feeSetting: 'its fee limit',
		asking: () => advice,
		sending: advice,
	};
}
