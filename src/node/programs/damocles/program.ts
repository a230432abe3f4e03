/**
 * How Damocles proves, pays and gives up, and the commands that repair it. Line numbers are those of damocles
 * 4235a895 in damocles-manager/modules, and of sophon-messager 8254efe.
 *
 * Invariant: the mesh cannot read the fee limit of sophon-messager, so a price that exceeds only its default is a
 * warning.
 *
 * Example: GasFeeCap is 5 nanoFIL, and a proof takes 26 million gas. At a price of 3 nanoFIL it costs 0.078 FIL,
 * above the messager's default of 0.07, which gives a warning. At 6 nanoFIL the cap itself is too low, which is
 * critical.
 */
import { filText, marketPrice, min, pricesText, priceText, roundUp } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import { parseFil } from '../../../input/values.ts';
import { splitBatchesAdvice } from '../common/batches.ts';
import {
	anyPayer,
	funding,
	lowBalance,
	PROOF_GAS,
	proofCost,
	richest,
	warnIfSettingsUnknown,
} from '../common/payment.ts';
import type { Account, KnownProgram, Payment, PaymentFault } from '../common/program.ts';
import { hasConfig } from '../common/setup.ts';
import { adapter } from './adapter/open.ts';
import { discovery } from './discovery/index.ts';
import { probeDamocles } from './probe.ts';
import { DEFAULT_FEE_CAP, DEFAULT_START_EPOCHS, shareDamoclesSetups } from './setup.ts';
import { texts } from './texts.ts';

/** The default of sophon-messager's own limit (service/shared_params_service.go:15). The mesh cannot read it. */
const MESSAGER_MAX_FEE = parseFil('0.07');
const RESTART = 'If it has given up, a restart of damocles-manager makes it start the open deadline again.';

export const damocles: KnownProgram = {
	...texts,
	discovery,
	adapter,
	exampleApi: 'api = ["http://HOST:1789"]',
	ownPathList: 'damocles_config',
	probe: probeDamocles,
	shareSetups: shareDamoclesSetups,
	servesMany: true,
	startEpochs: DEFAULT_START_EPOCHS,
	askEpochs: 10,
	// It starts a runner for the open deadline without asking what has landed (poster/poster.go:278).
	forgetsProofs: true,
	// It tries each proof once (poster/runner.go:429). It drops a message that sophon-messager refuses (:130,198), and does
	// not start without a valid sender (poster/poster.go:217). But it waits for a messager that does not answer
	// (../pkg/messager/api.go:42).
	givesUpOn: ['proof', 'send'],
	callsOneAddress: false,
	choosesWorker: false,
	// It still skips the sectors that its own machine cannot see (poster/runner.go:295,824).
	suppliesVanilla: 'never',
	partitionsPerMessage: 3,
	hasOwnSigner: true,
	paymentFault,
	ignores: {
		trait: 'no-t_aux',
		reason: 'Damocles skips a sector whose cache folder lacks t_aux',
		advice:
			'Restore that file from a backup, or copy it from another sector of the miner. Until then, only the mesh can prove those sectors.',
	},
	feeSetting: 'GasFeeCap under [Miners.PoSt]',
	// poster/poster.go:216
	off: {
		reason: 'Its sector-manager.cfg has Enabled = false under [Miners.PoSt].',
		advice: 'Set Enabled = true there, and restart damocles-manager.',
	},
	takeOverAdvice: 'Set Enabled = false under [Miners.PoSt], and restart damocles-manager.',
	settingsAdvice: 'Set config_file',
	noRequestAdvice: (miner) =>
		`Check that damocles-manager runs with --poster, with PoSt enabled and a sender for ${miner}, and that its full node is in sync. Its log shows errors under \`poster\`.`,
	noMessageAdvice:
		'Check that sophon-messager runs, because Damocles waits for it. Then check the message there, the balance of its sender, and the log of damocles-manager for `poster` errors.',
	// sophon-messager keeps the messages, and their keys are not in the full node.
	replaceAdvice: 'Raise its fee, and that of any earlier message, with `sophon-messager msg replace`.',
	// `utilSealerProvingRecoverFaultsCmd` in its CLI
	recoverAdvice: ({ miner, deadline }) =>
		`Run \`damocles-manager util sealer proving recover-faults --miner f0${miner} --deadline ${deadline}\`. It declares every faulty sector of the deadline.`,
	// A finished job outlives a restart, and gives the same request its old error or its old faults
	// (impl/prover/worker/job_mgr_kv.go:118). One with faults counts as succeeded, so only `--all` lists it.
	requestAgain: ({ deadline }) =>
		`${RESTART} ${splitBatchesAdvice('Miners.PoSt')} With --worker-prover, first run \`damocles-manager util worker wdpost reset JOB\` for each job that \`wdpost list --all\` shows as Failed or Faults since the challenge of deadline ${deadline}. For another port than 1789, add --listen :PORT after util.`,
	sendAgain: () => `${RESTART} If sophon-messager is down, start that instead.`,
};

/** It takes the richest of its configured senders that the miner accepts (address/sender_selector.go:129-168). */
function paymentFault(payment: Payment): PaymentFault | null {
	const { owner, worker, controls, setup } = payment;
	const valid = [worker, ...controls, owner].filter(({ address }) => setup.senders?.includes(address));
	const payer = setup.senders === undefined ? anyPayer(payment) : richest(valid);
	if (payer === undefined) {
		return {
			sender: worker.address,
			reason: "Damocles proves nothing, because none of its senders is the miner's owner, worker or control address.",
			advice: 'Correct Senders under [Miners.PoSt], and restart damocles-manager.',
		};
	}
	const cap = BigInt(setup.feeCap ?? DEFAULT_FEE_CAP);
	const fee = min(cap * PROOF_GAS, MESSAGER_MAX_FEE);
	const shortfall = lowBalance(damocles.name, payment, payer) ?? lowCap(payment, payer, cap);
	if (shortfall !== null) return shortfall;
	if (payer.balance >= fee) return null;
	const reason = `Damocles sends with a fixed fee cap, for which the mpool needs ${filText(fee)} FIL. Its richest sender ${payer.address} has ${filText(payer.balance)} FIL.`;
	return warnIfSettingsUnknown(damocles, payment, { reason, ...funding(payer, parseFil('1')) });
}

/**
 * Two settings can keep a proof below the market price. The manager sets the fee cap (poster/runner.go:870), or
 * leaves it to the messager if it is 0. The messager then lowers the cap to fit its own limit.
 */
function lowCap({ prices, setup }: Payment, { address, key }: Account, cap: bigint): PaymentFault | null {
	const price = marketPrice(prices);
	const isCapped = cap > 0n && cap < price;
	if (!isCapped && proofCost(prices) <= MESSAGER_MAX_FEE) return null;
	const wanted = roundUp(limits.feeRoom * price);
	const limit = roundUp(wanted * PROOF_GAS);
	const raiseLimit = `If sophon-messager allows less than ${filText(limit)} FIL, run \`sophon-messager address set-fee-params --max-fee ${limit} ${key}\`. A proof that waits keeps its low cap. ${damocles.replaceAdvice}`;
	const fault = { code: 'wallet-fee-cap', sender: address } as const;
	if (!isCapped) {
		const reason = `The fee limit of sophon-messager is unknown. Its default of ${filText(MESSAGER_MAX_FEE)} FIL does not pay for a proof at ${pricesText(prices)}.`;
		return { ...fault, severity: 'warning', reason, advice: raiseLimit };
	}
	const known = hasConfig(setup) ? 'is' : 'is unknown, and by default';
	return {
		...fault,
		reason: `The fee cap of Damocles ${known} ${priceText(cap)} per gas. That lands no proof at ${pricesText(prices)}.`,
		advice: `Set GasFeeCap = "${priceText(wanted)}" under [Miners.PoSt], and restart damocles-manager. ${raiseLimit}`,
	};
}
