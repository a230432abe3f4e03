/**
 * Parsers for the values that operators type. Flags, config and environment share them. Each throws `bad-value` with
 * the cause and an example. No message quotes the input, which could be a secret in the wrong place.
 */
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { PosterError } from '../domain/errors.ts';
import { type ActorId, type AttoFil, actorId, attoFil } from '../domain/ids.ts';
import { SECTOR_SIZES, type SectorSizeName } from '../domain/proofs/parameters.ts';

/** The caller adds the name of the flag or option. */
export function badValue(message: string): PosterError {
	return new PosterError('bad-value', message);
}

/** Decodes a text file. Windows programs write byte order marks, CRLF and UTF-16. */
export function decodeText(bytes: Uint8Array): string {
	return legacyHookDecode(bytes).replace(/\r+\n?/g, '\n');
}

/** Removes surrounding space and quotes. Docker's env files and cmd.exe leave quotes in a value. */
export function unquote(text: string): string {
	return text
		.trim()
		.replace(/^["'“‘](.*)["'”’]$/s, '$1')
		.trim();
}

/** Pass `','` for items that can contain spaces. */
export function parseList(text: string, separator: string | RegExp = /[\s,;]+/): string[] {
	return text
		.split(separator)
		.map((item) => item.trim())
		.filter((item) => item !== '');
}

/** Finds a name regardless of letter case, spaces, dashes and underscores. */
export function findChoice<T extends string>(text: string, choices: readonly T[]): T | undefined {
	const fold = (name: string): string => name.toLowerCase().replace(/[\s_-]/g, '');
	return choices.find((choice) => fold(choice) === fold(unquote(text)));
}

export function parseChoice<T extends string>(text: string, choices: readonly T[]): T {
	const choice = findChoice(text, choices);
	if (choice === undefined) throw badValue(`expected one of ${choices.join(', ')}`);
	return choice;
}

/** Accepts `f01000`, `t01000` and `1000`. */
export function parseMiner(text: string): ActorId {
	// `01000` is accepted too. A shorter number with a leading zero is not, or `1,000` would be a list of two miners.
	const id = Number(/^(?:[ft]0|0(?=\d{4})|(?!0))(\d+)$/i.exec(unquote(text))?.[1]);
	if (!Number.isSafeInteger(id)) throw badValue('expected a miner address such as "f01000"');
	return actorId(id);
}

/**
 * The prefixes of "FIL", from attoFIL up to FIL or tFIL. Each unit is 1000 times the previous one. Lotus prints the
 * short forms (`chain/types/fil.go`).
 */
const FIL_UNITS = ['a|atto', 'f|femto', 'p|pico', 'n|nano', '[uμµ]|micro', 'm|milli', 't?'];
/** Five times the total supply. */
const TOO_MUCH_FIL = 10n ** 28n;

/** A number without a unit is in FIL. */
export function parseFil(text: string): AttoFil {
	const expected = 'expected an amount such as "0.5 FIL"';
	const { digits, divisor, unit } = quantity(text, expected);
	const power = FIL_UNITS.findIndex((prefix) => new RegExp(`^(${prefix}) ?fil$`).test(unit || 'fil'));
	if (power < 0) throw badValue(`unknown unit; ${expected}`);
	const scaled = digits * 1000n ** BigInt(power);
	if (scaled % divisor !== 0n) throw badValue(`the smallest unit is 1 attoFIL; ${expected}`);
	if (scaled / divisor >= TOO_MUCH_FIL) throw badValue(`exceeds the supply of FIL; ${expected} or "500 attoFIL"`);
	return attoFil(scaled / divisor);
}

/** Returns bytes. `GiB` and `G` are powers of 1024, and `GB` is a power of 1000. */
export function parseSize(text: string): number {
	const expected = 'expected a size such as "32 GiB"';
	const { digits, divisor, unit } = quantity(text, expected);
	if (/^(b|bytes?)?$/.test(unit)) {
		if (digits % divisor !== 0n) throw badValue(`a fraction needs a unit; ${expected}`);
		return Number(digits / divisor);
	}
	if (!/^[kmgtpe]i?b?$/.test(unit)) throw badValue(`unknown unit; ${expected}`);
	const base = unit[1] === 'b' ? 1000n : 1024n;
	return Number((digits * base ** BigInt('kmgtpe'.indexOf(unit.charAt(0)) + 1)) / divisor);
}

/** Sector sizes are powers of two, so `32GB` can only mean 32 GiB. */
export function parseSectorSize(text: string): SectorSizeName {
	const binary = unquote(text).replace(/([kmg])i?b?$/i, '$1iB');
	const size = findChoice(binary, SECTOR_SIZES) ?? SECTOR_SIZES.find((name) => String(parseSize(name)) === binary);
	if (size === undefined) throw badValue(`expected a sector size: ${SECTOR_SIZES.join(', ')}`);
	return size;
}

const TIME_UNITS: readonly (readonly [names: RegExp, ms: bigint])[] = [
	[/^(ms|msecs?|milliseconds?)$/, 1n],
	[/^(s|secs?|seconds?)$/, 1000n],
	[/^(m|mins?|minutes?)$/, 60_000n],
	[/^(h|hrs?|hours?)$/, 3_600_000n],
	[/^(d|days?)$/, 86_400_000n],
	[/^(w|weeks?)$/, 604_800_000n],
];

/** Returns milliseconds. A number without a unit is an error, unless the option's name implies `bareUnit`. */
export function parseDuration(text: string, bareUnit?: 'ms' | 's'): number {
	const expected = 'expected a duration such as "15s", "1h30m" or "7d"';
	const whole = unquote(text);
	if (/^[\d.]+\s*M$/.test(whole)) throw badValue(`"M" could mean minutes or months; ${expected}`);
	// `1h30m` has the parts `1h` and `30m`.
	const parts = whole.split(/(?<=[a-z])\s*(?=\d)/i);
	const defaultUnit = parts.length === 1 ? (bareUnit ?? '') : '';
	let total = 0n;
	for (const part of parts) {
		const { digits, divisor, unit } = quantity(part, expected);
		// Zero needs no unit.
		const impliedUnit = digits === 0n ? 'ms' : defaultUnit;
		const ms = TIME_UNITS.find(([names]) => names.test(unit || impliedUnit))?.[1];
		if (ms === undefined) throw badValue(`${unit === '' ? 'the unit is missing' : 'unknown unit'}; ${expected}`);
		if ((digits * ms) % divisor !== 0n) throw badValue(`the smallest unit is 1 ms; ${expected}`);
		total += (digits * ms) / divisor;
	}
	if (total > Number.MAX_SAFE_INTEGER) throw badValue(`too long; ${expected}`);
	return Number(total);
}

/** Splits text into the exact number `digits / divisor` and a lower-case unit. "1.5 GiB" gives 15, 10 and "gib". */
function quantity(text: string, expected: string): { digits: bigint; divisor: bigint; unit: string } {
	const plain = unquote(text).replace(/(?<=\d)_(?=\d)/g, '');
	if (/\d,\d/.test(plain)) throw badValue(`a comma could separate decimals or thousands; ${expected}`);
	if (/^-[\d.]/.test(plain)) throw badValue(`must not be negative; ${expected}`);
	const [, whole = '', fraction = '', unit = ''] = /^\+?(\d{0,30})(?:\.(\d{0,30}))?(\D*)$/.exec(plain) ?? [];
	if (whole + fraction === '') throw badValue(expected);
	return { digits: BigInt(whole + fraction), divisor: 10n ** BigInt(fraction.length), unit: unit.trim().toLowerCase() };
}
