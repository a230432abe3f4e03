/** Plays a plan: it starts the mesh, breaks it, watches the next deadline, and repairs it. */
import { hash } from 'node:crypto';
import { Random } from '../random.ts';
import { allOf, type Repair } from './faults/fault.ts';
import { FAULTS } from './faults/index.ts';
import type { Machine } from './machine.ts';
import { ACTING_EPOCHS, type Finding, type Harm, judgeAftermath, judgeCount, judgeHarm } from './oracle.ts';
import { DUE, type Plan, START_EPOCHS, VERDICT_EPOCHS } from './plan.ts';
import { RECEIVER_HOST } from './receivers.ts';
import { World } from './world.ts';

export interface Played {
	readonly findings: readonly Finding[];
	/** Equal for two runs in which every timer, log line and notification is the same. */
	readonly digest: string;
	readonly trace: readonly string[];
}

const REPAIR_EPOCHS = 40;
/** This many miners win a block after the verdicts. */
const WINNERS = 5;

export async function play(plan: Plan): Promise<Played> {
	const trace: string[] = [];
	const findings = await judge(plan, trace);
	return { findings, trace, digest: hash('sha256', trace.join('\n')) };
}

async function judge(plan: Plan, trace: string[]): Promise<Finding[]> {
	using stack = new DisposableStack();
	const start = async (): Promise<World> => {
		const world = stack.use(await World.start(plan.layout, plan.seed));
		const at = trace.length;
		stack.defer(() => trace.splice(at, 0, ...traceOf(world)));
		return world;
	};
	const world = await start();
	const unready = await settle(world, plan, START_EPOCHS - 1, 'at the start');
	if (unready.length > 0) return unready;
	const repair = await inject(world, plan);
	const harm = await watch(world, plan);
	const findings = judgeHarm(plan, harm);
	const judgeRepair = async (broken: World, undo: Repair): Promise<Finding[]> => {
		await undo();
		const left = await settle(broken, plan, REPAIR_EPOCHS, 'after the repair');
		const isCounted = findings.some(({ rule }) => rule === 'extraNotifications');
		return [...findings, ...left, ...(isCounted ? [] : judgeCount(plan, broken.notifications, harm.sides))];
	};
	if (harm.lostPower.length + harm.lostBlocks.length === 0) return await judgeRepair(world, repair);
	// Lost power takes a day to return. So the same faults strike again, and this time the repair comes before the challenge.
	const again = await start();
	return await judgeRepair(again, await inject(again, plan));
}

/** Returns when the verdicts are due. */
async function inject(world: World, { faults }: Plan): Promise<Repair> {
	const repairs: Repair[] = [];
	for (const { kind, place, epoch } of faults) {
		await world.runTo(epoch);
		world.logOf('fault').warn({ place }, kind);
		repairs.unshift(await FAULTS[kind].inject(world, ...place.split(' ')));
	}
	await world.runTo(faults.at(-1).epoch + VERDICT_EPOCHS);
	return allOf([() => world.logOf('fault').warn({}, 'repair'), ...repairs]);
}

async function watch(world: World, plan: Plan): Promise<Harm> {
	const { chain, callers } = world;
	const sides = sidesOf(world);
	let [verdicts, verdictEpoch] = [await world.verdicts(), chain.height];
	const { miners } = plan.layout;
	const { close } = chain.deadline(miners[0].id, DUE);
	const lostBlocks = await mineBlocks(world, plan);
	const isHidden = plan.faults.some(({ kind }) => FAULTS[kind].showsInDeadline?.(plan.layout));
	const landed = new Set<number>();
	while (chain.height < close - 1 && landed.size < miners.length) {
		await world.runTo(chain.height + 1);
		if (isHidden && chain.height === close - ACTING_EPOCHS) {
			const later = (await world.verdicts()).filter(({ state }) => state === 'safe');
			[verdicts, verdictEpoch] = [[...verdicts.filter(({ state }) => state !== 'safe'), ...later], chain.height];
		}
		for (const { id } of miners) if (!landed.has(id) && chain.hasLanded(id, DUE)) landed.add(id);
	}
	const addresses = (ids: readonly { id: number }[]): string[] => ids.map(({ id }) => `f0${id}`);
	// The mesh of a standby miner cannot rely on the caller, which nevertheless sends first.
	const isSaved = ({ id, mode }): boolean =>
		callers.some(({ provedAlone }) => provedAlone.has(id) || mode === 'standby');
	return {
		...{ verdicts, verdictEpoch, close, sides, lostBlocks, notifications: [...world.notifications] },
		lostPower: addresses(miners.filter(({ id }) => !landed.has(id) || chain.faults(id).length > 0)),
		savedByCaller: addresses(miners.filter(isSaved)),
	};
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
async function settle(world: World, plan: Plan, epochs: number, when: string): Promise<Finding[]> {
	let findings: Finding[] = [];
	await world.find(async () => {
		findings = judgeAftermath(plan, { verdicts: await world.verdicts(), notifications: world.notifications }, when);
		return findings.length === 0;
	}, epochs);
	const exits = world.machines.filter(({ isRunning }) => !isRunning);
	return [
		...findings,
		...exits.map(({ name, failure }) => ({
			rule: 'unresolved' as const,
			detail: `${name} exited: ${String(failure)}`,
		})),
	];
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
		for (const receiver of new Set(able.flatMap(({ layout }) => layout.receivers)))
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
