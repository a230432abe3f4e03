/**
 * Lists the cells of the table: one for each step, failure and moment, and four short lists.
 *
 * A cell's circumstances are drawn from a hash of its step, failure and moment, so a new step or failure renames no other
 * cell. cells.test.ts checks that the table has each pair of values.
 */
import { RECORDED_CURVES } from '../../../support/progress-curves.ts';
import { Random } from '../../common/random.ts';
import { range } from '../layout.ts';
import { type Cell, CLOSE, circumstancesOf, meshEndEpoch, nameOf, OPEN, sendEpoch, softwareEndEpoch } from './cell.ts';
import { FAILURES } from './failures.ts';
import { STEPS } from './steps.ts';

/** Before the challenge, at the opening, before and after standby's usual time, and in the last epochs. */
const MOMENTS = [-3, 20, 45, 62, 76];
/** If so many draws all land before the failure, the table leaves the combination out. */
const DRAWS = 200;

/** Each of these has lost sectors in a release, in circumstances that the draw may miss. */
const FOUND_CELLS = [
	'attached/prover-slows-a-little/-3/lotus/tight/own-fast',
	'attached/prover-restarts/-1/lotus/tight/own-too-slow/two-provers',
	'attached/prover-slows-a-little/45/lotus/medium/own-too-slow/dead-partition/next-deadline',
	'attached/full-node-refuses-one/-3/StateSearchMsg/lotus/in-margin/own-too-slow',
	'attached/prover-restarts/45/lotus/tight/own-fast',
	'attached/prover-slows-a-lot/44/half-speed/lotus/tight/own-fast',
	'attached/prover-slows-a-lot/46/fifth-speed/lotus/tight/own-fast',
	'attached/prover-slows-a-lot/10/for-25-minutes/lotus/medium/own-too-slow/next-deadline',
	'rescued/prover-dies/26/lotus/tight/own-slow',
	'change-over-no-entry/prover-dies/26/lotus/tight/own-slow',
	'standby/store-is-denied/0/few-sectors/lotus/easy/own-fast',
	'taken-over/full-node-limits-one/-3/ChainGetMessagesInTipset/lotus/easy',
	'taken-over/full-node-limits-all/-3/random-429/lotus/easy',
	'taken-over/full-node-limits-all/-3/rate-429/lotus/easy/fallback-refuses-token',
	'taken-over/full-node-limits-all/-3/rate-503/lotus/easy',
];

/** These lie beside a limit of a rule. Most use failures and values that are not drawn. */
export const LIMIT_CELLS = [
	// The mesh just fits, or just does not.
	...Object.keys(RECORDED_CURVES).map((curve) => `attached/nothing-fails/0/${curve}/lotus/just-fits/own-too-slow`),
	'attached/nothing-fails/0/cpu-0.17/lotus/overloaded/own-slow',
	'attached/prover-restarts/2/lotus/tight/own-too-slow/two-provers',
	'taken-over/nothing-fails/0/cpu-0.17/lotus/just-fits',
	// The mesh must send at its time: first, at standby's usual time, or at the end of a wait.
	'sending-first/nothing-fails/0/cpu-0.17/lotus/easy/own-late',
	'standby/nothing-fails/0/cpu-0.17/lotus/easy/own-late',
	'standby/nothing-fails/0/cpu-0.17/lotus/easy/own-too-slow/bad-sector',
	'standby/nothing-fails/0/cpu-0.17/lotus/just-fits/own-too-slow',
	'taken-over-no-evidence/nothing-fails/0/cpu-0.17/lotus/easy/bad-sector',
	'taken-over-no-evidence/nothing-fails/0/cpu-0.17/lotus/easy/dead-partition',
	// Only the mesh lacks a few sectors, for good or for a while.
	'standby/store-is-denied/0/few-sectors/lotus/easy/own-late',
	'standby/store-is-denied/0/few-sectors/curio/easy/own-late',
	'standby/store-returns/-2/few-sectors/lotus/easy/own-fast',
	'standby/store-returns/-2/few-sectors/curio/medium/own-slow',
	'standby/store-returns/-2/many-sectors/damocles/easy/own-slow',
	'standby/store-returns-late/-2/few-sectors/lotus/easy/own-late',
	'sending-first/store-returns-late/-2/few-sectors/lotus/medium/own-slow',
	'change-over/store-returns/-2/few-sectors/lotus/easy/own-slow',
];

/** Each of these shows a loss that the manual admits. */
const ADMITTED_CELLS = [
	'sending-first/submitter-dies/22/sole-submitter/lotus/medium/own-slow/two-provers',
	'taken-over/submitter-dies/20/sole-submitter/lotus/easy',
];

/** These have the pairs of values that the draw misses. */
const PAIR_CELLS = [
	'attached/prover-pauses/20/lotus/medium/own-too-slow',
	'attached/storage-restarts/-1/many-sectors/lotus/medium/own-too-slow',
	'attached/store-is-denied/0/many-sectors/lotus/easy/own-too-slow',
	'attached/adapter-dies/20/lotus/overloaded/own-slow',
	'attached/adapter-restarts/-3/lotus/in-margin/own-fast',
	'attached/adapter-restarts/20/lotus/tight/own-fast/dead-partition',
	'attached/adapter-restarts/45/lotus/overloaded/own-slow/bad-sector',
	'attached/adapter-pauses/10/lotus/easy/own-too-slow',
	'attached/adapter-pauses/20/lotus/in-margin/own-fast',
	'attached/adapter-pauses/20/lotus/overloaded/own-fast',
	'attached/full-node-hangs-one/-3/StateMinerSectors/lotus/easy/own-too-slow',
	'attached/full-node-limits-one/-3/StateSearchMsg/lotus/easy/own-too-slow',
	'sending-first/submitter-pauses/20/second-submitter/lotus/overloaded/own-fast',
];

/** False for a cell that would lose without its failure, or whose proofs land before it. */
export function isTelling(cell: Cell): boolean {
	const { hasNoFallback } = STEPS[cell.step];
	// A mesh that is too slow is offered no rescue.
	const mayBeTooSlow = !hasNoFallback && cell.step !== 'rescued' && softwareEndEpoch(cell) < CLOSE;
	const fits = meshEndEpoch(cell) < CLOSE - 5 || mayBeTooSlow;
	// Work that takes longer than a deadline cannot be done in each.
	const fitsTwice = meshEndEpoch(cell) <= CLOSE - OPEN;
	// Before a take-over, the guide asks for a second submitter.
	const followsGuide = !hasNoFallback || cell.variant !== 'sole-submitter';
	return fits && (fitsTwice || !cell.next) && followsGuide && cell.moment <= sendEpoch(cell);
}

function draw(step: string, failure: string, moment: number): Cell | undefined {
	const circumstances = Object.entries(circumstancesOf({ step, failure }));
	return range(DRAWS)
		.values()
		.map((attempt) => {
			const pick = (key: string, values) => Random.of(attempt, [step, failure, moment, key].join()).pick(values);
			return { step, failure, moment, ...Object.fromEntries(circumstances.map(([key, all]) => [key, pick(key, all)])) };
		})
		.find(isTelling);
}

/** Attached software has an adapter, and sends by itself. */
function canFail(step: string, failure: string): boolean {
	const { part, isNotDrawn } = FAILURES[failure];
	return !isNotDrawn && part !== (STEPS[step].mode === 'watch' ? 'submitter' : 'adapter');
}

export function allCells(): string[] {
	const drawn = Object.keys(STEPS).flatMap((step) =>
		Object.keys(FAILURES)
			.filter((failure) => canFail(step, failure))
			.flatMap((failure) => MOMENTS.flatMap((moment) => draw(step, failure, moment) ?? [])),
	);
	return [...new Set([...FOUND_CELLS, ...LIMIT_CELLS, ...ADMITTED_CELLS, ...PAIR_CELLS, ...drawn.map(nameOf)])];
}
