/**
 * Follows the open deadline of each miner that is not in active mode, so that its miner software ("the program") sends
 * the proofs. The steps are: request, proof, message in the mpool, proof on chain. `deadline-at-risk` uses the result
 * to say which step is missing.
 *
 * `update` runs several times per epoch, and `readMpool` once. For each miner, `#check` collects which steps have
 * happened, asks late-proofs.ts whether the proof is late, and asks progress.ts for the cause. `explain` returns that
 * answer. `update` also drives two related alarms, in silent-software.ts and standby-watch.ts.
 *
 * Invariant: a missing request counts against the program only if it had no other prover since the challenge.
 * Otherwise only the lateness of its proof can raise an alarm.
 *
 * Example: a deadline opens at epoch 1000, and the mesh answers Curio's only request at 1008. No message follows.
 * From 1018, `explain` says that Curio has stopped and has not sent the proof, 42 epochs before the close.
 */

import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChainView, ChallengeView } from '../../../../../core/api.ts';
import { sectorsToProve, type TipSet } from '../../../../../domain/chain/chain.ts';
import { expected } from '../../../../../domain/errors.ts';
import type { ActorId, WorkId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import type { Chain } from '../../../../../ports/chain.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { type ProgramSetup, setupsIn } from '../../../../programs/common/setup.ts';
import { proofsInMpool } from '../../../../proving/modes/pending-posts.ts';
import { ANSWERED } from '../../../../proving/requests/answered.ts';
import type { History } from '../../history/history.ts';
import type { MemberDirectory } from '../../members/members.ts';
import type { Health } from '../../sectors/api.ts';
import { findSoftware, type ProvingSoftware, startEpochsOf } from '../find-software.ts';
import { unwatchedMachines } from '../probes/machine-workers.ts';
import { probedMachines } from '../probes/machines.ts';
import { lastActiveClose, lastBusyEpoch, unprovenIn, type Watched } from './activity.ts';
import type { Interruptions } from './interruptions.ts';
import { LateProofs } from './late-proofs.ts';
import { diagnose, type Finding, type Unproven } from './progress.ts';
import { RequestLog } from './request-log.ts';
import { SilentSoftware } from './silent-software.ts';
import { StandbyWatch } from './standby-watch.ts';

/** A message that enters the mpool needs this long to show in the chain's state. */
const SHOWING_EPOCHS = 3;

export interface SoftwareSources extends Needs<'core' | 'values' | 'alarms' | 'roster'> {
	readonly interruptions: Interruptions;
	readonly chain: Chain;
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly history: Pick<History, 'get' | 'add'>;
	readonly health: Pick<Health, 'state' | 'summaries' | 'check'>;
}

/** Why an open deadline lacks a proof on chain, and when that becomes an alarm. */
export interface Explanation {
	readonly finding: Finding;
	/** The alarm begins this many epochs before the close, or earlier if the finding says that the program has stopped. */
	readonly atRiskEpochs: number;
	/** True once `standby-sending` reports that the mesh proves in the program's place. */
	readonly isKnownOutage: boolean;
}

/** What this node has seen of an open deadline. */
interface OpenDeadline {
	readonly close: number;
	/** The proofs in the mpool, by partition. Each read of the mpool replaces it. */
	pending: ReadonlyMap<number, NonNullable<Unproven['pending']>>;
	/** The most partitions that we have seen proven on chain. A rise sets `sentEpoch`. */
	posted: number;
	/** The last epoch in which a proof left the mpool or landed. */
	sentEpoch?: number;
	/** The first epoch in which the mpool had all the missing proofs. */
	allSentEpoch?: number;
	/** The latest diagnosis. Each update replaces it while a partition lacks its proof. */
	explanation?: Explanation;
}

export class DeadlineWatch {
	readonly #sources: SoftwareSources;
	readonly #requests: RequestLog;
	/** By miner. An entry is replaced when a later deadline is open and lacks a proof. */
	readonly #deadlines = new Map<ActorId, OpenDeadline>();
	/**
	 * The last epoch in which the miner's program could have used another prover than the mesh. It starts at the epoch in
	 * which we first watch the miner, because we know nothing about the time before.
	 */
	readonly #otherProverEpochs = new Map<ActorId, number>();
	/** The last epoch in which every node with an adapter for the miner was down. */
	readonly #adapterDownEpochs = new Map<ActorId, number>();
	/** The first epoch of this run, or -1 until it is known. We have not seen the requests that failed before it. */
	#firstEpoch = -1;
	readonly #late: LateProofs;
	readonly #silent: SilentSoftware;
	readonly #standby: StandbyWatch;
	/** The height of the head at the last successful read of the mpool. */
	#mpoolEpoch: number | undefined;

	constructor(sources: SoftwareSources) {
		this.#sources = sources;
		this.#requests = new RequestLog(sources.core, sources.history);
		this.#late = new LateProofs(sources);
		this.#silent = new SilentSoftware(sources);
		this.#standby = new StandbyWatch(sources);
	}

	/** Why a partition lacks a proof on chain. Undefined in active mode. */
	explain(work: WorkId): Explanation | undefined {
		const { miner, close } = this.#sources.core.partition(work)?.item ?? {};
		const tracked = miner === undefined ? undefined : this.#deadlines.get(miner);
		return tracked?.close === close ? tracked?.explanation : undefined;
	}

	/** Call this at every head. It reads once per epoch. A failed read keeps the last one. */
	async readMpool(views: readonly ChainView[], head: TipSet): Promise<void> {
		const { chain } = this.#sources;
		const open = views.flatMap((view) => unprovenIn(view)?.challenge ?? []);
		if (open.length === 0 || head.height === this.#mpoolEpoch) return;
		const read = async (): Promise<void> => {
			const messages = await chain.pending(open.map(({ miner }) => minerAddress(miner)));
			for (const challenge of open) {
				const proofs = await proofsInMpool(chain, messages, challenge, head);
				const tracked = this.#deadlineOf(challenge);
				if (tracked.pending.keys().some((partition) => !proofs.has(partition))) tracked.sentEpoch = head.height;
				const epochOf = (partition: number): number => tracked.pending.get(partition)?.epoch ?? head.height;
				tracked.pending = new Map([...proofs].map(([at, message]) => [at, { message, epoch: epochOf(at) }]));
			}
			this.#mpoolEpoch = head.height;
		};
		await read().catch(expected);
	}

	/** `views` are those of the miners that are not active. `notActive` also has the miners that lack a view for now. */
	update(views: readonly ChainView[], notActive: readonly ActorId[]): void {
		const { core, members, values, interruptions } = this.#sources;
		if (this.#firstEpoch < 0) this.#firstEpoch = core.epoch();
		const memberList = notActive.length > 0 ? members.list() : [];
		const waiting = this.#requests.list().flatMap(({ item, state }) => (state === 'open' ? item.miner : []));
		const software = new Map(views.map(({ miner }) => [miner, findSoftware(memberList, setupsIn(values), miner)]));
		interruptions.update(notActive, memberList, { waiting, software });
		this.#late.update(core.epoch());
		if (views.length > 0) this.#requests.update(values.list(ANSWERED));
		const watched = views.map((view) => this.#watch(view, software.get(view.miner) as ProvingSoftware));
		for (const byMiner of [this.#deadlines, this.#otherProverEpochs, this.#adapterDownEpochs]) {
			for (const miner of byMiner.keys()) if (!software.has(miner)) byMiner.delete(miner);
		}
		this.#standby.update(watched, notActive);
		const silent = watched.filter((one) => this.#check(one));
		this.#silent.update(watched, silent, notActive);
	}

	#watch(view: ChainView, software: ProvingSoftware): Watched {
		const interruption = this.#sources.interruptions.last(view.miner);
		const activeClose = lastActiveClose(this.#sources.core, this.#requests, view);
		const busyEpoch = lastBusyEpoch(this.#requests, view, software);
		return { ...software, view, interruption, activeClose, busyEpoch };
	}

	/**
	 * Updates the explanation of the open deadline. Returns true if the program is overdue and has made no step for it.
	 */
	#check(watched: Watched): boolean {
		const { view, program, setup, offers, activeClose, busyEpoch } = watched;
		const { miner, epoch, baseFee } = view;
		if (!this.#otherProverEpochs.has(miner) || hasOtherProver(watched)) this.#otherProverEpochs.set(miner, epoch);
		// `offers` are the adapters through which the program can request this miner's proofs from the mesh.
		const areAdaptersDown = offers.length > 0 && offers.every(({ member }) => member.state !== 'up');
		if (areAdaptersDown) this.#adapterDownEpochs.set(miner, epoch);

		// Find the program's latest step for the open deadline.
		const open = unprovenIn(view);
		if (open === undefined) return false;
		const { challenge, due, posted } = open;
		const tracked = this.#deadlineOf(challenge);
		const postedCount = posted?.size ?? 0;
		if (postedCount > tracked.posted) {
			tracked.posted = postedCount;
			tracked.sentEpoch = epoch;
		}
		const unproven = this.#unprovenPartitions(open, tracked);
		const stepEpoch = this.#lastStepEpoch(open, unproven, tracked);
		const hadOtherProver = (this.#otherProverEpochs.get(miner) as number) > challenge.challenge;
		// The program may get this proof without the mesh, in which case a missing request shows nothing.
		const mayBypass = offers.length === 0 || (program.choosesWorker && hadOtherProver);

		// Decide whether the proof is late, and why it is missing.
		if (unproven.every(({ pending }) => pending !== undefined)) tracked.allSentEpoch ??= epoch;
		const { lateEpoch, returnEpoch, isCatchingUp } = this.#late.check(watched, open);
		const lateEpochsLeft = challenge.close - allowForLanding(lateEpoch, tracked);
		const isLate = challenge.close - epoch <= lateEpochsLeft;
		const mayHaveLostCall = this.#mayHaveLostCall(watched, challenge);
		const finding = diagnose({
			program,
			challenge,
			epoch,
			baseFee,
			unproven,
			isPartlyLanded: unproven.length < due.length,
			unreadable: this.#unreadableSectors(challenge, setup),
			stepEpoch,
			busyEpoch,
			returnEpoch,
			isCatchingUp,
			mayBypass,
			mayHaveLostCall,
			isUnusuallyLate: isLate && lateEpochsLeft > limits.atRiskEpochs,
			epochMs: this.#sources.core.longEpochMs(),
			unwatched: this.#unwatchedMachines(watched),
		});
		// A program that has made no step at all will not make one for its next deadline either. `requests-missing` reports
		// that and outlasts the deadline, so the finding does not also raise an early `deadline-at-risk`.
		const hasMadeNoStep = !mayHaveLostCall && stepEpoch === undefined;
		const isSilent = finding.isStopped && hasMadeNoStep && activeClose < challenge.close;
		// Once the program counts as stopped, only the proof on chain ends the alarm. A restart or a request for another
		// deadline shows no repair: the message may still be stuck, as behind a dead sophon-messager.
		const wasStopped = tracked.explanation?.finding.isStopped === true;
		tracked.explanation = {
			finding: { ...finding, isStopped: wasStopped || (finding.isStopped && !isSilent) },
			// A full node that lags hides proofs that have landed. So an alarm that is earlier than the default applies only
			// once our own full node's head has reached that time.
			atRiskEpochs: isLate ? lateEpochsLeft : Math.min(lateEpochsLeft, limits.atRiskEpochs),
			isKnownOutage: this.#standby.hasOutage(miner),
		};
		return isSilent;
	}

	/** The last epoch with a request, a message or a landed proof for this deadline. Undefined if there was none. */
	#lastStepEpoch(open: ChallengeView, unproven: readonly Unproven[], { sentEpoch }: OpenDeadline): number | undefined {
		const epochs = [
			...this.#requests.of(open.challenge).map((request) => request.epoch),
			...unproven.flatMap(({ request, pending }) => pending?.epoch ?? request?.epoch ?? []),
			...(sentEpoch === undefined ? [] : [sentEpoch]),
		];
		return epochs.length === 0 ? undefined : Math.max(...epochs);
	}

	/** The partitions without a proof on chain, each with its request to the mesh and its message in the mpool. */
	#unprovenPartitions({ challenge, due, posted }: ChallengeView, { pending }: OpenDeadline): Unproven[] {
		const partitions = this.#sources.health.state(challenge.miner)?.deadlines[challenge.deadline]?.partitions;
		const unposted = due.filter(({ partition }) => !posted?.has(partition));
		return unposted.map((one) => {
			const request = this.#requests.find(challenge, one, partitions?.[one.partition]?.live);
			return { ...one, request, pending: pending.get(one.partition) };
		});
	}

	/**
	 * Curio gives a partition up when its calls fail. If the adapter was down at that time, the lack of a request says
	 * nothing about Curio, which will ask for its next deadline as usual. A program that was silent before stays so.
	 */
	#mayHaveLostCall(watched: Watched, { miner, challenge }: ChallengeView['challenge']): boolean {
		if (!watched.program.givesUpOn.includes('call') || this.#silent.has(miner)) return false;
		const unseenUntil = Math.max(this.#firstEpoch, this.#adapterDownEpochs.get(miner) ?? -1);
		return unseenUntil >= challenge + startEpochsOf(watched);
	}

	/**
	 * The due sectors that lack a usable copy or an entry in the program's index. One sector may lack both, so this takes
	 * the larger count, and not the sum.
	 */
	#unreadableSectors({ miner, deadline }: ChallengeView['challenge'], { unindexed }: ProgramSetup): number {
		const { health } = this.#sources;
		const { atRisk = 0 } = health.summaries().find(({ minerId }) => minerId === miner)?.deadlines[deadline] ?? {};
		const partitions = health.state(miner)?.deadlines[deadline]?.partitions ?? [];
		const missing = partitions.reduce((sum, one) => sum + sectorsToProve(one).intersect(unindexed).size, 0);
		return Math.max(atRisk, missing);
	}

	#unwatchedMachines(watched: Watched): string[] {
		const { values, members, health } = this.#sources;
		const { miner } = watched.view;
		const summary = health.summaries().find(({ minerId }) => minerId === miner);
		return unwatchedMachines(watched, probedMachines(values, members.list(), miner), summary);
	}

	#deadlineOf({ miner, close }: ChallengeView['challenge']): OpenDeadline {
		const known = this.#deadlines.get(miner);
		const tracked = known?.close === close ? known : { close, pending: new Map(), posted: 0 };
		this.#deadlines.set(miner, tracked);
		return tracked;
	}
}

/** Proofs that were sent just in time are not late while they are on their way. */
function allowForLanding(lateEpoch: number, { allSentEpoch = Infinity }: OpenDeadline): number {
	return allSentEpoch <= lateEpoch ? Math.max(lateEpoch, allSentEpoch + SHOWING_EPOCHS) : lateEpoch;
}

/**
 * lotus-miner picks one of its workers at random, and uses its own prover if none is connected. So it must use the
 * mesh only while an adapter is connected and it is known to have no other worker.
 */
function hasOtherProver({ offers, setup }: ProvingSoftware): boolean {
	const isConnected = offers.some(({ member, connecting }) => member.state === 'up' && !connecting);
	return !isConnected || setup.window.otherWorkers !== 0;
}
