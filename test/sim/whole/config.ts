/** The config that an operator would write for a machine of the layout. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { serves, submits } from './layout.ts';
import type { Machine } from './machine.ts';
import { LotusMiner } from './programs/lotus.ts';
import { webhookOf } from './receivers.ts';
import type { World } from './world.ts';

export const keyFileOf = ({ home }: Machine, miner: number): string => join(home.paths.root, `key-f0${miner}`);

/** Also writes the token file and the key files. */
export async function writeConfig(world: World, machine: Machine): Promise<void> {
	const { layout, chain, callers } = world;
	const { roles, slots = 1, fullNodes = [0], hasKeyFiles, receivers = [], hasAdapter, config } = machine.layout;
	const has = (role: string): boolean => roles.includes(role);
	const [first, ...fallback] = fullNodes.map((index) => ({
		url: chain.fullNodes.at(index).url,
		token_file: machine.tokenFile,
	}));
	const signed = layout.miners.filter(
		(miner) => submits(miner) && !miner.isUnlisted && serves(machine.layout, miner.id),
	);
	const walletOf = (miner: number): string => {
		if (!hasKeyFiles) return 'node';
		writeFileSync(keyFileOf(machine, miner), chain.exportSender(miner), { mode: 0o600 });
		return keyFileOf(machine, miner);
	};
	if (has('chain')) await machine.installToken();
	if (machine.layout.hasRecord) writeWorkerList(world, machine);
	const proxy = machine.layout.hasProxy && { proxy: callers.map(({ apiInfo }) => apiInfo) };
	const sections = {
		epoch_ms: layout.epochMs,
		proofs: { test_parameters: machine.hardware.params },
		// No process is ever started.
		native: { worker: ['poster-native'] },
		alerts: { webhook: receivers.map(webhookOf) },
		...(has('chain') && { chain: { ...first, fallback } }),
		...(has('submitter') && {
			submitter: { max_fee_fil: '5', miners: signed.map(({ id }) => ({ miner: `f0${id}`, wallet: walletOf(id) })) },
		}),
		...(has('storage') && { storage: { paths: machine.readableDisks.map(({ path }) => path), ...proxy } }),
		...(has('prover') && { prover: { slots } }),
		...(layout.hasWinning && (has('storage') || has('prover') || hasAdapter) && { winning: {} }),
		// [curio] turns WinningPoSt on, unless the config says otherwise.
		...(!layout.hasWinning && (layout.caller === 'curio' || config?.curio) && { winning: false }),
		...(hasAdapter && callers[0].adapterConfig(callers)),
		...(machine.layout.hasRecord && { miner_software: callers.map((caller) => caller.record()) }),
	};
	const merged = Object.entries({ ...sections, ...config }).map(([name, section]) => [
		name,
		typeof section === 'object' && !Array.isArray(section) ? { ...sections[name], ...section } : section,
	]);
	const text = stringify(Object.fromEntries(merged));
	writeFileSync(machine.home.paths.config, machine.layout.runs ? withLoopback(text, machine.host) : text);
}

/** What `init` and `doctor` learn about lotus-miner's workers with the admin token, which the node does not keep. */
export function workerLists({ callers }: World) {
	return callers
		.filter((caller) => caller instanceof LotusMiner && caller.workers.length > 0)
		.map(({ miners, workers, server }: LotusMiner) => ({
			miner: miners[0].id,
			readWallMs: 1,
			localStores: Object.keys(server.methods.StorageLocal()),
			workers: workers
				.filter(({ stores, repoStore }) => stores.length > 0 || repoStore !== undefined)
				.map(({ url, stores, kind }) => ({
					address: new URL(url).host,
					stores,
					proofs: kind === 'sealing' ? [] : [kind],
				})),
		}));
}

function writeWorkerList(world: World, { home }: Machine): void {
	const list = workerLists(world);
	if (list.length > 0) writeFileSync(join(home.paths.root, 'software-workers.json'), JSON.stringify(list));
}

function withLoopback(config: string, host: string): string {
	return config.replaceAll(`//${host}:`, '//127.0.0.1:').replaceAll(`/dns/${host}/`, '/ip4/127.0.0.1/');
}
