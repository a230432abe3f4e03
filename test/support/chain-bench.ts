/** A manually mined embedded chain, with a node's client, wallet, view reader and submitter connected over HTTP. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Event } from '../../src/core/api.ts';
import { type DevnetOptions, startDevnet } from '../../src/devnet/devnet.ts';
import type { GenesisMiner } from '../../src/devnet/genesis.ts';
import { actorId, attoFil } from '../../src/domain/ids.ts';
import { LotusChain } from '../../src/io/chain/lotus-chain.ts';
import { shareChain } from '../../src/io/chain/share-chain.ts';
import { KeyFileWallet } from '../../src/io/chain/wallets/key-file-wallet.ts';
import { DuePartitions } from '../../src/node/proving/chain/due-partitions.ts';
import { ManifestStore } from '../../src/node/proving/chain/manifest-store.ts';
import { SenderCheck } from '../../src/node/proving/chain/sender-check.ts';
import { Submitter } from '../../src/node/proving/chain/submitter.ts';
import { ViewReader } from '../../src/node/proving/chain/view-reader.ts';
import { MemoryStore } from './fakes/memory-store.ts';
import { TagVerifier } from './fakes/tag-verifier.ts';
import { memoryLog } from './memory-log.ts';
import { memoryMetrics } from './memory-metrics.ts';
import { systemClock } from './system-clock.ts';

type Enqueue = (event: Event) => void;

export type ChainBench = Awaited<ReturnType<typeof startChain>>;

/** One miner whose sender is its worker address. */
export async function startChain(miner: GenesisMiner, options: Pick<DevnetOptions, 'policy' | 'startEpoch'> = {}) {
	const ports = { clock: systemClock, log: memoryLog(), metrics: memoryMetrics(), verifier: new TagVerifier() };
	const devnet = await startDevnet({ ...options, miners: [miner], running: false }, ports);
	const chain = new LotusChain(ports, { endpoints: [{ url: devnet.url, token: devnet.tokens.write }] });
	const { following } = shareChain(chain);
	const id = actorId(miner.id);
	const worker = devnet.workers.get(id);
	assert.ok(worker);
	const { address: sender, exportedKey } = worker;
	const folder = await mkdtemp(join(tmpdir(), 'poster-chain-'));
	await writeFile(join(folder, 'key'), exportedKey, { mode: 0o600 });
	const maxFee = attoFil(10n ** 18n);
	const wallet = await KeyFileWallet.open([join(folder, 'key')], { miners: new Map([[id, { sender }]]), maxFee });
	const book = new ManifestStore(new MemoryStore());
	return {
		ports,
		devnet,
		chain,
		following,
		sender,
		book,
		/** A reader with empty caches, as after a restart. */
		newReader(enqueue: Enqueue): ViewReader {
			const partitions = new DuePartitions(following, book, (root, sectors) =>
				enqueue({ type: 'manifest-held', root, sectors }),
			);
			return new ViewReader(following, partitions, new SenderCheck(following, () => maxFee));
		},
		newSubmitter: (enqueue: Enqueue): Submitter =>
			new Submitter(
				{ chain, wallet, log: ports.log },
				{
					sender: () => sender,
					maxFee,
					enqueue,
					batch: { maxPartitions: 3000, maxSectors: 25_000 },
					isOptimistic: () => true,
				},
			),
		async close(): Promise<void> {
			await chain.close();
			await devnet.close();
			await rm(folder, { recursive: true, force: true });
		},
	};
}
