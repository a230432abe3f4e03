/**
 * How damocles-manager 4235a895 gets its WindowPoSt proofs. Paths are relative to damocles-manager/. Every sector passes
 * the manager's own check, and neither mode falls back to its prover.
 */

import { EventEmitter, once } from 'node:events';
import { open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { fakeDamoclesManager, outputOf, SWEEP_MS } from '../../../support/programs/damocles/manager.ts';
import { CHALLENGE_CONFIDENCE, DamoclesPoster } from '../../../support/programs/damocles/window-post.ts';
import { openExtProver } from '../damocles.ts';
import { type Caller, DEADLINE, type Duty, DutySite } from './caller.ts';

const EPOCHS = DEADLINE.close - CHALLENGE_CONFIDENCE;

/** One request has the whole batch. `sectorsForProof` puts the first good sector in the place of each skipped one. */
function runBatch(duty: Duty, request): Promise<void> {
	const ask = async (good) => {
		const isGood = ({ number }) => good.sectors.some((sector) => sector.number === number);
		const sectors = duty.wanted.sectors.map((sector) => (isGood(sector) ? sector : good.sectors[0]));
		const { proofs, faults } = await request({ ...good, sectors });
		return { proof: Buffer.from(proofs[0] ?? '', 'base64'), skipped: faults };
	};
	const site = new DutySite(duty, { startHeight: CHALLENGE_CONFIDENCE, requestSectors: Infinity, ask });
	return site.run(new DamoclesPoster(site));
}

/** modules/impl/prover/ext/prover.go. The manager starts its ext-prover once and waits without a timeout. */
export function extProverCaller({ stack }): Caller {
	let ask: (wanted) => Promise<object>;
	return {
		epochs: EPOCHS,
		config: async () => ({}),
		async attach({ gateway }) {
			const log = stack.use(await open(`${gateway.process.logFile}.ext-prover`, 'a'));
			ask = await openExtProver('window_post', gateway.home.paths.root, stack, log.fd);
		},
		prove: (duty) => runBatch(duty, ask),
	};
}

/** prover.go and job_mgr_kv.go in modules/impl/prover/worker. */
export async function workerProverCaller({ stack, note }): Promise<Caller> {
	const manager = await fakeDamoclesManager();
	stack.defer(manager.close);
	const sweeps = new EventEmitter();
	const sweep = () => {
		for (const job of manager.sweep()) note(`${job.Id} is offered again, with ${job.tries} tries used: ${job.error}`);
		sweeps.emit('swept');
	};
	stack.use(setInterval(sweep, SWEEP_MS));
	return {
		epochs: EPOCHS,
		config: async () => ({ damocles_worker: { managers: [`/ip4/127.0.0.1/tcp/${manager.port}`] } }),
		checked: () => once(sweeps, 'swept'),
		prove(duty) {
			const pause = (ms: number) => sleep(ms, undefined, { signal: duty.signal });
			return runBatch(duty, (wanted) => outputOf(manager.add(wanted), pause));
		},
	};
}
