/** Plays one cell, and reads its result from the chain. As a child process, this file plays each cell that it is sent. */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { RECORDED_CURVES } from '../../../support/progress-curves.ts';
import { playInChildren, servePlays } from '../children.ts';
import { range } from '../layout.ts';
import { EPOCH_MS, START_EPOCHS } from '../operator/draw.ts';
import { rememberLandings, rememberProofs } from '../operator/proof-times.ts';
import { deleteFiles, disksWith } from '../sectors.ts';
import { World } from '../world.ts';
import { type Cell, CLOSE, cellOf, OPEN, OWN_END_EPOCH, softwareEndEpoch } from './cell.ts';
import { FAILURES } from './failures.ts';
import { slowPace } from './pace.ts';
import { CHALLENGE, layoutOf, MINER } from './site.ts';
import { STEPS } from './steps.ts';

export interface Result {
	/** The sectors that became faulty although their files are whole. */
	readonly lost: number;
	/** The epoch in which each deadline landed, or undefined. */
	readonly landings: readonly (number | undefined)[];
	/** False if every proof had landed before the moment of the failure. */
	readonly hasStruck: boolean;
	/** The miner software has used its own prover. */
	readonly hasProvedAlone: boolean;
	/** What a reader needs to explain a loss: when the proofs landed, who made them, and what the operator was told. */
	readonly summary: string;
	readonly trace?: readonly string[];
}

/** The damage appears here, so the mesh may not know of it at the challenge. */
const DAMAGE_EPOCH = -4;
const CELLS_PER_PROCESS = 60;

/** `take` gets each name with its `Result` and `cpuMs`, or with an `error`. */
export function playCells(names: readonly string[], options: { jobs: number }, take): Promise<void> {
	const children = { file: import.meta.filename, jobs: options.jobs, casesPerProcess: CELLS_PER_PROCESS };
	const cases = names.map((name) => ({ name, options }));
	return playInChildren(children, cases, ({ name }, result = { error: 'the simulator crashed' }) => take(name, result));
}

async function playCell(name: string, { trace = false, realPace = false } = {}): Promise<Result> {
	using _pace = realPace ? undefined : slowPace();
	const cell = cellOf(name);
	using world = await World.create(layoutOf(cell));
	let hasProvedAlone = false;
	await prepare(world, cell, () => (hasProvedAlone = true));
	await world.runTo(CHALLENGE + Math.min(DAMAGE_EPOCH, cell.moment));
	const damaged = damage(world, cell);
	const { landings, hasStruck } = await strikeAndWatch(world, cell, damaged);
	const lost = world.chain.faults(MINER).filter((sector) => !damaged.includes(sector)).length;
	const result = {
		lost,
		landings,
		hasStruck,
		hasProvedAlone,
		summary: summarize(world, cell, landings),
		...(trace && { trace: traceOf(world) }),
	};
	for (const process of [...world.machines, ...world.callers]) process.kill();
	return result;
}

/** Starts a site that has worked for a day, and takes the operator's step. */
async function prepare(world: World, cell: Cell, onOwnProof: () => void): Promise<void> {
	const { mode, editConfig, take } = STEPS[cell.step];
	const [program] = world.callers;
	// Curio proves all partitions at once, and the others one batch after another.
	const batches = cell.provers && cell.program !== 'curio' ? 2 : 1;
	program.drawProofMs = () => {
		onOwnProof();
		return ((OWN_END_EPOCH[cell.own] - START_EPOCHS[cell.program]) * EPOCH_MS) / batches;
	};
	program.ownsFiles = true;
	// Standby lands before software that is always late, so no proof of that software is in the history.
	const hasLandedYesterday = mode === 'watch' || softwareEndEpoch(cell) < OWN_END_EPOCH['own-late'];
	if (mode !== 'active' && hasLandedYesterday) await rememberLandings(world, softwareEndEpoch(cell));
	const [, fallback] = world.chain.fullNodes;
	if (cell.fallback === 'dead-fallback') fallback.kill();
	if (cell.fallback === 'fallback-refuses-token') fallback.around = async () => ({ status: 401, body: '' });
	for (const machine of world.machines) {
		if (editConfig) machine.editConfig(editConfig);
		// A change of pace shows only in these reports.
		if (/^(prover-slows|nothing-fails)/.test(cell.failure)) machine.hardware.reportsPerProof = 100;
		machine.hardware.curve = RECORDED_CURVES[cell.variant] ?? RECORDED_CURVES['cpu-0.17'];
		if (machine.layout.roles.includes('prover')) await rememberProofs(world, machine, true);
		await machine.start();
	}
	await world.epochs(1);
	await take?.(world);
	assert.ok(world.chain.height <= CHALLENGE + DAMAGE_EPOCH, 'the step has ended before the damage');
}

/** Returns the sectors that nobody can prove. They are in the first deadline. */
function damage(world: World, cell: Cell): number[] {
	const { partitionSectors } = world.layout.miners[0];
	if (cell.damage === 'dead-partition') {
		deleteFiles(world, MINER, range(partitionSectors));
		return range(partitionSectors);
	}
	if (cell.damage === undefined) return [];
	const sector = partitionSectors + 1;
	disksWith(world, MINER, sector)[0].write(MINER, [sector], 'corrupt');
	return [sector];
}

/** Runs until each deadline has landed or closed. */
async function strikeAndWatch(
	world: World,
	cell: Cell,
	damaged: number[],
): Promise<Pick<Result, 'landings' | 'hasStruck'>> {
	const { chain } = world;
	const hasLanded = (deadline: number): boolean => {
		const { partitions, posted } = chain.miner(MINER).deadlines[deadline];
		return partitions.every(
			({ sectors }, index) => posted.has(index) || [...sectors].every((n) => damaged.includes(n)),
		);
	};
	const landings = [];
	let hasStruck = false;
	for (const deadline of cell.next ? [1, 2] : [1]) {
		const close = CHALLENGE + CLOSE + (deadline - 1) * (CLOSE - OPEN);
		// The faults of a missed deadline show in the epoch after its close.
		while (!hasLanded(deadline) && chain.height <= close) {
			if (!hasStruck && chain.height >= CHALLENGE + cell.moment) {
				world.logOf('table').warn({}, cell.failure);
				FAILURES[cell.failure].strike(world, cell.variant);
				hasStruck = true;
			}
			await world.runTo(chain.height + 1);
		}
		landings.push(chain.height <= close ? chain.height - CHALLENGE : undefined);
	}
	return { landings, hasStruck };
}

function summarize({ layout, callers, notifications }: World, cell: Cell, landings: (number | undefined)[]): string {
	const [{ deadlines }] = layout.miners;
	const told = notifications
		.filter(({ status }) => status === 'firing')
		.map(({ severity, code, epoch }) => `${severity === 'critical' ? 'page' : 'warning'} ${code}@${epoch - CHALLENGE}`);
	return [
		`${Object.values(deadlines).flat().length} sectors`,
		`landed ${landings.map((epoch) => epoch ?? 'never').join(' and ')}`,
		...(cell.step === 'attached' && callers[0].provedAlone.size > 0 ? ['Lotus proved or read by itself'] : []),
		...told,
	].join(', ');
}

function traceOf({ logs, notifications }: World): string[] {
	const lines = logs.map(({ epoch, source, message, facts }) => {
		const shown = { ...facts, ...(facts.error && { error: facts.error.message }) };
		return { epoch, text: `${source}: ${message} ${inspect(shown, { breakLength: Infinity, compact: true })}` };
	});
	return [...lines, ...notifications]
		.sort((a, b) => a.epoch - b.epoch)
		.map(({ epoch, text }) => `${epoch - CHALLENGE} ${text.replaceAll('\n', '\n     ')}`);
}

if (import.meta.main) {
	let usedBefore = { user: 0, system: 0 };
	servePlays(async ({ name, options }) => {
		const result = await playCell(name, options).catch((error: unknown) => ({ error: inspect(error) }));
		const { user, system } = process.cpuUsage(usedBefore);
		usedBefore = process.cpuUsage();
		return { ...result, cpuMs: Math.round((user + system) / 1_000) };
	});
}
