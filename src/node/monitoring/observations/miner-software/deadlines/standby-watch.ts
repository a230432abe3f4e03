/**
 * Raises `standby-sending` when the mesh sends a proof for a miner in standby mode. The power is safe then, but
 * whatever has stopped the proofs of the miner software may also have stopped its blocks and recoveries.
 *
 * The alarm must survive a restart, so an `Outage` is stored for each such miner. That record never decides what the
 * mesh sends. It can begin without a failed probe, because a program that hangs can pass them.
 *
 * Invariant: while the miner stays in standby mode, the alarm lasts until its software proves a whole deadline again.
 * So one outage sends one notification. If a probe has found the outage, the alarm belongs to that page and ends with it.
 *
 * Example: Curio hangs, and the mesh sends the proofs of deadlines 7, 8 and 9. The alarm begins in deadline 7, and
 * keeps naming it. It ends when Curio has landed all of deadline 10 without a message from the mesh.
 */

import { z } from 'zod';
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import { isSetToSendFirst } from '../../../../../domain/modes/standby.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { Program } from '../../../../programs/common/program.ts';
import { MinerNotes, noteType } from '../miner-notes.ts';
import { outageOf } from '../probes/outages.ts';
import { meshPosts, type Watched } from './activity.ts';
import { type RescueSources, RescueWatch } from './rescue-watch.ts';
import { takeOverAlarms } from './take-over-watch.ts';

/** After a rescue, the messages of active mode can still be on their way for this long. The operator knows about those. */
const MODE_CHANGE_EPOCHS = 3;

const Outage = z.object({
	/** The name of the miner software. */
	program: z.string(),
	/** The miner's first deadline for which the mesh sent a proof. */
	deadline: z.int(),
	close: z.int(),
	/** The close of the first such deadline among all miners of the program. It identifies the outage. */
	firstClose: z.int(),
	/** A probe of the miner software has failed too. */
	isProbed: z.boolean().exactOptional(),
});
type Outage = z.infer<typeof Outage>;

export class StandbyWatch {
	readonly #node: RescueSources & Needs<'alarms'>;
	/** A rescue raises the same alarm, and so does an unfinished take-over. */
	readonly #rescues: RescueWatch;
	/** One entry for each miner with the alarm. It is written at the mesh's first message. */
	readonly #outages: MinerNotes<Outage>;
	/**
	 * By miner in standby mode: the epoch in which this node first saw that mode, and the opening of the last deadline that
	 * its software proved alone.
	 */
	readonly #seen = new Map<ActorId, { readonly standbyEpoch: number; provenOpen?: number }>();

	constructor(node: RescueSources & Needs<'alarms'>) {
		this.#rescues = new RescueWatch(node);
		this.#node = node;
		this.#outages = new MinerNotes(node, noteType('standby-outage', Outage));
	}

	hasOutage(miner: ActorId): boolean {
		return this.#outages.list().has(miner);
	}

	/** `miners` are all that are not known to be active. One whose chain state is unknown for now keeps its alarm. */
	update(watched: readonly Watched[], miners: readonly ActorId[]): void {
		const inOtherMode = watched.flatMap(({ view }) => (view.mode?.mode === 'standby' ? [] : view.miner));
		const kept = miners.filter((miner) => !inOtherMode.includes(miner));
		this.#outages.keepOnly(kept);
		for (const miner of this.#seen.keys()) if (!kept.includes(miner)) this.#seen.delete(miner);
		for (const one of watched) if (one.view.mode?.mode === 'standby') this.#check(one, one.view.mode.beforeCloseEpochs);
		const alarms = [...this.#outages.list()].map(([miner, outage]) => outageFacts(miner, outage, watched));
		const outages = alarms.map((facts) => [facts.miner, facts] as const);
		this.#node.alarms.replace(
			'standby-sending',
			new Map([...outages, ...this.#rescues.update(), ...takeOverAlarms(this.#node)]),
		);
	}

	/**
	 * Begins the miner's outage if the mesh has to step in for the open deadline, and ends it if the software proves that
	 * deadline alone. The mesh normally sends `beforeCloseEpochs` before the close. It "sends first" if that leaves the
	 * software no time, or while it distrusts the software.
	 */
	#check({ view, program, interruption }: Watched, beforeCloseEpochs: number): void {
		const hasFailedProbe = outageOf(this.#node.values, view.miner) !== undefined;
		const isAlwaysFirst = isSetToSendFirst(beforeCloseEpochs);
		this.#followProbes(view.miner, hasFailedProbe, isAlwaysFirst);
		const seen = this.#seen.getOrInsert(view.miner, { standbyEpoch: view.epoch });
		if (view.epoch - seen.standbyEpoch < MODE_CHANGE_EPOCHS) return;
		const open = view.challenges.find(({ due, posted }) => due.length > 0 && posted !== null);
		if (open === undefined) return;
		const { challenge, due, posted } = open;
		const { miner, deadline, close } = challenge;
		const outage = this.#outages.list().get(miner);
		const isDecided = outage?.close === close || seen.provenOpen === challenge.open;
		if (isDecided) return;

		// The mesh may share the software's key, so a message of the software can look like ours. It cannot be ours before
		// it is the mesh's time to send.
		const isLate = view.epoch >= close - beforeCloseEpochs;
		const sendsFirst = isAlwaysFirst || this.#node.core.sendsFirst(challenge);
		const posts = isLate || sendsFirst ? meshPosts(this.#node.core, miner) : [];
		const sentByMesh = posts.filter(({ item, message }) => item.close === close && message).map(({ item }) => item);
		const isPosted = ({ partition }: { partition: number }): boolean => posted?.has(partition) === true;
		if (sentByMesh.length === 0 && due.every(isPosted)) {
			seen.provenOpen = challenge.open;
			this.#outages.set(miner, null);
			return;
		}

		// If the mesh sends first, the software has no chance to prove in time. Only its probes can tell that it is down.
		const hasMissed = sendsFirst ? view.software?.isDown === true : isLate;
		// Software that was repaired after this deadline's challenge is expected to be late. That is no new outage.
		const wasRepaired = !hasFailedProbe && (interruption?.until ?? -Infinity) >= challenge.challenge;
		const isNewOutage = outage === undefined && hasMissed && !wasRepaired;
		if (!isNewOutage || sentByMesh.every(isPosted)) return;
		const firstClose = this.#sharedOutage(miner, program)?.firstClose ?? close;
		this.#outages.set(miner, { program: program.name, deadline, close, firstClose });
	}

	/**
	 * Once a probe has seen the outage too, the alarm ends as soon as the probes pass again. So does any other if the mesh
	 * is always first, because the software can then never prove a deadline alone.
	 */
	#followProbes(miner: ActorId, hasFailedProbe: boolean, isAlwaysFirst: boolean): void {
		const outage = this.#outages.list().get(miner);
		if (outage && hasFailedProbe) this.#outages.set(miner, { ...outage, isProbed: true });
		else if (outage?.isProbed || isAlwaysFirst) this.#outages.set(miner, null);
	}

	/**
	 * When a program with several miners dies, their deadlines show that one after another. A miner joins such an outage,
	 * unless the program has proven it since that outage began.
	 */
	#sharedOutage(miner: ActorId, { name, servesMany }: Program): Outage | undefined {
		if (!servesMany) return undefined;
		const provenOpen = this.#seen.get(miner)?.provenOpen ?? -Infinity;
		return [...this.#outages.list().values()].find((other) => other.program === name && provenOpen < other.firstClose);
	}
}

function outageFacts(
	id: ActorId,
	{ program, deadline, firstClose }: Outage,
	watched: readonly Watched[],
): Facts<'standby-sending'> {
	const miner = minerAddress(id);
	const first = watched.find(({ view }) => view.miner === id)?.view.software?.sendsFirstText;
	return {
		miner,
		outage: firstClose,
		reason: `${program} did not prove deadline ${deadline} of ${miner} in time, so the mesh is sending the proofs. Its blocks and recoveries may have stopped too, and standby mode replaces neither.${first ? ` The mesh ${first}.` : ''}`,
	};
}
