/** Parses the sectors that a command names, in the form that the reports print: `7,10-20`. */
import { InvalidArgumentError } from 'commander';
import { limits } from '../../domain/limits.ts';
import { parseList } from '../../input/values.ts';
import { count, listFlag } from './options.ts';

type Range = readonly [first: number, last: number];

const sectorNumber = count(0, Number.MAX_SAFE_INTEGER);

export const sectorRanges = listFlag(range, items);

export function sectorNumbers(text: string, before: readonly number[] = []): readonly number[] {
	const numbers = [...before];
	for (const [first, last] of sectorRanges(text)) {
		// The length of a command line already bounds single numbers.
		if (first < last && numbers.length + last - first >= limits.sectorsListed) {
			throw new InvalidArgumentError(`Expected at most ${limits.sectorsListed} sectors.`);
		}
		for (let sector = first; sector <= last; sector++) numbers.push(sector);
	}
	return numbers;
}

/**
 * `1,024` may be sector 1024, so it is refused. Without the leading zero, as in `7,123`, the text is read as a list.
 */
function items(text: string): string[] {
	if (/\d[, ]0\d\d\b/.test(text)) {
		throw new InvalidArgumentError('This could be one sector or several. Write 1024 for one, or 1,24 for two.');
	}
	return parseList(text.replace(/ *- */g, '-'));
}

function range(text: string): Range {
	const [first = '', last = first, ...rest] = text.split('-');
	const bounds = [sectorNumber(first), sectorNumber(last)] as const;
	if (rest.length > 0 || bounds[0] > bounds[1]) throw new InvalidArgumentError('Expected a range such as 10-20.');
	return bounds;
}
