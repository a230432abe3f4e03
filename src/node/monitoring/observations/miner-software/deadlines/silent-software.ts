/**
 * Raises `requests-missing` for miner software that must use the mesh and requests no proofs, or whose WindowPoSt is
 * switched off.
 *
 * deadline-watch.ts finds the miners whose request is overdue. This file stores a "silence" for each, so that the alarm
 * outlasts that deadline. If the same process serves other miners and is idle, it infers a silence for them too.
 *
 * Invariant: a silence ends only when the software requests or lands a proof, or the miner no longer depends on it. A
 * missed deadline or a restart of this node repairs nothing, so neither ends it.
 *
 * Example: one Curio proves f01000 and f01001, and requests nothing for deadline 7 of f01000. Both miners get the
 * alarm. A later request for f01001 clears only that miner's, because Curio may have dropped f01000 from its config.
 */
import { z } from 'zod';
import { minerAddress } from '../../../../../codec/chain/address.ts';
import type { ChallengeView } from '../../../../../core/api.ts';
import type { ActorId } from '../../../../../domain/ids.ts';
import type { Facts } from '../../../../../domain/monitoring/alarms.ts';
import { PROGRAM_KINDS as KINDS } from '../../../../../domain/program-kinds.ts';
import type { Needs } from '../../../../base/node-base.ts';
import { PROGRAMS } from '../../../../programs/index.ts';
import { provingOff } from '../find-software.ts';
import { MinerNotes, noteType } from '../miner-notes.ts';
import { unprovenIn, type Watched } from './activity.ts';
import { STALL_EPOCHS } from './progress.ts';

const SilentProgram = z.object({
	/** The miner software. Stored notes have this key. */
	caller: z.enum(KINDS),
	/** The first deadline that was not requested. It may be that of another miner of the same program. */
	miner: z.string(),
	deadline: z.int(),
	close: z.int(),
	/** The mesh sends the missing proofs, so the alarm is only a warning. It follows the miner's mode. */
	isStandby: z.boolean(),
});
type SilentProgram = z.infer<typeof SilentProgram>;

export class SilentSoftware {
	readonly #node: Needs<'alarms'>;
	/** One entry for each miner whose software is silent. `#begin` adds them, and `#endIfResolved` removes them. */
	readonly #silences: MinerNotes<SilentProgram>;

	constructor(node: Needs<'core' | 'values' | 'alarms'>) {
		this.#node = node;
		this.#silences = new MinerNotes(node, noteType('silent-caller', SilentProgram));
	}

	has(miner: ActorId): boolean {
		return this.#silences.list().has(miner);
	}

	/**
	 * `silent` are the watched miners whose open deadline is overdue without any request. `notActive` also has the miners
	 * whose chain state is unknown for now, and those keep their alarm.
	 */
	update(watched: readonly Watched[], silent: readonly Watched[], notActive: readonly ActorId[]): void {
		this.#silences.keepOnly(notActive);
		for (const one of watched) this.#endIfResolved(one, watched);
		for (const one of silent) this.#begin(one, watched);
		const missing = [...this.#silences.list()].map(([miner, silence]) => {
			const view = watched.find((one) => one.view.miner === miner)?.view;
			return [minerAddress(miner), silenceFacts(miner, silence, view && unprovenIn(view))] as const;
		});
		// A switched-off WindowPoSt names the cause of a silence, so its alarm replaces the other.
		this.#node.alarms.replace('requests-missing', new Map([...missing, ...watched.flatMap(switchedOffAlarm)]));
	}

	#endIfResolved(current: Watched, watched: readonly Watched[]): void {
		const { miner, mode } = current.view;
		const silence = this.#silences.list().get(miner);
		if (silence === undefined) return;
		// If we only inferred this silence from another miner's, activity for any miner of the software ends it.
		const relevant = silence.miner === minerAddress(miner) ? [current] : withSameSoftware(current, watched);
		const hasEnded = relevant.some(({ activeClose }) => activeClose >= silence.close);
		this.#silences.set(miner, hasEnded ? null : { ...silence, isStandby: mode?.mode === 'standby' });
	}

	/** Software that requests nothing for any miner has stopped for all, also for those whose deadline comes later. */
	#begin(current: Watched, watched: readonly Watched[]): void {
		const { miner: id, deadline, close } = (unprovenIn(current.view) as ChallengeView).challenge;
		const miner = minerAddress(id);
		const kind = current.offers[0]?.caller;
		if (kind === undefined) return;
		const siblings = withSameSoftware(current, watched);
		const isIdle = current.view.epoch - current.busyEpoch >= STALL_EPOCHS;
		const silences = this.#silences.list();
		const hasStoppedForAll = isIdle && siblings.every(({ activeClose }) => activeClose < close);
		for (const { view } of hasStoppedForAll ? siblings : [current]) {
			// An entry keeps its first deadline. Only a miner's own silence replaces one that was inferred.
			const isRecorded = view === current.view ? silences.get(id)?.miner === miner : silences.has(view.miner);
			if (isRecorded) continue;
			const isStandby = view.mode?.mode === 'standby';
			this.#silences.set(view.miner, { caller: kind, miner, deadline, close, isStandby });
		}
	}
}

/** The miner and those that the same process serves. We recognize a process by the adapter (`offer`) that it calls. */
function withSameSoftware(current: Watched, watched: readonly Watched[]): readonly Watched[] {
	const [first] = current.offers;
	const isShared = ({ program, offers: [offer] }: Watched): boolean => {
		if (offer === undefined || !program.servesMany) return false;
		return offer.member === first?.member && offer.name === first.name;
	};
	return watched.filter((one) => one === current || isShared(one));
}

function switchedOffAlarm(watched: Watched): (readonly [string, Facts<'requests-missing'>])[] {
	const { view, program } = watched;
	const off = provingOff(watched);
	if (off === undefined) return [];
	const miner = minerAddress(view.miner);
	const title = `WindowPoSt is switched off in ${program.name}`;
	return [[miner, { ...off, miner, title, ...(view.mode?.mode === 'standby' && { severity: 'warning' }) }]];
}

/** `open` is the miner's open deadline, if it lacks a proof. */
function silenceFacts(id: ActorId, silence: SilentProgram, open: ChallengeView | undefined): Facts<'requests-missing'> {
	const miner = minerAddress(id);
	const { name, noRequestAdvice, requestAgain } = PROGRAMS[silence.caller];
	const partitions = open?.due.flatMap(({ partition }) => (open.posted?.has(partition) ? [] : partition)) ?? [];
	const waiting = open ? ` Deadline ${open.challenge.deadline} of ${miner} is open and lacks its proof.` : '';
	return {
		miner,
		...(open && { deadline: open.challenge.deadline, close: open.challenge.close }),
		...(silence.isStandby && { severity: 'warning' }),
		title: `${name} does not request its proofs`,
		reason: `${name} has requested no proof for deadline ${silence.deadline} of ${silence.miner}, and none for ${miner} since.${waiting}`,
		advice: [noRequestAdvice(miner), open && requestAgain?.(open.challenge, partitions)].filter(Boolean).join(' '),
	};
}
