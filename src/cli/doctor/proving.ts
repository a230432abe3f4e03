/** Reports the slots and engines of a running node. */

import { type Findings, fail, type NodeRow, ok, type StatusReport, warn } from '../../node/entry/reports.ts';
import { duration } from '../../text/format.ts';
import { engineText } from '../render/nodes.ts';

const ENGINES = { own: 'the built-in prover', stock: 'rust-fil-proofs', external: 'the program of winning.worker' };

export function* checkSlots(
	{ slots, slotsOut, proofTimes, alarms }: StatusReport,
	nodes: readonly NodeRow[],
): Findings {
	if (slots.length > 0) yield ok(`${slots.length} in service`);
	for (const { slot, reason, advice } of slotsOut) {
		const alarm = { code: 'slot-out-of-service', subject: slot } as const;
		yield { ...fail(`${slot}: ${reason}`, advice ?? "See the node's log."), alarm };
	}
	// `checkAlarms` reports a WinningPoSt that is too slow.
	for (const { proof, engine, whole } of proofTimes) {
		const hasAlarm = alarms.some(({ subject }) => subject === proof);
		if (!proof.startsWith('winning') || hasAlarm) continue;
		yield ok(`${proof} takes ${duration(whole.p50Ms)} with ${ENGINES[engine ?? 'external']}`);
	}
	for (const row of nodes.find(({ self }) => self)?.engines ?? []) {
		const message = `${row.slot}, ${row.proof}: ${engineText(row)}: ${row.reason}`;
		yield row.fix === null ? ok(message) : warn(message, row.fix);
	}
}
