/** Follows the open deadline of each miner whose proofs another system sends first, from its requests to its messages. */
import { minerAddress } from '../../../../codec/chain/address.ts';
import type { ChainView, ChallengeView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import type { TipSet } from '../../../../domain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId, WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import type { Chain } from '../../../../ports/chain.ts';
import type { Needs } from '../../../base/node-base.ts';
import { proofsInMpool } from '../../../proving/modes/pending-posts.ts';
import { ANSWERED } from '../../../proving/requests/answered.ts';
import type { History } from '../history/history.ts';
import type { MemberDirectory } from '../members/members.ts';
import type { Health } from '../sectors/api.ts';
import { callerOf, type MinerCaller, provingOff } from './callers.ts';
import { MinerNotes } from './miner-notes.ts';
import { type ProgramSetup, setupsIn } from './programs/setup.ts';
import { diagnose, type Finding, STALL_EPOCHS, type Unproven } from './progress.ts';
import { RequestLog } from './request-log.ts';
import { SilentCaller, silenceFacts } from './silent-callers.ts';
import { StandbyWatch } from './standby-watch.ts';
import { lateEpochsLeft, recentLandings } from './usual-time.ts';

export interface CallerSources extends Needs<'core' | 'values' | 'alarms'> {
	readonly chain: Chain;
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly history: Pick<History, 'get'>;
	readonly health: Pick<Health, 'state' | 'summaries' | 'check'>;
}

/** Why an open deadline lacks a proof on chain, and when that becomes an alarm. */
export interface Explanation {
	readonly finding: Finding;
	/** The alarm begins this many epochs before the close, or earlier if the finding says that the caller has stopped. */
	readonly atRiskEpochs: number;
	/** True once `standby-sending` reports that the mesh proves in the caller's place. */
	readonly isKnownOutage: boolean;
}

/** What this node has seen of an open deadline. */
interface Seen {
	readonly close: number;
	/** By partition. */
	pending: ReadonlyMap<number, NonNullable<Unproven['pending']>>;
	posted: number;
	/** The last epoch in which a proof left the mpool or landed. */
	sentEpoch?: number;
	/** The result of `lateEpochsLeft`, and the epoch in which it was computed. */
	late?: { readonly epochsLeft: number; readonly epoch: number };
	explanation?: Explanation;
}

interface Watched extends MinerCaller {
	readonly view: ChainView;
}

type ByMiner<T> = ReadonlyMap<ActorId, T>;

export class CallerWatch {
	readonly #sources: CallerSources;
	readonly #requests: RequestLog;
	readonly #seen = new Map<ActorId, Seen>();
	/** The last epoch in which the miner's caller could have turned to another prover than the mesh. */
	readonly #bypassEpochs = new Map<ActorId, number>();
	/** The last epoch in which every node with an adapter for the miner was down. */
	readonly #outageEpochs = new Map<ActorId, number>();
	/** This node has not seen the requests that failed before its first epoch. */
	#firstEpoch = -1;
	readonly #silent: MinerNotes<SilentCaller>;
	readonly #standby: StandbyWatch;
	#mpoolEpoch: number | undefined;

	constructor(sources: CallerSources) {
		this.#sources = sources;
		this.#requests = new RequestLog(sources.core, sources.history);
		this.#silent = new MinerNotes(sources, 'silent-caller', SilentCaller);
		this.#standby = new StandbyWatch(sources);
	}

	/** Why a partition lacks a proof on chain. Undefined in active mode. */
	explain(work: WorkId): Explanation | undefined {
		const { miner, close } = this.#sources.core.partition(work)?.item ?? {};
		const seen = miner === undefined ? undefined : this.#seen.get(miner);
		return seen?.close === close ? seen?.explanation : undefined;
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
				const seen = this.#seenOf(challenge);
				if (seen.pending.keys().some((partition) => !proofs.has(partition))) seen.sentEpoch = head.height;
				const epochOf = (partition: number): number => seen.pending.get(partition)?.epoch ?? head.height;
				seen.pending = new Map([...proofs].map(([at, message]) => [at, { message, epoch: epochOf(at) }]));
			}
			this.#mpoolEpoch = head.height;
		};
		await read().catch(expected);
	}

	/** `views` are those of the miners for which another system sends first. `attached` adds those without a view. */
	update(views: readonly ChainView[], attached: readonly ActorId[]): void {
		const { alarms, core, members, values } = this.#sources;
		if (this.#firstEpoch < 0) this.#firstEpoch = core.epoch();
		const all = views.length > 0 ? members.list() : [];
		const watched = new Map(
			views.map((view) => [view.miner, { view, ...callerOf(all, setupsIn(values), view.miner) }]),
		);
		for (const known of [this.#seen, this.#bypassEpochs, this.#outageEpochs]) {
			for (const miner of known.keys()) if (!watched.has(miner)) known.delete(miner);
		}
		if (views.length > 0) this.#requests.update(values.list(ANSWERED));
		this.#standby.update([...watched.values()], attached);
		const silent = [...watched.values()].filter((one) => this.#check(one));
		if (silent.length + this.#silent.list().size > 0) {
			const signs = new Map(views.map((view) => [view.miner, this.#lastSign(view)]));
			this.#endSilences(watched, signs, attached);
			for (const one of silent) this.#noteSilence(one, watched, signs);
		}
		const missing = [...this.#silent.list()].map(([miner, silence]) => {
			const view = watched.get(miner)?.view;
			return [minerAddress(miner), silenceFacts(miner, silence, view && unprovenIn(view))] as const;
		});
		alarms.replace('requests-missing', new Map([...missing, ...watched.values().flatMap(offAlarm)]));
	}

	/** The close of the last deadline that the caller has requested or landed. In standby mode a late proof may be ours. */
	#lastSign({ challenges, mode, epoch }: ChainView): number {
		const ownEpochs = mode?.mode === 'standby' ? mode.beforeCloseEpochs : 0;
		const hasSign = ({ challenge, posted }: ChallengeView): boolean =>
			((posted?.size ?? 0) > 0 && epoch < challenge.close - ownEpochs) || this.#requests.of(challenge).length > 0;
		return challenges.findLast(hasSign)?.challenge.close ?? -Infinity;
	}

	/** A miner whose own deadline went unrequested needs a sign of its own, because the caller may have dropped only it. */
	#endSilences(watched: ByMiner<Watched>, signs: ByMiner<number>, attached: readonly ActorId[]): void {
		for (const [miner, silence] of this.#silent.list()) {
			const own = watched.get(miner);
			if (own === undefined && attached.includes(miner)) continue;
			const witnesses = own && (silence.miner === minerAddress(miner) ? [own] : withSameCaller(own, watched));
			const hasEnded = witnesses === undefined || hasSignFrom(silence.close, witnesses, signs);
			this.#silent.set(miner, hasEnded ? null : { ...silence, isStandby: own?.view.mode?.mode === 'standby' });
		}
	}

	/** A caller that requests nothing for any miner has stopped for all, also for those whose deadline comes later. */
	#noteSilence(own: Watched, watched: ByMiner<Watched>, signs: ByMiner<number>): void {
		const { miner: id, deadline, close } = (unprovenIn(own.view) as ChallengeView).challenge;
		const [miner, caller] = [minerAddress(id), own.offers[0]?.caller];
		if (caller === undefined) return;
		const all = withSameCaller(own, watched);
		const isIdle = own.view.epoch - this.#busyEpoch(own) >= STALL_EPOCHS;
		const known = this.#silent.list();
		for (const { view } of isIdle && !hasSignFrom(close, all, signs) ? all : [own]) {
			if (view === own.view ? known.get(id)?.miner !== miner : !known.has(view.miner))
				this.#silent.set(view.miner, { caller, miner, deadline, close, isStandby: view.mode?.mode === 'standby' });
		}
	}

	/** Returns true if the caller has made no step for the open deadline, and is overdue. */
	#check(watched: Watched): boolean {
		const { view, program: caller, setup, offers } = watched;
		const { miner, epoch, baseFee } = view;
		if (!this.#bypassEpochs.has(miner) || hasOtherProver(watched)) this.#bypassEpochs.set(miner, epoch);
		if (offers.length > 0 && offers.every(({ member }) => member.state !== 'up')) this.#outageEpochs.set(miner, epoch);
		const open = unprovenIn(view);
		if (open === undefined) return false;
		const { challenge, due, posted } = open;
		const seen = this.#seenOf(challenge);
		if ((posted?.size ?? 0) > seen.posted) Object.assign(seen, { posted: posted?.size, sentEpoch: epoch });
		const sectors = this.#sources.health.state(miner)?.deadlines[challenge.deadline]?.partitions;
		const unproven = due
			.filter(({ partition }) => !posted?.has(partition))
			.map((one) => ({
				...one,
				request: this.#requests.find(challenge, one, sectors?.[one.partition]?.live),
				pending: seen.pending.get(one.partition),
			}));
		const steps = [
			...this.#requests.of(challenge).map((request) => request.epoch),
			...unproven.flatMap(({ request, pending }) => pending?.epoch ?? request?.epoch ?? []),
			...(seen.sentEpoch === undefined ? [] : [seen.sentEpoch]),
		];
		const stepEpoch = steps.length === 0 ? undefined : Math.max(...steps);
		const hadOtherProver = (this.#bypassEpochs.get(miner) as number) > challenge.challenge;
		const mayBypass = offers.length === 0 || (caller.choosesWorker && hadOtherProver);
		const lateEpochs = this.#lateEpochsLeft(view, open);
		const isLate = challenge.close - epoch <= lateEpochs;
		const busyEpoch = this.#busyEpoch(watched);
		const unreadable = this.#unreadable(challenge, setup);
		const mayHaveLostCall = this.#mayHaveLostCall(watched, challenge);
		const finding = diagnose({
			caller,
			challenge,
			epoch,
			baseFee,
			unproven,
			unreadable,
			stepEpoch,
			busyEpoch,
			mayBypass,
			mayHaveLostCall,
			isUnusuallyLate: isLate && lateEpochs > limits.atRiskEpochs,
			epochMs: this.#sources.core.longEpochMs(),
		});
		// A caller that has made no step at all will not make one for its next deadline either.
		const isSilent =
			finding.isStopped && !mayHaveLostCall && stepEpoch === undefined && this.#lastSign(view) < challenge.close;
		seen.explanation = {
			finding: { ...finding, isStopped: finding.isStopped && !isSilent },
			// A full node that lags hides proofs that have landed. So an early alarm waits until its head is that far.
			atRiskEpochs: isLate ? lateEpochs : Math.min(lateEpochs, limits.atRiskEpochs),
			isKnownOutage: this.#standby.hasOutage(miner),
		};
		return isSilent;
	}

	/**
	 * Curio gives a partition up when its calls fail. If the adapter was down at that time, the lack of a request says
	 * nothing about Curio, which will ask for its next deadline as usual. A caller that was silent before stays so.
	 */
	#mayHaveLostCall({ program }: Watched, { miner, challenge }: ChallengeView['challenge']): boolean {
		if (!program.givesUpOn.includes('call') || this.#silent.list().has(miner)) return false;
		const unseenUntil = Math.max(this.#firstEpoch, this.#outageEpochs.get(miner) ?? -1);
		return unseenUntil >= challenge + program.startEpochs;
	}

	/** Reads the history once per epoch. A standby mesh sends at its own time, so the caller's usual time does not matter. */
	#lateEpochsLeft({ miner, epoch, mode }: ChainView, open: ChallengeView): number {
		const { health, history } = this.#sources;
		const state = health.state(miner);
		if (state === undefined || mode?.mode === 'standby') return limits.atRiskEpochs;
		const seen = this.#seenOf(open.challenge);
		if (seen.late?.epoch !== epoch) {
			const landings = recentLandings(history, state, open);
			seen.late = { epochsLeft: lateEpochsLeft(landings, open.challenge.deadline), epoch };
		}
		return seen.late.epochsLeft;
	}

	/** Counts only due sectors. A sector may lack both a copy and an index entry. */
	#unreadable({ miner, deadline }: ChallengeView['challenge'], { unindexed }: ProgramSetup): number {
		const { health } = this.#sources;
		const { atRisk = 0 } = health.summaries().find(({ minerId }) => minerId === miner)?.deadlines[deadline] ?? {};
		const partitions = health.state(miner)?.deadlines[deadline]?.partitions ?? [];
		const due = partitions.map(({ live, faulty, recovering }) => live.subtract(faulty.subtract(recovering)));
		return Math.max(
			atRisk,
			due.reduce((sum, sectors) => sum + sectors.intersect(unindexed).size, 0),
		);
	}

	#busyEpoch({ view, program }: Watched): number {
		const own = this.#requests.list().filter(({ item }) => program.servesMany || item.miner === view.miner);
		return Math.max(0, ...own.map(({ epoch }) => epoch));
	}

	#seenOf({ miner, close }: ChallengeView['challenge']): Seen {
		const known = this.#seen.get(miner);
		const seen = known?.close === close ? known : { close, pending: new Map(), posted: 0 };
		this.#seen.set(miner, seen);
		return seen;
	}
}

/** A program that chooses its worker picks one at random, and uses its own prover if there is none. */
function hasOtherProver({ offers, setup }: MinerCaller): boolean {
	const isConnected = offers.some(({ member, connecting }) => member.state === 'up' && !connecting);
	return !isConnected || setup.window.otherWorkers !== 0;
}

/** It replaces the alarm of a silent caller, because it names the cause. */
function offAlarm(watched: Watched): (readonly [string, Facts<'requests-missing'>])[] {
	const [{ view, program }, off] = [watched, provingOff(watched)];
	if (off === undefined) return [];
	const [miner, title] = [minerAddress(view.miner), `WindowPoSt is switched off in ${program.name}`];
	return [[miner, { ...off, miner, title, ...(view.mode?.mode === 'standby' && { severity: 'warning' }) }]];
}

/** The miner and those that the same process serves. */
function withSameCaller(own: Watched, watched: ByMiner<Watched>): readonly Watched[] {
	const [first] = own.offers;
	const isShared = ({ program, offers: [offer] }: Watched): boolean =>
		offer !== undefined && program.servesMany && offer.member === first?.member && offer.name === first.name;
	return [...watched.values()].filter((one) => one === own || isShared(one));
}

function hasSignFrom(close: number, miners: readonly Watched[], signs: ByMiner<number>): boolean {
	return miners.some(({ view }) => (signs.get(view.miner) ?? -Infinity) >= close);
}

/** The open deadline, if one of its partitions lacks a proof. */
function unprovenIn({ challenges }: ChainView): ChallengeView | undefined {
	return challenges.find(({ due, posted }) => due.some(({ partition }) => posted?.has(partition) === false));
}
