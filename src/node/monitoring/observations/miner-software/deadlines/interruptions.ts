/**
 * After the miner software ("the program") has been down, its next proof comes later than usual, and late-proofs.ts
 * waits longer before it pages. This file remembers each miner's last such interruption.
 *
 * Only a time in which the program could not prove at all counts. The restart of one of several machines, or a lost
 * store, can make it skip sectors (see standby/last-fault.ts), but must not delay that page.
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
import type { ProvingSoftware } from '../find-software.ts';
import { outageOf } from '../probes/outages.ts';
import { passedProbesIn } from '../probes/probe-results.ts';
import type { Outage } from './expectation.ts';

/** The state of the operator's mute for the miner software. One that has ended is remembered for an hour. */
export type Announcement = 'in-force' | 'ended' | 'none';

export interface Interruption extends Outage {
	/** The epoch in which it began, or -Infinity if that was before this node started. */
	readonly from: number;
	/** The last epoch in which the program could not work. */
	readonly until: number;
	/** When the program came back from the failure before its latest one, or -Infinity. */
	readonly previousUntil: number;
	readonly isOver: boolean;
	/** The operator's mute was in force when it began, so it is planned work. */
	readonly isAnnounced: boolean;
	/** The program answered a probe while it could not work, for example without its full node. */
	readonly wasRunning?: boolean;
}

interface InterruptionSources extends Needs<'core' | 'values'> {
	readonly announcement: () => Announcement;
}

interface Signs {
	/** The miners whose program has an open request to the mesh. */
	readonly waiting: readonly ActorId[];
	readonly software: ReadonlyMap<ActorId, ProvingSoftware>;
}

export class Interruptions {
	readonly #sources: InterruptionSources;
	/** Each watched miner's last interruption, and its program's session id, which changes with each start. */
	readonly #byMiner = new Map<ActorId, { last: Interruption | undefined; session?: string | undefined }>();

	constructor(sources: InterruptionSources) {
		this.#sources = sources;
	}

	last(miner: ActorId): Interruption | undefined {
		return this.#byMiner.get(miner)?.last;
	}

	/** Call this several times per epoch. */
	update(miners: readonly ActorId[], members: readonly Member[], { waiting, software }: Signs): void {
		const { core, values } = this.#sources;
		const epoch = core.epoch();
		if (epoch < 0) return;
		for (const miner of this.#byMiner.keys()) if (!miners.includes(miner)) this.#byMiner.delete(miner);
		const announcement = this.#sources.announcement();
		const isAnnounced = announcement === 'in-force';
		const hasPassed = passedProbesIn(values);
		for (const miner of miners) {
			const passesProbe = members.some(({ id, state }) => state !== 'down' && hasPassed(id, 'caller-process', miner));
			const { last, session: lastSession } = this.#byMiner.get(miner) ?? { last: beforeStart(announcement, epoch) };
			const session = software.get(miner)?.setup.session ?? lastSession;
			const isDown = outageOf(values, miner)?.isDown ?? false;
			const hasProver = (): boolean =>
				members.some((member) => member.state === 'up' && isGranted(member, 'prover', miner));
			const waitsInVain = waiting.includes(miner) && !hasProver();
			const isInPlannedWork = isAnnounced && !passesProbe;
			const isInterrupted = isDown || waitsInVain || isInPlannedWork;
			// A quick restart can fall between two probes. The program's session id still shows it.
			const hasNewSession = lastSession !== undefined && session !== lastSession;
			const isUnseenRestart = hasNewSession && !isInterrupted && !isRecent(last, epoch);
			if (!isInterrupted && !isUnseenRestart) {
				this.#byMiner.set(miner, { last: last && ended(last, epoch), session });
				continue;
			}
			const restarts = isUnseenRestart || (isDown && !passesProbe);
			// A member withdraws its passed probe only after two failures. So in the first epochs of an interruption, even a
			// dead program still seems to pass.
			const wasRunning = last?.isOver === false && epoch > last.from + 1 && passesProbe;
			this.#byMiner.set(miner, { last: extended(last, epoch, { isAnnounced, restarts, wasRunning }), session });
		}
	}
}

/** If this node finds a mute at its start, it assumes that the program was restarted along with it. */
function beforeStart(announcement: Announcement, epoch: number): Interruption | undefined {
	return announcement === 'none'
		? undefined
		: { from: -Infinity, until: epoch, previousUntil: -Infinity, isOver: false, isAnnounced: true, restarts: true };
}

/** The parts of a machine come up one by one, so failures that follow each other closely are one interruption. */
function isRecent(last: Interruption | undefined, epoch: number): boolean {
	return last !== undefined && (!last.isOver || epoch - last.until <= limits.restartEpochs);
}

/** Extends the last interruption to this epoch if it is recent, and otherwise begins a new one. */
function extended(
	last: Interruption | undefined,
	epoch: number,
	found: Pick<Interruption, 'isAnnounced' | 'restarts' | 'wasRunning'>,
): Interruption {
	const isSame = last !== undefined && isRecent(last, epoch);
	if (!isSame) return { ...found, from: epoch, until: epoch, previousUntil: last?.until ?? -Infinity, isOver: false };
	const previousUntil = last.isOver ? last.until : last.previousUntil;
	const wasRunning = last.wasRunning === true || found.wasRunning === true;
	return { ...last, restarts: last.restarts || found.restarts, wasRunning, until: epoch, previousUntil, isOver: false };
}

/**
 * An interruption ends only at the next head. If we share the program's full node, our own epoch stalls while that is
 * down or syncing, and would date the end too early.
 */
function ended(last: Interruption, epoch: number): Interruption {
	return last.isOver || epoch <= last.until ? last : { ...last, until: epoch - 1, isOver: true };
}
