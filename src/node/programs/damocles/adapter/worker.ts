/**
 * Takes WindowPoSt jobs from a damocles-manager that runs with `--worker-prover` (modules/impl/prover/worker).
 *
 * This worker does not listen. `#allocate` asks the manager for jobs while the mesh has slots to spare. `#run` then has
 * the mesh prove a job, sends heartbeats meanwhile, and reports the proof or the error.
 */

import { z } from 'zod';
import { setBounded } from '../../../../domain/collections/bounded-map.ts';
import { expected, isPosterError, PosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Adapter } from '../../../../miner-protocols/adapter-list.ts';
import { minerField, parseRequest, sectorField } from '../../../../miner-protocols/input.ts';
import { OpenCalls } from '../../../../miner-protocols/open-calls.ts';
import { type AdapterPorts, errorText, poll } from '../../../../miner-protocols/ports.ts';
import { RpcClient, type RpcTarget } from '../../../../miner-protocols/rpc-client.ts';
import { LastingError } from '../../../../ports/lasting-error.ts';
import { MANAGER_API } from '../manager-api.ts';
import { proveBatch, splitPartitions } from './partitions.ts';
import { bytes32, WINDOW_NAMES, windowType } from './task.ts';

/** Interval between heartbeats of a Damocles job. The manager gives up after 15 s by default. */
const DAMOCLES_HEARTBEAT_MS = 3_000;
/** The most entries in `#failed`. */
const DAMOCLES_FAILED_JOBS = 1024;
const JOBS = z.array(z.object({ Id: z.string().max(256), Input: z.unknown().optional() })).nullish();
const SECTOR = z
	.object({ SectorId: sectorField, CommR: bytes32, Upgrade: z.boolean().default(false) })
	.transform(({ SectorId, CommR, Upgrade }) => ({ number: SectorId, commR: CommR, updated: Upgrade }));
const INPUT = z
	.object({ Sectors: z.array(SECTOR), MinerId: minerField, ProofType: windowType, Seed: bytes32 })
	.transform((input) => ({
		sectors: input.Sectors,
		miner: input.MinerId,
		proofType: input.ProofType,
		randomness: input.Seed,
	}));

type Outcome = readonly [output: object | null, errorReason: string];

export class DamoclesWorker {
	readonly #ports: AdapterPorts;
	readonly #rpc: RpcClient;
	readonly #callError: LastingError;
	readonly #name: string;
	readonly #adapter: Adapter;
	/** The number of partitions of each running job. */
	readonly #jobs = new Map<string, number>();
	/** The jobs whose proof has failed here. Their tries are no longer reset, so that the manager can give up on them. */
	readonly #failed = new Map<string, true>();
	readonly #runs = new OpenCalls();
	/** Aborts when `close` begins, so that no new job is taken. */
	readonly #closing = new AbortController();
	/** Aborts once `close` has given the running jobs time to finish, and cancels the rest. */
	readonly #closed = new AbortController();

	constructor(ports: AdapterPorts, manager: RpcTarget, name: string) {
		this.#ports = ports;
		this.#callError = new LastingError(ports.log, 'a call to the Damocles manager failed');
		this.#rpc = new RpcClient(manager, ports.http, MANAGER_API);
		this.#name = `poster-node-${name}`;
		this.#adapter = ports.adapters.add('damocles', `damocles/${new URL(manager.label).host}`, ['window']);
		poll(ports, this.#adapter, () => this.#allocate(), this.#closing.signal);
	}

	/** The manager reassigns the unfinished jobs when their heartbeats stop. */
	async close(): Promise<void> {
		this.#closing.abort();
		await this.#runs.finish(this.#ports.clock);
		this.#closed.abort();
	}

	/** Takes one job at a time, because a job's number of partitions is unknown until it arrives. */
	async #allocate(): Promise<void> {
		const { service } = this.#ports;
		const miners = service.miners().filter((miner) => service.slots('window', miner) > 0);
		// The manager reads an empty list as all miners.
		if (miners.length === 0) {
			throw new PosterError('request-no-prover', 'no WindowPoSt prover is in service, so this node takes no jobs', {
				advice: 'Start a prover or a damocles-worker. The manager does not prove its jobs itself.',
			});
		}
		const params = [{ AllowedMiners: miners, AllowedProofTypes: WINDOW_NAMES }, 1, this.#name];
		while (this.#jobs.values().reduce((sum, count) => sum + count, 0) < service.slots('window')) {
			const job = await this.#nextJob(params);
			if (job === undefined) return;
			this.#ports.adapters.requested(this.#adapter);
			if (!this.#failed.has(job.Id)) await this.#resetTries(job.Id);
			// After missed heartbeats or `wdpost reset`, the manager can offer us a job that we are still proving.
			if (this.#jobs.has(job.Id)) return;
			this.#runs.add(this.#run(job.Id, job.Input));
		}
	}

	/**
	 * A manager without `--worker-prover` lacks this method (cmd/damocles-manager/daemon.go:131), and proves without the
	 * mesh. That is so until the operator finds a safe interval for its restart. The adapter then serves no miner, so
	 * that no power seems to depend on it.
	 */
	async #nextJob(params: readonly unknown[]): Promise<{ Id: string; Input?: unknown } | undefined> {
		const jobs = await this.#rpc.call('WdPoStAllocateJobs', params, JOBS, this.#closing.signal).catch(expected);
		const isUnused = isPosterError(jobs, 'adapter-protocol') && jobs.message.includes('has no method');
		this.#adapter.miners = isUnused ? [] : null;
		if (jobs instanceof Error) throw jobs;
		return jobs?.[0];
	}

	/**
	 * Makes this allocation cost the job no try. The manager counts each one against `JobMaxTry`, which is 2 by default,
	 * so two restarts of this node would lose the deadline. A reset clears the count but also releases the job, so a
	 * heartbeat then takes it back (job_mgr_kv.go).
	 */
	async #resetTries(job: string): Promise<void> {
		const { signal } = this.#closed;
		try {
			await this.#rpc.call('WdPoStResetJob', [job], z.unknown(), signal);
			await this.#report('WdPoStHeartbeatJobs', [[job], this.#name], signal);
		} catch (error) {
			this.#ports.log.warn({ job, reason: errorText(error) }, 'cannot reset the tries of a Damocles job');
		}
	}

	/** Never rejects. */
	async #run(job: string, input: unknown): Promise<void> {
		const { clock, log } = this.#ports;
		const ending = new AbortController();
		const signal = AbortSignal.any([ending.signal, this.#closed.signal]);
		const cancel = clock.after(limits.damoclesJobMs, () => ending.abort(new Error('the job outlasted its deadline')));
		// The job counts as one partition until `#prove` has parsed it.
		this.#jobs.set(job, 1);
		this.#heartbeat(job, signal).catch((error: unknown) => ending.abort(error));
		try {
			const [output, reason] = await this.#prove(job, input, signal);
			while (!(await this.#report('WdPoStFinishJob', [job, output, reason], signal))) {
				await clock.sleep(limits.adapterRetryMs, signal);
			}
			if (output === null) log.warn({ job, reason }, 'a Damocles job failed');
			else log.info({ job }, 'finished a Damocles job');
		} catch (error) {
			if (!this.#closed.signal.aborted) log.warn({ job, reason: errorText(error) }, 'dropped a Damocles job');
		} finally {
			cancel();
			ending.abort();
			this.#jobs.delete(job);
		}
	}

	async #prove(job: string, input: unknown, signal: AbortSignal): Promise<Outcome> {
		try {
			const batch = parseRequest(INPUT, input);
			const partitions = splitPartitions(batch).length;
			this.#jobs.set(job, partitions);
			this.#ports.log.info({ job, miner: batch.miner, partitions }, 'took a Damocles job');
			const { proof, skipped } = await proveBatch(this.#ports.service, batch, signal);
			return [{ proofs: proof === null ? [] : [proof.toBase64()], faults: skipped }, ''];
		} catch (error) {
			signal.throwIfAborted();
			setBounded(this.#failed, job, true, DAMOCLES_FAILED_JOBS);
			return [null, errorText(error)];
		}
	}

	/** Each job has its own call, because the manager rejects a whole list if one job in it is gone. */
	async #heartbeat(job: string, signal: AbortSignal): Promise<never> {
		for (;;) {
			await this.#ports.clock.sleep(DAMOCLES_HEARTBEAT_MS, signal);
			await this.#report('WdPoStHeartbeatJobs', [[job], this.#name], signal);
		}
	}

	/** Returns false if the call is worth repeating. Rejects if the job was removed or finished by another worker. */
	async #report(method: string, params: readonly unknown[], signal: AbortSignal): Promise<boolean> {
		try {
			await this.#rpc.call(method, params, z.unknown(), signal);
			this.#callError.succeeded();
			return true;
		} catch (error) {
			if (!isPosterError(error) || error.message.includes('key not found')) throw error;
			this.#callError.failed(error, { method, reason: error.message });
			return false;
		}
	}
}
