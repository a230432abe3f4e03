/** The flags of `init` and `start` that stand for config options. */
import { join, resolve } from 'node:path';
import { PosterError } from '../../../domain/errors.ts';
import type { SectorSizeName } from '../../../domain/proofs/parameters.ts';
import { hasSender, type RosterMiner } from '../../../domain/roster.ts';
import { readKeyFiles } from '../../../io/chain/wallets/key-file-wallet.ts';
import { compact, type Table } from '../../base/config/load/normalize.ts';
import { gpuSlots, RESERVE_SLOT } from '../../base/config/resolve/gpus.ts';
import type { Endpoint } from '../../programs/common/findings.ts';

export interface MachineFlags {
	readonly confDir?: string;
	readonly fullNode?: readonly string[];
	readonly tokenFile?: string;
	readonly wallet?: readonly string[];
	readonly storage?: readonly string[];
	readonly gpus?: 'all' | readonly number[];
	readonly slots?: number;
	readonly sectorSize?: readonly SectorSizeName[];
	readonly params?: string;
	readonly testParameters?: string;
	readonly listen?: readonly string[];
	readonly announce?: readonly string[];
	readonly epoch?: number;
}

/** The flags as a config layer. `miners` are those that this node serves. */
export async function flagLayer(
	flags: MachineFlags,
	miners: readonly RosterMiner[],
	env: NodeJS.ProcessEnv,
): Promise<Table> {
	const absolute = (path: string | undefined): string | undefined => path && resolve(path);
	const wallets = flags.wallet?.map((wallet) => (wallet === 'node' ? wallet : resolve(wallet)));
	return compact({
		extends: absolute(flags.confDir && join(flags.confDir, 'config.toml')),
		epoch_ms: flags.epoch,
		network: { listen: flags.listen, announce: flags.announce },
		chain: { ...chainSection(flags.fullNode?.map((url) => ({ url }))), token_file: absolute(flags.tokenFile) },
		storage: { paths: flags.storage?.map(absolute) },
		prover: { slots: await slotsOf(flags, env) },
		// The empty list overrides one in the config.
		submitter: wallets && miners.some(hasSender) ? { wallets, miners: [] } : undefined,
		proofs: {
			params: absolute(flags.params),
			test_parameters: absolute(flags.testParameters),
			sector_sizes: flags.sectorSize,
		},
	});
}

/**
 * Reads the key files of --wallet now, because the node would otherwise refuse them only at its start. With `senders`,
 * each file must hold the key of one. Rejects `wallet-key-file`, `wallet-key-mode`.
 */
export async function checkWallets({ wallet = [] }: MachineFlags, senders?: readonly string[]): Promise<void> {
	for (const path of wallet.filter((one) => one !== 'node')) {
		const { keys, errors, directory } = await readKeyFiles([resolve(path)]);
		if (errors[0] !== undefined) throw errors[0];
		// A directory may get its keys later.
		if (directory !== undefined || (senders?.some((sender) => keys.has(sender)) ?? true)) continue;
		const addresses = [...keys.keys()].join(', ');
		throw new PosterError('wallet-key-file', `${path} holds the key of ${addresses}, which is no --sender`, {
			advice: 'Nothing was changed. Correct --sender, or give a file from `lotus wallet export SENDER`.',
		});
	}
}

/** `flagLayer` leaves --wallet out while no miner has a sender. */
export function walletNotes({ wallet }: MachineFlags, miners: readonly RosterMiner[]): string[] {
	if (wallet === undefined || miners.some(hasSender)) return [];
	return [
		'--wallet is not taken, because no miner of this node has a sender. Once one has, add the wallet to submitter.wallets, and run `poster-node reload`.',
	];
}

export function chainSection(endpoints: readonly Endpoint[] = []): Table | undefined {
	const [first, ...fallback] = endpoints.map(({ url, tokenFile }) => compact({ url, token_file: tokenFile }));
	return fallback.length === 0 ? first : { ...first, fallback };
}

async function slotsOf({ gpus, slots }: MachineFlags, env: NodeJS.ProcessEnv): Promise<number | Table[] | undefined> {
	if (gpus === undefined) return slots;
	const onGpus = await gpuSlots(gpus, env);
	if (onGpus.length === 0) return slots ?? 1;
	// Without --slots, the CPU gets a reserve slot. A node without the memory for that slot starts without it.
	const onCpu = slots === undefined ? [RESERVE_SLOT] : Array.from({ length: slots }, () => ({ kind: 'cpu' }));
	return [...onGpus, ...onCpu];
}
