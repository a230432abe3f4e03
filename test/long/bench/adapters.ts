/** What the Lotus and Damocles adapters cost at full size. The proofs are instant, and the times include the caller. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { RemoteIndex } from '../../../src/miner-protocols/storage/remote-index.ts';
import { serveExtProver } from '../../../src/node/programs/damocles/adapter/ext-prover.ts';
import { proveBatch } from '../../../src/node/programs/damocles/adapter/partitions.ts';
import { startLotusWorker } from '../../../src/node/programs/lotus-miner/adapter/worker.ts';
import { adapterPorts } from '../../support/adapter-ports.ts';
import { MINER } from '../../support/lotus-recordings.ts';
import { extProverTask } from '../../support/programs/damocles/manager.ts';
import { callWorker, fakeLotusMiner } from '../../support/programs/lotus/api.ts';
import { proofParams } from '../../support/programs/lotus/worker-calls.ts';
import { until } from '../../support/until.ts';

async function measure(name: string, run: () => Promise<unknown>) {
	const times = [];
	for (let round = 0; round < 3; round++) {
		const before = process.cpuUsage();
		await run();
		const { user, system } = process.cpuUsage(before);
		times.push(Math.round((user + system) / 1000));
	}
	process.stdout.write(`${name}: ${times.join(', ')} CPU ms\n`);
}

const ports = adapterPorts();
ports.service.proveWindow = async () => ({ proof: Buffer.alloc(192), skipped: [] });
const { signal } = new AbortController();
const sectors = Array.from({ length: 3 * 2349 }, (_, number) => ({ number, commR: randomBytes(32).toString('hex') }));
const batch = { miner: MINER, proofType: 13, randomness: '00'.repeat(32), sectors };

const miner = await fakeLotusMiner();
const worker = await startLotusWorker(ports, {
	miners: [miner.target],
	kinds: ['window'],
	listen: '127.0.0.1:0',
	name: 'bench',
});
await until('the worker is registered', () => miner.workers.size > 0);
const params = proofParams({ ...batch, sectors: sectors.slice(0, 2349) });
await measure('Lotus request, 2,349 sectors', () =>
	callWorker(miner.worker('window').url, 'GenerateWindowPoSt', params),
);
await worker.close();
miner.close();

const line = Buffer.from(JSON.stringify({ id: 1, task: extProverTask(batch) }));
const prove = (task) => proveBatch(ports.service, task, signal);
await measure('Damocles line, 7,047 sectors', () =>
	serveExtProver({ stage: 'window_post', input: Readable.from([line]), write: () => undefined, prove }),
);

const entries = Array.from({ length: 1e6 }, (_, i) => ({ Miner: MINER, Number: (i * 7919) % 1e6, SectorFileType: 6 }));
const list = JSON.stringify({ result: { path: entries.splice(0) } });
await measure('StorageList, 1,000,000 sectors', () => new RemoteIndex().refresh({ send: async () => list }, signal));
