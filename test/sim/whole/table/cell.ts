/**
 * A cell's values, and its name. A name is STEP/FAILURE/MOMENT, followed by the words of its circumstances:
 *
 *     attached/prover-restarts/45/lotus/tight/own-fast/two-provers
 *
 * Epochs count from the challenge. A deadline opens at 20 and closes at 80, and the next one is challenged at 60.
 */
import type { CallerKind } from '../layout.ts';
import { START_EPOCHS } from '../operator/draw.ts';
import { FAILURES } from './failures.ts';
import { STEPS } from './steps.ts';

export interface Cell {
	readonly step: string;
	readonly failure: string;
	/** The epoch of the failure. */
	readonly moment: number;
	readonly variant?: string;
	readonly program: CallerKind;
	readonly load: keyof typeof PROOF_EPOCHS;
	readonly own?: keyof typeof OWN_END_EPOCH;
	readonly provers?: 'two-provers';
	readonly damage?: 'bad-sector' | 'dead-partition';
	readonly fallback?: 'dead-fallback' | 'fallback-refuses-token';
	readonly next?: 'next-deadline';
}

export const [OPEN, CLOSE] = [20, 80];
/** Standby's usual time, and the start of the safety margin. */
const [STANDBY_EPOCH, MARGIN_EPOCH] = [CLOSE - 20, CLOSE - 8];
/** A deadline has this many partitions for each prover. They are also one batch of lotus-miner or Damocles. */
export const PARTITIONS_PER_PROVER = 3;
/** The time of one proof in the mesh. With `in-margin`, the last one ends inside the safety margin. */
const PROOF_EPOCHS = { easy: 4, medium: 10, tight: 22, 'in-margin': 24, 'just-fits': 25, overloaded: 30 };
/** When the miner software's own prover ends a deadline. A slow one ends after standby's usual time. */
export const OWN_END_EPOCH = { 'own-fast': 26, 'own-slow': 64, 'own-late': 69, 'own-too-slow': 90 };

/**
 * The values that are drawn for each circumstance, in the order of a name. An undefined one has no word. A second
 * deadline doubles a cell's cost, so it is drawn less often.
 */
export function circumstancesOf({ step, failure }: Pick<Cell, 'step' | 'failure'>): Record<string, readonly string[]> {
	const { programs, mode, hasNoFallback } = STEPS[step];
	const { variants = [undefined], part } = FAILURES[failure];
	// Healthy software proves in time, unless it is attached.
	const ownSpeeds = ['own-fast', 'own-slow', ...(mode === 'watch' ? ['own-too-slow'] : [])];
	return {
		variant: variants,
		program: programs,
		load: ['easy', 'medium', 'tight', 'in-margin', 'overloaded'],
		own: hasNoFallback ? [undefined] : ownSpeeds,
		provers: [undefined, 'two-provers'],
		damage: [undefined, 'bad-sector', 'dead-partition'],
		fallback: part === 'full-node' ? [undefined, 'dead-fallback', 'fallback-refuses-token'] : [undefined],
		next: [undefined, undefined, 'next-deadline'],
	};
}

export function nameOf(cell: Cell): string {
	const words = Object.keys(circumstancesOf(cell)).flatMap((key) => cell[key] ?? []);
	return [cell.step, cell.failure, cell.moment, ...words].join('/');
}

/** Undefined unless this is a whole name. The cell need not be in the table. */
export function cellOf(name: string): Cell | undefined {
	const [step, failure, moment, ...words] = name.split('/');
	if (!Object.hasOwn(STEPS, step) || !Object.hasOwn(FAILURES, failure) || !/^-?\d+$/.test(moment)) return undefined;
	const cell = { step, failure, moment: Number(moment) } as Cell;
	const circumstances = { ...circumstancesOf(cell), load: Object.keys(PROOF_EPOCHS) };
	if (!STEPS[step].hasNoFallback) circumstances.own = Object.keys(OWN_END_EPOCH);
	for (const [key, values] of Object.entries(circumstances)) {
		cell[key] = values.find((value) => words.includes(value));
		if (!values.includes(cell[key])) return undefined;
	}
	return nameOf(cell) === name ? cell : undefined;
}

/**
 * Attached lotus-miner and Damocles ask for one batch at a time, so two provers need four rounds instead of three. Their
 * proofs are shorter by as much, which gives a load the same end in every cell.
 */
export function proofEpochsOf({ step, program, load, provers }: Cell): number {
	const hasFourRounds = STEPS[step].mode === 'watch' && program !== 'curio' && provers !== undefined;
	return PROOF_EPOCHS[load] * (hasFourRounds ? 3 / 4 : 1);
}

/** When the mesh would have the last proof if nothing failed. Attached software asks for them at its own time. */
export function meshEndEpoch({ step, program, load }: Cell): number {
	return (STEPS[step].mode === 'watch' ? START_EPOCHS[program] : 0) + PARTITIONS_PER_PROVER * PROOF_EPOCHS[load];
}

/** When the miner software would send if nothing failed, and the mesh sent nothing. */
export function softwareEndEpoch(cell: Cell): number {
	const isServed = STEPS[cell.step].mode === 'watch' && meshEndEpoch(cell) < CLOSE;
	return isServed ? Math.max(OPEN + 4, meshEndEpoch(cell)) : (OWN_END_EPOCH[cell.own] ?? Infinity);
}

/** When the last proof would be sent if nothing failed. */
export function sendEpoch(cell: Cell): number {
	const { mode, sendsFirst } = STEPS[cell.step];
	// A dead partition saves a round, unless two provers share the five others.
	const sharesFive = cell.provers && proofEpochsOf(cell) === PROOF_EPOCHS[cell.load];
	const savedEpochs = cell.damage === 'dead-partition' && !sharesFive ? proofEpochsOf(cell) : 0;
	const meshEnd = meshEndEpoch(cell) - savedEpochs;
	if (mode === 'watch') return meshEnd < CLOSE ? Math.max(OPEN + 4, meshEnd) : softwareEndEpoch(cell);
	const turn = mode === 'standby' && !sendsFirst ? STANDBY_EPOCH : OPEN + 1;
	// The damage is in the first of two batches, so a hold ends halfway, when the software has sent that one.
	const hasTwoBatches = cell.provers && cell.program !== 'curio';
	const halfway = hasTwoBatches ? (START_EPOCHS[cell.program] + softwareEndEpoch(cell)) / 2 : Infinity;
	// The mesh then needs only the proofs of the second batch, and may happen to make those in its first two rounds.
	const neededEnd = cell.damage ? Math.min(meshEnd, Math.max(halfway, 2 * proofEpochsOf(cell))) : meshEnd;
	return Math.min(softwareEndEpoch(cell), Math.max(turn, Math.min(holdEndEpoch(cell), halfway), neededEnd));
}

/** The mesh holds a batch that lacks sectors, as long as it expects a better one from the software. */
function holdEndEpoch({ step, program, damage }: Cell): number {
	if (damage === undefined || step === 'taken-over') return 0;
	if (damage === 'bad-sector') return ['standby', 'sending-first'].includes(step) ? MARGIN_EPOCH : STANDBY_EPOCH;
	// Curio sends each partition alone.
	if (program === 'curio') return 0;
	return step === 'taken-over-no-evidence' ? MARGIN_EPOCH : CLOSE - 3;
}
