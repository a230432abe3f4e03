/** The real supervisors and sample scheduler of a prover, around slots that the test controls. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NodeAlarms } from '../../src/node/base/runtime/alarms.ts';
import { ProofTimes } from '../../src/node/proving/prover/proof-times.ts';
import { SampleScheduler } from '../../src/node/proving/prover/sample-scheduler.ts';
import { Supervisors } from '../../src/node/proving/prover/supervisors.ts';
import { MINER } from './core.ts';
import { fakeCommR, fakeVanilla } from './fakes/fake-proofs.ts';
import { FakeVerifier } from './fakes/fake-prover.ts';
import { MemoryStore } from './fakes/memory-store.ts';
import { ManualClock } from './manual-clock.ts';
import { memoryMetrics } from './memory-metrics.ts';
import { silentLog as log } from './silent-log.ts';
import { strictTasks } from './tasks.ts';

export const EPOCH_MS = 30_000;
const root = mkdtempSync(join(tmpdir(), 'poster-supervised-'));
process.on('exit', () => rmSync(root, { recursive: true, force: true }));
let spools = 0;

export function sampleJob(proofType: number) {
	const sectors = [{ number: 1, commR: fakeCommR(MINER, 1) }];
	const statement = { proofType, miner: MINER, randomness: '33'.repeat(32), sectors };
	const path = join(root, String(spools++));
	writeFileSync(path, fakeVanilla(statement, sectors[0]));
	return { statement, spool: { path, slotOf: () => 0 } };
}

/** `more` replaces ports. `timed` lists the proof types for which the core has a time. */
export async function supervised(slots, { clock = new ManualClock(), timed = [], winning, ...more } = {}) {
	const events = [];
	const jobs = [];
	const sampleSizes = [];
	const sample = async (proofType: number, _signal, sectors) => {
		sampleSizes.push(sectors);
		return jobs[jobs.push(sampleJob(proofType)) - 1];
	};
	const verifier = new FakeVerifier();
	const ports = {
		clock,
		log,
		config: {},
		store: new MemoryStore(),
		metrics: memoryMetrics(),
		// Nothing waits for a change here, and the timer for that would keep the process alive.
		tasks: Object.assign(strictTasks(clock), { changed: () => undefined }),
		alarms: new NodeAlarms({ alarm: () => undefined, alarmCleared: () => undefined }),
		enqueue: (event) => events.push(event),
		workers: { slots, winning, verifier, sample },
		engines: { manage: (slot) => slot },
		proofTimes: await ProofTimes.load(new MemoryStore(), log),
		pausedMs: () => 0,
		proofTypes: [10],
		slotFilters: [],
		wantsOffers: () => false,
		meshSlots: () => 1,
		core: {
			self: 'self',
			nameOf: () => 'prover-1',
			hasRole: () => true,
			load: () => ({ jobs: [], isDraining: false }),
			timedProofTypes: () => timed,
			epoch: () => 100,
			shortEpochMs: () => EPOCH_MS,
			longEpochMs: () => EPOCH_MS,
		},
		...more,
	};
	const supervisors = await Supervisors.load(ports);
	const samples = new SampleScheduler({ ...ports, supervisors });
	return { ...ports, slots, verifier, supervisors, samples, events, jobs, sampleSizes };
}

/** Holds the slot's next proof, and resolves with its job and its listener once it is in its last phase. */
export function holdNext(slot) {
	const held = Promise.withResolvers();
	const { prove } = slot;
	slot.hold();
	slot.prove = (job, onPhase, signal) => {
		slot.prove = prove;
		const listener = (phase): void => {
			onPhase(phase);
			if (phase.phase === 'prove') held.resolve({ job, onPhase });
		};
		return slot.prove(job, listener, signal);
	};
	return held.promise;
}
