/** The rules of lotus-miner. Lines are those of lotus b835fab70, and `wdpost_…` files are in storage/wdpost. */
import { filText, min } from '../../../../../domain/fees.ts';
import { parseFil } from '../../../../../input/values.ts';
import { shareLotusSetups } from './lotus-setup.ts';
import { bySettings, funding, lowBalance, lowLimit, proofCost } from './payment.ts';
import { addressToFund, estimatedFee, FULL_NODE_MAX_FEE, pickAddress } from './pick-address.ts';
import { probeLotus } from './probe-api.ts';
import type { KnownProgram, Payment, PaymentFault } from './program.ts';

/** node/config/def.go:199. Line 203 turns `MaximizeWindowPoStFeeCap` on. */
const DEFAULT_MAX_FEE = parseFil('5');

export const lotus: KnownProgram = {
	name: 'lotus-miner',
	probe: probeLotus,
	// Only a failed connection makes it try the next one (`makeNodeProxy` in cli/util/api.go).
	usesFirstFullNode: true,
	shareSetups: shareLotusSetups,
	servesMany: false,
	// wdpost_changehandler.go:17,238
	startEpochs: 1,
	askEpochs: 10,
	// It repeats a failed proof or message at the next head (wdpost_changehandler.go:238,497).
	givesUpOn: [],
	callsOneAddress: false,
	// storage/sealer/manager_post.go:82
	choosesWorker: true,
	suppliesVanilla: 'on-demand',
	paymentFault,
	feeSetting: 'Fees.MaxWindowPoStGasFee',
	// node/builder_miner.go:99
	off: {
		reason: 'DisableWindowPoSt is set under [Subsystems] in its config.toml, or was when it started.',
		advice:
			'Set DisableWindowPoSt = false, and restart lotus-miner. If another program proves this miner, name that one in [[miner_software]] instead.',
	},
	revealing: 'Set repo',
	asking: () =>
		'Check that lotus-miner runs without DisableWindowPoSt, that its full node is in sync, and that `lotus-miner proving workers` shows the mesh as enabled. It also requests nothing if it can read none of the sectors.',
	// The command takes single sector numbers (cli/miner/proving.go:295). `faults` prints deadline, partition and sector.
	recovering: ({ deadline, sectors }) =>
		sectors === null
			? `Run \`lotus-miner proving recover-faults $(lotus-miner proving faults | awk '$1 == ${deadline} {print $3}')\`. It declares every faulty sector of the deadline.`
			: `Run \`lotus-miner proving recover-faults ${sectors.join(' ')}\`.`,
	sending:
		'Look for `wdpost` errors in the log of lotus-miner. Check its balances with `lotus-miner actor control list`.',
	// Such a partition counts as done (wdpost_run.go:393,503).
	requestAgain: () => 'If lotus-miner could read no sector of a partition, only its restart makes it try again.',
	// Before it asks a worker, it reads each sector from the indexed store alone (wdpost_run.go:353, storage/paths/local.go:600).
	// Each command covers the stores of its own process (cli/miner/storage.go:259, cli/worker/storage.go:167).
	// It reads every store under the lock that proofs need, so one hung store would stop them all (storage/paths/local.go:307).
	redeclaring:
		'If any store of lotus-miner hangs or is gone, remove that one from storage.json and restart lotus-miner. Only if all its stores answer, run `lotus-miner storage redeclare --all --drop-missing` instead. If a worker has the old or the new store, do the same with lotus-worker.',
};

/**
 * It looks for an address that has the message's whole fee (wdpost_run.go:682,708), and otherwise lowers the cap to the
 * balance (724). A maximized cap is raised again by the push, which then fails (643; node/impl/full/mpool.go:212).
 */
function paymentFault(payment: Payment): PaymentFault | null {
	const { setup, prices } = payment;
	const maxFee = BigInt(setup.maxFee ?? DEFAULT_MAX_FEE) || FULL_NODE_MAX_FEE;
	const maximizes = setup.maximizesCap ?? true;
	const fee = maximizes ? maxFee : min(maxFee, estimatedFee(prices, 20n));
	const picked = pickAddress(payment, fee, min(fee, estimatedFee(prices, 4n)));
	const payer = picked.hasKey && picked.balance >= fee ? picked : addressToFund(payment);
	// Twice the limit leaves the whole limit after the next proofs are paid.
	const funds = 2n * maxFee;
	const shortfall = lowBalance(lotus.name, payment, payer, funds) ?? lowLimit(lotus, payment, payer, maxFee);
	if (shortfall !== null || (picked.hasKey && picked.balance >= (maximizes ? fee : proofCost(prices))))
		return shortfall;
	const reason = maximizes
		? `lotus-miner needs the whole ${lotus.feeSetting} of ${filText(maxFee)} FIL on one address, because Fees.MaximizeWindowPoStFeeCap is set. The richest that it is known to use, ${payer.address}, has ${filText(payer.balance)} FIL.`
		: `No address has the ${filText(fee)} FIL that lotus-miner looks for, so it will choose ${picked.address}, ${picked.hasKey ? 'which cannot pay' : 'whose key it lacks'}.`;
	const { owner } = payment;
	const hasIdleOwner = !owner.hasKey && owner.balance >= fee && setup.usesOwner !== false;
	const hint = hasIdleOwner ? ` If it has the key of the owner ${owner.address}, its next proof ends this alarm.` : '';
	return bySettings(lotus, payment, { reason: reason + hint, ...funding(payer, funds) });
}
