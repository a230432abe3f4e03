/** Parses `--since`. */
import { InvalidArgumentError } from 'commander';
import { isPosterError } from '../../domain/errors.ts';
import { parseDuration } from '../../input/values.ts';

const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:Z|UTC|([+-]\d\d:?\d\d))?)?$/i;
const EXPECTED = 'Expected a duration such as 24h or 7d, or a date such as 2026-01-31 or "2026-01-31 14:00".';

/** A date without a zone is in UTC, like the dates that `history` prints. */
export function sinceWallMs(text: string, now: number = Date.now()): number {
	const [, day, time = '00:00', zone = 'Z'] = DATE.exec(text.trim()) ?? [];
	if (day === undefined) return Math.max(0, now - ageMs(text));
	const wallMs = Date.parse(`${day}T${time}${zone}`);
	// `Date` turns February 30 into a day in March.
	if (Number.isNaN(wallMs) || !new Date(day).toISOString().startsWith(day)) {
		throw new InvalidArgumentError(`That date does not exist. ${EXPECTED}`);
	}
	if (wallMs > now) throw new InvalidArgumentError('That time is in the future. Dates are in UTC.');
	return Math.max(0, wallMs);
}

function ageMs(text: string): number {
	try {
		return parseDuration(text.replace(/\s+ago\s*$/i, ''));
	} catch (error) {
		if (isPosterError(error)) throw new InvalidArgumentError(EXPECTED);
		throw error;
	}
}
