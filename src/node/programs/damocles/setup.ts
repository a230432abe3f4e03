/**
 * Reads each recorded sector-manager.cfg of Damocles, and shares its miners' PoSt settings with the mesh. Line
 * numbers are those of damocles 4235a895 in damocles-manager/modules.
 *
 * Invariant: while a file cannot be read, the settings that were last read from it still hold.
 *
 * Example: the file has `Enabled = false` under [Miners.PoSt] for f01000, so that miner's setup has `isOff`. An edit
 * then leaves a syntax error. The error is logged, and the setup still has `isOff`.
 */

import { join } from 'node:path';
import { parse as parseToml } from 'smol-toml';
import { z } from 'zod';
import type { ActorId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { parseFil } from '../../../input/values.ts';
import { RpcClient } from '../../../miner-protocols/rpc-client.ts';
import { lowerKeys } from '../../../miner-protocols/storage/store-paths.ts';
import { mounts } from '../../../mounts/index.ts';
import type { MinerSoftware } from '../../base/config/resolve/miner-software.ts';
import { rpcTargets } from '../../base/config/resolve/software-targets.ts';
import { readNamedFile } from '../../base/home/files.ts';
import { ignoredSectors } from '../common/ignored-sectors.ts';
import {
	hasConfig,
	type ProgramSetup,
	publishSetup,
	recordsByMiner,
	reportConfigError,
	type SetupPorts,
	setupsIn,
} from '../common/setup.ts';
import { MANAGER_API } from './manager-api.ts';

/** Per unit of gas (config.go:345). */
export const DEFAULT_FEE_CAP = parseFil('5 nanoFIL');
/** `DefaultChallengeConfidence` (poster/poster.go:25, poster/scheduler.go:39). */
export const DEFAULT_START_EPOCHS = 10;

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
const RunningConfig = z.object({ PoSt: z.object({ Enabled: z.boolean() }) });

interface Reading extends Pick<ProgramSetup, 'configError'> {
	/** The last content that could be read. It stays while `configError` is set. */
	readonly config?: z.infer<typeof ConfigFile>;
}

export function shareDamoclesSetups(ports: SetupPorts): void {
	// By path. Each round reads a file once, however many miners it has.
	let readings = new Map<string, Reading>();
	// The miners whose ignored sectors this node has published without a config.
	const reported = new Set<ActorId>();
	ports.tasks.every('damocles-setup', limits.healthPollMaxMs, async (signal) => {
		const before = readings;
		readings = new Map();
		const setups = new Map<ActorId, { readonly setup: Partial<ProgramSetup>; readonly api: MinerSoftware['api'] }>();
		for (const [miner, { configFile, miners, api }] of recordsByMiner(ports, 'damocles')) {
			const isImplied = miners === null;
			if (configFile === undefined || (isImplied && mayHaveOldCopy(ports))) {
				// If no member has the file, this node can still report the ignored sectors, and their repair.
				const last = setupsIn(ports.values)('damocles', miner);
				const hadSome = reported.delete(miner) || last.unindexed.size > 0;
				if (ignoredSectors(ports, miner).size > 0) reported.add(miner);
				if (!hasConfig(last) && (hadSome || reported.has(miner))) setups.set(miner, { setup: {}, api });
				continue;
			}
			const reading = readings.get(configFile) ?? (await readConfig(ports, configFile, before.get(configFile)));
			readings.set(configFile, reading);
			const { config, ...unread } = reading;
			const entry = config?.miners.find(({ actor }) => actor === miner);
			// A miner that the file lacks may belong to another manager. So its settings are unknown, and not switched off.
			setups.set(miner, { setup: entry === undefined ? unread : setupOf(entry.post), api });
		}
		const publishing = [...setups].map(async ([miner, { setup, api }]) => {
			const last = setupsIn(ports.values)('damocles', miner);
			const isEnabled = setup.isOff || last.isOff ? await isPosterEnabled(ports, api, miner, signal) : undefined;
			// The manager may still run with the setting from before an edit. If it does not answer, we believe a file that
			// says "on". With one that says "off", its last answer holds.
			const isStillOff = setup.isOff === false && isEnabled === false;
			const awaitsRestart = setup.isOff ? (isEnabled ?? last.awaitsRestart) : undefined;
			publishSetup(ports.values, 'damocles', miner, {
				...setup,
				unindexed: ignoredSectors(ports, miner),
				...(awaitsRestart !== undefined && { awaitsRestart }),
				...(isStillOff && { isOff: true, awaitsRestart: true }),
			});
		});
		await Promise.all(publishing);
	});
}

/**
 * The manager reads its file only at its start or on a signal. `GetMinerConfig` gives the settings that its poster uses
 * (../pkg/chain/miner_api.go:126, poster/poster.go:216). Undefined if a manager does not answer.
 */
async function isPosterEnabled(
	{ http }: SetupPorts,
	api: MinerSoftware['api'],
	miner: ActorId,
	signal: AbortSignal,
): Promise<boolean | undefined> {
	const calls = rpcTargets('miner_software.api', api).map((target) =>
		new RpcClient(target, http, MANAGER_API).call('GetMinerConfig', [miner], RunningConfig, signal),
	);
	const configs = await Promise.all(calls).catch(() => []);
	return configs.length > 0 ? configs.some(({ PoSt }) => PoSt.Enabled) : undefined;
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
		const text = await readNamedFile(file);
		return { config: ConfigFile.parse(lowerKeys(parseToml(text, { integersAsBigInt: 'asNeeded' }))) };
	} catch (error) {
		return { ...before, configError: reportConfigError(ports, file, error, before.configError) };
	}
}

function setupOf(post: z.infer<typeof Post>): Partial<ProgramSetup> {
	return {
		isOff: !post.enabled,
		startEpochs: post.challengeconfidence || DEFAULT_START_EPOCHS,
		maximizesCap: false,
		// `MaxFeeCap` counts only if `GasFeeCap` is 0 (config.go:327).
		feeCap: String(post.gasfeecap || post.maxfeecap),
		senders: post.senders.concat(post.sender ?? []),
	};
}
