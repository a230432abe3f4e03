/**
 * How lotus-miner proves and pays, and the commands that repair it. Line numbers are those of lotus b835fab70, and
 * the `wdpost_…` files are in storage/wdpost.
 *
 * Invariant: a payment is judged by what Lotus reserves for the message, which can be far more than the proof costs.
 *
 * Example: with the default settings, Lotus needs its whole fee limit of 5 FIL on one address. The worker has 3 FIL
 * and a control address has 4. `paymentFault` advises sending 10 FIL to the control address.
 */

import { join } from 'node:path';
import { filText, min } from '../../../domain/chain/fees.ts';
import { parseFil } from '../../../input/values.ts';
import { splitBatchesAdvice } from '../common/batches.ts';
import { funding, lowBalance, lowLimit, proofCost, warnIfSettingsUnknown } from '../common/payment.ts';
import { addressToFund, estimatedFee, FULL_NODE_MAX_FEE, pickAddress } from '../common/pick-address.ts';
import type { KnownProgram, Payment, PaymentFault } from '../common/program.ts';
import { adapter } from './adapter/open.ts';
import { discovery } from './discovery/index.ts';
import { probeLotus } from './probe.ts';
import { lotusPathsOf, shareLotusSetups } from './setup.ts';
import { texts } from './texts.ts';
import { workerSupport } from './worker-list.ts';
import { missingWorker, unwatchedWorkers } from './workers.ts';

/** node/config/def.go:199. Line 203 turns `MaximizeWindowPoStFeeCap` on. */
const DEFAULT_MAX_FEE = parseFil('5');

export const lotus: KnownProgram = {
	...texts,
	discovery,
	adapter,
	exampleApi: 'api = ["http://HOST:2345"]  # Write one entry for each lotus-miner.',
	probe: probeLotus,
	// It tries its next full node only if the connection fails (`makeNodeProxy` in cli/util/api.go).
	usesFirstFullNode: true,
	shareSetups: shareLotusSetups,
	servesMany: false,
	// wdpost_changehandler.go:17,238
	startEpochs: 1,
	askEpochs: 10,
	// Its proofs are only in memory, and it proves one deadline at a time (wdpost_changehandler.go:214-235).
	forgetsProofs: true,
	// It repeats a failed proof or message at the next head (wdpost_changehandler.go:238,497).
	givesUpOn: [],
	secretFiles: (repos) => repos.flatMap((repo) => [join(repo, 'keystore'), join(repo, 'token')]),
	storagePaths: lotusPathsOf,
	missingWorker,
	unwatchedWorkers,
	workers: workerSupport,
	callsOneAddress: false,
	// storage/sealer/manager_post.go:82
	choosesWorker: true,
	suppliesVanilla: 'on-demand',
	partitionsPerMessage: 3,
	paymentFault,
	feeSetting: 'Fees.MaxWindowPoStGasFee',
	// node/builder_miner.go:99
	off: {
		reason: 'DisableWindowPoSt is set under [Subsystems] in its config.toml, or was when it started.',
		advice:
			'Set DisableWindowPoSt = false, and restart lotus-miner. If another program proves this miner, name that one in [[miner_software]] instead.',
	},
	takeOverAdvice: 'Set DisableWindowPoSt = true under [Subsystems], and restart lotus-miner.',
	settingsAdvice: 'Set repo',
	noRequestAdvice: () =>
		'Check that lotus-miner runs without DisableWindowPoSt, that its full node is in sync, and that `lotus-miner proving workers` shows the mesh as enabled. It also requests nothing if it can read none of the sectors.',
	// The command takes single sector numbers (cli/miner/proving.go:295). `faults` prints deadline, partition and sector.
	recoverAdvice: ({ deadline, sectors }) =>
		sectors === null
			? `Run \`lotus-miner proving recover-faults $(lotus-miner proving faults | awk '$1 == ${deadline} {print $3}')\`. It declares every faulty sector of the deadline.`
			: `Run \`lotus-miner proving recover-faults ${sectors.join(' ')}\`.`,
	noMessageAdvice:
		'Look for `wdpost` errors in the log of lotus-miner. Check its balances with `lotus-miner actor control list`.',
	// Lotus treats a partition without a readable sector as done, and does not retry it (wdpost_run.go:393,503).
	requestAgain: () =>
		`If lotus-miner could read no sector of a partition, only its restart makes it try again. ${splitBatchesAdvice('Proving')}`,
	// Before Lotus asks a worker for a proof, it checks each sector in the indexed store alone (wdpost_run.go:353,
	// storage/paths/local.go:600). `redeclare` corrects the index, but only for the stores of its own process
	// (cli/miner/storage.go:259, cli/worker/storage.go:167). It reads them under the lock that proofs need, so with
	// one hung store it would stop all proofs (storage/paths/local.go:307).
	redeclaring:
		'If any store of lotus-miner hangs or is gone, remove that one from storage.json and restart lotus-miner. Only if all its stores answer, run `lotus-miner storage redeclare --all --drop-missing` instead. If a worker has the old or the new store, do the same with lotus-worker.',
};

/**
 * Lotus looks for an address that has the message's whole fee (wdpost_run.go:682,708). If there is none, it lowers
 * the fee cap to fit the balance (line 724). With MaximizeWindowPoStFeeCap that does not help: the push raises the
 * cap again, and then fails (line 643; node/impl/full/mpool.go:212).
 */
function paymentFault(payment: Payment): PaymentFault | null {
	const { setup, prices } = payment;
	const maxFee = BigInt(setup.maxFee ?? DEFAULT_MAX_FEE) || FULL_NODE_MAX_FEE;
	const maximizes = setup.maximizesCap ?? true;
	// Lotus prefers an address that can pay for a wait of 20 epochs, and settles for one that covers 4.
	const fee = maximizes ? maxFee : min(maxFee, estimatedFee(prices, 20n));
	const picked = pickAddress(payment, fee, min(fee, estimatedFee(prices, 4n)));
	const payer = picked.hasKey && picked.balance >= fee ? picked : addressToFund(payment);
	// We advise twice the limit, so that the address still has the whole limit after it has paid for the next proofs.
	const funds = 2n * maxFee;
	const shortfall = lowBalance(lotus.name, payment, payer, funds) ?? lowLimit(lotus, payment, payer, maxFee);
	if (shortfall !== null) return shortfall;
	const canPay = picked.hasKey && picked.balance >= (maximizes ? fee : proofCost(prices));
	if (canPay) return null;
	const obstacle = picked.hasKey ? 'which cannot pay' : 'whose key it lacks';
	const reason = maximizes
		? `lotus-miner needs the whole ${lotus.feeSetting} of ${filText(maxFee)} FIL on one address, because Fees.MaximizeWindowPoStFeeCap is set. The richest that it is known to use, ${payer.address}, has ${filText(payer.balance)} FIL.`
		: `No address has the ${filText(fee)} FIL that lotus-miner looks for, so it will choose ${picked.address}, ${obstacle}.`;
	const { owner } = payment;
	const ownerCouldPay = !owner.hasKey && owner.balance >= fee && setup.usesOwner !== false;
	const hint = ownerCouldPay ? ` If it has the key of the owner ${owner.address}, its next proof ends this alarm.` : '';
	return warnIfSettingsUnknown(lotus, payment, { reason: reason + hint, ...funding(payer, funds) });
}
