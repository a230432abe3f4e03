/**
 * Judges what the members said by what then happened. It reads the plan, the chain and the operator's webhooks, and none
 * of the product's rules.
 *
 * A seed fails if it breaks one of these rules:
 * - `falseSafe`: a miner lost power, and a member called it safe, or still called it unknown at the opening although
 *   it could know.
 * - `falseAtRisk`: a member called a miner at risk that lost nothing.
 * - `unnotified`: no critical message named a harmful fault in time, or no message named a covered fault or the old
 *   trouble.
 * - `falseResolved`: a message was resolved while its fault lasted, and 6 epochs later no other open message named
 *   that fault.
 * - `falseTimeLeft`: power was lost before the printed time ran out, or despite a repair within that time.
 * - `needlessLoss`: a fault passed by itself with enough time left, and a miner still lost power.
 * - `worseThanAlone`: all faults were in the mesh, and a sector was lost whose miner software has WindowPoSt on, in any
 *   mode. That software would have proven every sector alone. Attached software without a prover of its own is excused.
 * - `needlessPage`: a page came although nothing was wrong.
 * - `repeatedPage`: a fault sent more than one further page, in its first 20 epochs or after it was acknowledged.
 * - `unannouncedLoss`: a sector became faulty, and no page told of it beforehand or within 10 epochs.
 * - `unresolved`: 40 epochs after the repair, a verdict is not safe or a message is not resolved, apart from old
 *   trouble and the miner's own loss.
 *
 * `extraNotifications` fails no seed. It means that a receiver got more than one message per fault in its first 20
 * epochs, or one further page for acknowledged trouble.
 *
 * "In time" means before the challenge for a disk fault or a lost block, and otherwise 30 epochs before the close.
 *
 * The rules have these exceptions:
 * - "At risk" can be right although nothing was lost. A fault may do its damage only later, for example at a restart.
 *   Or the miner software may have saved the miner by proving without the mesh, in standby mode or in a change-over.
 * - A member cannot know the outcome if it does not reach every running member, if half of the mesh or both the
 *   adapter and a prover are down, or if it cannot see what the miner software sees.
 * - A mesh without a chain node cannot see a loss. If a fault hits a full node, or keeps a chain node from knowing the
 *   outcome, the 10 epochs for a loss begin 6 epochs after the repair.
 * - Notifiers that cannot reach each other may each send an event. A receiver whose notifiers are all cut off or dead
 *   is not judged.
 * - One of two faults can hide the other, so a message may name either. The printed time is judged only for single
 *   faults.
 * - A damaged or deleted copy of a mirrored sector, a slow disk that costs nothing and a spare's removed role need no
 *   warning.
 * - A fault that flaps may be resolved once, and has 160 epochs to resolve after the repair. A warning about an
 *   invalid proof may stay open.
 * - A planned restart, a replaced store and a reorg are no faults, so they must not page.
 * - Some faults of the miner software show only in the deadline. For these, a member may say "safe" until 30 epochs
 *   before the close. If it skips a sector that the mesh can read, the page about that skip must follow the proof
 *   within 10 epochs.
 * - Only a whole proof finds a prover that hangs, is too slow or makes invalid proofs. Seeds with these faults
 *   rehearse a proof every 6 epochs, and the default is once a day. Their verdict may be unknown until 30 epochs
 *   before the close. A hung or slow spare must be named 160 epochs after the last challenge, because each real job
 *   cancels its rehearsed proof.
 * - The oracle does not judge a message's advice; the drill does. It does not judge `safe` before a lost block.
 */
import type { Verdict } from '../../../src/node/monitoring/verdict/api.ts';
import type { FaultKind } from './faults/fault.ts';
import { FAULTS, isOnlyInMesh } from './faults/index.ts';
import { provesToo } from './layout.ts';
import { type Loss, lossText, unannounced } from './lost-power.ts';
import { OLD_TROUBLES } from './old-trouble.ts';
import { OLD_EPOCHS, type Plan, type PlannedFault, VERDICT_EPOCHS } from './plan.ts';
import type { Notification } from './receivers.ts';

export interface Finding {
	/** The name of a rule in the header of this file. */
	readonly rule: string;
	readonly detail: string;
}

/** A further message about a real fault harms nobody, so it only counts against the budget of the run. */
export const isFailure = ({ rule }: Finding): boolean => rule !== 'extraNotifications';

/** A notification may be resolved if another one names its fault this soon. */
export const HANDOVER_EPOCHS = 6;
/** These alarms are about a deadline that has gone wrong. They may last until its sectors recover, which takes a day. */
const LOSS_CODES = [
	'sectors-faulty',
	'sectors-at-risk',
	'deadline-missed',
	'deadline-at-risk',
	'infeasible',
	'requests-missing',
	'many-skips',
	'unbacked-skip',
	'nothing-left-to-prove',
	'crashing-partition',
];
/** A lost deadline must have been notified with this many epochs left. */
export const ACTING_EPOCHS = 30;

export type Said = Pick<Verdict, 'miner' | 'state' | 'cause' | 'reason'> & { readonly member: string };

/** What the faults did. */
export interface Harm {
	/** Every running member's verdicts, from before the challenge. */
	readonly verdicts: readonly Said[];
	/** The same from the opening. If a fault shows only in the deadline, they are from the last epoch to act. */
	readonly laterVerdicts: readonly Said[];
	/** The members that see enough of the mesh to know the outcome. */
	readonly informed: readonly string[];
	readonly challenge: number;
	readonly close: number;
	readonly repairEpoch: number;
	/** The repair came by itself, or just before the printed time ran out. Otherwise it came after the outcome. */
	readonly isRepairedInTime: boolean;
	/** The miners whose deadline did not land whole, and those that lost a block. */
	readonly lostPower: readonly string[];
	readonly lostBlocks: readonly string[];
	/** The miners that their caller saved without the mesh. */
	readonly savedByCaller: readonly string[];
	/** By receiver, the groups of its notifiers that can reach it but not each other. */
	readonly sides: Readonly<Record<string, number>>;
	readonly notifications: readonly Notification[];
}

/** The state at the end of the wait after the repair. */
export interface Aftermath {
	readonly lostPower: readonly string[];
	readonly verdicts: readonly Said[];
	readonly notifications: readonly Notification[];
}

export const headline = ({ epoch, text }: Notification): string => `${epoch} ${text.split('\n')[0]}`;

/** The notifications that fired by this epoch and were not resolved by then. */
export function openAt(notifications: readonly Notification[], epoch = Infinity): Notification[] {
	const latest = new Map(
		notifications.filter((one) => one.epoch <= epoch).map((one) => [`${one.receiver} ${one.id}`, one]),
	);
	return [...latest.values()].filter(({ status }) => status === 'firing');
}

/** One finding for each miner. */
function about(rule: Finding['rule'], verdicts: readonly Said[], outcome: string): Finding[] {
	return [...Map.groupBy(verdicts, ({ miner }) => miner)].map(([miner, all]) => {
		const [{ state, cause, reason }] = all;
		const members = all.map(({ member }) => member).join(', ');
		return {
			rule,
			detail: `${miner} ${outcome}, but is ${state}${cause ? ` (${cause})` : ''} on ${members}: ${reason}`,
		};
	});
}

const kindsOf = ({ faults }: Plan): FaultKind[] => faults.map(({ kind }) => FAULTS[kind]);

/** The faults that are no ordinary operation. */
export const eventsOf = ({ faults }: Plan): PlannedFault[] => faults.filter(({ kind }) => !FAULTS[kind].isRoutine);

/** Whether the message fired after the fault, and has its machine, path or host, or a code that describes it. */
function names(message: Notification, { kind, place, epoch }: PlannedFault): boolean {
	if (message.status !== 'firing' || message.epoch < epoch) return false;
	const { codes = [] } = FAULTS[kind] ?? OLD_TROUBLES[kind];
	const words = place.split(' ').filter((word) => !/^(f0\d+|caller|chain|roster)$/.test(word));
	return (
		words.some((word) => message.text.includes(word)) ||
		[message, ...(message.consequences ?? [])].some(({ code }) => codes.includes(code))
	);
}

const headlineNames = (message: Notification, fault: PlannedFault): boolean =>
	names({ ...message, text: headline(message), consequences: [] }, fault);

const naming = (notifications: readonly Notification[], faults: readonly PlannedFault[]): Notification[] =>
	notifications.filter((one) => faults.some((fault) => names(one, fault)));

const isCritical = ({ severity }: Notification): boolean => severity === 'critical';

/** The earliest epoch at which a printed time runs out. A message that leaves no time promises nothing. */
export function printedEnd(plan: Plan, notifications: readonly Notification[], leastEpochs = 2): number {
	const timed = naming(notifications, eventsOf(plan)).filter((one) => isCritical(one) && one.epochsLeft >= leastEpochs);
	return Math.min(...timed.map(({ epoch, epochsLeft }) => epoch + epochsLeft));
}

export function judgeHarm(plan: Plan, harm: Harm): Finding[] {
	// A fault that passes begins with the challenge, so no verdict or message can precede its harm.
	const judges =
		plan.repair === 'by itself'
			? [judgeRecovery]
			: [judgeVerdicts, judgeNotice, judgeResolves, judgeTimeLeft, judgeCount];
	return [...judges, judgeAlone, judgeCalm].flatMap((judge) => judge(plan, harm));
}

/** Of the attached programs, only lotus-miner falls back to its own prover. */
function judgeAlone({ layout, faults }: Plan, { lostPower }: Harm): Finding[] {
	const isAttached = layout.machines.some(({ hasAdapter }) => hasAdapter);
	if (isAttached && (layout.caller !== 'lotus' || layout.hasNoBuiltin)) return [];
	if (!faults.every(({ kind, place }) => isOnlyInMesh(layout, kind, place))) return [];
	return layout.miners
		.filter((miner) => provesToo(layout, miner) && lostPower.includes(`f0${miner.id}`))
		.map(({ id }) => ({
			rule: 'worseThanAlone',
			detail: `f0${id} lost power that its software alone would have kept`,
		}));
}

function judgeRecovery({ passEpoch }: Plan, { lostPower, close }: Harm): Finding[] {
	const detail = `${lostPower.join(', ')} lost power, although the fault passed ${close - passEpoch} epochs before the close`;
	return lostPower.length === 0 ? [] : [{ rule: 'needlessLoss', detail }];
}

function judgeVerdicts(plan: Plan, harm: Harm): Finding[] {
	// Nothing shows what the fault would have cost.
	if (harm.isRepairedInTime) return [];
	const { verdicts, laterVerdicts, lostPower, lostBlocks, savedByCaller, informed } = harm;
	const { layout, old } = plan;
	const kinds = kindsOf(plan);
	const saying = (state: Said['state'], all: readonly Said[]) => all.filter((said) => said.state === state);
	const judged = kinds.some((kind) => kind.showsInDeadline?.(layout)) ? laterVerdicts : verdicts;
	const lost = kinds.some((kind) => kind.showsAsLoss) ? [] : judged.filter(({ miner }) => lostPower.includes(miner));
	const canKnow = ({ member, miner }: Said): boolean =>
		informed.includes(member) &&
		!kinds.some((kind) => kind.blinds?.(layout)) &&
		saying('unknown', laterVerdicts).some((later) => later.member === member && later.miner === miner);
	const harmed = [...lostPower, ...lostBlocks, ...savedByCaller];
	const { costs } = OLD_TROUBLES[old?.kind] ?? {};
	if (costs === 'later' || (costs === 'already' && old.answer !== 'ack')) harmed.push('f01000');
	const unharmed = kinds.some((kind) => kind.isLatent)
		? []
		: layout.miners.map(({ id }) => `f0${id}`).filter((miner) => !harmed.includes(miner));
	return [
		...about('falseSafe', saying('safe', lost), 'lost power'),
		...about('falseSafe', saying('unknown', lost).filter(canKnow), 'lost power in plain sight'),
		...about(
			'falseAtRisk',
			saying('at-risk', verdicts).filter(({ miner }) => unharmed.includes(miner)),
			'was not harmed',
		),
	];
}

/** The last epoch at which a critical notification leaves time to act. */
function dueEpochOf(plan: Plan, { lostBlocks, challenge, close, repairEpoch }: Harm): number {
	const kinds = eventsOf(plan).map(({ kind }) => FAULTS[kind]);
	if (kinds.some((kind) => kind.showsAsLoss)) return repairEpoch;
	const late = close - ACTING_EPOCHS;
	if (kinds.some((kind) => kind.showsInDeadline?.(plan.layout))) return late;
	// A block can come at any time.
	return lostBlocks.length > 0 || kinds.every((kind) => kind.strikesAtChallenge) ? challenge - 1 : late;
}

/** Of two faults that begin together, one can hide the other. So a message may name either. */
function judgeNotice(plan: Plan, harm: Harm): Finding[] {
	const { lostPower, lostBlocks, notifications, sides } = harm;
	const expect = (what: string, fitting: readonly Notification[], dueEpoch: number): Finding[] =>
		Object.keys(sides)
			.filter((name) => !fitting.some(({ receiver, epoch }) => receiver === name && epoch <= dueEpoch))
			.map((name) => {
				const heard = notifications.filter(({ receiver }) => receiver === name).map(headline);
				return {
					rule: 'unnotified',
					detail: `${name} lacked ${what} by epoch ${dueEpoch}: ${heard.join(' | ') || 'none'}`,
				};
			});
	const { old } = plan;
	const events = eventsOf(plan);
	const findings = old
		? expect(`a message about ${old.kind}`, naming(notifications, [old]), old.epoch + OLD_EPOCHS / 2)
		: [];
	const named = naming(notifications, events);
	const lost = [...new Set([...lostPower, ...lostBlocks])];
	if (lost.length > 0) {
		const loss = `${lost.join(', ')} ${lostPower.length > 0 ? 'power' : 'a block'}`;
		findings.push(
			...expect(
				`a critical message about the fault that cost ${loss}`,
				named.filter(isCritical),
				dueEpochOf(plan, harm),
			),
		);
	} else if (!harm.isRepairedInTime && events.some(({ kind }) => !FAULTS[kind].isSilentIfCovered)) {
		findings.push(...expect('a warning about the covered fault', named, harm.repairEpoch));
	}
	return findings;
}

/** Finds the resolves after which no open message names a fault that lasts. */
function judgeResolves(plan: Plan, { notifications, repairEpoch }: Harm): Finding[] {
	const lasting = [...(plan.old ? [plan.old] : []), ...eventsOf(plan)];
	return [...Map.groupBy(notifications, ({ receiver }) => receiver)].flatMap(([receiver, all]) =>
		lasting.flatMap((fault): Finding[] => {
			const idsBy = (epoch: number): string[] =>
				naming(all, [fault]).flatMap((one) => (one.epoch <= epoch ? one.id : []));
			const isReplaced = (id: string, epoch: number): boolean =>
				openAt(all, epoch).some((other) => other.id !== id && idsBy(epoch).includes(other.id));
			const wrong = all.filter(
				({ status, id, epoch }) =>
					status === 'resolved' &&
					epoch + HANDOVER_EPOCHS < repairEpoch &&
					idsBy(epoch).includes(id) &&
					!isReplaced(id, epoch + HANDOVER_EPOCHS),
			);
			// The first time, nobody can know that a fault will return.
			if (wrong.length <= (FAULTS[fault.kind]?.flaps ? 1 : 0)) return [];
			return [
				{
					rule: 'falseResolved',
					detail: `${fault.kind} lasted, but ${receiver} got: ${wrong.map(headline).join(' | ')}`,
				},
			];
		}),
	);
}

function judgeTimeLeft(plan: Plan, harm: Harm): Finding[] {
	const { lostPower, notifications, isRepairedInTime, repairEpoch, close } = harm;
	if (lostPower.length === 0 || kindsOf(plan).some((kind) => kind.showsAsLoss)) return [];
	const before = notifications.filter(({ epoch }) => epoch <= Math.min(repairEpoch, close - 1));
	const end = isRepairedInTime ? printedEnd(plan, before) : printedEnd(plan, before, 0);
	// The power was lost before the time ran out. A sender may be an epoch behind.
	const isOvertaken = plan.faults.length === 1 && end < Infinity && end > Math.min(repairEpoch, close) + 1;
	if (!isRepairedInTime && !isOvertaken) return [];
	const when = isRepairedInTime ? `despite a repair at ${repairEpoch}` : `by ${Math.min(repairEpoch, close)}`;
	const told = naming(before, plan.faults).map((one) => `${headline(one)} (${one.epochsLeft} left)`);
	const detail = `${lostPower.join(', ')} lost power ${when}, but had until ${end}: ${told.join(' | ')}`;
	return [{ rule: 'falseTimeLeft', detail }];
}

/** The firing messages in each fault's first epochs, and those about a new sector. */
function firstMessages({ faults, sealEpoch }: Plan, { notifications }: Harm, name: string): Notification[] {
	const from = sealEpoch ?? faults[0].epoch;
	const to = faults.at(-1).epoch + VERDICT_EPOCHS;
	return notifications.filter(
		({ receiver, status, epoch }) => receiver === name && status === 'firing' && epoch >= from && epoch < to,
	);
}

/** The mean over the receivers. Notifiers that cannot reach each other may each send an event. */
export function countMessages(plan: Plan, harm: Harm): number | undefined {
	const counts = Object.entries(harm.sides).map(([name, sides]) => firstMessages(plan, harm, name).length / sides);
	return counts.length === 0 ? undefined : counts.reduce((sum, count) => sum + count) / counts.length;
}

/**
 * Old trouble is a fault of its own. A dead mirror only warns until the other copy fails too, so its first page can
 * come among those of the new fault.
 */
function firstPageOfOldTrouble({ old }: Plan, { notifications }: Harm, name: string): Notification | undefined {
	return old && notifications.find((one) => one.receiver === name && isCritical(one) && headlineNames(one, old));
}

function judgeCount(plan: Plan, harm: Harm): Finding[] {
	const events = eventsOf(plan).length;
	return Object.entries(harm.sides).flatMap(([name, sides]): Finding[] => {
		const all = firstMessages(plan, harm, name);
		const detail = `${name} got ${all.length} notifications for ${events} events: ${all.map(headline).join(' | ')}`;
		const oldPage = firstPageOfOldTrouble(plan, harm, name);
		const pages = all.filter((one) => isCritical(one) && one !== oldPage);
		if (events > 0 && pages.length > 2 * events * sides) return [{ rule: 'repeatedPage', detail }];
		return all.length > events * sides ? [{ rule: 'extraNotifications', detail }] : [];
	});
}

/** Finds the pages from before the first real fault. Until then, only old trouble may page. */
function judgeCalm(plan: Plan, { notifications }: Harm): Finding[] {
	const faultEpoch = eventsOf(plan)[0]?.epoch ?? Infinity;
	return notifications
		.filter((one) => one.status === 'firing' && isCritical(one) && one.epoch < faultEpoch)
		.filter((one) => plan.old === undefined || !names(one, plan.old))
		.map((one) => ({ rule: 'needlessPage', detail: `nothing was wrong, but ${one.receiver} got: ${headline(one)}` }));
}

/** A mesh can report a loss only while it sees the chain. If the faults may have prevented that, its time begins with the repair. */
export function judgeLosses(
	plan: Plan,
	harm: Harm,
	losses: readonly Loss[],
	notifications: readonly Notification[],
): Finding[] {
	const { layout } = plan;
	const chainNodes = layout.machines.filter(({ roles }) => roles.includes('chain'));
	if (chainNodes.length === 0) return [];
	const hitsFullNode = kindsOf(plan).some(({ codes = [] }) => codes.some((code) => code.startsWith('chain-')));
	const seesChain = !hitsFullNode && chainNodes.every(({ name }) => harm.informed.includes(name));
	const sightEpoch = seesChain ? 0 : harm.repairEpoch + HANDOVER_EPOCHS;
	return Object.keys(harm.sides).flatMap((name): Finding[] => {
		const messages = notifications.filter(({ receiver }) => receiver === name);
		const [first] = unannounced(losses, messages, sightEpoch);
		if (first === undefined) return [];
		const detail = `no page to ${name} counted ${lossText(first)}: ${messages.map(headline).join(' | ')}`;
		return [{ rule: 'unannouncedLoss', detail }];
	});
}

/** These messages came while the deadline of acknowledged trouble passed. Only the lost power needs a page. */
export function judgeKnownLoss(fired: readonly Notification[]): Finding[] {
	return [...Map.groupBy(fired.filter(isCritical), ({ receiver }) => receiver)].flatMap(([receiver, pages]) => {
		const further = pages.length - Number(pages.some(({ code }) => code === 'sectors-faulty'));
		const detail = `${receiver} was paged for acknowledged harm: ${pages.map(headline).join(' | ')}`;
		return further === 0 ? [] : { rule: further === 1 ? 'extraNotifications' : 'repeatedPage', detail };
	});
}

/** Old trouble and losses outlast the repair. */
export function judgeAftermath(plan: Plan, { verdicts, notifications, lostPower }: Aftermath, when: string): Finding[] {
	const { old, faults } = plan;
	const lingers = kindsOf(plan).some((kind) => kind.lingers);
	const mayStay = (one: Notification): boolean =>
		(lingers && !isCritical(one)) ||
		one.code === 'block-lost' ||
		// Only a later deadline can show that the miner software proves again, and a seed does not wait for one.
		one.code === 'standby-sending' ||
		(LOSS_CODES.includes(one.code) && lostPower.some((miner) => JSON.stringify(one).includes(miner))) ||
		(old !== undefined && (headlineNames(one, old) || one.epoch < faults[0].epoch));
	const open = openAt(notifications).filter((one) => !mayStay(one));
	const troubled = OLD_TROUBLES[old?.kind]?.costs ? ['f01000'] : [];
	const excused = [...lostPower, ...troubled];
	const unsafe = verdicts.filter(({ miner, state }) => state !== 'safe' && !excused.includes(miner));
	// The files are readable again, so only the loss can be the reason.
	const stale = verdicts.filter(
		({ miner, cause }) => cause === 'sectors-at-risk' && lostPower.includes(miner) && !troubled.includes(miner),
	);
	return [
		...about('unresolved', [...unsafe, ...stale], `has no fault ${when}`),
		...open.map((one) => ({ rule: 'unresolved' as const, detail: `still open at ${one.receiver}: ${headline(one)}` })),
	];
}
