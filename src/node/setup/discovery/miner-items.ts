/**
 * Finds the miners in one line of a list (miner-list.ts), or in one cell of a table (miner-table.ts). Operators paste
 * such text from spreadsheets, chats and wikis, so it comes with markup, titles and remarks.
 *
 * Example: `plainText` removes the asterisks from "**Miners:** f01000 (Oslo) and f01001". `itemsOf` splits the rest
 * into "f01000" and "f01001", and `minerAt` parses each.
 */
import { isPosterError, type PosterError } from '../../../domain/errors.ts';
import type { ActorId } from '../../../domain/ids.ts';
import { badValue, parseList, parseMiner } from '../../../input/values.ts';

export interface Line {
	/** Absent if the whole list is one line. */
	readonly number?: number;
	readonly text: string;
}

/**
 * A comment starts with `#` or `//`. The exceptions are a URL's `://`, a name such as `Rack #1`, and a spreadsheet's
 * error in place of a miner, such as `#N/A` or `#REF!`.
 */
export const COMMENT = /(#(?!\d|N\/?[AV]\b|[A-Z/0]+[!?])|(?<!:)\/\/).*/;
/** A longer item is not quoted in an error, because it could be a secret. */
const QUOTED_LENGTH = 20;
/** Also matches a mistyped address, which must be refused and not skipped as a title. */
const LOOKS_LIKE_ADDRESS = /\b([ft]o?\d\w{2}|[ft]0\d|[a-z]{1,2}0\d{3})/i;
const NUMBER_ALONE = /^\W*\d+\w?\W*($|[,;#])/;
const ANY_NUMBER = /\b\d+\w?\b/;
/** A title such as "Miner ID" or "SP address", in lower case without spaces. The second half has the Chinese forms. */
const MINER_TITLE =
	/^((storage)?(miner|provider|sp|actor)s?(actor)?(ids?|addr|address(es)?|number|no)?|(矿工|节点|存储提供者)(号|编号|id|地址)?)$/;

/** Replaces full-width characters, and removes quotes and the markup of chats and wikis. */
export function plainText(text: string): string {
	return text
		.replace(/[\uff01-\uff5e]/g, (wide) => wide.normalize('NFKC'))
		.replace(/\]\(https?:[^)]*\)/g, ']')
		.replace(/=?"|['“”‘’]|\*\*|(?<!`)`(?!`)/g, '')
		.trim();
}

export function isMinerTitle(text: string): boolean {
	return MINER_TITLE.test(text.toLowerCase().replace(/\(.*\)|[^\p{L}\d]/gu, ''));
}

export const isComment = (text: string): boolean => text.search(COMMENT) === 0;
export const isNumber = (text: string): boolean => /^\d+$/.test(text);
export const hasAddress = (text: string): boolean => LOOKS_LIKE_ADDRESS.test(text);

/**
 * Returns a test for whether one of these texts names a miner, rather than being a title. If the list has addresses, a
 * number among words is part of a title, as in "Rack 2". Otherwise any number counts. A spreadsheet's error such as
 * `#N/A` counts too, so that it is refused and not skipped.
 */
export function minerDetector(texts: readonly string[]): (text: string) => boolean {
	const number = texts.some(hasAddress) ? NUMBER_ALONE : ANY_NUMBER;
	const isSpreadsheetError = (text: string): boolean => /^#[A-Z]/.test(text) && !isComment(text);
	return (text) => hasAddress(text) || number.test(text) || isSpreadsheetError(text);
}

/** Splits text into items, without a label such as "Miners:" and without remarks in parentheses. */
export function itemsOf(line: Line, text: string): readonly string[] {
	// "1,234" may be a number with a thousands separator.
	if (/^\d{1,3}([,\s]\d{3})+$/.test(text.trim())) {
		throw refusal(line, `${text.trim()} could be one miner or several; write f01000 or f01000,f01001`);
	}
	const withoutRemarks = text
		.replace(/^([^:]*):/, (label, name: string) => (isMinerTitle(name) && !hasAddress(name) ? '' : label))
		.replace(/(?<=\d\s*)\([^()]*\)/g, (remark) => (hasAddress(remark) ? remark : ' '));
	return parseList(withoutRemarks, /[\s,;、。[\]{}>&]+|\band\b|\.$/);
}

export function minerAt(line: Line, item: string): ActorId {
	try {
		return parseMiner(item);
	} catch (error) {
		if (!isPosterError(error, 'bad-value')) throw error;
		throw refusal(line, `${error.message}${item.length > QUOTED_LENGTH ? '' : `, not "${item}"`}`);
	}
}

export function refusal({ number }: Pick<Line, 'number'>, reason: string): PosterError {
	return badValue(number === undefined ? reason : `line ${number}: ${reason}`);
}
