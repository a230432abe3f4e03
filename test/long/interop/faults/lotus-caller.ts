/** How lotus-miner b835fab70 gets its proofs, with the default config. Its own disks and prover work, unless `needsMesh` is set. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { sectorsOf } from '../../../support/lotus-recordings.ts';
import { fakeLotusMiner } from '../../../support/programs/lotus/api.ts';
import { MinerPanic, PostScheduler } from '../../../support/programs/lotus/scheduler.ts';
import { CHALLENGE_CONFIDENCE, requestProof } from '../../../support/programs/lotus/worker-calls.ts';
import { eventually } from '../mesh.ts';
import { type Caller, CHALLENGE_TO_CLOSE_EPOCHS, type Duty, EPOCH_MS, partitionsOf, without } from './caller.ts';
import { quietPort } from './quiet-port.ts';

export async function lotusCaller(
	{ shared, stack, note },
	{ kind, section = {}, unoffered = false, needsMesh = false },
): Promise<Caller> {
	const miner = await fakeLotusMiner();
	const ending = new AbortController();
	stack.defer(() => {
		ending.abort();
		miner.close();
	});
	const scheduler = new PostScheduler(`post/v0/${kind}proof`, note);
	const connect = miner.methods.WorkerConnect;
	miner.methods.WorkerConnect = async (url) => {
		await connect(url);
		const worker = [...miner.workers.values()].findLast((each) => each.url === url);
		if (worker.kind === kind) scheduler.add(worker, ending.signal);
	};
	let current: Duty;
	// `generateSingleVanillaProof` in storage/paths/http_handler.go
	miner.vanilla = async ({ Sector }) => {
		const [proof] = await shared.vanilla({ ...current.wanted, sectors: sectorsOf(Sector.SectorNumber) });
		return { status: 200, base64: Buffer.from(proof).toString('base64') };
	};
	return {
		// Mining starts 10 s into an epoch, and the other miners collect blocks until 10 s into the next
		// (`PropagationDelaySecs` in build/buildconstants/params_mainnet.go).
		epochs: kind === 'window' ? CHALLENGE_TO_CLOSE_EPOCHS - CHALLENGE_CONFIDENCE : 1,
		env: { MINER_API_INFO: miner.apiInfo },
		config: async () => ({ lotus_worker: { listen: `127.0.0.1:${await quietPort()}`, ...section } }),
		attach: () =>
			eventually('a worker is registered', () => (unoffered ? miner.workers.size > 0 : scheduler.hasWorker)),
		checked: () => once(scheduler, 'checked', { signal: ending.signal }),
		async prove(duty) {
			current = duty;
			const started = performance.now();
			for (;;) {
				if (needsMesh && !scheduler.hasWorker) throw new Error('Lotus turned to its own prover, which is too slow');
				try {
					return await (kind === 'window' ? proveDeadline : proveBlock)(scheduler, duty, note);
				} catch (error) {
					if (error instanceof MinerPanic || duty.signal.aborted) throw error;
					note(`the attempt failed: ${error.message}`);
				}
				// A deadline starts again at the next head (`processPostResult` in wdpost_changehandler.go), and a block after
				// one second (`mine` in miner/miner.go).
				const pauseMs = kind === 'window' ? EPOCH_MS - ((performance.now() - started) % EPOCH_MS) : 1_000;
				await sleep(pauseMs, undefined, { signal: duty.signal });
			}
		},
	};
}

/** `runPoStCycle` in storage/wdpost/wdpost_run.go, and `GenerateWindowPoSt` in storage/sealer/manager_post.go. */
async function proveDeadline(scheduler: PostScheduler, duty: Duty, note): Promise<void> {
	const call = (method, params) => scheduler.schedule(true, method, params, duty.signal);
	for (let { wanted } = duty; wanted.sectors.length > 0; ) {
		if (!scheduler.hasWorker) return note('Lotus used its own prover');
		const partitions = partitionsOf(wanted);
		// All partitions run at once, and Lotus waits for every one, also after an error.
		const results = await Promise.allSettled(partitions.map((part, index) => requestProof(call, part, index)));
		const errors = results.flatMap(({ reason }) => reason ?? []);
		const skipped = results.flatMap(({ value }) => value?.skipped ?? []);
		for (const [index, { value }] of results.entries()) {
			if (value?.proof) await duty.accept(partitions[index], value.proof);
			else if (value !== undefined && skipped.length === 0) errors.push(new Error('neither a proof nor a skip'));
		}
		const panic = errors.find((error) => error instanceof MinerPanic);
		if (panic !== undefined) throw panic;
		if (skipped.length === 0 && errors.length > 0) throw errors[0];
		if (skipped.length === 0) return;
		duty.skip(skipped);
		wanted = without(wanted, skipped);
	}
}

/** `GenerateWinningPoSt` in storage/sealer/manager_post.go. */
async function proveBlock(scheduler: PostScheduler, duty: Duty, note): Promise<void> {
	if (!scheduler.hasWorker) return note('Lotus used its own prover');
	const call = (method, params) => scheduler.schedule(false, method, params, duty.signal);
	const { proof } = await requestProof(call, duty.wanted);
	await duty.accept(duty.wanted, proof);
}
