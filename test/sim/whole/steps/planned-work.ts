/**
 * A provider with a day of history, whose operator asks `maintenance` before each piece of work. Moments count the epochs
 * from the challenge of deadline 2, which opens at 20 and closes at 80. Deadline 1 has landed at -35.
 */
import assert from 'node:assert/strict';
import { START_WALL_MS } from '../fakes/time.ts';
import { type Layout, type MachineLayout, type Mode, range } from '../layout.ts';
import { World } from '../world.ts';
import { epochsOf } from './deadline-steps.ts';
import { json, run } from './operator-steps.ts';

const EPOCH_MS = 4_000;
const MINUTE_EPOCHS = 60_000 / EPOCH_MS;
const DAY_EPOCHS = 2880;
const CHALLENGE = epochsOf(2).challenge + DAY_EPOCHS;
const DEADLINES = range(14, 1);
const START_EPOCHS = { lotus: 1, damocles: 10, curio: 20 };

export const MAIN: MachineLayout = {
	name: 'main',
	roles: ['chain', 'storage'],
	disks: { '/a': { 1000: DEADLINES }, '/b': { 1000: DEADLINES.map((index) => index + 100) } },
	runs: ['miner-software', 'full-node'],
	fullNodes: [-1],
	hasRecord: true,
	receivers: ['ops'],
};

/** It stays up, and uses the full node of the miner software. */
export const WITNESS: MachineLayout = {
	name: 'witness',
	roles: ['chain'],
	fullNodes: [-1],
	hasRecord: true,
	receivers: ['ops'],
};

interface Options {
	readonly caller?: Layout['caller'];
	readonly mode?: Mode;
	/** The epochs by which the last deadlines of the previous day were late. */
	readonly delays?: readonly number[];
	readonly moment?: number;
	/** The time of one proof, in the miner software and in the mesh. */
	readonly proofEpochs?: number;
}

export const now = (world: World): number => world.chain.height - CHALLENGE;
export const runTo = (world: World, moment: number): Promise<void> => world.runTo(CHALLENGE + moment);

export async function startProvider(machines: readonly MachineLayout[], options: Options = {}): Promise<World> {
	const { caller = 'lotus', mode = 'watch', delays = [], moment = -12, proofEpochs = 23 } = options;
	const miners = [
		{ id: 1000, mode, deadlines: Object.fromEntries(DEADLINES.map((index) => [index, [index, index + 100]])) },
	];
	const times = { epochMs: EPOCH_MS, proveMs: (proofEpochs + 0.5) * EPOCH_MS, startEpoch: CHALLENGE - 61 };
	using stack = new DisposableStack();
	const world = stack.use(await World.create({ machines, miners, caller, pollMs: 1_000, ...times }));
	const usual = START_EPOCHS[caller] + proofEpochs + 1;
	const history = DEADLINES.toReversed().map((deadline, i) => pastLanding(deadline, usual + (delays[i] ?? 0)));
	// A node needs a proof of its own before it counts on its slots.
	if (machines.every(({ roles }) => !roles.includes('prover'))) await runTo(world, moment - 12);
	for (const machine of world.machines) {
		await machine.store.write(history);
		if (machine.layout.roles.includes('chain')) await machine.installToken('sign');
		await machine.start();
	}
	await runTo(world, moment);
	stack.move();
	return world;
}

function pastLanding(deadline: number, landing: number) {
	const { challenge, close } = epochsOf(deadline);
	const unknown = 'skipped prover signer proveMs stepMs message includedAt gasUsed fee marginMs leadMs'.split(' ');
	const row = {
		...Object.fromEntries(unknown.map((key) => [key, null])),
		work: '0'.repeat(64),
		kind: 'post',
		miner: 'f01000',
		deadline,
		partition: 0,
		close,
		outcome: 'posted',
		sectors: 2,
		marginEpochs: close - challenge - landing,
		wallMs: START_WALL_MS + (close - CHALLENGE) * EPOCH_MS,
	};
	const value = Buffer.from(JSON.stringify({ change: deadline, row }));
	return { type: 'put', key: `history/row/f01000/${close}/0`, value } as const;
}

function question(part: string, epochs: number): string {
	return `maintenance ${part} --minutes ${Math.ceil(epochs / MINUTE_EPOCHS)}`;
}

/** The first and the last moment of the first window with this many epochs. */
export async function windowFor(world: World, part: string, epochs = 15): Promise<{ from: number; until: number }> {
	const { interval } = await json(world.running[0], question(part, epochs));
	assert.ok(interval, 'there is a window');
	const from = now(world) + Math.round(interval.startInMs / EPOCH_MS);
	return { from, until: from + Math.round(((interval.endWallMs ?? Infinity) - interval.startWallMs) / EPOCH_MS) };
}

/** Types the printed mutes, and returns the last moment of the window. */
export async function announce(world: World, part: string, epochs = 15): Promise<number> {
	const answer = await run(world.running[0], question(part, epochs));
	assert.match(answer, /can be down from now/);
	const { until } = await windowFor(world, part, epochs);
	for (const [line] of answer.matchAll(/alerts mute .*/g)) await run(world.running[0], line);
	await world.epochs(0.5);
	return until;
}

/** Asks for the rest of the window, as soon as that is a whole number of minutes. */
export async function announceAll(world: World, part: string): Promise<number> {
	for (;;) {
		const epochs = (await windowFor(world, part)).until - now(world);
		if (epochs % MINUTE_EPOCHS === 0) return announce(world, part, epochs);
		await runTo(world, now(world) + (epochs % MINUTE_EPOCHS));
	}
}

/** `part` is a member, `--software` or `--full-node`. */
export async function takeDown(world: World, part: string, until: number): Promise<void> {
	const programs = { '--software': world.callers, '--full-node': world.chain.fullNodes.slice(-1) }[part] ?? [];
	const machine = world.machines.find(({ name }) => name === part);
	machine?.switchOff();
	for (const program of programs) program.kill();
	await runTo(world, until);
	await machine?.switchOn();
	for (const program of programs) await program.start();
}

export async function assertLanded(world: World): Promise<void> {
	await world.until('the proof', () => world.chain.hasLanded(1000, 2), 80 - now(world));
	await world.epochs(3);
	assert.deepEqual(world.chain.faults(1000), []);
}

/** The moment and the text of each notification of this severity. */
export function sent({ notifications }: World, wanted = 'critical'): string[] {
	return notifications
		.filter(({ status, severity }) => status === 'firing' && severity === wanted)
		.map(({ epoch, text }) => `${epoch - CHALLENGE} ${text}`);
}
