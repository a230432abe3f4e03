/**
 * Tracks runs of `poster-node compute`. A plain run announces a dry run and follows it. A run with `submit` creates no
 * jobs: it follows the due jobs, which the mesh proves anyway, until they are on chain.
 */

import { minerAddress } from '../../../codec/address.ts';
import { challengeKey } from '../../../codec/work-id.ts';
import type { Event, ItemFilter, StoredResult, View } from '../../../core/api.ts';
import { expected, isPosterError, PosterError } from '../../../domain/errors.ts';
import type { ActorId, NodeId, WorkId } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import type { Roster } from '../../../domain/roster.ts';
import type { Challenge, ChallengeKey, WorkItem } from '../../../domain/work.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Log } from '../../../ports/log.ts';
import type { Streams } from '../../../ports/streams.ts';
import { fetchStepTimes, type StepTimes } from '../../base/runtime/step-times.ts';
import type { Diagnostics } from '../../monitoring/health/diagnostics.ts';
import { chooseMiner } from '../../monitoring/health/reports.ts';
import type { DryRun, DryRunRequest } from '../../proving/chain/dry-run.ts';
import { cancelDryRun, requestDryRun } from '../../proving/chain/dry-run-exchange.ts';
import type { ComputePartition, ComputeRequest, ComputeState, StepMs } from './api.ts';
import { Diagnosis } from './compute-diagnosis.ts';
import { claimRow, namesIn, noItems } from './views.ts';

export interface ComputePorts {
	readonly streams: Streams;
	readonly clock: Clock;
	readonly log: Log;
}

export interface ComputeOptions {
	readonly view: (shows: ItemFilter) => View;
	readonly results: () => readonly StoredResult[];
	readonly roster: () => Roster;
	readonly times: StepTimes;
	/** Announces a dry run from this node. Undefined without a full node. */
	readonly announce: ((request: DryRunRequest) => Promise<DryRun>) | undefined;
	/** Without it, and with only release 0.1 chain nodes, a run is announced unchecked. */
	readonly diagnostics?: Diagnostics;
	/** Returns a unique run number. */
	readonly nonce: () => number;
	readonly enqueue: (event: Event) => void;
	/** Receives unexpected errors. */
	readonly fatal: (error: unknown) => void;
}

/** Only the announcer can cancel a dry run. Provers then abandon unfinished jobs, and finished proofs stay. */
interface Announced {
	readonly made: DryRun | null;
	readonly retract: (key: ChallengeKey) => unknown;
}

interface Run {
	readonly id: string;
	readonly request: ComputeRequest;
	readonly miner: ActorId;
	/** Null for an empty deadline, and for a due deadline until its first result. */
	challenge: Challenge | null;
	readonly diagnosis: Diagnosis;
	readonly startedWallMs: number;
	readonly startedMs: number;
	/** Step timings reported by other provers. */
	readonly remoteTimes: Map<WorkId, StepMs>;
	state: ComputeState['state'];
	error: string | null;
	partitions: readonly ComputePartition[];
	wallMs: number;
	/** The value of `wallMs` when a proving slot was last available or busy with this run. */
	offeredMs: number;
}

const NO_PROVER = 'no prover in the mesh has a slot in service; run `poster-node status` on each prover to see why';
const SENT: readonly string[] = ['included', 'done'];

export class ComputeRuns {
	readonly #ports: ComputePorts;
	readonly #options: ComputeOptions;
	/** Oldest first. */
	readonly #runs = new Map<string, Run>();

	constructor(ports: ComputePorts, options: ComputeOptions) {
		this.#ports = ports;
		this.#options = options;
	}

	stop(): void {
		for (const id of this.#runs.keys()) this.cancel(id);
	}

	/** Returns false for an unknown id. Finished proofs stay available. */
	cancel(id: string): boolean {
		const run = this.#runs.get(id);
		if (run === undefined) return false;
		if (run.state === 'running') run.state = 'cancelled';
		run.diagnosis.abort.abort(
			new PosterError('compute-cancelled', 'the run was cancelled', { advice: 'Run `poster-node compute` again.' }),
		);
		return true;
	}

	state(id: string): ComputeState | undefined {
		const run = this.#runs.get(id);
		if (run === undefined) return undefined;
		const { request, miner, challenge, startedWallMs, state, error, partitions, wallMs, diagnosis } = run;
		return {
			id,
			state,
			error,
			miner: minerAddress(miner),
			deadline: request.deadline,
			randomness: challenge?.randomness ?? null,
			proofType: challenge?.proofType ?? null,
			submit: request.submit,
			startedWallMs,
			wallMs,
			partitions: diagnosis.merge(partitions),
			check: diagnosis.check,
			badSectors: diagnosis.badSectors,
			faultyOmitted: diagnosis.faultyOmitted,
		};
	}

	/** Rejects `compute-…` and the errors of chain and streams. */
	async start(request: ComputeRequest): Promise<string> {
		this.#makeRoom();
		const miner = chooseMiner(
			this.#options.roster().miners.map((entry) => entry.miner),
			request.miner,
			'compute-',
		);
		return request.submit ? this.#followDue(miner, request) : this.#dryRun(miner, request);
	}

	async #dryRun(miner: ActorId, request: ComputeRequest): Promise<string> {
		const { diagnostics, nonce } = this.#options;
		const { deadline, partition = null, includeFaulty = false } = request;
		const wanted = { nonce: nonce(), miner, deadline, partition, includeFaulty };
		const planned = await diagnostics?.plan(wanted);
		if (diagnostics === undefined || planned === undefined) {
			const announced = await this.#announce(wanted);
			return this.#add(request, miner, (run) => this.#followAnnounced(run, announced));
		}
		return this.#add(request, miner, async (run) => {
			if (planned.due.length === 0) return finish(run, 'empty');
			run.challenge = planned.challenge;
			const excluded = await run.diagnosis.before(diagnostics, planned.challenge, request);
			run.wallMs = this.#ports.clock.now() - run.startedMs;
			run.diagnosis.check.ms = run.wallMs;
			if (run.state === 'running')
				await this.#followAnnounced(run, await diagnostics.announce({ ...wanted, excluded }));
		});
	}

	async #followAnnounced(run: Run, { made, retract }: Announced): Promise<void> {
		if (made === null || made.due.length === 0) return finish(run, 'empty');
		run.challenge = made.challenge;
		const key = challengeKey(this.#options.roster().network, made.challenge);
		await this.#follow(run, key);
		try {
			await retract(key);
		} catch (error) {
			this.#ports.log.warn(
				{ error, code: expected(error).code },
				'failed to cancel a dry run; it continues until it expires',
			);
		}
	}

	#followDue(miner: ActorId, request: ComputeRequest): string {
		if (this.#options.announce === undefined) {
			throw new PosterError(
				'compute-no-chain',
				'--submit needs a full node to see the proofs land, and this node has none',
				{
					advice: 'Run the command on a chain node, or omit --submit.',
				},
			);
		}
		const { deadline } = request;
		// Exclude the same deadline of the previous proving period, which the core may still hold.
		const isDue: ItemFilter = (item, epochsLeft) =>
			item.kind === 'post' && item.miner === miner && item.deadline === deadline && epochsLeft >= 0;
		const first = this.#options.view(isDue).items[0];
		if (first === undefined) {
			throw new PosterError('compute-not-due', `deadline ${deadline} of f0${miner} is not due now`, {
				advice: "--submit works only between a deadline's challenge and its close. Omit it for a dry run.",
			});
		}
		return this.#add(request, miner, (run) => this.#follow(run, first.key));
	}

	/** Announces through this node's full node, or else through the first connected chain node that responds. */
	async #announce(request: DryRunRequest): Promise<Announced> {
		const { announce, enqueue } = this.#options;
		const { streams } = this.#ports;
		if (announce !== undefined)
			return { made: await announce(request), retract: (key) => enqueue({ type: 'dry-run-cancel', key }) };
		const chainNodes = this.#options
			.view(noItems)
			.peers.filter(({ roles, connected }) => roles.includes('chain') && connected);
		let failed: unknown;
		for (const { node } of chainNodes) {
			try {
				return {
					made: await requestDryRun(streams, node, request),
					retract: () => cancelDryRun(streams, node, request.nonce),
				};
			} catch (error) {
				if (!isPosterError(error) || error.code.startsWith('compute-')) throw error;
				failed = error;
			}
		}
		throw new PosterError('compute-no-chain', 'no chain node responded', {
			cause: failed,
			advice: "A dry run needs a connected chain node to read the deadline's partitions.",
		});
	}

	#add(request: ComputeRequest, miner: ActorId, drive: (run: Run) => Promise<void>): string {
		const { clock } = this.#ports;
		const run: Run = {
			id: `${request.deadline}-${this.#options.nonce().toString(16)}`,
			request,
			miner,
			challenge: null,
			diagnosis: new Diagnosis(),
			startedWallMs: clock.wallMs(),
			startedMs: clock.now(),
			remoteTimes: new Map(),
			state: 'running',
			error: null,
			partitions: [],
			wallMs: 0,
			offeredMs: 0,
		};
		this.#runs.set(run.id, run);
		drive(run).catch((error: unknown) =>
			isPosterError(error)
				? fail(run, [error.message, error.advice ?? []].flat().join('. '))
				: this.#options.fatal(error),
		);
		return run.id;
	}

	async #follow(run: Run, key: ChallengeKey): Promise<void> {
		const { diagnostics } = this.#options;
		const announcedMs = run.wallMs;
		run.offeredMs = announcedMs;
		let seen = false;
		while (run.state === 'running') {
			const view = this.#options.view((item) => item.key === key && isWanted(run, item));
			const { items } = view;
			seen ||= items.length > 0;
			if (items.length > 0) await this.#refresh(run, view);
			// The run may have been cancelled during the refresh.
			if (run.state !== 'running') break;
			run.wallMs = this.#ports.clock.now() - run.startedMs;
			if (run.partitions.length > 0 && run.partitions.every((partition) => isComplete(run, partition))) {
				if (diagnostics && run.challenge)
					await run.diagnosis.after(diagnostics, run.challenge, run.partitions).catch(expected);
				finish(run, 'done');
				break;
			}
			if (!seen && run.wallMs - announcedMs > limits.computeSeenMs)
				fail(run, 'this node never received the announced partitions');
			else if (items.some(({ cancelled }) => cancelled)) this.cancel(run.id);
			else if (this.#lacksProver(run, view)) fail(run, NO_PROVER);
			// The core drops a job some time after its close.
			else if ((seen && items.length === 0) || items.some(({ epochsLeft }) => epochsLeft < 0)) {
				fail(run, 'the run expired before it finished');
			} else await this.#ports.clock.sleep(limits.computePollMs);
		}
	}

	/** True if no prover has been available for longer than a restart takes. */
	#lacksProver(run: Run, { items, peers, self, slots }: View): boolean {
		const offered = peers.some((peer) => {
			// A prover without a direct connection still receives jobs through gossip.
			const isAlive = peer.connected || (peer.silentMs ?? Number.MAX_SAFE_INTEGER) <= limits.rankMs;
			const count = peer.node === self ? slots.length : isAlive ? peer.slots : 0;
			return peer.roles.includes('prover') && count > 0;
		});
		const isWaiting = items.some(({ result }) => result === null) && items.every(({ holders }) => holders.length === 0);
		if (offered || !isWaiting) run.offeredMs = run.wallMs;
		return run.wallMs - run.offeredMs > limits.computeOfferedMs;
	}

	async #refresh(run: Run, view: View): Promise<void> {
		const nameOf = namesIn(view);
		const results = new Map(this.#options.results().map((stored) => [stored.item.id, stored]));
		const partitions: ComputePartition[] = [];
		for (const item of view.items) {
			const row = claimRow(item, view.epochMs, nameOf);
			const stored = results.get(item.work);
			const result = stored?.result;
			run.challenge ??= stored?.item ?? null;
			const prover = item.result?.prover;
			if (prover !== undefined && prover !== view.self) await this.#fetchTimes(run, item.work, prover);
			partitions.push({
				partition: row.partition,
				sectors: row.sectors,
				phase: row.phase,
				holder: row.result?.prover ?? row.holders[0]?.name ?? null,
				permille: result === undefined ? (row.holders[0]?.permille ?? 0) : 1000,
				stepMs: run.remoteTimes.get(item.work) ?? this.#options.times.get(item.work),
				skipped: result === undefined ? [] : [...result.skipped],
				proof: result === undefined ? null : Buffer.from(result.proof).toString('base64'),
			});
		}
		run.partitions = partitions;
	}

	/** Only the node that proved a job has the timings of all its steps. */
	async #fetchTimes({ remoteTimes }: Run, work: WorkId, prover: NodeId): Promise<void> {
		if (remoteTimes.has(work)) return;
		remoteTimes.set(work, await fetchStepTimes(this.#ports.streams, prover, work));
	}

	/** Evicts the oldest finished run if the table is full. */
	#makeRoom(): void {
		if (this.#runs.size < limits.computeRuns) return;
		const over = [...this.#runs.values()].find(({ state }) => state !== 'running');
		if (over === undefined) {
			throw new PosterError('compute-too-many', `${this.#runs.size} runs are already in progress`, {
				advice: 'Wait for one to finish.',
			});
		}
		this.#runs.delete(over.id);
	}
}

function isWanted({ request }: Run, item: WorkItem): boolean {
	return request.partition === undefined || request.partition === item.partition;
}

function finish(run: Run, state: 'done' | 'empty'): void {
	if (run.diagnosis.error !== null) fail(run, run.diagnosis.error);
	else if (run.state === 'running') run.state = state;
}

function fail(run: Run, error: string): void {
	if (run.state !== 'running') return;
	run.state = 'failed';
	run.error = error;
}

function isComplete({ request }: Run, { proof, phase }: ComputePartition): boolean {
	return request.submit ? SENT.includes(phase) : proof !== null;
}
