/**
 * Judges standby beside a program that loses parts. It reads the plan, the chain and the operator's webhook.
 *
 * - `provenButLost`: a sector became faulty. Only the guide's limits excuse that: the first deadline of a fault that no
 *   probe shows, and a proof of the program that landed before the mesh had one.
 * - `needlessSend`: the mesh sent a proof before the first fault or after the last, or notified before the first.
 */
import { WAYS } from '../faults/parts.ts';
import { type Loss, lossText, unannounced } from '../lost-power.ts';
import { type Finding, headline, openAt } from '../oracle.ts';
import type { Plan, PlannedFault } from '../plan.ts';
import type { Notification } from '../receivers.ts';

/** An outage can fall between two probes unless it lasts this long. */
const SHOWN_EPOCHS = 2;
/** From a finished proof until the chain shows it, at the earliest. */
const SEND_EPOCHS = 3;
/** From the loss that reveals a fault until the mesh must have learned from it. */
const LEARN_EPOCHS = 3;
/** Ten minutes. */
const NOTICE_EPOCHS = 20;

/** One deadline of one miner. */
export interface Round {
	readonly miner: string;
	readonly deadline: number;
	readonly challenge: number;
	readonly open: number;
	readonly close: number;
	/** The messages from the mesh's sender that reached the chain while it was open. */
	readonly meshMessages: number;
	/** By sector: when the mesh first had a proof that could save it. */
	readonly readyEpochs: ReadonlyMap<number, number>;
}

export interface Outcome {
	readonly rounds: readonly Round[];
	readonly losses: readonly Loss[];
	readonly notifications: readonly Notification[];
	/** From this epoch the faults are over, and the operator has done what the messages ask. */
	readonly calmEpoch: number;
}

export function judgeStandby(plan: Plan, outcome: Outcome): Finding[] {
	return [judgeLosses, judgeQuiet, judgeNotice, judgeEnd].flatMap((judge) => judge(plan, outcome));
}

/** Curio and lotus-miner report each start. Damocles and a lotus-worker do not, so only a failed probe shows theirs. */
function isShown({ layout: { caller } }: Plan, { place, epoch, endEpoch }: PlannedFault): boolean {
	const [way] = place.split(' ');
	const showsStart = caller === 'curio' || way === 'power-cut' || (caller === 'lotus' && way === 'stopped');
	return WAYS[way].isShown === true && (showsStart || endEpoch - epoch >= SHOWN_EPOCHS);
}

function roundOf(rounds: readonly Round[], loss: Loss): Round {
	return rounds.find(({ miner, deadline }) => miner === loss.miner && deadline === loss.deadline);
}

/** The losses that reveal a fault which no probe shows. Each lotus-miner is a program of its own. */
function revealing({ layout }: Plan, fault: PlannedFault, { rounds, losses }: Outcome): Loss[] {
	const [way, target] = fault.place.split(' ');
	const paths = WAYS[way].paths(layout, target);
	const caused = losses.filter(
		(loss) =>
			loss.epoch >= fault.epoch &&
			roundOf(rounds, loss).challenge <= fault.endEpoch &&
			loss.places.some((place) => paths.includes(place)),
	);
	const byProgram = Map.groupBy(caused, ({ miner }) => (layout.caller === 'lotus' ? miner : ''));
	return [...byProgram.values()].flatMap((all) =>
		all.filter((loss) => roundOf(rounds, loss).open <= all[0].epoch + LEARN_EPOCHS && !followsOwn(loss, all)),
	);
}

const followsOwn = (loss: Loss, all: readonly Loss[]): boolean =>
	all.some(({ miner, deadline }) => miner === loss.miner && deadline < loss.deadline);

function wasMeshSlower({ rounds }: Outcome, loss: Loss): boolean {
	const { close, readyEpochs } = roundOf(rounds, loss);
	return loss.epoch < Math.min(close, (readyEpochs.get(loss.sector) ?? Infinity) + SEND_EPOCHS);
}

function judgeLosses(plan: Plan, outcome: Outcome): Finding[] {
	const excused = plan.faults
		.filter((fault) => !isShown(plan, fault))
		.flatMap((fault) => revealing(plan, fault, outcome));
	const lost = outcome.losses.filter((loss) => !excused.includes(loss) && !wasMeshSlower(outcome, loss));
	const detail = `the mesh had proven ${lost.map(lossText).join('; ')}`;
	return lost.length === 0 ? [] : [{ rule: 'provenButLost', detail }];
}

/** Before the first fault and after the last, the program's proofs land, and the mesh pays nothing. */
function judgeQuiet({ faults }: Plan, { rounds, notifications, calmEpoch }: Outcome): Finding[] {
	const sent = rounds
		.filter(({ challenge, close }) => close <= faults[0].epoch || challenge >= calmEpoch)
		.filter(({ meshMessages }) => meshMessages > 0)
		.map(({ miner, deadline }) => `the mesh sent deadline ${deadline} of ${miner} for a healthy program`);
	const early = notifications.filter(({ epoch }) => epoch < Math.floor(faults[0].epoch)).map(headline);
	return [...sent, ...early].map((detail) => ({ rule: 'needlessSend', detail }));
}

function judgeNotice({ faults }: Plan, { notifications, losses }: Outcome): Finding[] {
	const heard = notifications.map(headline).join(' | ') || 'none';
	const isNamed = ({ place, epoch }: PlannedFault): boolean =>
		notifications.some(
			(one) =>
				one.epoch >= Math.floor(epoch) && one.epoch <= epoch + NOTICE_EPOCHS && one.text.includes(place.split(' ')[1]),
		);
	// Of two faults, one can hide the other.
	const dead = faults.filter(
		({ place, epoch, endEpoch }) =>
			faults.length === 1 && place.startsWith('killed') && endEpoch > epoch + NOTICE_EPOCHS,
	);
	const [silent] = unannounced(losses, notifications);
	return [
		...dead
			.filter((fault) => !isNamed(fault))
			.map(({ place }): Finding => ({ rule: 'unnotified', detail: `nothing named ${place} in time: ${heard}` })),
		...(silent ? [{ rule: 'unannouncedLoss' as const, detail: `no page counted ${lossText(silent)}: ${heard}` }] : []),
	];
}

/** The program has proven a deadline in time again, so only a message that reports lost power may still be open. */
function judgeEnd(_plan: Plan, { notifications }: Outcome): Finding[] {
	return openAt(notifications)
		.filter((one) => ![one, ...(one.consequences ?? [])].some(({ code }) => code === 'sectors-faulty'))
		.map((one) => ({ rule: 'unresolved', detail: `still open: ${headline(one)}` }));
}
