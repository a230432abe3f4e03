/**
 * Reads sector-manager.cfg, ext-prover.cfg or a worker's config (damocles `modules/config.go`, `pkg/extproc/config.go`,
 * `damocles-worker/src/config.rs`). Their top-level keys differ, so one schema covers all three.
 */

import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { z } from 'zod';
import { parseApiInfo } from '../../../adapters/chain/endpoint-url.ts';
import { damoclesPaths, scanStores } from '../../../compat/storage/store-paths.ts';
import { parseList, parseSectorSize } from '../../../domain/values.ts';
import { apiInfo, miner, parsed } from '../../base/config/fields.ts';
import type { Table } from '../../base/config/normalize.ts';
import { type Endpoint, type Findings, readForeignToml, type Source } from './findings.ts';

const Processor = z.object({
	bin: z.string().optional(),
	args: z.array(z.string()).default([]),
	envs: z.record(z.string(), z.string()).default({}),
	concurrent: z.int().default(1),
	weight: z.int().default(1),
	readytimeoutsecs: z.int().default(5),
});
type Processor = z.infer<typeof Processor>;

const Api = z.object({
	chain: apiInfo.optional(),
	gateway: z.array(apiInfo).default([]),
	token: z.string().default(''),
});

const DamoclesConfig = z
	.object({
		common: z.object({ api: Api.optional() }),
		miners: z.array(z.object({ actor: miner.optional() })),
		wdpost: z.array(Processor),
		winpost: z.array(Processor),
		sector_manager: z.unknown(),
		worker: z.object({ scan_persist_stores: z.array(z.string()).default([]) }),
		attached: z.array(z.object({ location: z.string() })),
		processors: z.object({ window_post: z.array(Processor).optional() }),
		sealing: z.object({ allowed_miners: z.array(miner), allowed_sizes: z.array(parsed(parseSectorSize)) }).partial(),
	})
	.partial();

/** Returns undefined if the file is none of the three. */
export async function readDamoclesFile(file: string, findings: Findings): Promise<Source | undefined> {
	// lotus-miner also has a [Sealing] section.
	const { sealing, ...config } = await readForeignToml(file, DamoclesConfig);
	// Damocles generates its files with every line commented out.
	if (Object.keys(config).length === 0) return file.endsWith('.cfg') && existsSync(file) ? { origin: file } : undefined;
	const { common, miners, wdpost, winpost = [], processors } = config;
	if (winpost.length > 0) {
		findings.notes.push(
			`WinPost in ${file} enables [winning] with the built-in CPU worker, not with its Bin or GPU. See docs/proving.md#winningpost.`,
		);
	}
	// An entry that calls this mesh must not become one of its provers.
	const provers = (wdpost ?? processors?.window_post ?? []).filter(
		({ bin = '', args }) => basename(bin) !== 'poster-node' && !args.includes('ext-prover'),
	);
	const stores = common && (await findings.storageFile('the storage paths', () => damoclesPaths(file)));
	return {
		origin: file,
		fullNodes: common?.api && fullNodes(common.api),
		miners: miners?.flatMap(({ actor }) => actor ?? []) ?? sealing?.allowed_miners,
		sectorSizes: sealing?.allowed_sizes,
		storage:
			stores === undefined
				? await workerStorage(config, dirname(file))
				: { section: { damocles_config: file }, paths: stores },
		prover: proverOf(provers, dirname(file)),
		winning: winpost.length > 0 ? {} : undefined,
		extProverFile: (wdpost ?? []).length + winpost.length > 0 ? file : undefined,
		params: [...provers, ...winpost].map(({ envs }) => envs['FIL_PROOFS_PARAMETER_CACHE']).find(Boolean),
	};
}

/** The precedence is that of `BuildChainClient`. */
function fullNodes({ gateway, chain = gateway[0], token }: z.infer<typeof Api>): Endpoint[] {
	if (chain === undefined) return [];
	return [{ url: token === '' || parseApiInfo(chain).token !== undefined ? chain : `${token}:${chain}` }];
}

async function workerStorage(
	{ attached = [], worker }: z.infer<typeof DamoclesConfig>,
	folder: string,
): Promise<Source['storage']> {
	const scanned = await scanStores(worker?.scan_persist_stores ?? []);
	const paths = [...attached.map(({ location }) => resolve(folder, location)), ...scanned];
	return paths.length === 0 ? undefined : { section: { paths }, paths };
}

/** An entry without `Bin` runs the stock prover, so a built-in slot replaces it. */
function proverOf(processors: readonly Processor[], folder: string): Source['prover'] {
	const slots = new Map(
		processors
			.filter(({ bin }) => bin === undefined)
			.flatMap(gpuSlots)
			.map((slot) => [slot['device'], slot]),
	);
	const external = processors.flatMap(({ bin, args, envs, concurrent, weight, readytimeoutsecs }) => {
		if (bin === undefined) return [];
		const limits = {
			concurrency: Math.max(1, concurrent),
			weight,
			ready_timeout_ms: `${Math.max(1, readytimeoutsecs)}s`,
		};
		return [{ bin: resolve(folder, bin), protocol: 'damocles', args, env: envs, ...limits }];
	});
	const locks = [...slots.values()].map((slot) => slot['lock_dir']);
	// Two GPUs cannot share a lock.
	const own = [...slots.values()].map(({ lock_dir: lock, ...slot }) =>
		lock !== undefined && locks.indexOf(lock) === locks.lastIndexOf(lock) ? { ...slot, lock_dir: lock } : slot,
	);
	return own.length + external.length === 0 ? undefined : { slots: own, external };
}

/** bellperson locks a GPU through a file in TMPDIR. With the same lock, both systems can run during a migration. */
function gpuSlots({ envs: { CUDA_VISIBLE_DEVICES: visible = '', TMPDIR: lock = '' } }: Processor): Table[] {
	const devices = parseList(visible).filter((device) => /^\d+$/.test(device));
	return devices.map((device) => ({
		kind: 'gpu',
		device: Number(device),
		...(existsSync(lock) && { lock_dir: lock }),
	}));
}
