/**
 * Says why a block was most likely lost, and what to do about it. A row (row.ts) records one WinningPoSt request.
 * `causeOf` assigns the blame, and `causeText` and `adviceFor` word it for the operator.
 *
 * A request has three steps, whose ends count from its arrival: the sector is read (`fetchMs`), its vanilla proof is
 * checked (`readMs`), and the SNARK is done (`totalMs`). With 18, 19 and 22 s, the advice points to the disk.
 */
import { duration } from '../../../text/format.ts';
import type { BlockRow, Cause } from './row.ts';

/**
 * Lotus and Curio request the proof two thirds of an epoch before the block is due, which is 20 s on mainnet. If the
 * answer came too late or the caller gave up, the mesh is to blame if it had used more than half an epoch. Otherwise
 * the caller is. If the time at which the block was due is unknown (`marginMs` is null), the request is taken as
 * punctual.
 */
export function causeOf({ error, totalMs, marginMs }: BlockRow, epochMs: number): Cause {
	const isSlow = totalMs > epochMs / 2;
	if (error?.code === 'winning-timeout') return 'slow';
	if (error?.code === 'cancelled') return isSlow ? 'slow' : 'caller';
	if (error !== null) return 'error';
	if (marginMs === null) return totalMs > (epochMs * 2) / 3 ? 'slow' : 'after-answer';
	if (marginMs >= 0) return 'after-answer';
	return isSlow ? 'slow' : 'caller';
}

export function isOurFault({ cause }: BlockRow): boolean {
	return cause === 'slow' || cause === 'error';
}

/** One or two sentences. */
export function causeText(row: BlockRow): string {
	const { cause, error, totalMs, marginMs } = row;
	const total = duration(totalMs);
	if (cause === 'slow')
		return `The mesh was too slow: it ${error === null ? 'answered' : 'had no proof'} after ${total}. ${slowestStepText(row)}`;
	if (cause === 'error') return `The mesh failed with ${error?.code}: ${error?.message}.`;
	if (cause === 'caller' && error !== null) return `The block producer gave up after ${total}.`;
	if (cause === 'caller')
		return `The block producer asked late. The mesh answered in ${total}, ${duration(-(marginMs ?? 0))} after the block was due.`;
	const margin = marginMs === null ? '' : `, ${duration(marginMs)} before the block was due`;
	return `The mesh answered in ${total}${margin}. The block was lost after that.`;
}

export function adviceFor(row: BlockRow): string {
	if (!isOurFault(row)) return "Check the block producer's log and clock, and the sync and peers of its full node.";
	if (isReadSlowest(row)) return `Check the disk that holds ${sectorText(row)}.`;
	if (isCheckSlowest(row))
		return `Check the load, the free memory and the spool disk of ${row.node}. \`poster-node doctor\` there tests them.`;
	const doctor = `\`poster-node doctor\` on ${row.prover ?? `${row.node} and on the provers with [winning]`}`;
	if (row.cause !== 'slow') return `Run ${doctor}.`;
	return `If \`poster-node blocks\` shows several wins at that time, add another prover with [winning]. Otherwise, run ${doctor}.`;
}

/** True if reading the sector took more than half of the time, or never finished. */
function isReadSlowest({ sector, fetchMs, readMs, totalMs, error }: BlockRow): boolean {
	const ms = fetchMs ?? readMs;
	if (ms !== null) return ms > totalMs / 2;
	return sector !== null && ['winning-timeout', 'winning-no-holder', 'cancelled'].includes(error?.code ?? '');
}

/** True if the vanilla proof arrived, and its check took more than half of the time or did not succeed. */
function isCheckSlowest({ fetchMs, readMs, totalMs }: BlockRow): boolean {
	return typeof fetchMs === 'number' && (readMs === null || readMs - fetchMs > totalMs / 2);
}

function slowestStepText(row: BlockRow): string {
	const { fetchMs = null, readMs, totalMs, prover } = row;
	const took = (ms: number | null): string => (ms === null ? 'did not finish' : `took ${duration(ms)}`);
	if (isReadSlowest(row)) return `Reading ${sectorText(row)} ${took(fetchMs ?? readMs)}.`;
	if (isCheckSlowest(row))
		return `The check of the vanilla proof on ${row.node} ${took(readMs && readMs - (fetchMs ?? 0))}.`;
	if (prover === null) return 'No prover finished.';
	return `The proof on ${prover} took ${duration(totalMs - (readMs ?? 0))}, including any wait in its queue.`;
}

function sectorText({ sector, storage, path }: BlockRow): string {
	return `sector ${sector}${path === null ? '' : ` in ${path}`}${storage === null ? '' : ` on ${storage}`}`;
}
