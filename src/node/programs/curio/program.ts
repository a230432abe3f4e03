/**
 * How Curio proves, pays and gives up, and the commands that repair it. Line numbers are those of curio e0294b0f, and
 * the `…_task.go` files are in tasks/window.
 *
 * Invariant: the mesh never reads Curio's database, which has its settings (cmd/curio/tasks/tasks.go:193) and its
 * sector index. The fee rules use the copies in the record. Curio corrects its index itself every four hours
 * (lib/paths/local.go:513).
 *
 * Example: the fee limit is 5 FIL, a control address has 2 FIL, and the worker has 100. Curio picks the control
 * address, because that covers its estimate. It then needs all 5 FIL there, so `paymentFault` advises funding it.
 */

import { CHAIN_TIMING } from '../../../domain/chain/chain-timing.ts';
import { filText } from '../../../domain/chain/fees.ts';
import { limits } from '../../../domain/limits.ts';
import type { Challenge } from '../../../domain/work.ts';
import { parseFil } from '../../../input/values.ts';
import { funding, lowBalance, lowLimit, warnIfSettingsUnknown } from '../common/payment.ts';
import { estimatedFee, FULL_NODE_MAX_FEE, pickAddress } from '../common/pick-address.ts';
import type { KnownProgram, Payment, PaymentFault } from '../common/program.ts';
import { publishSetup, recordsByMiner, type SetupPorts } from '../common/setup.ts';
import { adapter } from './adapter/open.ts';
import { discovery } from './discovery/index.ts';
import { listMachines } from './hosts.ts';
import { ignoredLinks, watchLinkSupport } from './links.ts';
import { createdSenders, shareCreatedSenders } from './mesh-senders.ts';
import { probeCurio } from './probe.ts';
import { senderSteps } from './sender-steps.ts';
import { readStores } from './stores.ts';
import { texts } from './texts.ts';

/** deps/config/types.go:40. Line 43 turns `MaximizeFeeCap` on. */
const DEFAULT_MAX_FEE = parseFil('5');

export const curio: KnownProgram = {
	...texts,
	discovery,
	adapter,
	exampleApi: 'api = ["http://HOST:12300"]  # every machine that runs WindowPoSt or WinningPoSt, or stores sectors',
	probe: probeCurio,
	readStores,
	listMachines,
	// A cordon does not help: Curio forgets it after ten minutes without the machine (harmony/resources/resources.go).
	withoutProving: 'without the layer that sets EnableWindowPost',
	// By default, it alerts for a control address with 5 FIL or less (`balanceCheck` in alertmanager/alerts.go).
	firstFundsFil: 6,
	senderSteps,
	// Its package creates this file readable by everyone, and it holds the database login (apt/DEBIAN/postinst).
	secretFiles: () => ['/etc/curio.env'],
	shareSetups,
	servesMany: true,
	// It adds tasks only for the open deadline (compute_task.go:496).
	startEpochs: CHAIN_TIMING.challengeLookback,
	askEpochs: 20,
	// Its database has one task per partition, and a start resumes the unfinished (harmonytask/harmonytask.go:352).
	forgetsProofs: false,
	// It tries a proof 5 times and a message 10 times, without a pause (compute_task.go:458, submit_task.go:199).
	givesUpOn: ['call', 'proof', 'send'],
	callsOneAddress: true,
	choosesWorker: false,
	suppliesVanilla: 'always',
	partitionsPerMessage: 1,
	paymentFault,
	ignores: {
		trait: 'link',
		reason: 'From v1.29, Curio skips a sector whose file or cache folder is a symbolic link',
		advice:
			'Move those files into the store, or attach the path that holds them to Curio. Then update its index (docs/programs.md#after-you-move-sectors).',
	},
	feeSetting: 'Fees.MaxWindowPoStGasFee (and its copy, max_fee_fil in [[miner_software]] or [curio])',
	takeOverAdvice: 'Once all its miners are active, set EnableWindowPost = false in every layer, and restart Curio.',
	settingsAdvice: 'Copy its settings into max_fee_fil, maximize_fee_cap and addresses',
	noRequestAdvice: (miner) =>
		`Check that a Curio machine has EnableWindowPost for ${miner}, that its full node is in sync, and that its [Cuzk] Address names this mesh. Its log shows the error under \`generating window PoSt failed\`.`,
	noMessageAdvice: "Fix the error of Curio's WdPostSubmit or SendMessage task, such as a low balance.",
	// Curio has no command for this. The row of a finished task stays in the table, and keeps Curio from adding a new
	// task (recover_task.go, `addTaskToDB`).
	recoverAdvice: ({ miner, periodStart, deadline }) =>
		`This statement in its database makes Curio check and declare the sectors again: \`DELETE FROM curio.wdpost_recovery_tasks WHERE sp_id = ${miner} AND proving_period_start = ${periodStart} AND deadline_index = ${deadline};\``,
	requestAgain: (challenge, partitions) =>
		`If Curio has given up, this statement in its database makes it ask again: ${deleteTasks(challenge, partitions)}`,
	sendAgain: (challenge, partitions) =>
		`Then this statement in its database makes it send again: ${releaseProofs(challenge, partitions)} Only if that changes no row, run ${deleteTasks(challenge, partitions)}`,
};

/**
 * The row of a failed task stays in the table, and keeps Curio from adding a new task (compute_task.go:537). Deleting
 * it helps only while Curio has no proof for the partition, because it cannot store a second one (line 285).
 */
function deleteTasks({ miner, periodStart, deadline }: Challenge, partitions: readonly number[]): string {
	return `\`DELETE FROM curio.wdpost_partition_tasks WHERE sp_id = ${miner} AND proving_period_start = ${periodStart} AND deadline_index = ${deadline} AND partition_index IN (${partitions.join(', ')});\``;
}

/** Curio sends each stored proof that has no submit task (submit_task.go:223), so clearing that column resends it. */
function releaseProofs({ miner, periodStart, deadline }: Challenge, partitions: readonly number[]): string {
	return `\`UPDATE curio.wdpost_proofs SET submit_task_id = NULL WHERE sp_id = ${miner} AND proving_period_start = ${periodStart} AND deadline = ${deadline} AND partition IN (${partitions.join(', ')}) AND message_cid IS NULL;\``;
}

/**
 * Curio picks the address by a low estimate of the fee (submit_task.go:300,312). Only then does it raise the cap to
 * its limit, and it tries no other address if the balance is below that (tasks/message/sender.go:336,383).
 */
function paymentFault(payment: Payment): PaymentFault | null {
	const { setup, prices, partitions } = payment;
	const maxFee = BigInt(setup.maxFee ?? DEFAULT_MAX_FEE) || FULL_NODE_MAX_FEE;
	// The low estimate allows for a wait of 4 epochs, and only picks the address. The message itself allows for 20.
	const lowEstimate = estimatedFee(prices, 4n);
	const estimate = estimatedFee(prices, 20n);
	const payer = pickAddress(payment, lowEstimate, lowEstimate);
	const fee = setup.maximizesCap === false && estimate < maxFee ? estimate : maxFee;
	// Each partition has its own message, and the mpool reserves the fee of all that wait (Lotus's messagepool.go:870).
	const funds = BigInt(partitions + 1) * maxFee;
	const shortfall = lowBalance(curio.name, payment, payer, funds) ?? lowLimit(curio, payment, payer, maxFee);
	if (shortfall !== null) return shortfall;
	if (payer.balance >= BigInt(partitions) * fee) return null;
	if (payer.balance >= fee) {
		const reason = `Curio can pick ${payer.address}, which has ${filText(payer.balance)} FIL. Each waiting proof reserves ${filText(fee)} FIL, so it loses one if the ${partitions} partitions of a deadline finish together.`;
		return warnIfSettingsUnknown(curio, payment, { reason, severity: 'warning', ...funding(payer, funds) });
	}
	const limit = fee === maxFee ? ', its whole Fees.MaxWindowPoStGasFee' : '';
	const source = setup.maxFee === null ? '' : ' The mesh has these settings from their copies in its config.';
	const reason = `Curio can pick ${payer.address}, which has ${filText(payer.balance)} FIL. It then needs ${filText(fee)} FIL there${limit}, whatever its other addresses have.${source}`;
	return warnIfSettingsUnknown(curio, payment, { reason, ...funding(payer, funds) });
}

/** Publishes the settings that `init` has copied from Curio's layers into the record, and the sectors that Curio ignores. */
function shareSetups(ports: SetupPorts): void {
	const { settings, tasks, values } = ports;
	settings.follow(['curio.max_fee_fil', 'curio.maximize_fee_cap', 'curio.addresses']);
	shareCreatedSenders(ports);
	watchLinkSupport(ports);
	tasks.every('curio-setup', limits.healthPollMaxMs, () => {
		for (const [miner, { maxFeeFil, maximizeFeeCap, addresses = [] }] of recordsByMiner(ports, 'curio')) {
			// A later entry replaces an earlier one (lib/multictladdr/address.go:79).
			const entry = addresses.findLast(({ miners }) => miners.includes(miner));
			publishSetup(values, 'curio', miner, {
				maxFee: maxFeeFil?.toString() ?? null,
				maximizesCap: maximizeFeeCap ?? (maxFeeFil === undefined ? null : true),
				reserved: [...(entry?.reserved ?? []), ...createdSenders(values, miner)],
				usesWorker: !entry?.disableWorkerFallback,
				usesOwner: !entry?.disableOwnerFallback,
				unindexed: ignoredLinks(ports, miner),
			});
		}
	});
}
