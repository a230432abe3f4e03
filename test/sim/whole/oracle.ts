/**
 * Judges what the members said by what then happened. It reads the plan, the chain and the operator's webhooks, and none
 * of the product's rules.
 */
import type { Verdict } from '../../../src/node/monitoring/verdict/api.ts';
import { FAULTS } from './faults/index.ts';
import type { Plan } from './plan.ts';
import type { Notification } from './receivers.ts';

export const RULES = ['falseSafe', 'falseAtRisk', 'unnotified', 'extraNotifications', 'unresolved'] as const;

export interface Finding {
	readonly rule: (typeof RULES)[number];
	readonly detail: string;
}

/** A lost deadline must have been notified with this many epochs left. */
export const ACTING_EPOCHS = 30;

export type Said = Pick<Verdict, 'miner' | 'state' | 'cause' | 'reason'> & { readonly member: string };

/** What the faults did while nobody repaired them. */
export interface Harm {
	/** Every running member's verdicts, from before the challenge. */
	readonly verdicts: readonly Said[];
	readonly verdictEpoch: number;
	readonly close: number;
	/** The miners whose deadline did not land whole, and those that lost a block. */
	readonly lostPower: readonly string[];
	readonly lostBlocks: readonly string[];
	/** The miners that their caller saved without the mesh. */
	readonly savedByCaller: readonly string[];
	/** By receiver, the groups of its notifiers that can reach it but not each other. */
	readonly sides: Readonly<Record<string, number>>;
	/** Until the close. */
	readonly notifications: readonly Notification[];
}

/** The state at the end of the wait after the repair. */
export interface Aftermath {
	readonly verdicts: readonly Said[];
	readonly notifications: readonly Notification[];
}

const headline = ({ epoch, text }: Notification): string => `${epoch} ${text.split('\n')[0]}`;

/** The notifications that fired by this epoch and were not resolved by then. */
function openAt(notifications: readonly Notification[], epoch = Infinity): Notification[] {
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

export function judgeHarm(plan: Plan, harm: Harm): Finding[] {
	const { verdicts, lostPower, lostBlocks, savedByCaller, notifications } = harm;
	const miners = plan.layout.miners.map(({ id }) => `f0${id}`);
	const isLatent = plan.faults.some(({ kind }) => FAULTS[kind].isLatent);
	const unharmed = isLatent
		? []
		: miners.filter((miner) => ![lostPower, lostBlocks, savedByCaller].flat().includes(miner));
	const saying = (state: Said['state'], of: readonly string[]) =>
		verdicts.filter((said) => said.state === state && of.includes(said.miner));
	// A block can come at any time.
	const dueEpoch = lostBlocks.length > 0 ? harm.verdictEpoch : harm.close - ACTING_EPOCHS;
	const warned = openAt(notifications, dueEpoch).filter(({ severity }) => severity === 'critical');
	const unwarned = Object.keys(harm.sides).filter((name) => !warned.some(({ receiver }) => receiver === name));
	const loss = `${[...new Set([...lostPower, ...lostBlocks])].join(', ')} lost ${lostPower.length > 0 ? 'power' : 'a block'}`;
	const heard = (name: string) => notifications.filter(({ receiver }) => receiver === name).map(headline);
	return [
		...about('falseSafe', saying('safe', lostPower), 'lost power'),
		...about('falseAtRisk', saying('at-risk', unharmed), 'was not harmed'),
		...(lostPower.length + lostBlocks.length === 0 ? [] : unwarned).map((name) => ({
			rule: 'unnotified' as const,
			detail: `${loss}, and ${name} had no critical notification by epoch ${dueEpoch}: ${heard(name).join(' | ') || 'none'}`,
		})),
		...judgeCount(plan, notifications, harm.sides, lostBlocks.length),
	];
}

/** Notifiers that cannot reach each other may each send an event. A lost block is an event of its own. */
export function judgeCount(
	{ faults }: Plan,
	notifications: readonly Notification[],
	sides: Harm['sides'],
	lostBlocks = 0,
): Finding[] {
	const events = faults.filter(({ kind }) => !FAULTS[kind].isRoutine).length + lostBlocks;
	const firing = notifications.filter(({ status }) => status === 'firing');
	return [...Map.groupBy(firing, ({ receiver }) => receiver)]
		.filter(([receiver, all]) => all.length > events * (sides[receiver] ?? 1))
		.map(([receiver, all]) => ({
			rule: 'extraNotifications',
			detail: `${receiver} got ${all.length} notifications for ${events} events: ${all.map(headline).join(' | ')}`,
		}));
}

export function judgeAftermath({ faults }: Plan, { verdicts, notifications }: Aftermath, when: string): Finding[] {
	const lingers = faults.some(({ kind }) => FAULTS[kind].lingers);
	const open = openAt(notifications).filter(({ severity }) => severity === 'critical' || !lingers);
	const unsafe = verdicts.filter(({ state }) => state !== 'safe');
	return [
		...about('unresolved', unsafe, `has no fault ${when}`),
		...open.map((one) => ({ rule: 'unresolved' as const, detail: `still open at ${one.receiver}: ${headline(one)}` })),
	];
}
