/** Each miner's chance of a block, which the chain nodes read and share. */
import { z } from 'zod';
import type { TipSet } from '../../../domain/chain/chain.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Chain } from '../../../ports/chain.ts';
import { text, u53 } from '../../base/messaging/bounds.ts';
import { expiringValue } from '../../base/messaging/shared-values.ts';

/** `ExpectedLeadersPerEpoch` of the Filecoin spec. */
const WINS_PER_EPOCH = 5;
const DAY_MS = 86_400_000;
/** Shared values hold only integers. */
const MILLION = 1_000_000;

const Chance = z.object({
	/** Millionths of a block per day that the miner's power leads one to expect. */
	microBlocksPerDay: u53,
	/** Why the miner cannot win, or null if it can. */
	ineligible: text.nullable(),
});
export type Chance = Readonly<z.infer<typeof Chance>>;

/** The subject is the miner's address. */
export const CHANCES = expiringValue('block-chance', 3 * limits.blockChanceEpochs, Chance);

export function expectedBlocks({ microBlocksPerDay, ineligible }: Chance, periodMs: number): number {
	return ineligible === null ? ((microBlocksPerDay / MILLION) * periodMs) / DAY_MS : 0;
}

/** Asks about the head's own election, whose beacon entry the full node has already. Rejects with `chain-…`. */
export async function readChance(
	chain: Pick<Chain, 'miningBase' | 'availableBalance'>,
	miner: ActorId,
	head: TipSet,
	epochMs: number,
): Promise<Chance> {
	const base = await chain.miningBase(miner, head.height, head.parents);
	if (base === undefined) return { microBlocksPerDay: 0, ineligible: 'It had no active sector 900 epochs ago.' };
	const share = Number(base.minerPower) / Math.max(1, Number(base.networkPower));
	// Wins follow a Poisson distribution, and several wins of one epoch make one block.
	const microBlocksPerDay = Math.round((-Math.expm1(-WINS_PER_EPOCH * share) * DAY_MS * MILLION) / epochMs);
	if (base.isEligible) return { microBlocksPerDay, ineligible: null };
	const ineligible =
		(await chain.availableBalance(miner, head.parents)) < 0n
			? 'It has fee debt.'
			: "It is below the network's minimum power, or has a consensus fault or fee debt.";
	return { microBlocksPerDay, ineligible };
}
