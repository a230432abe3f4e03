/** The job queue of damocles-manager (modules/impl/prover/worker/job_mgr_kv.go) and its ext-prover requests. */
import assert from 'node:assert/strict';
import { dispatch, jsonServer } from './json-server.ts';

const TYPE_NAMES = { 0: 'StackedDrgWinning2KiBV1', 10: 'StackedDrgWindow2KiBV1_2', 13: 'StackedDrgWindow32GiBV1_2' };
const bytes = (hex: string) => [...Buffer.from(hex, 'hex')];

export function extProverTask({ miner, proofType, randomness, sectors }) {
	const replicas = sectors.map(({ number, commR }) => ({
		sector_id: number,
		comm_r: bytes(commR),
		cache_dir: `/nonexistent/cache/s-t0${miner}-${number}`,
		sealed_file: `/nonexistent/sealed/s-t0${miner}-${number}`,
	}));
	return { miner_id: miner, proof_type: TYPE_NAMES[proofType], replicas, seed: bytes(randomness) };
}

export async function fakeDamoclesManager() {
	const jobs = new Map();
	let count = 0;
	const find = (id: string) => jobs.get(id) ?? assert.fail('key not found');
	const allows = (list, value) => list.length === 0 || list.includes(value);
	const methods = {
		WdPoStAllocateJobs: ({ AllowedMiners, AllowedProofTypes }, most, worker) =>
			[...jobs.values()]
				.filter(
					({ state, Input }) =>
						state === 'ready' && allows(AllowedMiners, Input.MinerId) && allows(AllowedProofTypes, Input.ProofType),
				)
				.slice(0, most)
				.map((job) => Object.assign(job, { state: 'running', worker }))
				.map(({ Id, Input }) => ({ Id, Input })),
		WdPoStHeartbeatJobs: (ids, _worker) => {
			for (const job of ids.map(find)) job.heartbeats++;
		},
		WdPoStFinishJob: (id, output, error) => void Object.assign(find(id), { state: 'finished', output, error }),
	};
	const server = await jsonServer((body, { url }) =>
		url === '/rpc/v0' ? dispatch('Venus', methods, body) : { status: 404, text: '' },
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
		const job = { Id: `job${++count}`, Input, state: 'ready', heartbeats: 0 };
		jobs.set(job.Id, job);
		return job;
	};
	return { ...server, target: { href: `${server.url}/rpc/v0`, label: server.url }, methods, jobs, add };
}
