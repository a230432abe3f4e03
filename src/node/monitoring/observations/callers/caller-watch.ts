/**
 * Watches the other system of each miner in watch mode. It raises `requests-missing`, and explains why a proof is late.
 * Requests reach every member, and they have the randomness of their deadline.
 */

import { minerAddress } from '../../../../codec/address.ts';
import type { ChallengeView } from '../../../../core/api.ts';
import type { PartitionView } from '../../../../core/reader.ts';
import type { Diagnosis, Facts } from '../../../../domain/alarms.ts';
import { setBounded } from '../../../../domain/bounded-map.ts';
import type { ActorId, WorkId } from '../../../../domain/ids.ts';
import { limits } from '../../../../domain/limits.ts';
import { isAssigned } from '../../../../domain/roster.ts';
import { coarseDuration } from '../../../../domain/text.ts';
import type { Needs } from '../../../base/node-base.ts';
import type { History } from '../history/history.ts';
import type { MemberDirectory } from '../members/members.ts';

/**
 * `askEpochs` counts from the opening of the deadline, and leaves each caller 20 epochs or more to read its sectors.
 * Lotus starts 19 epochs before the opening (storage/wdpost/wdpost_changehandler.go), Damocles 10 epochs before it
 * (modules/poster/scheduler.go), and Curio at the opening (tasks/window/compute_task.go).
 */
const CALLERS = {
	lotus: {
		name: 'lotus-miner',
		askEpochs: 10,
		// Without a worker, it uses its own prover.
		severity: 'warning',
		asking: () =>
			'Check that lotus-miner runs, that its full node is in sync, and that `lotus-miner proving workers` shows the mesh as enabled. It also requests nothing if it can read none of the sectors.',
		sending:
			'Look for `wdpost` errors in the log of lotus-miner. Check its balances with `lotus-miner actor control list`.',
	},
	curio: {
		name: 'Curio',
		askEpochs: 20,
		severity: 'critical',
		asking: (miner: string) =>
			`Check that a Curio machine runs WindowPoSt for ${miner}, that its full node is in sync, and that its [Cuzk] Address names this mesh. Its log shows the error under \`generating window PoSt failed\`.`,
		sending: "Look at Curio's WdPostSubmit and SendMessage tasks, and at the balance of its control addresses.",
	},
	damocles: {
		name: 'Damocles',
		askEpochs: 10,
		severity: 'critical',
		asking: (miner: string) =>
			`Check that damocles-manager runs with PoSt enabled for ${miner}, and that its full node is in sync. Its log shows errors under \`poster\`.`,
		sending:
			'Look for `poster` errors in the log of damocles-manager. Check the message in sophon-messager, and the balance of its sender.',
	},
} as const;

type Caller = (typeof CALLERS)[keyof typeof CALLERS];
type Ports = Needs<'core' | 'clock' | 'alarms'>;

interface Sources {
	readonly members: Pick<MemberDirectory, 'list'>;
	readonly history: Pick<History, 'report'>;
}

/** Returns `CallerWatch.explain`. Its pause is short, because the core forgets a failed request at once. */
export function watchCallers(node: Ports & Needs<'tasks'>, sources: Sources): CallerWatch['explain'] {
	const watch = new CallerWatch(node, sources);
	node.tasks.onChange('callers', limits.requestCheckMs, () => watch.update());
	return (work) => watch.explain(work);
}

export class CallerWatch {
	readonly #ports: Ports;
	readonly #sources: Sources;
	readonly #startedWallMs: number;
	/** The challenges that had a request, by miner and randomness. The value is true once a request got its proof. */
	readonly #requested = new Map<string, boolean>();
	/** An alarm outlasts its deadline, because a miss repairs nothing. It ends at the next request or landed proof. */
	readonly #missing = new Map<ActorId, Facts<'requests-missing'>>();

	constructor(ports: Ports, sources: Sources) {
		this.#ports = ports;
		this.#sources = sources;
		this.#startedWallMs = ports.clock.wallMs();
	}

	update(): void {
		const { core, alarms } = this.#ports;
		const watched = core.watchedMiners().filter((miner) => core.hasRole('chain', miner));
		if (watched.length > 0) this.#noteRequests();
		for (const miner of this.#missing.keys()) if (!watched.includes(miner)) this.#missing.delete(miner);
		for (const miner of watched) this.#check(miner);
		alarms.replace('requests-missing', new Map([...this.#missing].map(([id, facts]) => [minerAddress(id), facts])));
	}

	/** Why a partition still lacks a proof on chain. Undefined unless its miner is in watch mode. */
	explain(work: WorkId): Diagnosis | undefined {
		const { core } = this.#ports;
		const challenge = core.partition(work)?.item;
		if (challenge === undefined || !core.watchedMiners().includes(challenge.miner)) return undefined;
		const miner = minerAddress(challenge.miner);
		const caller = this.#callerOf(challenge.miner);
		if (caller === undefined) {
			return {
				reason: `No proof has landed. ${miner} is in watch mode, and no adapter takes its WindowPoSt.`,
				advice: `Check that the system that proves ${miner} runs, that its full node is in sync, and that its message is not stuck in the mpool.`,
				step: 'pending',
			};
		}
		this.#noteRequests();
		const isOpen = (request: PartitionView): boolean => {
			const { result, rejected } = core.outcomeOf(request);
			return keyOf(request.item) === keyOf(challenge) && result === null && !rejected;
		};
		if (this.#requests().some(isOpen)) {
			return {
				reason: `The mesh has not finished a proof that ${caller.name} requested.`,
				advice: 'Run `poster-node claims --detail` on a prover to see what the request waits for.',
			};
		}
		// Damocles keeps its messages in sophon-messager, and their keys are not in the full node.
		const mpool = caller !== CALLERS.damocles && ({ step: 'pending' } as const);
		if (this.#requested.get(keyOf(challenge)) === true) {
			const reason = `The mesh has answered ${caller.name}, but the proof has not landed.`;
			return { reason, advice: caller.sending, ...mpool };
		}
		if (!this.#requested.has(keyOf(challenge))) {
			return { reason: `${caller.name} has not requested the proof.`, advice: caller.asking(miner) };
		}
		return {
			reason: `${caller.name} requested the proof, and has not landed it.`,
			advice: `Look for \`requested proof failed\` in the log of the adapter's node. ${caller.sending}`,
			...mpool,
		};
	}

	#noteRequests(): void {
		const { core } = this.#ports;
		for (const request of this.#requests()) {
			const key = keyOf(request.item);
			if (!this.#requested.has(key)) this.#missing.delete(request.item.miner);
			const isAnswered = this.#requested.get(key) === true || core.outcomeOf(request).result !== null;
			setBounded(this.#requested, key, isAnswered, limits.works);
		}
	}

	#check(miner: ActorId): void {
		const { core } = this.#ports;
		const view = core.chainView(miner);
		const open = view?.challenges.find(({ due, posted }) => posted !== null && due.length > 0);
		if (view === undefined || (open === undefined && !this.#missing.has(miner))) return;
		const caller = this.#callerOf(miner);
		const isOverdue = open !== undefined && view.epoch >= open.challenge.open + (caller?.askEpochs ?? Infinity);
		if (isOverdue && !hasLanded(open)) this.#recall(open.challenge);
		if (
			caller === undefined ||
			(open !== undefined && (hasLanded(open) || this.#requested.has(keyOf(open.challenge))))
		) {
			this.#missing.delete(miner);
			return;
		}
		if (!isOverdue) return;
		const { deadline, close } = open.challenge;
		if (this.#missing.get(miner)?.close === close) return;
		const address = minerAddress(miner);
		const left = coarseDuration((close - view.epoch) * core.longEpochMs());
		this.#missing.set(miner, {
			miner: address,
			deadline,
			close,
			severity: caller.severity,
			reason: `With ${left} left, ${caller.name} had requested no proof for deadline ${deadline} of ${address}.`,
			advice: caller.asking(address),
		});
	}

	/** This node has not seen the requests from before its start, but the history has those that were answered. */
	#recall(challenge: Challenged): void {
		const { core, clock } = this.#ports;
		const sinceWallMs = clock.wallMs() - (core.epoch() - challenge.challenge) * core.longEpochMs();
		if (sinceWallMs > this.#startedWallMs || this.#requested.has(keyOf(challenge))) return;
		const { rows } = this.#sources.history.report({ miner: minerAddress(challenge.miner), sinceWallMs });
		if (rows.some(({ kind, wallMs }) => kind === 'request' && wallMs <= this.#startedWallMs))
			setBounded(this.#requested, keyOf(challenge), true, limits.works);
	}

	/** The caller whose adapter takes the miner's WindowPoSt. An adapter that names the miner comes first. */
	#callerOf(miner: ActorId): Caller | undefined {
		const [adapter] = this.#sources.members
			.list()
			.flatMap((member) => (isAssigned(member, miner) ? (member.profile?.adapters ?? []) : []))
			.filter(({ window, miners }) => window && (miners?.includes(miner) ?? true))
			.sort((a, b) => Number(a.miners === null) - Number(b.miners === null));
		return adapter && CALLERS[adapter.caller];
	}

	#requests(): readonly PartitionView[] {
		return this.#ports.core.partitions().filter(({ item }) => item.kind === 'request');
	}
}

type Challenged = Pick<ChallengeView['challenge'], 'miner' | 'randomness' | 'challenge'>;

function keyOf({ miner, randomness }: Challenged): string {
	return `${miner}/${randomness}`;
}

function hasLanded({ due, posted }: ChallengeView): boolean {
	return due.some(({ partition }) => posted?.has(partition));
}
