/**
 * The texts of `sectors give-up`.
 *
 * The mesh holds back a proof that skips unreadable sectors until shortly before the close, in case they return. An
 * operator who knows that they are lost gives them up, and the mesh then sends such proofs at once.
 */

import { limits } from '../../domain/limits.ts';
import type { GiveUpList, GiveUpResult, HeldRow, SectorSet } from '../../node/entry/reports.ts';
import { coarseDuration, countOf, powerText } from '../../text/format.ts';
import { minersText } from '../../text/lists.ts';

type Time = Pick<GiveUpList, 'epoch' | 'epochMs'>;

export function renderGiveUpList(list: GiveUpList): string {
	const givenUp = list.givenUp.map(
		(row) =>
			`Given up: ${sectorsText([row])}, on ${row.by}, for deadlines that close by ${timeText(row.lastClose, list)}.`,
	);
	return [
		...(list.held.length > 0 ? list.held.map((row) => heldText(row, list)) : ['No proof is held.']),
		...(givenUp.length > 0 ? givenUp : ['No sector is given up.']),
	].join('\n');
}

/** `results` has one entry per miner. */
export function renderGiveUp(results: readonly GiveUpResult[]): string {
	const first = results[0] as GiveUpResult;
	const lines = first.undo ? undoLines(first, results) : giveUpLines(first, results);
	if (first.dryRun) return [...lines, 'Nothing was changed.'].join('\n');
	const notes = results.flatMap(({ held }) => held.map((row) => heldText(row, first)));
	const unreached = [...new Set(results.flatMap((result) => result.unreached))];
	if (unreached.length > 0) notes.push(`Submitters that are down learn it later: ${unreached.join(', ')}.`);
	return [...lines, ...notes].join('\n');
}

function giveUpLines(first: GiveUpResult, results: readonly GiveUpResult[]): readonly string[] {
	const { dryRun, sectors } = first;
	const readable = results.reduce((sum, result) => sum + result.readable, 0);
	// The list of a whole disk would not fit on a line.
	const selection = results.length === 1 && sectors.split(',').length <= limits.sectorsNamed ? ` ${sectors}` : '';
	const miners = results.map(({ miner }) => miner).join();
	return [
		`${dryRun ? 'Would give up' : 'Gave up'} ${sectorsText(results)}.`,
		`The mesh sends proofs that skip them without a wait, for deadlines that close by ${timeText(first.lastClose, first)}.`,
		'A skipped sector loses its power and pays a fault fee each proving period, until it recovers or is terminated.',
		'If the storage returns, its sectors are proven again, and recovery restores those that became faulty.',
		'In watch and shadow mode this changes no proof: your miner software skips and recovers the sectors.',
		...(readable > 0
			? [`${readable} of them had a usable copy at the last scan. A readable sector is not skipped.`]
			: []),
		...(dryRun ? [] : [`To undo: poster-node sectors give-up --miner ${miners} --undo${selection}`]),
	];
}

function undoLines({ dryRun }: GiveUpResult, results: readonly GiveUpResult[]): readonly string[] {
	return [
		`The mesh ${dryRun ? 'would wait' : 'waits'} again for ${sectorsText(results)}.`,
		'A proof that is already sent cannot be recalled. Recovery restores its skipped sectors once they are readable.',
	];
}

function heldText(row: HeldRow, time: Time): string {
	const next = row.returning
		? 'Some of them are readable again, so it waits for a better proof.'
		: `To send it now: poster-node sectors give-up --miner ${row.miner} --deadline ${row.deadline}`;
	return `Held until ${timeText(row.sendEpoch, time)}: deadline ${row.deadline} without ${sectorsText([row])}.\n  ${next}`;
}

/** "3 sectors of f01000 (7,10-11), 96 GiB of raw power". It lists the sector numbers only for a single miner. */
function sectorsText(sets: readonly SectorSet[]): string {
	const sum = (key: 'count' | 'powerBytes'): number => sets.reduce((total, set) => total + (set[key] ?? 0), 0);
	const ranges = sets[0]?.sectors.split(',') ?? [];
	const shown = `${ranges.slice(0, limits.sectorsNamed).join(',')}${ranges.length > limits.sectorsNamed ? ',…' : ''}`;
	const owners = `${minersText(sets.map(({ miner }) => miner))}${sets.length === 1 ? ` (${shown})` : ''}`;
	const isPowerKnown = sets.every(({ powerBytes }) => powerBytes !== null);
	const power = isPowerKnown ? `, ${powerText(sum('powerBytes'))} of raw power` : '';
	return `${countOf(sum('count'), 'sector')} of ${owners}${power}`;
}

function timeText(target: number, { epoch, epochMs }: Time): string {
	return `epoch ${target} (in ${coarseDuration(Math.max(0, target - epoch) * epochMs)})`;
}
