/** Reads and writes lists of miners. */
import { isPosterError } from './errors.ts';
import type { ActorId } from './ids.ts';
import { badValue, parseList, parseMiner } from './values.ts';

const MINERS_NAMED = 3;
/** A longer item is not quoted in an error, because it could be a secret. */
const QUOTED_LENGTH = 20;
const MINER_COLUMN = /miner|provider|actor|^sp\b|^id$/i;

/**
 * Reads a list as people paste it: separated by commas, spaces or lines, with repeats, quotes, brackets, bullets and `#`
 * comments. A first line without digits is a header, which may name the miners' column of a table. Throws `bad-value`.
 */
export function parseMinerList(text: string): readonly ActorId[] {
	const lines = text
		.split(/\r\n?|\n/)
		.map((line, index) => ({ number: index + 1, text: line.replace(/#.*|^\s*[-*•]\s|["'“”‘’[\]]/g, '').trim() }))
		.filter((line) => line.text !== '');
	const header = lines.length > 1 && !/\d/.test(lines[0]?.text ?? '') ? lines.shift() : undefined;
	const titles = cellsOf(header?.text ?? '');
	const column = titles.length > 1 ? titles.findIndex((title) => MINER_COLUMN.test(title)) : -1;
	const miners = lines.flatMap((line) => {
		const place = text.trim().includes('\n') ? `line ${line.number}: ` : '';
		const cell = column < 0 ? line.text : (cellsOf(line.text)[column] ?? '');
		if (/^\d{1,3}([, ]\d{3})+$/.test(cell)) {
			throw badValue(`${place}${cell} could be one miner or several; write f01000 or f01000,f01001`);
		}
		return parseList(cell).map((item) => minerAt(place, item));
	});
	if (miners.length === 0) throw badValue('expected a miner address such as "f01000"');
	return [...new Set(miners)];
}

function cellsOf(line: string): readonly string[] {
	return line.split(/[,;\t|]| {2,}/).map((cell) => cell.trim());
}

function minerAt(place: string, item: string): ActorId {
	try {
		return parseMiner(item);
	} catch (error) {
		if (!isPosterError(error, 'bad-value')) throw error;
		throw badValue(`${place}${error.message}${item.length > QUOTED_LENGTH ? '' : `, not "${item}"`}`);
	}
}

/** `f01000`, `f01000 and f01001`, or `f01000, f01001, f01002 and 37 more miners`. */
export function minersText(addresses: readonly string[]): string {
	const more = addresses.length - MINERS_NAMED;
	const names = more > 1 ? [...addresses.slice(0, MINERS_NAMED), `${more} more miners`] : addresses;
	return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
