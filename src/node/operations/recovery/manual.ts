/**
 * Runs `recover` on a submitter: checks the faulty sectors now and follows their declarations until they land.
 *
 * The command polls with one id. Its first poll starts the checks in the background, and each later one reports their
 * progress. This file sends nothing: `checkFaults` passes the good sectors to the core, which declares them.
 */
import { minerAddress } from '../../../codec/chain/address.ts';
import { recoveryItem } from '../../../codec/mesh/recovery.ts';
import { Bitfield, unionOf } from '../../../domain/bitfield.ts';
import type { PartitionState } from '../../../domain/chain/chain.ts';
import type { RecoveryItem } from '../../../domain/chain/recovery.ts';
import { setBounded } from '../../../domain/collections/bounded-map.ts';
import { PosterError } from '../../../domain/errors.ts';
import { type ActorId, actorId, deadlineIndex } from '../../../domain/ids.ts';
import { limits } from '../../../domain/limits.ts';
import { undeclared } from '../../proving/chain/recovery-batch.ts';
import { checkFaults, isPastCutoff, modeOf, type RecoveryPorts } from './check-faults.ts';
import { feeDebtFacts } from './fee-debt.ts';
import type { DeadlineRecovery, RecoverReport, RecoverRequest } from './report.ts';

/** `recover` commands that a submitter remembers, and how long it works on one that is no longer polled. */
const RECOVER_COMMANDS = 64;
const RECOVER_IDLE_MS = 60_000;

interface Deadline {
	/** `work.close` is the fault cutoff, before which a declaration must land. */
	readonly work: RecoveryItem;
	/** The close of the deadline itself. */
	readonly close: number;
	readonly partitions: readonly PartitionState[];
	/** The requested sectors that are faulty. */
	readonly faulty: Bitfield;
	/** Those of them that are not recovering, as of `readEpoch`. */
	undeclared: Bitfield;
	readEpoch: number;
	/** The sectors that have passed the check so far, and the number that have failed it. */
	good: Bitfield;
	bad: number;
	isChecked: boolean;
}

interface Run {
	/** Null while the chain is being read. */
	deadlines: readonly Deadline[] | null;
	readonly problems: RecoverReport['problems'];
	polledAt: number;
	error?: unknown;
}

export function declaresNothing(miner: string, mode: string): PosterError {
	return new PosterError('recover-mode', `${miner} is in ${mode} mode, so the mesh declares no recoveries`, {
		advice: `Declare them with your miner software, or run \`poster-node mode ${miner} active\`.`,
	});
}

export class ManualRecovery {
	readonly #ports: RecoveryPorts;
	readonly #signal: AbortSignal;
	readonly #runs = new Map<string, Run>();

	constructor(ports: RecoveryPorts, signal: AbortSignal) {
		this.#ports = ports;
		this.#signal = signal;
	}

	/** Starts the run if it is new. Rejects with `recover-…` or `chain-…`. */
	async poll(request: RecoverRequest): Promise<RecoverReport> {
		const miner = minerAddress(actorId(request.miner));
		const mode = modeOf(this.#ports, actorId(request.miner));
		if (mode !== 'active') throw declaresNothing(miner, mode);
		const run = this.#runs.get(request.id) ?? this.#start(request);
		setBounded(this.#runs, request.id, run, RECOVER_COMMANDS);
		run.polledAt = this.#ports.clock.now();
		if (run.error !== undefined) throw run.error;
		const { deadlines: found, problems } = run;
		if (found === null) return { miner, state: 'running', deadlines: [], notFaulty: [], problems };
		for (const deadline of found) await this.#refreshUndeclared(deadline);
		const deadlines = found.map((deadline) => this.#describe(deadline));
		const isRunning = deadlines.some(({ state }) => state === 'checking' || state === 'declaring');
		const isDone = deadlines.every(({ faulty, recovering }) => recovering === faulty);
		const isFaulty = (sector: number): boolean => found.some(({ faulty }) => faulty.has(sector));
		const notFaulty = [...Bitfield.of(request.sectors)].filter((sector) => !isFaulty(sector));
		const finalState = isDone ? 'done' : 'incomplete';
		return { miner, state: isRunning ? 'running' : finalState, deadlines, notFaulty, problems };
	}

	#start(request: RecoverRequest): Run {
		const run: Run = { deadlines: null, problems: [], polledAt: this.#ports.clock.now() };
		this.#check(request, run).catch((error: unknown) => {
			if (!this.#signal.aborted) run.error = error;
		});
		return run;
	}

	async #check({ id, miner, sectors }: RecoverRequest, run: Run): Promise<void> {
		run.deadlines = await this.#readFaults(actorId(miner), Bitfield.of(sectors));
		for (const deadline of run.deadlines) {
			const { work, partitions, faulty } = deadline;
			for await (const { good, bad, problems } of checkFaults(this.#ports, work, partitions, faulty, this.#signal)) {
				deadline.good = deadline.good.union(good);
				deadline.bad += bad.size;
				const room = limits.recoverProblems - run.problems.length;
				run.problems.push(...problems.filter(({ sector }) => bad.has(sector)).slice(0, room));
				if (this.#ports.clock.now() - run.polledAt < RECOVER_IDLE_MS) continue;
				// Nobody polls any more, so spare the disks the remaining reads.
				this.#runs.delete(id);
				return;
			}
			deadline.isChecked = true;
		}
	}

	/** Reads the head's state, because the operator may know of a fault that no cache shows yet. Earliest cutoff first. */
	async #readFaults(miner: ActorId, named: Bitfield): Promise<readonly Deadline[]> {
		const { chain } = this.#ports;
		const { key, height } = await chain.head();
		const current = await chain.provingDeadline(miner, key);
		const deadlines: Deadline[] = [];
		let notLive = named;
		for (let ahead = 0; ahead < current.periodDeadlines; ahead++) {
			const index = deadlineIndex((current.index + ahead) % current.periodDeadlines);
			const partitions = await chain.partitions(miner, index, key);
			for (const { live } of partitions) notLive = notLive.subtract(live);
			const faulty = unionOf(partitions.map((one) => (named.size === 0 ? one.faulty : one.faulty.intersect(named))));
			if (faulty.size === 0) continue;
			const shift = ahead * current.challengeWindow;
			deadlines.push({
				work: recoveryItem(miner, index, current.faultCutoff + shift),
				close: current.close + shift,
				partitions,
				faulty,
				undeclared: undeclared(partitions).intersect(faulty),
				readEpoch: height,
				good: Bitfield.empty,
				bad: 0,
				isChecked: false,
			});
		}
		if (notLive.size > 0) {
			throw new PosterError('recover-sector', `${minerAddress(miner)} has no live sector ${[...notLive].join(', ')}`, {
				advice: 'List the faulty sectors with `poster-node faults`. A terminated sector cannot recover.',
			});
		}
		const debt = deadlines.length > 0 ? feeDebtFacts(miner, await chain.availableBalance(miner, key)) : null;
		if (debt !== null) throw new PosterError('recover-fee-debt', debt.reason, { advice: debt.advice });
		return deadlines;
	}

	/** Learns which declarations have landed. It asks the chain only while a good sector still waits for one. */
	async #refreshUndeclared(deadline: Deadline): Promise<void> {
		const { chain, core } = this.#ports;
		const { work, good, faulty, readEpoch } = deadline;
		const epoch = core.chainView(work.miner)?.epoch ?? -1;
		if (core.isChainReachable() && epoch <= readEpoch) return;
		if (good.intersect(deadline.undeclared).size === 0) return;
		const { key, height } = await chain.head();
		deadline.undeclared = undeclared(await chain.partitions(work.miner, work.deadline, key)).intersect(faulty);
		deadline.readEpoch = height;
	}

	#describe(deadline: Deadline): DeadlineRecovery {
		const { work, close, faulty, good, bad } = deadline;
		return {
			deadline: work.deadline,
			faultCutoff: work.close,
			close,
			faulty: faulty.size,
			good: good.size,
			bad,
			recovering: faulty.size - deadline.undeclared.size,
			...this.#stateOf(deadline),
			messages: [...this.#ports.core.declaration(work.id).landed],
		};
	}

	#stateOf(deadline: Deadline): Pick<DeadlineRecovery, 'state' | 'reason'> {
		const { work, good, bad, undeclared: left } = deadline;
		if (left.size === 0) return { state: 'declared', reason: null };
		if (!deadline.isChecked) return { state: 'checking', reason: null };
		if (good.intersect(left).size === 0) {
			// No good sector waits. If more are left than have failed, the cutoff may have ended the check early.
			return { state: left.size > bad && isPastCutoff(this.#ports, work) ? 'past-cutoff' : 'bad', reason: null };
		}
		if (deadline.readEpoch >= work.close) return { state: 'past-cutoff', reason: null };
		const { refusal, reason } = this.#ports.core.declaration(work.id);
		if (refusal === undefined) return { state: 'declaring', reason };
		const fix = refusal.neededFil === undefined ? '' : ` ${refusal.advice}`;
		return { state: 'refused', reason: `${refusal.detail ?? refusal.code}${fix}` };
	}
}
