/** Runs one case on a healthy mesh, and judges what the operator heard. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterNode } from '../../../src/cli/demo/cluster-node.ts';
import { type Layout, MINER } from './layouts.ts';
import { checkCommands, Operator } from './operator.ts';
import type { Need, Notification, Rig } from './rig.ts';

/** A notification must name the cause this soon. */
export const NAMING_EPOCHS = 20;
const POLL_MS = 250;
const ASK_MS = 1_000;

/** What one notification must say. */
export interface Naming {
	/** The alarms that describe this cause. */
	readonly codes: readonly string[];
	/** What the notification must mention: the node, path or address at fault. */
	names(rig: Rig): readonly (string | RegExp)[];
}

export interface Fault extends Naming {
	readonly layout: Layout;
	readonly needs?: Need;
	/** The miner whose power is at risk, if it is not the usual one. */
	readonly miner?: number;
	/** The mesh would still prove every deadline, so the verdict may stay safe. */
	readonly isHarmless?: boolean;
	/** The fault splits the mesh, so each side with the webhook may notify it. */
	readonly sides?: number;
	/** Another fault, which starts and is repaired while this one is open. */
	readonly meanwhile?: Omit<Fault, 'layout'>;
	/** A loss that must be notified after the repair. The mesh does not get healthy again, so it needs its own layout. */
	readonly loss?: Naming & { check(rig: Rig): Promise<void> };
	/** Causes the fault and returns its repair. */
	inject(rig: Rig): Promise<(operator: Operator) => Promise<void>>;
}

/** Ordinary operation, which must send nothing. */
export interface Routine {
	readonly layout: Layout;
	perform(rig: Rig): Promise<void>;
}

export interface Patience {
	/** A later notification fails the case. */
	readonly namingMs: number;
	/** The fault lasts at least this long, so that its consequences have time to be sent. */
	readonly holdMs: number;
	/** Each wait gives up after this long. */
	readonly waitMs: number;
}

export interface Outcome {
	/** From the fault to the notification that names it. */
	namedEpochs: number | null;
	namedInTime: boolean;
	cleared: boolean;
	/** From the repair to the `resolved` event. */
	clearedEpochs: number | null;
	/** The text of each `firing` event. */
	notifications: string[];
	falseAlarms: number;
	problems: string[];
}

export function drillPatience({ epochMs }: Layout): Patience {
	const namingMs = NAMING_EPOCHS * epochMs;
	return { namingMs, holdMs: namingMs, waitMs: 1.5 * namingMs };
}

export function namesCause({ codes }: Pick<Fault, 'codes'>, names: readonly (string | RegExp)[], sent: Notification) {
	const mentions = (name) => (typeof name === 'string' ? sent.text.includes(name) : name.test(sent.text));
	return sent.status === 'firing' && codes.includes(sent.code) && names.every(mentions);
}

export class Trial {
	readonly #rig: Rig;
	readonly #patience: Patience;
	readonly #outcome: Outcome = {
		...{ namedEpochs: null, namedInTime: false, cleared: false, clearedEpochs: null },
		...{ notifications: [], falseAlarms: 0, problems: [] },
	};
	/** The notifications that the case calls for. */
	readonly #expected: Notification[] = [];

	constructor(rig: Rig, patience: Patience) {
		this.#rig = rig;
		this.#patience = patience;
	}

	/** Takes every notification since the previous trial, so that none goes unjudged. */
	async run(each: Fault | Routine): Promise<Outcome> {
		const outcome = this.#outcome;
		try {
			await this.#untilHealthy('before the case');
			if ('inject' in each) await this.#breakAndRepair(each);
			else await each.perform(this.#rig);
			if ('loss' in each) await this.#awaitLoss(each.loss);
			else await this.#untilHealthy('after the case');
			outcome.cleared = outcome.clearedEpochs !== null;
		} catch (error) {
			outcome.problems.push((error as Error).message);
		}
		const firing = this.#rig.takeNotifications().filter(({ status }) => status === 'firing');
		outcome.notifications = firing.map(({ code, text }) => `${code}: ${text}`);
		outcome.falseAlarms = firing.filter((sent) => !this.#expected.includes(sent)).length;
		if (outcome.falseAlarms > 0) outcome.problems.push(`notifications that name no new cause: ${outcome.falseAlarms}`);
		return outcome;
	}

	async #breakAndRepair(fault: Omit<Fault, 'layout'>): Promise<void> {
		const rig = this.#rig;
		const outcome = this.#outcome;
		const { namingMs, holdMs } = this.#patience;
		const earlier = rig.notifications.length;
		const names = fault.names(rig);
		const repair = await fault.inject(rig);
		const brokenMs = performance.now();
		const naming = () => rig.notifications.slice(earlier).filter((sent) => namesCause(fault, names, sent));
		const cause = await this.#notification(
			`no ${fault.codes.join(' or ')} names ${names.join(' and ')}`,
			() => naming()[0],
		);
		this.#expected.push(cause);
		// The slower of two faults counts.
		outcome.namedEpochs = Math.max(outcome.namedEpochs ?? 0, this.#epochsSince(brokenMs));
		outcome.namedInTime = outcome.namedEpochs * rig.layout.epochMs <= namingMs;
		if (!outcome.namedInTime) outcome.problems.push(`the cause was named only after ${outcome.namedEpochs} epochs`);

		const resolved = () => rig.notifications.find(({ id, status }) => id === cause.id && status === 'resolved');
		await this.#checkVerdicts(fault, 'at the notification');
		if (fault.meanwhile) await this.#breakAndRepair(fault.meanwhile);
		await sleep(Math.max(0, brokenMs + holdMs - performance.now()));
		await this.#checkVerdicts(fault, 'before the repair');
		if (resolved()) outcome.problems.push('the alarm was resolved before the repair');
		try {
			checkCommands(cause.fix);
		} catch (error) {
			outcome.problems.push((error as Error).message);
		}

		this.#expected.push(...naming().slice(1, fault.sides ?? 1));
		outcome.clearedEpochs = null;
		await repair(new Operator(rig, cause.fix));
		const repairedMs = performance.now();
		await this.#notification('the alarm did not clear after the printed fix', resolved);
		outcome.clearedEpochs = this.#epochsSince(repairedMs);
	}

	/** It then waits, so that the consequences of the loss have time to be sent. */
	async #awaitLoss(loss: NonNullable<Fault['loss']>): Promise<void> {
		const rig = this.#rig;
		const find = () => rig.notifications.find((sent) => namesCause(loss, loss.names(rig), sent));
		const sent = await this.#notification(`no ${loss.codes.join(' or ')} follows the repair`, find);
		this.#expected.push(sent);
		await sleep(this.#patience.holdMs / 2);
		if (rig.notifications.some(({ id, status }) => id === sent.id && status === 'resolved'))
			this.#outcome.problems.push('the loss was reported as resolved');
		await loss.check(rig);
	}

	async #checkVerdicts({ isHarmless, miner = MINER }: Omit<Fault, 'layout'>, when: string): Promise<void> {
		if (isHarmless) return;
		const safe = (await this.#views())
			.filter(({ verdicts }) => verdicts[`f0${miner}`] === 'safe')
			.map(({ name }) => name);
		if (safe.length > 0) this.#outcome.problems.push(`the verdict was safe ${when} on ${safe.join(', ')}`);
	}

	async #notification(failure: string, find: () => Notification | undefined): Promise<Notification> {
		const endMs = performance.now() + this.#patience.waitMs;
		for (; performance.now() < endMs; await sleep(POLL_MS)) {
			const found = find();
			if (found) return found;
		}
		throw new Error(`${failure}; ${JSON.stringify(await this.#views())}`);
	}

	async #untilHealthy(when: string): Promise<void> {
		const endMs = performance.now() + this.#patience.waitMs;
		for (; ; await sleep(ASK_MS)) {
			const unwell = (await this.#views()).filter((view) => !isHealthy(view));
			if (unwell.length === 0) return;
			if (performance.now() > endMs) throw new Error(`the mesh is not healthy ${when}: ${JSON.stringify(unwell)}`);
		}
	}

	#views(): Promise<View[]> {
		return Promise.all(this.#rig.running.map(viewOf));
	}

	#epochsSince(startMs: number): number {
		return Math.round((10 * (performance.now() - startMs)) / this.#rig.layout.epochMs) / 10;
	}
}

/** What a node tells an operator who asks it. */
interface View {
	readonly name: string;
	/** By miner: `safe`, or another state with its cause. */
	readonly verdicts: Readonly<Record<string, string>>;
	readonly problems: readonly string[];
}

async function viewOf(node: ClusterNode): Promise<View> {
	const { name } = node;
	try {
		const [{ incidents }, { verdicts }] = await Promise.all([node.get('/alerts'), node.get('/verdicts')]);
		const states = verdicts.map(({ miner, state, cause }) => [miner, state === 'safe' ? state : `${state} (${cause})`]);
		const problems = incidents.map(({ code, subject, detail }) => `${code} ${subject}: ${detail}`);
		return { name, verdicts: Object.fromEntries(states), problems };
	} catch (error) {
		return { name, verdicts: {}, problems: [(error as Error).message] };
	}
}

function isHealthy({ verdicts, problems }: View): boolean {
	const states = Object.values(verdicts);
	return problems.length === 0 && states.length > 0 && states.every((state) => state === 'safe');
}
