/** How lotus-miner b835fab70 gets its proofs, with the default config. Its own disks and prover work, unless `needsMesh` is set. */

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { sectorsOf } from '../../../support/lotus-recordings.ts';
import { callWorker, fakeLotusMiner } from '../../../support/programs/lotus/api.ts';
import { MinerPanic } from '../../../support/programs/lotus/scheduler.ts';
import { CHALLENGE_CONFIDENCE, LotusWindowPost } from '../../../support/programs/lotus/window-post.ts';
import { HEARTBEAT_MS, requestProof } from '../../../support/programs/lotus/worker-calls.ts';
import { eventually } from '../mesh.ts';
import { type Caller, DEADLINE, type Duty, DutySite, OWN_PROOF } from './caller.ts';
import { quietPort } from './quiet-port.ts';

const TOO_SLOW = new Error('Lotus turned to its own prover, which is too slow');

export async function lotusCaller(
	{ shared, stack, note },
	{ kind, section = {}, unoffered = false, needsMesh = false },
): Promise<Caller> {
	const call = (url: string, method: string) => callWorker(url, method, [], AbortSignal.timeout(HEARTBEAT_MS / 2));
	const miner = await fakeLotusMiner({ call });
	stack.defer(miner.close);
	stack.use(setInterval(() => void miner.heartbeat(), HEARTBEAT_MS));
	let current: Duty;
	// `generateSingleVanillaProof` in storage/paths/http_handler.go
	miner.vanilla = async ({ Sector }) => {
		const [proof] = await shared.vanilla({ ...current.wanted, sectors: sectorsOf(Sector.SectorNumber) });
		return { status: 200, base64: Buffer.from(proof).toString('base64') };
	};
	const hasWorker = (): boolean => miner.worker(kind) !== undefined;
	const ask = async (wanted, partition?: number) => {
		const askWorker = (url: string) =>
			requestProof((method, params) => callWorker(url, method, params, current.signal), wanted, partition);
		if (hasWorker()) return miner.scheduler.schedule(kind, askWorker);
		if (needsMesh) throw TOO_SLOW;
		note('Lotus used its own prover');
		return OWN_PROOF;
	};
	const isFinal = (error: Error): boolean => {
		note(`the attempt failed: ${error.message}`);
		return error instanceof MinerPanic || error === TOO_SLOW;
	};
	/** A block starts again after one second (`mine` in miner/miner.go). */
	const proveBlock = async ({ wanted, signal, accept }: Duty): Promise<void> => {
		for (; ; await sleep(1_000, undefined, { signal })) {
			const answer = await ask(wanted).catch((error) => (isFinal(error) ? Promise.reject(error) : undefined));
			if (answer === OWN_PROOF) return;
			if (answer !== undefined) return accept(wanted, answer.proof);
		}
	};
	return {
		// Mining starts 10 s into an epoch, and the other miners collect blocks until 10 s into the next
		// (`PropagationDelaySecs` in build/buildconstants/params_mainnet.go).
		epochs: kind === 'window' ? DEADLINE.close - CHALLENGE_CONFIDENCE : 1,
		env: { MINER_API_INFO: miner.apiInfo },
		config: async () => ({ lotus_worker: { listen: `127.0.0.1:${await quietPort()}`, ...section } }),
		attach: () => eventually('a worker is registered', () => (unoffered ? miner.workers.size > 0 : hasWorker())),
		checked: () => once(miner.scheduler, 'checked'),
		prove(duty) {
			current = duty;
			if (kind === 'winning') return proveBlock(duty);
			const site = new DutySite(duty, { startHeight: CHALLENGE_CONFIDENCE, ask, isFinal });
			return site.run(new LotusWindowPost(site));
		},
	};
}
