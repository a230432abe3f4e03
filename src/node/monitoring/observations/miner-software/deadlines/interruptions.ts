/**
 * Remembers when the software of each miner was last unable to prove, because its next proofs then come later. Standby
 * asks here too (standby/last-fault.ts).
 *
 * Invariant: an interruption needs evidence. That is a failed probe, a new process, a request without a prover, or the
 * operator's mute for a time in which no probe could see the program. A restart of this node alone delays no page.
 *
 * Example: the operator mutes `miner-software-down`, and reboots the machine of lotus-miner and this node. No probe
 * fails. The node finds the mute when it starts, and takes lotus-miner to be down until its first probe passes.
 */
import type { ActorId } from '../../../../../domain/ids.ts';
import { limits } from '../../../../../domain/limits.ts';
import { isGranted } from '../../../../../domain/roster.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { Member } from '../../members/members.ts';
import { isDown } from '../probes/outages.ts';
import { passedProbesIn } from '../probes/probe-results.ts';
import type { Outage } from './expectation.ts';

/** The state of the operator's mute for the miner software. One that has ended is remembered for an hour. */
export type Announcement = 'in-force' | 'ended' | 'none';

export interface Interruption extends Outage {
	/** -Infinity if it began before this node started. */
	readonly from: number;
	/** The last epoch in which the program could not work. */
	readonly until: number;
	/** When the program came back from the failure before its latest one, or -Infinity. */
	readonly previousUntil: number;
	readonly isOver: boolean;
	readonly isAnnounced: boolean;
	/** The program answered a probe while it could not work, for example without its full node. */
	readonly wasRunning?: boolean;
}

interface InterruptionSources extends Needs<'core' | 'values'> {
	readonly announcement: () => Announcement;
}

export class Interruptions {
	readonly #sources: InterruptionSources;
	/** Has an entry for each miner that this run has watched. */
	readonly #last = new Map<ActorId, Interruption | undefined>();
	readonly #sessions = new Map<ActorId, string>();

	constructor(sources: InterruptionSources) {
		this.#sources = sources;
	}

	last(miner: ActorId): Interruption | undefined {
		return this.#last.get(miner);
	}

	/** A quick restart can fall between two probes. The program's session id still shows it. */
	noteSession(miner: ActorId, session: string | undefined): void {
		if (session === undefined) return;
		const before = this.#sessions.get(miner) ?? session;
		this.#sessions.set(miner, session);
		const { core, announcement } = this.#sources;
		const last = this.#last.get(miner);
		const wasProbed = last !== undefined && core.epoch() - last.until <= limits.restartEpochs;
		if (session !== before && !wasProbed)
			this.#last.set(
				miner,
				extended(last, core.epoch(), { isAnnounced: announcement() === 'in-force', restarts: true }),
			);
	}

	/** Call this several times per epoch. The programs of the `waiting` miners have an open request to the mesh. */
	update(miners: readonly ActorId[], members: readonly Member[], waiting: ReadonlySet<ActorId>): void {
		const { core, values } = this.#sources;
		const epoch = core.epoch();
		if (epoch < 0) return;
		for (const known of [this.#last, this.#sessions]) {
			for (const miner of known.keys()) if (!miners.includes(miner)) known.delete(miner);
		}
		const announcement = this.#sources.announcement();
		const isAnnounced = announcement === 'in-force';
		const hasPassed = passedProbesIn(values);
		for (const miner of miners) {
			const isSeen = (): boolean =>
				members.some(({ id, state }) => state !== 'down' && hasPassed(id, 'caller-process', miner));
			const last = this.#last.has(miner) ? this.#last.get(miner) : beforeStart(announcement, epoch);
			const lacksProver =
				waiting.has(miner) && !members.some((one) => one.state === 'up' && isGranted(one, 'prover', miner));
			const isInterrupted = isDown(values, miner) || lacksProver || (isAnnounced && !isSeen());
			const restarts = isDown(values, miner) && !isSeen();
			// A pass stays published until the second failed probe, so it shows nothing at the start of an interruption.
			const wasRunning = last?.isOver === false && epoch > last.from + 1 && isSeen();
			this.#last.set(
				miner,
				isInterrupted ? extended(last, epoch, { isAnnounced, restarts, wasRunning }) : last && ended(last, epoch),
			);
		}
	}
}

function beforeStart(announcement: Announcement, epoch: number): Interruption | undefined {
	return announcement === 'none'
		? undefined
		: { from: -Infinity, until: epoch, previousUntil: -Infinity, isOver: false, isAnnounced: true, restarts: true };
}

/** The parts of a machine come up one by one, so failures that follow each other closely are one interruption. */
function extended(
	last: Interruption | undefined,
	epoch: number,
	found: Pick<Interruption, 'isAnnounced' | 'restarts' | 'wasRunning'>,
): Interruption {
	const isSame = last !== undefined && (!last.isOver || epoch - last.until <= limits.restartEpochs);
	if (!isSame) return { ...found, from: epoch, until: epoch, previousUntil: last?.until ?? -Infinity, isOver: false };
	const previousUntil = last.isOver ? last.until : last.previousUntil;
	const wasRunning = last.wasRunning === true || found.wasRunning === true;
	return { ...last, restarts: last.restarts || found.restarts, wasRunning, until: epoch, previousUntil, isOver: false };
}

/** It ends with the next head, because our own epoch stalls too while a shared full node is down or syncs. */
function ended(last: Interruption, epoch: number): Interruption {
	return last.isOver || epoch <= last.until ? last : { ...last, until: epoch - 1, isOver: true };
}
