/** The rules of Damocles. Lines are those of damocles 4235a895 in damocles-manager/modules, and of sophon-messager 8254efe. */
import { join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import { lowerKeys } from '../../../../../compat/storage/store-paths.ts';
import { filText, marketPrice, min, pricesText, priceText, roundUp } from '../../../../../domain/fees.ts';
import { limits } from '../../../../../domain/limits.ts';
import { decodeText, parseFil } from '../../../../../input/values.ts';
import { mounts } from '../../../../../mounts/index.ts';
import { anyPayer, bySettings, funding, lowBalance, PROOF_GAS, proofCost, richest } from './payment.ts';
import { probeDamocles } from './probe-api.ts';
import type { Account, KnownProgram, Payment, PaymentFault } from './program.ts';
import {
	hasConfig,
	type ProgramSetup,
	publishSetup,
	recordsByMiner,
	reportConfigError,
	type SetupPorts,
} from './setup.ts';

/** Per unit of gas (config.go:345). */
const DEFAULT_FEE_CAP = parseFil('5 nanoFIL');
/** The default of sophon-messager's own limit (service/shared_params_service.go:15). The mesh cannot read it. */
const MESSAGER_MAX_FEE = parseFil('0.07');
const RESTART = 'If it has given up, a restart of damocles-manager makes it start the open deadline again.';

export const damocles: KnownProgram = {
	name: 'Damocles',
	probe: probeDamocles,
	shareSetups,
	servesMany: true,
	// `DefaultChallengeConfidence` (poster/poster.go:25, poster/scheduler.go:39)
	startEpochs: 10,
	askEpochs: 10,
	// It tries each once (poster/runner.go:130,198,429). It does not start without a valid sender (poster/poster.go:217).
	givesUpOn: ['proof', 'send'],
	callsOneAddress: false,
	choosesWorker: false,
	// It still skips the sectors that its own machine cannot see (poster/runner.go:295,824).
	suppliesVanilla: 'never',
	paymentFault,
	feeSetting: 'GasFeeCap under [Miners.PoSt]',
	// poster/poster.go:216
	off: {
		reason: 'Its sector-manager.cfg has Enabled = false under [Miners.PoSt].',
		advice: 'Set Enabled = true there, and restart damocles-manager.',
	},
	revealing: 'Set config_file',
	asking: (miner) =>
		`Check that damocles-manager runs with --poster, with PoSt enabled and a sender for ${miner}, and that its full node is in sync. Its log shows errors under \`poster\`.`,
	sending:
		'Look for `poster` errors in the log of damocles-manager. Check the message in sophon-messager, and the balance of its sender.',
	// sophon-messager keeps the messages, and their keys are not in the full node.
	replacing: 'Raise its fee, and that of any earlier message, with `sophon-messager msg replace`.',
	// `utilSealerProvingRecoverFaultsCmd` in its CLI
	recovering: ({ miner, deadline }) =>
		`Run \`damocles-manager util sealer proving recover-faults --miner f0${miner} --deadline ${deadline}\`. It declares every faulty sector of the deadline.`,
	requestAgain: () => RESTART,
	sendAgain: () => RESTART,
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
	if (shortfall !== null || payer.balance >= fee) return shortfall;
	const reason = `Damocles sends with a fixed fee cap, for which the mpool needs ${filText(fee)} FIL. Its richest sender ${payer.address} has ${filText(payer.balance)} FIL.`;
	return bySettings(damocles, payment, { reason, ...funding(payer, parseFil('1')) });
}

/** The manager sets the cap (poster/runner.go:870), or leaves it to the messager if it is 0. The messager's limit lowers it. */
function lowCap({ prices, setup }: Payment, { address, key }: Account, cap: bigint): PaymentFault | null {
	const price = marketPrice(prices);
	const isCapped = cap > 0n && cap < price;
	if (!isCapped && proofCost(prices) <= MESSAGER_MAX_FEE) return null;
	const wanted = roundUp(limits.feeRoom * price);
	const limit = roundUp(wanted * PROOF_GAS);
	const raiseLimit = `If sophon-messager allows less than ${filText(limit)} FIL, run \`sophon-messager address set-fee-params --max-fee ${limit} ${key}\`. A proof that waits keeps its low cap. ${damocles.replacing}`;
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

/** Damocles writes an amount that is not set as an empty string. */
const Amount = z.coerce.string().transform((text): bigint => parseFil(text || '0'));
/** config.go:530-573 */
const Post = z.object({
	enabled: z.boolean().default(true),
	sender: z.string().optional(),
	senders: z.array(z.string()).max(256).default([]),
	gasfeecap: Amount.default(DEFAULT_FEE_CAP),
	maxfeecap: Amount.default(0n),
	challengeconfidence: z.int().default(0),
});
const ConfigFile = z.object({
	miners: z.array(z.object({ actor: z.int().default(0), post: Post.prefault({}) })).default([]),
});

/** The last content of a file holds while the file cannot be read. */
interface Reading extends Pick<ProgramSetup, 'configError'> {
	readonly config?: z.infer<typeof ConfigFile>;
}

/** A miner that the file lacks may belong to another manager. */
function shareSetups(ports: SetupPorts): void {
	let readings = new Map<string, Reading>();
	ports.tasks.every('damocles-setup', limits.healthPollMaxMs, async () => {
		const before = readings;
		readings = new Map();
		for (const [miner, { configFile, miners }] of recordsByMiner(ports, 'damocles')) {
			if (configFile === undefined || (miners === null && mayHaveOldCopy(ports))) continue;
			const reading = readings.get(configFile) ?? (await readConfig(ports, configFile, before.get(configFile)));
			readings.set(configFile, reading);
			const { config, ...unread } = reading;
			const entry = config?.miners.find(({ actor }) => actor === miner);
			publishSetup(ports.values, 'damocles', miner, entry === undefined ? unread : setupOf(entry.post));
		}
	});
}

/**
 * A storage node may name an old copy of the file in storage.damocles_config, only to find its paths. Without a written
 * record, we therefore trust that file only on a node that the manager works with.
 */
function mayHaveOldCopy({ adapters }: SetupPorts): boolean {
	return !adapters.list().some(({ caller }) => caller === 'damocles');
}

async function readConfig(ports: SetupPorts, path: string, before: Reading = {}): Promise<Reading> {
	let file = path;
	try {
		if ((await mounts.stat(file)).kind === 'directory') file = join(file, 'sector-manager.cfg');
		const text = decodeText(await mounts.readFile(file));
		return { config: ConfigFile.parse(lowerKeys(parseToml(text, { integersAsBigInt: 'asNeeded' }))) };
	} catch (error) {
		return { ...before, configError: reportConfigError(ports, file, error, before.configError) };
	}
}

function setupOf(post: z.infer<typeof Post>): Partial<ProgramSetup> {
	return {
		isOff: !post.enabled,
		startEpochs: post.challengeconfidence || damocles.startEpochs,
		maximizesCap: false,
		// `MaxFeeCap` counts only if `GasFeeCap` is 0 (config.go:327).
		feeCap: String(post.gasfeecap || post.maxfeecap),
		senders: post.senders.concat(post.sender ?? []),
	};
}
