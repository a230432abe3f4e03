/** The job queue of damocles-manager (modules/impl/prover/worker/job_mgr_kv.go) and its ext-prover requests. */
import assert from 'node:assert/strict';
import { dispatch, jsonServer } from '../../fakes/json-server.ts';

const TYPE_NAMES = { 0: 'StackedDrgWinning2KiBV1', 10: 'StackedDrgWindow2KiBV1_2', 13: 'StackedDrgWindow32GiBV1_2' };
const bytes = (hex: string) => [...Buffer.from(hex, 'hex')];

/** `DefaultWorkerProverConfig` in modules/config.go. */
const JOB_MAX_TRY = 2;
const HEARTBEAT_TIMEOUT_MS = 15_000;
/** `RetryFailedJobsInterval` in dep/prover.go. */
export const SWEEP_MS = 10_000;
/** `runNotifyJobDone` in modules/impl/prover/worker. */
const POLL_MS = 3_000;

const isFinal = ({ state, error, tries }) => state === 'finished' && (error === '' || tries >= JOB_MAX_TRY);

/** Waits for a job as the manager does. Rejects with the error of its last try. */
export async function outputOf(job, sleep: (ms: number) => Promise<void>) {
	while (!isFinal(job)) await sleep(POLL_MS);
	if (job.error !== '') throw new Error(job.error);
	return job.output;
}

export function extProverTask({ miner, proofType, randomness, sectors }) {
	const replicas = sectors.map(({ number, commR }) => ({
		sector_id: number,
		comm_r: bytes(commR),
		cache_dir: `/nonexistent/cache/s-t0${miner}-${number}`,
		sealed_file: `/nonexistent/sealed/s-t0${miner}-${number}`,
	}));
	return { miner_id: miner, proof_type: TYPE_NAMES[proofType], replicas, seed: bytes(randomness) };
}

/**
 * `jobs` is its database, which outlives a restart. Without `--worker-prover`, it has no methods for workers
 * (cmd/damocles-manager/daemon.go:131).
 */
export async function fakeDamoclesManager({
	serve = jsonServer,
	now = () => performance.now(),
	jobs = new Map(),
	hasWorkerProver = true,
	isEnabled = (_miner: number) => true,
} = {}) {
	let count = jobs.size;
	const find = (id: string) => jobs.get(id) ?? assert.fail('key not found');
	const allows = (list, value) => list.length === 0 || list.includes(value);
	const methods = {
		Version: () => 'v0.13.0',
		GetMinerConfig: (miner) => ({ Actor: miner, PoSt: { Enabled: isEnabled(miner) } }),
		WdPoStAllocateJobs: ({ AllowedMiners, AllowedProofTypes }, most, worker) =>
			[...jobs.values()]
				.filter(
					({ state, Input }) =>
						state === 'ready' && allows(AllowedMiners, Input.MinerId) && allows(AllowedProofTypes, Input.ProofType),
				)
				.slice(0, most)
				.map((job) => Object.assign(job, { state: 'running', worker, tries: job.tries + 1, heartbeatMs: now() }))
				.map(({ Id, Input }) => ({ Id, Input })),
		// A heartbeat also takes back a job that waits for its next try, and that does not count as a try.
		WdPoStHeartbeatJobs: (ids, worker) => {
			const listed = ids.map(find);
			if (listed.some(({ state }) => state === 'finished')) assert.fail('key not found');
			for (const job of listed)
				Object.assign(job, {
					state: 'running',
					worker,
					heartbeats: job.heartbeats + 1,
					heartbeatMs: now(),
				});
		},
		WdPoStResetJob: (id) => {
			Object.assign(jobs.get(id) ?? assert.fail(`job '${id}' does not exist`), { state: 'ready', tries: 0 });
		},
		WdPoStFinishJob: (id, output, error) => void Object.assign(find(id), { state: 'finished', output, error }),
	};
	const served = hasWorkerProver ? methods : { Version: methods.Version, GetMinerConfig: methods.GetMinerConfig };
	const server = await serve((body, { url }) =>
		url === '/rpc/v0' ? dispatch('Venus', served, body) : { status: 404, text: '' },
	);
	const add = ({ miner, proofType, randomness, sectors }) => {
		const Accesses = { SealedFile: 'store', CacheDir: 'store' };
		const Sectors = sectors.map(({ number, commR }) => ({
			SectorId: number,
			CommR: bytes(commR),
			Upgrade: false,
			Accesses,
		}));
		const Input = { Sectors, MinerId: miner, ProofType: TYPE_NAMES[proofType], Seed: bytes(randomness) };
		const job = { Id: `job${++count}`, Input, state: 'ready', tries: 0, heartbeats: 0 };
		jobs.set(job.Id, job);
		return job;
	};
	/** `MakeJobsDie`, then `RetryFailedJobs`. Returns the jobs that are offered again. */
	const sweep = () => {
		for (const job of jobs.values()) {
			if (job.state === 'running' && now() - job.heartbeatMs > HEARTBEAT_TIMEOUT_MS)
				Object.assign(job, { state: 'finished', error: 'heartbeat timeout' });
		}
		const failed = [...jobs.values()].filter((job) => job.state === 'finished' && !isFinal(job));
		return failed.map((job) => Object.assign(job, { state: 'ready' }));
	};
	return { ...server, sweep, target: { href: `${server.url}/rpc/v0`, label: server.url }, methods, jobs, add };
}
