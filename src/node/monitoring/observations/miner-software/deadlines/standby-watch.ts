/**
 * Raises `standby-sending` when the mesh sends a proof for a miner in standby mode. The power is safe then, but
 * whatever has stopped the proofs of the miner software may also have stopped its blocks and recoveries.
 *
 * Invariant: while the miner stays in standby mode, the alarm lasts until its software proves a whole deadline again.
 * So one outage sends one notification. If a probe has found the outage, the alarm belongs to that page and ends with it.
 *
 * Example: Curio hangs, and the mesh sends the proofs of deadlines 7, 8 and 9. The alarm begins in deadline 7, and
 * keeps naming it. It ends when Curio has landed all of deadline 10 without a message from the mesh.
 */

import { z } from 'zod';
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChainView } from '../../../../../core/api.ts';
import type { Facts } from '../../../../../domain/alarms.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { Challenge } from '../../../../../domain/work.ts';
import type { Needs } from '../../../../base/node-base.ts';
import type { Program } from '../../../../programs/common/program.ts';
import { MinerNotes, noteType } from '../miner-notes.ts';
import { hasFailedProbe } from '../probes/outages.ts';
import type { Watched } from './activity.ts';
import { type RescueSources, RescueWatch } from './rescue-watch.ts';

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
	readonly #node: Needs<'core' | 'values' | 'alarms'>;
	/** A rescue raises the same alarm. */
	readonly #rescues: RescueWatch;
	/** One entry for each miner with the alarm. It is written at the mesh's first message. */
	readonly #outages: MinerNotes<Outage>;
	/** The opening of each miner's last deadline that its software proved alone. */
	readonly #provenOpens = new Map<ActorId, number>();
	/** The epoch in which this node first saw each miner in standby mode. Leaving that mode deletes the entry. */
	readonly #standbyEpochs = new Map<ActorId, number>();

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
		for (const miner of [...this.#outages.list().keys(), ...this.#standbyEpochs.keys()]) {
			if (!miners.includes(miner)) this.#forget(miner);
		}
		for (const one of watched) {
			const { miner, mode } = one.view;
			if (mode?.mode === 'standby') this.#check(one, mode.beforeCloseEpochs);
			else this.#forget(miner);
		}
		const alarms = [...this.#outages.list()].map(([miner, outage]) => outageFacts(miner, outage, watched));
		const outages = alarms.map((facts) => [facts.miner, facts] as const);
		this.#node.alarms.replace('standby-sending', new Map([...outages, ...this.#rescues.update()]));
	}

	#check({ view, program, interruption }: Watched, beforeCloseEpochs: number): void {
		this.#followProbes(view);
		const standbyEpoch = this.#standbyEpochs.get(view.miner) ?? view.epoch;
		this.#standbyEpochs.set(view.miner, standbyEpoch);
		if (view.epoch - standbyEpoch < MODE_CHANGE_EPOCHS) return;
		const open = view.challenges.find(({ due, posted }) => due.length > 0 && posted !== null);
		if (open === undefined) return;
		const { challenge, due, posted } = open;
		const { miner, deadline, close } = challenge;
		const outage = this.#outages.list().get(miner);
		const isDecided = outage?.close === close || this.#provenOpens.get(miner) === challenge.open;
		// The outage explains a late proof for the deadline during which it was repaired.
		const wasRepaired =
			!hasFailedProbe(this.#node.values, miner) && (interruption?.until ?? -Infinity) >= challenge.challenge;
		if (isDecided) return;
		// If the mesh borrows the software's key, an early message can look like ours. Unless the mesh sends first, it is
		// the software's.
		const isLate = view.epoch >= close - beforeCloseEpochs;
		const sendsFirst = this.#node.core.sendsFirst(challenge);
		const sent = isLate || sendsFirst ? this.#partitionsWithMessage(challenge) : [];
		// A program that the mesh has overtaken had no chance to prove in time. Only its probes can tell that it is down.
		const hasMissed = sendsFirst ? view.software?.isDown === true : isLate;
		if (sent.length === 0 && due.every(({ partition }) => posted?.has(partition))) {
			this.#provenOpens.set(miner, challenge.open);
			this.#outages.set(miner, null);
		} else if (hasMissed && !wasRepaired && outage === undefined && sent.some((partition) => !posted?.has(partition))) {
			const firstClose = this.#sharedOutage(miner, program)?.firstClose ?? close;
			this.#outages.set(miner, { program: program.name, deadline, close, firstClose });
		}
	}

	#followProbes({ miner }: ChainView): void {
		const outage = this.#outages.list().get(miner);
		if (outage === undefined) return;
		if (hasFailedProbe(this.#node.values, miner)) {
			this.#outages.set(miner, { ...outage, isProbed: true });
		} else if (outage.isProbed) {
			this.#outages.set(miner, null);
		}
	}

	#partitionsWithMessage({ miner, close }: Challenge): readonly number[] {
		const { core } = this.#node;
		return core
			.partitions()
			.filter(({ item }) => item.kind === 'post' && item.miner === miner && item.close === close)
			.filter((partition) => core.outcomeOf(partition).message !== null)
			.map(({ item }) => item.partition);
	}

	/**
	 * When a program with several miners dies, their deadlines show that one after another. A miner joins such an outage,
	 * unless the program has proven it since that outage began.
	 */
	#sharedOutage(miner: ActorId, { name, servesMany }: Program): Outage | undefined {
		if (!servesMany) return undefined;
		const provenOpen = this.#provenOpens.get(miner) ?? -Infinity;
		return [...this.#outages.list().values()].find((other) => other.program === name && provenOpen < other.firstClose);
	}

	#forget(miner: ActorId): void {
		this.#outages.set(miner, null);
		this.#provenOpens.delete(miner);
		this.#standbyEpochs.delete(miner);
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
