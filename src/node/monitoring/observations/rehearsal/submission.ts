/**
 * Rehearses that this submitter could sign and pay for a proof of each of its miners now.
 *
 * Invariant: the trial message is never sent, so the step costs no gas and uses no nonce.
 *
 * Example: the trial for f01000 succeeds, but its sender has a transfer in the mpool with a fee cap of 100 attoFIL,
 * while the base fee is 200. A proof would wait behind that nonce, so in active mode the step reports
 * `sender-blocked`.
 */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ChainView, PoolMessage } from '../../../../core/api.ts';
import type { TipSet } from '../../../../domain/chain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId } from '../../../../domain/ids.ts';
import { sendsNothing } from '../../../../domain/modes/mode.ts';
import { DEGRADED } from '../../../../domain/monitoring/alarms.ts';
import { hasSender, type RosterMiner } from '../../../../domain/roster.ts';
import type { SenderCheck } from '../../../proving/chain/sender-check.ts';
import type { Wallets } from '../../../proving/chain/wallets.ts';
import { ownProblem, type StepParts } from './parts.ts';
import type { Problem, Step, StepResult, StepSource } from './step.ts';

/**
 * The average number of trial messages that a submitter signs per epoch, at most. With 40 miners, each is therefore
 * tested only every 20 epochs.
 */
const REHEARSAL_SENDERS_PER_EPOCH = 2;

export interface SubmissionParts {
	readonly follower: { readonly head: TipSet | undefined; readonly status: 'following' | 'lost' };
	readonly senders: Pick<SenderCheck, 'rehearse' | 'rehearseEstimate'>;
	/** True if this node can sign for the miner. */
	readonly signs: (miner: ActorId) => boolean;
}

interface NodeParts extends Pick<StepParts, 'roster' | 'core' | 'settings'> {
	readonly wallet: Pick<Wallets, 'sendersInFiles'> | undefined;
}

/** `chain` is undefined without a full node. */
export function submissionSteps(node: NodeParts, chain: SubmissionParts | undefined): StepSource {
	const { roster, core, settings, wallet } = node;
	if (chain === undefined) return () => [];
	/**
	 * A lost full node, a refused token and a refused sender have their own alarms, so the step returns `later` for
	 * them.
	 */
	const run = async (miner: ActorId, sender: string): Promise<StepResult> => {
		const view = core.chainView(miner);
		const { head, status } = chain.follower;
		if (head === undefined || status === 'lost') return 'later';
		if (view?.sender.address !== sender || view.sender.fault) return 'later';
		const fault = await chain.senders.rehearse({ miner, sender }).catch(expected);
		if (fault instanceof Error) return 'later';
		if (fault === null) return blockedSender(view, () => wallet?.sendersInFiles().includes(sender) === true);
		return [ownProblem({ core }, 'submitter-fails', minerAddress(miner), { ...fault, miner: minerAddress(miner) })];
	};
	/** Proofs can do without an estimate, so this step counts for no miner's verdict. One sender is enough for it. */
	const estimate = async (senders: readonly RosterMiner[]): Promise<StepResult> => {
		const { head, status } = chain.follower;
		const usable = senders.find(({ miner }) => core.chainView(miner)?.sender.fault === null);
		if (head === undefined || status === 'lost' || usable === undefined) return 'later';
		const fault = await chain.senders.rehearseEstimate({ ...usable, at: head.key }).catch(expected);
		if (fault instanceof Error) return 'later';
		return fault === null
			? []
			: [ownProblem({ core }, 'full-node-unusable', 'gas-estimation', { ...fault, code: DEGRADED })];
	};
	return () => {
		// Senders often share a wallet, so when one fails the others may too. This input makes all their steps run early.
		const hasFault = roster().miners.some(({ miner }) => core.chainView(miner)?.sender.fault);
		const all = roster().miners.filter(
			(entry) => hasSender(entry) && chain.signs(entry.miner) && core.hasRole('submitter', entry.miner),
		);
		const steps = all.map(
			({ miner, sender }): Step => ({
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
			}),
		);
		const inputs = [settings.current.chain];
		return all.length === 0
			? []
			: [...steps, { step: 'estimate', target: 'full node', miners: [], inputs, run: () => estimate(all) }];
	};
}

/**
 * A message of the sender whose fee cap is below the base fee, and that is neither a proof nor a recovery. The mesh
 * raises the fees of those two itself, but it must not replace any other message.
 */
function stuckMessage(view: ChainView | undefined): PoolMessage | undefined {
	return view?.sender.pool?.find(({ call, signed }) => call === null && signed.message.gasFeeCap < view.baseFee);
}

function blockedSender(view: ChainView, isInFile: () => boolean): readonly Problem[] {
	const { miner, mode, baseFee } = view;
	const { address } = view.sender;
	const stuck = stuckMessage(view);
	if (stuck === undefined || sendsNothing(mode?.mode)) return [];
	const { nonce, gasFeeCap } = stuck.signed.message;
	const facts = {
		reason: `Message ${nonce} of ${address} has a fee cap of ${gasFeeCap} attoFIL, below the base fee of ${baseFee}. Proofs would wait behind it.`,
		advice: 'Raise its fee in the program that sent it, and give the mesh a control address of its own.',
		// The full node signs the replacement with its own wallet (lotus `cli/mpool.go`), so a key that is in one of our
		// files must be imported there first.
		step: isInFile() ? 'import-and-replace' : 'replace',
		target: address,
		nonce,
		miner: minerAddress(miner),
	} as const;
	return [{ code: 'sender-blocked', subject: minerAddress(miner), facts }];
}
