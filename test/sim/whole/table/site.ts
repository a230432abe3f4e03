/**
 * The provider of a cell. Its cost grows with its nodes and sectors. So the machine `main` has every role but the one
 * that fails, and a partition has 100 sectors only where one sector must count as a few.
 */
import { type Layout, type MachineLayout, range } from '../layout.ts';
import { EPOCH_MS } from '../operator/draw.ts';
import { type Cell, PARTITIONS_PER_PROVER, proofEpochsOf } from './cell.ts';
import { FAILURES } from './failures.ts';
import { STEPS } from './steps.ts';

export const MINER = 1000;
/** The challenge of deadline 1. */
export const CHALLENGE = 2 * 2880 + 40;
/** Before the challenge, the slots prove a sample, and the nodes have this much more time to settle. */
const SETTLE_EPOCHS = 8;
/** The greatest weight in a roster. With it, the failing submitter is the one whose turn comes first. */
const FIRST_RANK = 64;

export function layoutOf(cell: Cell): Layout {
	const { mode, epochs = 0 } = STEPS[cell.step];
	const provers = cell.provers ? 2 : 1;
	const partitionSectors = cell.variant === 'few-sectors' || cell.damage === 'bad-sector' ? 100 : 4;
	const size = PARTITIONS_PER_PROVER * provers * partitionSectors;
	const deadlines = { 1: range(size), ...(cell.next && { 2: range(size, size) }) };
	return {
		caller: cell.program,
		miners: [{ id: MINER, mode, partitionSectors, deadlines }],
		machines: machinesOf(cell, provers, Object.values(deadlines).flat()),
		proveMs: proofEpochsOf(cell) * EPOCH_MS,
		pollMs: 1_000,
		startEpoch: CHALLENGE - SETTLE_EPOCHS - Math.ceil(proofEpochsOf(cell)) - epochs,
	};
}

function machinesOf({ step, failure, variant, fallback }: Cell, provers: number, sectors: number[]): MachineLayout[] {
	const { part } = FAILURES[failure];
	const isAttached = STEPS[step].mode === 'watch';
	const period = variant === 'few-sectors' ? 100 : 2;
	const diskA = { '/a': { [MINER]: sectors.filter((sector) => sector % period !== 0) } };
	const diskB = { '/b': { [MINER]: sectors.filter((sector) => sector % period === 0) } };
	const other = {
		prover: { name: 'prover', roles: ['prover'], slots: 1 },
		adapter: { name: 'prover', roles: ['prover'], slots: provers },
		storage: { name: 'storage', roles: ['storage'], disks: diskB },
		submitter: { name: 'submitter', roles: ['chain', 'submitter'], weight: FIRST_RANK, hasKeyFiles: true },
	}[part];
	const slots = provers - (other?.slots ?? 0);
	const submits = !isAttached && variant !== 'sole-submitter';
	const main = {
		name: 'main',
		roles: ['chain', 'storage', ...(submits ? ['submitter'] : []), ...(slots > 0 ? ['prover'] : [])],
		slots,
		disks: { ...diskA, ...(part !== 'storage' && diskB) },
		fullNodes: fallback ? [0, 1] : [0],
		receivers: ['ops'],
		hasKeyFiles: true,
		hasRecord: true,
		hasAdapter: isAttached,
	};
	return other ? [main, other] : [main];
}
