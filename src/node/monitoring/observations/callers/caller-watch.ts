/** Follows the open deadline of each miner whose proofs another system sends first, from its requests to its messages. */
import { minerAddress } from '../../../../codec/address.ts';
import type { ChainView, ChallengeView } from '../../../../core/api.ts';
import type { Facts } from '../../../../domain/alarms.ts';
import { Bitfield } from '../../../../domain/bitfield.ts';
import type { TipSet } from '../../../../domain/chain.ts';
import { expected } from '../../../../domain/errors.ts';
import type { ActorId, WorkId } from '../../../../domain/ids.ts';
import type { Chain } from '../../../../ports/chain.ts';
import { coarseDuration } from '../../../../text/format.ts';
import type { Needs } from '../../../base/node-base.ts';
import { proofsInMpool } from '../../../proving/modes/pending-posts.ts';
import { ANSWERED } from '../../../proving/requests/answered.ts';
import type { History } from '../history/history.ts';
import type { MemberDirectory } from '../members/members.ts';
import type { Health } from '../sectors/api.ts';
import { CALLERS, type Caller, callerOf, type Offer, offersFor } from './callers.ts';
import { lotusSetupOf } from './lotus-setup.ts';
import { diagnose, type Finding, type Unproven } from './progress.ts';
import { RequestLog } from './request-log.ts';

export interface CallerSources extends Needs<'core' | 'values' | 'alarms'> {
	readonly chain: Chain;
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly history: Pick<History, 'get'>;
	readonly health: Pick<Health, 'state' | 'summaries'>;
}

/** What this node has seen of an open deadline. */
interface Seen {
	readonly close: number;
	/** By partition. */
	pending: ReadonlyMap<number, NonNullable<Unproven['pending']>>;
	posted: number;
	/** The last epoch in which a proof left the mpool or landed. */
	sentEpoch?: number;
	finding?: Finding | undefined;
}

export class CallerWatch {
	readonly #sources: CallerSources;
	readonly #requests: RequestLog;
	readonly #seen = new Map<ActorId, Seen>();
	/** The last epoch in which the miner's caller could have turned to another prover than the mesh. */
	readonly #bypassEpochs = new Map<ActorId, number>();
	/** An alarm outlasts its deadline, because a miss repairs nothing. It ends at the next request or landed proof. */
	readonly #missing = new Map<ActorId, Facts<'requests-missing'>>();

	constructor(sources: CallerSources) {
		this.#sources = sources;
		this.#requests = new RequestLog(sources.core, sources.history);
	}

	/** Why a partition lacks a proof on chain. Undefined in active mode. */
	explain(work: WorkId): Finding | undefined {
		const { miner, close } = this.#sources.core.partition(work)?.item ?? {};
		const seen = miner === undefined ? undefined : this.#seen.get(miner);
		return seen?.close === close ? seen?.finding : undefined;
	}

	/** Call this at every head. A failed read keeps the last one. */
	async readMpool(views: readonly ChainView[], head: TipSet): Promise<void> {
		const { chain } = this.#sources;
		const open = views.flatMap((view) => unprovenIn(view)?.challenge ?? []);
		if (open.length === 0) return;
		const read = async (): Promise<void> => {
			const messages = await chain.pending(open.map(({ miner }) => minerAddress(miner)));
			for (const challenge of open) {
				const proofs = await proofsInMpool(chain, messages, challenge, head);
				const seen = this.#seenOf(challenge);
				if (seen.pending.keys().some((partition) => !proofs.has(partition))) seen.sentEpoch = head.height;
				const epochOf = (partition: number): number => seen.pending.get(partition)?.epoch ?? head.height;
				seen.pending = new Map([...proofs].map(([at, message]) => [at, { message, epoch: epochOf(at) }]));
			}
		};
		await read().catch(expected);
	}

	/** `views` are those of the miners for which another system sends first. */
	update(views: readonly ChainView[]): void {
		const { alarms, members, values } = this.#sources;
		for (const known of [this.#seen, this.#missing, this.#bypassEpochs]) {
			for (const miner of known.keys()) if (!views.some((view) => view.miner === miner)) known.delete(miner);
		}
		if (views.length > 0) this.#requests.update(values.list(ANSWERED));
		const all = views.length > 0 ? members.list() : [];
		for (const view of views) this.#check(view, offersFor(all, view.miner));
		alarms.replace('requests-missing', new Map([...this.#missing].map(([id, facts]) => [minerAddress(id), facts])));
	}

	#check(view: ChainView, offers: readonly Offer[]): void {
		const { miner, epoch, baseFee, challenges } = view;
		const caller = callerOf(offers, miner);
		if (!this.#bypassEpochs.has(miner) || this.#mayBypass(miner, offers)) this.#bypassEpochs.set(miner, epoch);
		const hasSign = ({ challenge, posted }: ChallengeView): boolean =>
			(posted?.size ?? 0) > 0 || this.#requests.of(challenge).length > 0;
		if (offers.length === 0 || challenges.some(hasSign)) this.#missing.delete(miner);
		const open = unprovenIn(view);
		if (open === undefined) return;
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
		const canBypass = caller === CALLERS.lotus || offers.length === 0;
		const mayBypass = canBypass && (this.#bypassEpochs.get(miner) as number) > challenge.challenge;
		const busyEpoch = this.#busyEpoch(miner, caller);
		const unreadable = this.#unreadable(challenge);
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
		});
		// A caller that has made no step at all will not make one for its next deadline either.
		const isSilent = finding.isStopped && stepEpoch === undefined;
		seen.finding = { ...finding, isStopped: finding.isStopped && !isSilent };
		if (!isSilent) this.#missing.delete(miner);
		else if (this.#missing.get(miner)?.close !== challenge.close) this.#raiseMissing(view, open, caller);
	}

	#raiseMissing({ miner: id, epoch, mode }: ChainView, { challenge, due }: ChallengeView, caller: Caller): void {
		const [miner, { deadline, close }] = [minerAddress(id), challenge];
		const left = coarseDuration((close - epoch) * this.#sources.core.longEpochMs());
		const partitions = due.map(({ partition }) => partition);
		this.#missing.set(id, {
			miner,
			deadline,
			close,
			...(mode?.mode === 'standby' && { severity: 'warning' }),
			title: `${caller.name} does not request its proofs`,
			reason: `With ${left} left, ${caller.name} had requested no proof for deadline ${deadline} of ${miner}.`,
			advice: [caller.asking(miner), caller.again?.(challenge, partitions)].filter(Boolean).join(' '),
		});
	}

	#unreadable({ miner, deadline }: ChallengeView['challenge']): number {
		const { health, values } = this.#sources;
		const { atRisk = 0 } = health.summaries().find(({ minerId }) => minerId === miner)?.deadlines[deadline] ?? {};
		const unindexed = lotusSetupOf(values, miner)?.unindexed ?? Bitfield.empty;
		const partitions = health.state(miner)?.deadlines[deadline]?.partitions ?? [];
		return partitions.reduce((sum, { live }) => sum + live.intersect(unindexed).size, atRisk);
	}

	/** Lotus picks one of its enabled workers at random, and uses its own prover if there is none. */
	#mayBypass(miner: ActorId, offers: readonly Offer[]): boolean {
		const isConnected = offers.some(({ member, connecting }) => member.state === 'up' && !connecting);
		return !isConnected || lotusSetupOf(this.#sources.values, miner)?.window.otherWorkers !== 0;
	}

	/** A lotus-miner serves one miner. The other callers serve all. */
	#busyEpoch(miner: ActorId, caller: Caller): number {
		const own = this.#requests.list().filter(({ item }) => caller !== CALLERS.lotus || item.miner === miner);
		return Math.max(0, ...own.map(({ epoch }) => epoch));
	}

	#seenOf({ miner, close }: ChallengeView['challenge']): Seen {
		const known = this.#seen.get(miner);
		const seen = known?.close === close ? known : { close, pending: new Map(), posted: 0 };
		this.#seen.set(miner, seen);
		return seen;
	}
}

/** The open deadline, if one of its partitions lacks a proof. */
function unprovenIn({ challenges }: ChainView): ChallengeView | undefined {
	return challenges.find(({ due, posted }) => due.some(({ partition }) => posted?.has(partition) === false));
}
