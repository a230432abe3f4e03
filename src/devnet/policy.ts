/**
 * Chain policy constants. The defaults are mainnet's (builtin-actors `runtime/src/runtime/policy.rs`). Tests may change
 * the proving period, because nodes read its constants from the API.
 */
import { CHAIN_TIMING } from '../domain/chain/chain-timing.ts';
import { PosterError } from '../domain/errors.ts';

export interface Policy {
	/** Deadlines of one proving period. */
	readonly periodDeadlines: number;
	/** Epochs in which one deadline is open. */
	readonly challengeWindow: number;
	/** Epochs before open at which the challenge is known. */
	readonly challengeLookback: number;
	/** Fault and recovery declarations close this many epochs before the deadline opens. */
	readonly faultDeclarationCutoff: number;
	/** Epochs after close in which a recorded proof can be disputed. */
	readonly disputeWindow: number;
	/** Maximum partitions per SubmitWindowedPoSt. */
	readonly postedPartitionsMax: number;
	/** Maximum sectors per message. SubmitWindowedPoSt counts every partition as full. */
	readonly addressedSectorsMax: number;
	/** Maximum partitions per DeclareFaults or DeclareFaultsRecovered. */
	readonly declarationsMax: number;
	/** Assumed daily reward per sector in attoFIL, on which fees are based. Mainnet uses a smoothed estimate. */
	readonly dayRewardPerSector: bigint;
	/** attoFIL burnt for a lost dispute, in addition to the per-sector fee. */
	readonly disputePenalty: bigint;
	/** attoFIL paid to a successful disputer. */
	readonly disputeReward: bigint;
}

const FIL = 10n ** 18n;

export const REAL_POLICY: Policy = {
	periodDeadlines: CHAIN_TIMING.periodDeadlines,
	challengeWindow: CHAIN_TIMING.challengeWindow,
	challengeLookback: CHAIN_TIMING.challengeLookback,
	faultDeclarationCutoff: 70,
	disputeWindow: 1800,
	postedPartitionsMax: 3,
	addressedSectorsMax: 25_000,
	declarationsMax: 3000,
	dayRewardPerSector: FIL / 10_000n,
	disputePenalty: 20n * FIL,
	disputeReward: 4n * FIL,
};

export function provingPeriod(policy: Policy): number {
	return policy.periodDeadlines * policy.challengeWindow;
}

/** Fee of one proving period for sectors that stay faulty: 3.51 days of reward (actors `monies.rs`). */
export function continuedFaultFee(policy: Policy, sectors: number): bigint {
	return (policy.dayRewardPerSector * 351n * BigInt(sectors)) / 100n;
}

/** Fee for sectors under a proof that lost its dispute: 5.51 days of reward and a fixed part (actors `monies.rs`). */
export function invalidPostFee(policy: Policy, sectors: number): bigint {
	return (policy.dayRewardPerSector * 551n * BigInt(sectors)) / 100n + policy.disputePenalty;
}

/** Throws `devnet-options`. */
export function checkPolicy(policy: Policy): void {
	const check = (holds: boolean, rule: string): void => {
		if (!holds) {
			throw new PosterError('devnet-options', `policy: ${rule}`, {
				advice: 'See docs/development/embedded-chain.md for the policy options.',
			});
		}
	};
	for (const [name, value] of Object.entries(policy)) {
		check(
			typeof value === 'bigint' ? value >= 0n : Number.isSafeInteger(value) && value >= 0,
			`${name} must be a non-negative integer`,
		);
	}
	const { periodDeadlines, challengeWindow, challengeLookback, faultDeclarationCutoff, disputeWindow } = policy;
	check(periodDeadlines >= 1 && challengeWindow >= 1, 'periodDeadlines and challengeWindow must be at least 1');
	check(challengeLookback < provingPeriod(policy), 'challengeLookback must be shorter than the proving period');
	check(faultDeclarationCutoff >= challengeLookback, 'faultDeclarationCutoff must be at least challengeLookback');
	check(disputeWindow < provingPeriod(policy), 'disputeWindow must be shorter than the proving period');
}
