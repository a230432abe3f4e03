/**
 * Reads a list of miners as people paste it from a spreadsheet, a chat or a wiki. The list is a table if it has a header
 * of several columns. Text that could be read in two ways is refused.
 */
import type { ActorId } from '../../../domain/ids.ts';
import { badValue } from '../../../input/values.ts';
import {
	COMMENT,
	hasAddress,
	isComment,
	isNumber,
	itemsOf,
	type Line,
	minerAt,
	minerDetector,
	plainText,
	refusal,
} from './miner-items.ts';
import { readMinerTable } from './miner-table.ts';

/** Actor ids of miners start here. A smaller number among others is a row number, a count or a group of thousands. */
const FIRST_MINER = 1000;
/** An address and then a name, as in `f01000 - Oslo`. */
const ADDRESS_AND_NAME = /^[\s|]*([ft]0\d+)[\s,;:=|–—-]+(\d*\p{L}.*)/iu;
/** The marker of a list item, such as `- `, `* [x] ` or `1. `. */
const BULLET = /^[>\s]*([-*+•·–]\s*(\[[ x]\])?\s|•|\d{1,3}([.)]\s|、))/i;

/** Returns each miner once, in the order of the text. Throws `bad-value` with the line and the reason. */
export function parseMinerList(text: string): readonly ActorId[] {
	// `Cf` are invisible characters, such as a byte order mark or a zero-width space.
	const lines = text.replace(/\p{Cf}/gu, '').split(/\r\n?|[\n\u2028]/);
	const miners = readMinerTable(lines.join('\n')) ?? readPlainList(lines);
	if (miners.length === 0) throw badValue('expected a miner address such as "f01000"');
	return [...new Set(miners)];
}

function readPlainList(texts: readonly string[]): readonly ActorId[] {
	const all = texts.map((text, index) => ({ number: index + 1, text: plainText(text) }));
	// Text without a line end is the value of a flag. A word in it is more likely a typing error than a miner's name.
	if (all.length > 1) for (const line of all) line.text = withoutName(line.text);
	const lines = all.filter(({ text }) => /[\p{L}\d]/u.test(text) && !isComment(text) && !text.startsWith('```'));
	const isOneLine = all.filter(({ text }) => text !== '').length === 1;
	if (isOneLine) return lines.flatMap(({ text }) => readLine({ text }, true));
	const isMiner = minerDetector(lines.map(({ text }) => text));
	// The lines before the first miner are titles. Without any miner, the first line explains the refusal.
	const firstMiner = lines.findIndex(({ text }) => isMiner(text));
	return lines.slice(Math.max(0, firstMiner)).flatMap((line) => readLine(line, lines.length === 1));
}

/** Drops the name in `f01000 Oslo`, unless a part of it could be another miner. */
function withoutName(text: string): string {
	const [, address, name = ''] = ADDRESS_AND_NAME.exec(text.replace(BULLET, '').replace(COMMENT, '')) ?? [];
	return address === undefined || hasAddress(name) || /\d{4}/.test(name) ? text : address;
}

function readLine(line: Line, isWholeList: boolean): readonly ActorId[] {
	const text = line.text.replace(BULLET, '').replace(COMMENT, '');
	const items = itemsOf(line, text);
	const miners = items.map((item) => minerAt(line, item));
	const isAlone = items.length === 1;
	// A plain number below `FIRST_MINER` is a miner only if it is the whole list. A larger one must be alone on its line,
	// or in a list of one line. Otherwise it is more likely a column of a table without a header.
	const isClearlyMiner = (id: number): boolean => (id < FIRST_MINER ? isAlone && isWholeList : isAlone || isWholeList);
	const unclear = items.find((item) => isNumber(item) && !isClearlyMiner(Number(item)));
	if (unclear === undefined) return miners;
	throw refusal(
		line,
		`${unclear} could be a miner or another number; write miners like f01000, or add a header with a column "Miner"`,
	);
}
