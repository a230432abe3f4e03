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
import { limits } from '../../../domain/limits.ts';
import { decodeText, parseFil } from '../../../input/values.ts';
import { lowerKeys } from '../../../miner-protocols/storage/store-paths.ts';
import { mounts } from '../../../mounts/index.ts';
import {
	type ProgramSetup,
	publishSetup,
	recordsByMiner,
	reportConfigError,
	type SetupPorts,
} from '../common/setup.ts';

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

interface Reading extends Pick<ProgramSetup, 'configError'> {
	/** The last content that could be read. It stays while `configError` is set. */
	readonly config?: z.infer<typeof ConfigFile>;
}

export function shareDamoclesSetups(ports: SetupPorts): void {
	// By path. Each round reads a file once, however many miners it has.
	let readings = new Map<string, Reading>();
	ports.tasks.every('damocles-setup', limits.healthPollMaxMs, async () => {
		const before = readings;
		readings = new Map();
		for (const [miner, { configFile, miners }] of recordsByMiner(ports, 'damocles')) {
			if (configFile === undefined) continue;
			const isImplied = miners === null;
			if (isImplied && mayHaveOldCopy(ports)) continue;
			const reading = readings.get(configFile) ?? (await readConfig(ports, configFile, before.get(configFile)));
			readings.set(configFile, reading);
			const { config, ...unread } = reading;
			const entry = config?.miners.find(({ actor }) => actor === miner);
			// A miner that the file lacks may belong to another manager. So its settings are unknown, and not switched off.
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
		startEpochs: post.challengeconfidence || DEFAULT_START_EPOCHS,
		maximizesCap: false,
		// `MaxFeeCap` counts only if `GasFeeCap` is 0 (config.go:327).
		feeCap: String(post.gasfeecap || post.maxfeecap),
		senders: post.senders.concat(post.sender ?? []),
	};
}
