/** The progress and the report of `sectors repair`. */

import type { RepairRow, Suspects } from '../../node/entry/files.ts';
import { bytesText, duration, powerText } from '../../text/format.ts';

export interface RepairReport {
	readonly miner: string;
	readonly node: string;
	readonly out: string | null;
	/** Counts of `sectors` by status. */
	readonly repaired: number;
	readonly intact: number;
	readonly failed: number;
	readonly sectors: readonly RepairRow[];
	readonly unsearched: Suspects['unsearched'];
}

/** Returns the text for each step of one sector. The rate ignores what an earlier run had finished. */
export function repairProgress(
	sector: number,
	position: number,
	count: number,
): (done: number, total: number, nowMs: number) => string {
	let last = { done: 0, atMs: Number.NaN };
	let bytes = 0;
	let ms = 0;
	return (done, total, nowMs) => {
		const step = done - last.done;
		if (step > 0 && step <= READ_BYTES && !Number.isNaN(last.atMs)) {
			bytes += step;
			ms += nowMs - last.atMs;
		}
		last = { done, atMs: nowMs };
		const title = `Sector ${sector} (${position + 1} of ${count}): ${Math.floor((100 * done) / total)} % of ${powerText(total)}`;
		if (ms === 0 || done === total) return title;
		return `${title}, ${bytesText((bytes / ms) * 1000)}/s, ${duration(((total - done) * ms) / bytes)} left`;
	};
}

/** The worker reports after each read of this size. A larger step skips finished work. */
const READ_BYTES = 8 * 1024 * 1024;

export function renderRepairRow({ sector, cache, written, kept, error }: RepairRow): string {
	if (error !== null) return `${error.message.replace(/^sector /, 'Sector ')}\n  ${error.advice}`;
	if (written.length === 0) return `Sector ${sector} is intact: its replica and ${cache} match the chain.`;
	const wrote = `Sector ${sector} is repaired: wrote ${written.join(', ')} in ${cache}`;
	return kept === null ? wrote : `${wrote}\n  The old files are in ${kept}`;
}

/** The end of the report. Each row was printed when its sector ended. */
export function renderRepair(report: RepairReport): string {
	const { miner, node, out, repaired, intact, failed, sectors, unsearched } = report;
	const lines = unsearched.map(({ path, reason }) => `${path} was not searched: ${reason}`);
	if (sectors.length === 0) {
		lines.push(`No sector of ${miner} is known to be bad on ${node}. Name a sector to verify all of its files.`);
	} else lines.push('', `${repaired} repaired, ${intact} intact, ${failed} failed.`);
	if (out === null && intact > 0)
		lines.push("If an intact sector fails a check, make sure that the node's user can read its files.");
	if (out !== null && repaired + intact > 0) {
		lines.push(
			`Storage is unchanged. Copy the content of ${out} into the storage path of each replica.`,
			`Or add ${out} to the node's storage paths and run \`poster-node reload\`.`,
		);
	} else if (repaired > 0) {
		lines.push(
			'In active mode, the mesh declares faulty sectors recovered before their cutoff, and `poster-node recover` does it now.',
			'In the other modes, your miner software declares them.',
		);
	}
	return lines.join('\n');
}
