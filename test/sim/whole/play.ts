/**
 * Plays a plan: it starts the mesh, breaks it, watches the next deadline, and repairs it.
 *
 * 1. Three seeds in five begin with old trouble: a faulty or lost sector, or a dead server, mirror or spare prover.
 *    The operator may acknowledge or mute it. It is notified at least 17 epochs before the first fault, spares the
 *    next deadlines, and is never repaired.
 * 2. One seed in four gets a new sector, whose files arrive late.
 * 3. A fault from `test/sim/whole/faults` strikes. A seed without old trouble may get a second one.
 * 4. Just before the challenge, at least 20 epochs later, every running member gives its verdicts. The miner software
 *    mines a few blocks, and the deadline runs.
 * 5. The repair comes after the proofs, after the close, or one epoch before the earliest `epochsLeft` of the fault's
 *    critical messages runs out. If a page then says that Curio can pay again but has not sent its proofs, the
 *    operator runs its statement. The operator also follows a page that says how to restart a program that has dropped
 *    a partition, or how to end the alarm about a skip whose cause the mesh could not see.
 * 6. If acknowledged old trouble threatens sectors and nothing else was lost, their deadline passes.
 *
 * About one seed in twenty has a fault that passes by itself. It begins just before the challenge, and ends while 16
 * epochs and the time of all proofs remain. Only `needlessLoss`, `needlessPage`, `worseThanAlone` and `unresolved`
 * judge such a fault.
 */
import { Random } from '../common/random.ts';
import { endDoubt } from './end-doubt.ts';
import { allOf, type Repair } from './faults/fault.ts';
import { FAULTS } from './faults/index.ts';
import { provesToo, submits, unusedNumber } from './layout.ts';
import { ANNOUNCE_EPOCHS, recordLosses } from './lost-power.ts';
import type { Machine } from './machine.ts';
import { LATER, OLD_TROUBLES } from './old-trouble.ts';
import {
	ACTING_EPOCHS,
	countMessages,
	eventsOf,
	type Finding,
	HANDOVER_EPOCHS,
	type Harm,
	judgeAftermath,
	judgeHarm,
	judgeKnownLoss,
	judgeLosses,
	printedEnd,
} from './oracle.ts';
import { DUE, OLD_EPOCHS, type Plan, START_EPOCHS } from './plan.ts';
import { Curio } from './programs/curio.ts';
import { type Notification, RECEIVER_HOST } from './receivers.ts';
import { commit, disksWith, store } from './sectors.ts';
import { World } from './world.ts';

export interface Played {
	readonly findings: readonly Finding[];
	/** For the budget of a run: the faults that were notified, and the messages that a receiver got for them. */
	readonly faults?: number;
	readonly messages?: number;
	readonly summary?: string;
	readonly trace: readonly string[];
}

const REPAIR_EPOCHS = 40;
/** A mesh may wait this long for a fault to return. */
const PATIENT_EPOCHS = 60;
const HUNG_EPOCHS = 160;
const SILENCE = { forMs: 8 * 3_600_000, reason: 'known' };
/** This many miners win a block after the verdicts. */
const WINNERS = 5;

export async function play(plan: Plan): Promise<Played> {
	using world = await World.start(structuredClone(plan.layout), plan.seed);
	const judged = await judge(world, plan);
	return { ...judged, trace: traceOf(world) };
}

async function judge(world: World, plan: Plan): Promise<Omit<Played, 'trace'>> {
	const unready = await settle(world, { ...plan, old: undefined }, START_EPOCHS - 1, 'at the start');
	if (unready.length > 0) return { findings: unready };
	const losses = recordLosses(world);
	await age(world, plan);
	const harm = await watch(world, plan, await inject(world, plan));
	const epochs = REPAIR_EPOCHS + (plan.faults.some(({ kind }) => FAULTS[kind].flaps) ? 2 * PATIENT_EPOCHS : 0);
	const left = await settle(world, plan, epochs, 'after the repair', harm.lostPower);
	const findings = [...judgeHarm(plan, harm), ...left];
	const messages = countMessages(plan, harm) ?? 0;
	const isKnownThreat = plan.old?.answer === 'ack' && OLD_TROUBLES[plan.old.kind].costs === 'later';
	const fired = isKnownThreat && left.length === 0 ? await passOldDeadline(world) : undefined;
	// The latest loss may still have time for its page.
	const lossesSoFar = [...losses];
	const unpaged = (): Finding[] => judgeLosses(plan, harm, lossesSoFar, world.notifications);
	await world.find(() => unpaged().length === 0, HANDOVER_EPOCHS + ANNOUNCE_EPOCHS);
	findings.push(...unpaged());
	const further = judgeKnownLoss(fired ?? []);
	// A fault that has not shown yet must not pay for the extra messages of another.
	const faults = Math.min(messages, eventsOf(plan).length);
	return { findings: [...findings, ...further], faults, messages: messages + Math.min(1, further.length) };
}

/** Returns the messages that fire while old trouble takes its power. Undefined after a new loss, which has its own pages. */
async function passOldDeadline(world: World): Promise<Notification[] | undefined> {
	const { chain, layout, notifications } = world;
	const [first] = layout.miners;
	const pass = async (index: number): Promise<void> => {
		const due = layout.miners.filter(({ deadlines }) => index in deadlines);
		const { challenge, close } = chain.deadline(first.id, index);
		if (due.length === 0 || close > lastClose) return;
		await world.warpTo(challenge - HANDOVER_EPOCHS);
		await world.find(
			() => due.every(({ id }) => chain.miner(id).deadlines[index].posted.size > 0),
			close + 1 - chain.height,
		);
		await world.epochs(2 * HANDOVER_EPOCHS);
	};
	const lastClose = chain.deadline(first.id, LATER + 1).close;
	for (const index of [DUE, DUE + 1]) await pass(index);
	if (layout.miners.some(({ id }) => hasNewFaults(world, id))) return undefined;
	// With 30 s epochs, the first ack would run out before the deadline.
	await world.running[0].post('/alerts/ack', { ...SILENCE, forMs: 2 * SILENCE.forMs });
	await world.epochs(1);
	const seen = notifications.length;
	for (const index of [LATER, LATER + 1]) await pass(index);
	return notifications.slice(seen).filter(({ status }) => status === 'firing');
}

/** Plays what precedes the faults. */
async function age(world: World, { old, sealEpoch, faults, layout }: Plan): Promise<void> {
	if (old !== undefined) {
		await world.runTo(old.epoch);
		world.logOf('fault').warn({ place: old.place }, old.kind);
		await OLD_TROUBLES[old.kind].inject(world);
		await world.runTo(old.epoch + OLD_EPOCHS / 2);
		const terms = old.answer === 'mute' ? { ...SILENCE, node: old.place } : SILENCE;
		if (old.answer !== undefined) await world.running[0].post(`/alerts/${old.answer}`, terms);
	}
	if (sealEpoch === undefined) return;
	const [{ id, deadlines }] = layout.miners;
	const sector = unusedNumber(layout.miners[0]);
	await world.runTo(sealEpoch);
	commit(world, id, sector, LATER);
	await world.runTo(faults[0].epoch - 1);
	for (const disk of disksWith(world, id, deadlines[DUE][1])) store(world, id, sector, disk);
}

async function inject(world: World, { faults }: Plan): Promise<Repair> {
	const repairs: Repair[] = [];
	for (const { kind, place, epoch } of faults) {
		await world.runTo(epoch);
		world.logOf('fault').warn({ place }, kind);
		repairs.unshift(await FAULTS[kind].inject(world, ...place.split(' ')));
	}
	return allOf([() => world.logOf('fault').warn({}, 'repair'), ...repairs]);
}

/** Lets the deadline run, and repairs the faults when the plan says so. */
async function watch(world: World, plan: Plan, repair: Repair): Promise<Harm> {
	const { chain, callers, notifications } = world;
	const { miners } = plan.layout;
	const { challenge, open, close } = chain.deadline(miners[0].id, DUE);
	const kinds = plan.faults.map(({ kind }) => FAULTS[kind]);
	// A proof that hangs looks like a slow one until its time limit.
	const isHidden = kinds.some((kind) => kind.showsInDeadline?.(plan.layout) || kind.needsProof);
	const isTimed = plan.repair === 'before the printed time';
	const dueEpoch = (): number => plan.passEpoch ?? (isTimed ? printedEnd(plan, notifications) - 1 : Infinity);
	const sides = sidesOf(world);
	const informed = informedOf(world);
	const landed = new Set<number>();
	let repairEpoch: number | undefined;
	const runTo = async (height: number): Promise<void> => {
		while (chain.height < height && landed.size < miners.length) {
			await world.runTo(chain.height + 1);
			for (const { id } of miners) if (!landed.has(id) && chain.hasLanded(id, DUE)) landed.add(id);
			if (repairEpoch !== undefined || chain.height < dueEpoch()) continue;
			repairEpoch = chain.height;
			await repair();
			if (isTimed) await askAgain(world);
		}
	};
	await runTo(challenge - 1);
	const verdicts = await world.verdicts();
	const lostBlocks = isTimed || plan.repair === 'by itself' ? [] : await mineBlocks(world, plan);
	await runTo(isHidden ? close - ACTING_EPOCHS : open);
	const laterVerdicts = await world.verdicts();
	await runTo(close - 1);
	const addresses = (ids: readonly { id: number }[]): string[] => ids.map(({ id }) => `f0${id}`);
	const lostPower = addresses(miners.filter(({ id }) => !landed.has(id) || hasNewFaults(world, id)));
	const isRepairedInTime = repairEpoch !== undefined;
	if (!isRepairedInTime) {
		if (landed.size < miners.length || plan.repair === 'after the close')
			await world.runTo(close + 2 * HANDOVER_EPOCHS);
		if (kinds.some(({ showsAsLoss }) => showsAsLoss)) await world.epochs(ANNOUNCE_EPOCHS);
		// A spare's rehearsed proof counts as hung only after 64 usual proof times.
		if (kinds.some(({ stallsProofs }) => stallsProofs) && lostPower.length === 0) {
			// A real job cancels that proof, so its time starts again with the last challenge.
			const end = challenge + (DUE + 1 in miners[0].deadlines ? close - open : 0) + HUNG_EPOCHS;
			await world.find(() => notifications.some(({ epoch }) => epoch >= plan.faults[0].epoch), end - chain.height);
			await world.epochs(HANDOVER_EPOCHS);
		}
		repairEpoch = chain.height;
		await repair();
	}
	// A mesh that sends cannot rely on the caller, which may nevertheless land the proofs.
	const isSaved = (miner): boolean =>
		callers.some(({ provedAlone }) => provedAlone.has(miner.id)) || (submits(miner) && provesToo(plan.layout, miner));
	return {
		verdicts,
		laterVerdicts,
		informed,
		challenge,
		close,
		repairEpoch,
		isRepairedInTime,
		sides,
		lostPower,
		lostBlocks,
		savedByCaller: addresses(miners.filter(isSaved)),
		notifications: [...notifications],
	};
}

/** Old faults lie in a later deadline. */
function hasNewFaults({ chain }: World, miner: number): boolean {
	const due = chain.miner(miner).deadlines.slice(0, LATER);
	return due.some(({ partitions }) => partitions.some(({ faults }) => [...faults].length > 0));
}

/** Curio does not repeat a partition that has failed. The operator makes it, if a message says how. */
async function askAgain({ callers: [caller], notifications, running }: World): Promise<void> {
	if (!(caller instanceof Curio)) return;
	const texts = notifications.map(({ text }) => text);
	// A message about several miners has the statement for one, and points to the others.
	for (const machine of texts.some((text) => text.includes('alerts show --all')) ? running : [])
		for (const { fix = '' } of (await machine.get('/alerts')).incidents) texts.push(fix);
	for (const text of texts) caller.executeAll(text);
}

/** Funds that come late do not make Curio send the next deadline either. The operator follows the page that says so. */
function sendAgain({ callers: [caller] }: World, notifications: readonly Notification[]): void {
	if (!(caller instanceof Curio)) return;
	for (const { code, text } of notifications) if (code === 'sender-refused') caller.executeAll(text);
}

/** Returns the miners that lost their block. */
async function mineBlocks(world: World, { seed, layout }: Plan): Promise<string[]> {
	const random = Random.of(seed, 'blocks');
	const lost: string[] = [];
	for (const { id, deadlines } of layout.hasWinning ? random.some(layout.miners, WINNERS) : []) {
		const caller = world.callers.find(({ miners }) => miners.some((miner) => miner.id === id));
		await world.runTo(world.chain.height + 1);
		if (!(await world.time.during(caller.mine(id, random.pick(deadlines[DUE]))))) lost.push(`f0${id}`);
	}
	return lost;
}

/** Waits until nothing is left to find, and otherwise returns what is. */
async function settle(
	world: World,
	plan: Plan,
	epochs: number,
	when: string,
	lost: readonly string[] = [],
): Promise<Finding[]> {
	let findings: Finding[] = [];
	let read = world.notifications.length;
	// One of two faults can hide the other. After a single fault that the mesh can see, a doubt is a defect.
	const mayHideCause = plan.faults.length > 1 || FAULTS[plan.faults[0].kind].showsAsLoss;
	let hasEndedDoubt = false;
	await world.find(async () => {
		if (mayHideCause && !hasEndedDoubt) hasEndedDoubt = await endDoubt(world);
		sendAgain(world, world.notifications.slice(read));
		read = world.notifications.length;
		const faulty = plan.layout.miners.flatMap(({ id }) => (hasNewFaults(world, id) ? `f0${id}` : []));
		const { notifications } = world;
		findings = judgeAftermath(
			plan,
			{ verdicts: await world.verdicts(), notifications, lostPower: [...lost, ...faulty] },
			when,
		);
		return findings.length === 0;
	}, epochs);
	const exits = world.machines.filter(({ name, isRunning }) => !isRunning && name !== plan.old?.place);
	return [
		...findings,
		...exits.map(({ name, failure }) => ({
			rule: 'unresolved' as const,
			detail: `${name} exited: ${String(failure)}`,
		})),
	];
}

/** The members that reach every running member, most of the mesh, and the chain nodes that watch a caller. */
function informedOf({ machines, running, network, layout }: World): string[] {
	const chainNodes = machines.filter((machine) => machine.layout.roles.includes('chain'));
	const seesChain = chainNodes.length > 0 && chainNodes.every((machine) => running.includes(machine));
	// A caller needs only its adapter and a prover, which may be working behind a broken link.
	const away = machines.filter((machine) => !running.includes(machine)).map((machine) => machine.layout);
	if (away.some(({ hasAdapter }) => hasAdapter) && away.some(({ roles }) => roles.includes('prover'))) return [];
	if (2 * running.length <= machines.length || (layout.caller !== undefined && !seesChain)) return [];
	return running.filter((one) => running.every(({ id }) => !network.isSilent(id, one.id))).map(({ name }) => name);
}

function sidesOf({ running, network, web }: World): Record<string, number> {
	const groups: Machine[][] = [];
	for (const machine of running) {
		const joined = groups.filter((group) => group.some(({ id }) => !network.isSilent(id, machine.id)));
		for (const group of joined) groups.splice(groups.indexOf(group), 1);
		groups.push([machine, ...joined.flat()]);
	}
	const sides: Record<string, number> = {};
	for (const group of groups) {
		const able = group.filter(({ host }) => !web.isBlocked(host, RECEIVER_HOST));
		for (const receiver of new Set(able.flatMap(({ layout }) => layout.receivers ?? [])))
			sides[receiver] = (sides[receiver] ?? 0) + 1;
	}
	return sides;
}

function traceOf({ logs, notifications, time, folder }: World): string[] {
	const plain = (key: string, value: unknown): unknown => {
		// Lotus's sessions are random, and decide nothing.
		if (key === 'session') return undefined;
		return value instanceof Error ? value.message : typeof value === 'bigint' ? `${value}` : value;
	};
	const lines = [
		...logs.map(
			({ epoch, ms, source, message, facts }) => `${epoch} ${ms} ${source}: ${message} ${JSON.stringify(facts, plain)}`,
		),
		...notifications.map(({ epoch, receiver, text }) => `${epoch} to ${receiver}: ${text}`),
		`${time.fired} timers`,
	];
	return lines.map((line) => line.replaceAll(folder, ''));
}
