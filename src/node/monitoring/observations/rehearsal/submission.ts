/** Rehearses that this submitter could sign and pay for each of its miners now. It sends nothing. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ChainView, PoolMessage } from '../../../../core/api.ts';
import type { TipSet } from '../../../../domain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { sendsNothing } from '../../../../domain/mode.ts';
import { hasSender } from '../../../../domain/roster.ts';
import type { SenderCheck } from '../../../proving/chain/sender-check.ts';
import type { Wallets } from '../../../proving/chain/wallets.ts';
import { ownProblem, type StepParts } from './parts.ts';
import type { Problem, StepResult, StepSource } from './step.ts';

/** Trial messages that a submitter signs per epoch. With many miners, each one's turn comes less often than a round. */
const REHEARSAL_SENDERS_PER_EPOCH = 2;

export interface SubmissionParts {
	readonly follower: { readonly head: TipSet | undefined; readonly status: 'following' | 'lost' };
	readonly senders: Pick<SenderCheck, 'rehearse'>;
	/** True if this node can sign for the miner. */
	readonly signs: (miner: ActorId) => boolean;
}

/** `chain` is undefined without a full node. */
export function submissionSteps(
	{
		roster,
		core,
		settings,
		wallet,
	}: Pick<StepParts, 'roster' | 'core' | 'settings'> & { readonly wallet: Pick<Wallets, 'sendersInFiles'> | undefined },
	chain: SubmissionParts | undefined,
): StepSource {
	if (chain === undefined) return () => [];
	/** A lost full node, a refused token and a refused sender have their own alarms, so they decide nothing here. */
	const run = async (miner: ActorId, sender: string): Promise<StepResult> => {
		const [view, { head, status }] = [core.chainView(miner), chain.follower];
		if (head === undefined || status === 'lost' || view?.sender.address !== sender || view.sender.fault) return 'later';
		const fault = await chain.senders.rehearse({ miner, sender, at: head.key }).catch(expected);
		if (fault instanceof Error) return 'later';
		if (fault === null) return blockedSender(view, () => wallet?.sendersInFiles().includes(sender) === true);
		return [ownProblem({ core }, 'submitter-fails', minerAddress(miner), { ...fault, miner: minerAddress(miner) })];
	};
	return () => {
		// The senders often share a wallet, so the first fault gives all of them their turn.
		const hasFault = roster().miners.some(({ miner }) => core.chainView(miner)?.sender.fault);
		return roster()
			.miners.filter((entry) => hasSender(entry) && chain.signs(entry.miner) && core.hasRole('submitter', entry.miner))
			.map(({ miner, sender }, _, all) => ({
				everyEpochs: Math.max(settings.current.rehearsal.intervalEpochs, all.length / REHEARSAL_SENDERS_PER_EPOCH),
				step: 'submission',
				target: sender,
				variant: minerAddress(miner),
				miners: [miner],
				inputs: [
					roster(),
					hasFault,
					settings.current.submitter,
					settings.current.chain,
					core.chainView(miner)?.sender.fault?.reason,
					stuckMessage(core.chainView(miner))?.cid,
				],
				run: () => run(miner, sender),
			}));
	};
}

/** The mesh raises the fees of proofs and recoveries. It must not replace any other message. */
function stuckMessage(view: ChainView | undefined): PoolMessage | undefined {
	return view?.sender.pool?.find(({ call, signed }) => call === null && signed.message.gasFeeCap < view.baseFee);
}

function blockedSender(view: ChainView, isInFile: () => boolean): readonly Problem[] {
	const {
		miner,
		mode,
		baseFee,
		sender: { address },
	} = view;
	const stuck = stuckMessage(view);
	if (stuck === undefined || sendsNothing(mode?.mode)) return [];
	const { nonce, gasFeeCap } = stuck.signed.message;
	const facts = {
		reason: `Message ${nonce} of ${address} has a fee cap of ${gasFeeCap} attoFIL, below the base fee of ${baseFee}. Proofs would wait behind it.`,
		advice: 'Raise its fee in the program that sent it, and give the mesh a control address of its own.',
		// The full node signs the replacement with its own wallet (lotus `cli/mpool.go`).
		step: isInFile() ? 'import-and-replace' : 'replace',
		target: address,
		nonce,
		miner: minerAddress(miner),
	} as const;
	return [{ code: 'sender-blocked', subject: minerAddress(miner), facts }];
}
