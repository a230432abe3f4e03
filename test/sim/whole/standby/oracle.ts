/**
 * Judges the promises of standby (docs/guides/stand-by.md). It reads the plan, the record of rounds.ts, the
 * operator's webhook and the last incidents.
 *
 * - `provenButMissed`: the mesh had a proof in time, and the partition got none on chain.
 * - `wholeButLost`: with `--before-close 59` or in a change-over, a batch lost a sector although the mesh had proven it
 *   whole by the opening.
 * - `worseThanAlone`: a sector was lost that the program alone would have kept.
 * - `needlessSend`: the mesh notified before the first fault. Or, with the default time, it sent a proof before the first
 *   fault or after the last, in a deadline without a step of the operator.
 *
 * Going first after a fault is only a best effort, so any other loss fails no seed. It must still be announced.
 */
import { chunksOf } from '../../../support/programs/site.ts';
import { type Loss, lossText, unannounced } from '../lost-power.ts';
import { type Finding, headline, openAt } from '../oracle.ts';
import type { Plan, PlannedFault } from '../plan.ts';
import type { Notification } from '../receivers.ts';
import { SENDS_FIRST } from './plan.ts';
import type { Round } from './rounds.ts';

/** A proof is in time if it exists this many epochs before the close. */
const MARGIN_EPOCHS = 8;
/** From the return of a submitter or its full node until its messages are on chain. */
const SEND_EPOCHS = 6;
/** From the start of an upgrade until the restarted node has probed the program. */
const UPGRADE_EPOCHS = 2;
/** Ten minutes. */
const NOTICE_EPOCHS = 20;

export interface Outcome {
	readonly rounds: readonly Round[];
	readonly losses: readonly Loss[];
	readonly notifications: readonly Notification[];
	/** From this epoch the faults are over, and the operator has done what the messages ask. */
	readonly calmEpoch: number;
	readonly endEpoch: number;
	/** The codes of the incidents that the mesh lists at the end. */
	readonly openCodes: readonly string[];
}

export function judgeStandby(plan: Plan, outcome: Outcome): Finding[] {
	return [judgeLanding, judgeWhole, judgeAlone, judgeQuiet, judgeNotice, judgeEnd].flatMap((judge) =>
		judge(plan, outcome),
	);
}

function roundOf(rounds: readonly Round[], loss: Loss): Round {
	return rounds.find(({ miner, deadline }) => miner === loss.miner && deadline === loss.deadline);
}

/** The modes that the operator has asked for between the round's challenge and its close. */
function modesIn({ steps = [] }: Plan, { challenge, close }: Round): string[] {
	const changes = steps.filter(({ step }) => step !== 'upgrade');
	const first = changes.findLast(({ epoch }) => epoch < challenge)?.step ?? 'standby';
	return [first, ...changes.flatMap(({ step, epoch }) => (challenge <= epoch && epoch < close ? step : []))];
}

function couldLandBy({ blindEpochs }: Round, epoch: number): boolean {
	return !blindEpochs.some((blind) => epoch - SEND_EPOCHS <= blind && blind <= epoch);
}

function lossFindings(rule: string, lost: readonly Loss[]): Finding[] {
	return lost.length === 0 ? [] : [{ rule, detail: `${lost.length} sectors, starting with ${lossText(lost[0])}` }];
}

function judgeLanding(_plan: Plan, { rounds, endEpoch }: Outcome): Finding[] {
	return rounds
		.filter((round) => round.close <= endEpoch && couldLandBy(round, round.close))
		.filter(({ partitions, close }) =>
			partitions.some((one) => one.provenEpoch <= close - MARGIN_EPOCHS && !one.hasLanded),
		)
		.map(({ miner, deadline }) => ({ rule: 'provenButMissed', detail: `deadline ${deadline} of ${miner}` }));
}

/**
 * The mesh cannot know where the program's batches begin. So the guide promises a batch only if one of its partitions is
 * whole together with the two on either side.
 */
function judgeWhole(plan: Plan, { rounds, losses }: Outcome): Finding[] {
	const { layout, beforeCloseEpochs } = plan;
	const batchSize = layout.caller === 'curio' ? 1 : 3;
	const isPromised = (loss: Loss): boolean => {
		const round = roundOf(rounds, loss);
		const { partitions, open } = round;
		const isWholeAround = (index: number): boolean =>
			partitions.every(({ wholeEpoch }, other) => Math.abs(other - index) >= batchSize || wholeEpoch <= open);
		const lostIndex = partitions.findIndex(({ sectors }) => sectors.includes(loss.sector));
		const batch = chunksOf([...partitions.keys()], batchSize).find((indexes) => indexes.includes(lostIndex));
		const modes = modesIn(plan, round);
		const sendsFirst = modes.every(
			(mode) => mode === 'active' || (mode === 'standby' && beforeCloseEpochs === SENDS_FIRST),
		);
		return sendsFirst && batch.some(isWholeAround) && couldLandBy(round, loss.epoch);
	};
	return lossFindings('wholeButLost', losses.filter(isPromised));
}

/** Until its first fault, the program alone keeps every sector that it can read. After that, its own proofs tell. */
function judgeAlone({ faults }: Plan, { rounds, losses }: Outcome): Finding[] {
	const lost = losses.filter((loss) => {
		const round = roundOf(rounds, loss);
		const isSound = loss.epoch < faults[0].epoch;
		const isKeptAlone = round.offered.has(loss.sector) || (isSound && !round.unread.has(loss.sector));
		return isKeptAlone && !isBegunBatch(round, loss);
	});
	return lossFindings('worseThanAlone', lost);
}

/** The rest of a batch that the mesh has begun is lost with the last submitter, as in a power cut (docs/adapters.md). */
function isBegunBatch(round: Round, { sector }: Loss): boolean {
	const { hasLanded } = round.partitions.find(({ sectors }) => sectors.includes(sector));
	return round.meshMessages > 0 && !hasLanded && !couldLandBy(round, round.close);
}

/** Before the first fault and after the last, the program's proofs land, and by default the mesh pays nothing. */
function judgeQuiet(plan: Plan, { rounds, notifications, calmEpoch }: Outcome): Finding[] {
	const { faults, beforeCloseEpochs, steps = [] } = plan;
	const isDisturbed = (round: Round): boolean =>
		modesIn(plan, round).includes('active') ||
		steps.some(
			({ step, epoch }) => step === 'upgrade' && round.challenge - UPGRADE_EPOCHS <= epoch && epoch < round.close,
		);
	const sent = rounds
		.filter(({ challenge, close }) => close <= faults[0].epoch || challenge >= calmEpoch)
		.filter((round) => round.meshMessages > 0 && beforeCloseEpochs !== SENDS_FIRST && !isDisturbed(round))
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

/**
 * A later deadline has been proven in time, so only a message about lost power may still be open. If a page has announced
 * the loss, no second one follows, and that page stays open instead. Its alarm must still have ended (docs/alarms.md).
 */
function judgeEnd(_plan: Plan, { notifications, losses, openCodes }: Outcome): Finding[] {
	if (openCodes.includes('sectors-at-risk')) return [{ rule: 'unresolved', detail: 'sectors-at-risk has not ended' }];
	const lossCodes = losses.length > 0 ? ['sectors-faulty', 'sectors-at-risk'] : [];
	return openAt(notifications)
		.filter((one) => ![one, ...(one.consequences ?? [])].some(({ code }) => lossCodes.includes(code)))
		.map((one) => ({ rule: 'unresolved', detail: `still open: ${headline(one)}` }));
}
