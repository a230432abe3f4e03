/** Reads a Damocles manager's sector-manager.cfg and ext-prover.cfg (damocles `modules/config.go`, `pkg/extproc/config.go`). */
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { z } from 'zod';
import { minerAddress } from '../../../../codec/chain/address.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { minersText } from '../../../../text/lists.ts';
import { damoclesPaths } from '../../../base/config/load/storage-files.ts';
import { apiInfo, miner } from '../../../base/config/schema/fields.ts';
import type { Endpoint, Findings, Source } from '../../common/findings.ts';
import { decodeAsGo, type ForeignFile, keysOf, notTaken } from '../../common/foreign-file.ts';
import { keysLostInSlot, paramsOf, proverOf } from './processors.ts';
import { winningOf } from './winning.ts';

/** The default of `ReadyTimeoutSecs`. Damocles also uses it if the setting is 0. */
const READY_SECS = 5;

const ExtProver = z
	.object({
		bin: z.string().optional(),
		args: z.array(z.string()).default([]),
		envs: z.record(z.string(), z.string()).default({}),
		concurrent: z.int().default(1),
		weight: z.int().default(1),
		readytimeoutsecs: z.int().default(READY_SECS),
	})
	.transform((entry) => ({
		...entry,
		readyTimeout: `${entry.readytimeoutsecs > 0 ? entry.readytimeoutsecs : READY_SECS}s`,
		options: {},
	}));

const Api = z.object({
	chain: apiInfo.optional(),
	gateway: z.array(apiInfo).default([]),
	token: z.string().default(''),
});

/** The top-level keys of the two files differ, so one schema covers both. */
const ManagerConfig = z
	.object({
		common: z.object({ api: Api.optional() }),
		miners: z.array(z.object({ actor: miner, post: z.object({ enabled: z.boolean().optional() }) }).partial()),
		wdpost: z.array(ExtProver),
		winpost: z.array(ExtProver),
	})
	.partial();

/** The proving settings that `init` does not copy. It lists them in a note. */
const NOT_TAKEN = /^(common\.(proving\.|persiststores\.plugin)|miners\.(post|proof)\.)/i;

/** Returns undefined if the file is neither of the two. */
export async function readDamoclesManager(
	foreign: ForeignFile,
	findings: Findings,
	env: NodeJS.ProcessEnv,
): Promise<Source | undefined> {
	const { file, table } = foreign;
	const config = decodeAsGo(foreign, ManagerConfig);
	// Damocles generates its files with every line commented out.
	if (Object.keys(config).length === 0) return file.endsWith('.cfg') && existsSync(file) ? { origin: file } : undefined;
	const { common, miners = [], wdpost = [], winpost = [] } = config;
	const keys = keysOf(table);
	// An entry without `Bin` becomes a built-in slot, which has no use for some of its settings.
	const hasStockProver = wdpost.some(({ bin }) => bin === undefined);
	const lost = hasStockProver ? keysLostInSlot(keys.filter((key) => /^wdpost/i.test(key))) : [];
	findings.notes.push(...notTaken(file, [...keys.filter((key) => NOT_TAKEN.test(key)), ...lost]));
	const unproven = miners.flatMap(({ actor, post }) => (actor && post?.enabled === false ? minerAddress(actor) : []));
	if (unproven.length > 0) {
		findings.notes.push(
			`${file} turns PoSt off for ${minersText(unproven)}. The mesh still expects their proofs on chain.`,
		);
	}
	const stores = common && (await findings.storageFile('the storage paths', () => damoclesPaths(file)));
	// An entry whose Actor is commented out has the id 0.
	const facts = { miners: miners.flatMap(({ actor }) => actor || []), fullNodes: common?.api && fullNodes(common.api) };
	// A config from standard input or a pipe cannot be read again.
	const isFile = statSync(file, { throwIfNoEntry: false })?.isFile();
	return {
		origin: file,
		...facts,
		software:
			facts.miners.length > 0 ? { program: 'damocles', ...facts, ...(isFile && { configFile: file }) } : undefined,
		storage: stores && { section: { damocles_config: file }, paths: stores },
		prover: proverOf(wdpost, dirname(file), env),
		winning: winningOf(winpost, file, findings, env),
		extProverFile: wdpost.length + winpost.length > 0 ? file : undefined,
		params: paramsOf([...wdpost, ...winpost]),
	};
}

/** The precedence is that of `BuildChainClient`. */
function fullNodes({ gateway, chain = gateway[0], token }: z.infer<typeof Api>): Endpoint[] {
	if (chain === undefined) return [];
	return [{ url: token === '' || parseApiInfo(chain).token !== undefined ? chain : `${token}:${chain}` }];
}
