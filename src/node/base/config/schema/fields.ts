/**
 * The field types that the sections of the config schema share. Most wrap a parser that the flags use too: `parsed`
 * yields its result, so "2 GiB" becomes a number, and `checked` only validates the text.
 *
 * Each option and section also registers its documentation here, from which docs/config.md is generated.
 */
import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { isPosterError } from '../../../../domain/errors.ts';
import { limits } from '../../../../domain/limits.ts';
import { badValue, findChoice, parseDuration, parseFil, parseMiner, parseSize } from '../../../../input/values.ts';
import { parseApiInfo } from '../../../../io/chain/rpc/endpoint-url.ts';
import { parsePath } from '../values/paths.ts';
import { parseListenAddress, parsePeerAddress } from '../values/peer-address.ts';

export interface OptionDoc {
	readonly what: string;
	readonly unit: string;
	/** What to consider when changing the option. */
	readonly trade: string;
	/** A TOML value for the reference. */
	readonly example?: string;
}

export interface SectionDoc {
	readonly what: string;
}

export const optionDocs = z.registry<OptionDoc>();
export const sectionDocs = z.registry<SectionDoc>();

export const GIB = 1024 ** 3;
export const MIB = 1024 ** 2;

/** The parameter source that means all connected provers. Write `./mesh` for a directory of that name. */
export const MESH_SOURCE = 'mesh';

/** Distinguishes a gateway from a directory. */
export function isUrl(source: string): boolean {
	return /^https?:\/\//i.test(source);
}

/** A URL with another scheme would be mistaken for a directory name. Throws `bad-value`. */
export function parseParameterSource(text: string): string {
	if (isUrl(text)) return text;
	if (text === '' || text.includes('://')) throw badValue('expected a directory or an http(s) URL');
	return findChoice(text, [MESH_SOURCE]) ?? parsePath(text);
}

/** Returns `node` or the path of a key file. Throws `bad-value`. */
export function parseWallet(text: string): string {
	return findChoice(text, ['node']) ?? parsePath(text);
}

/** Adapts a shared parser to zod. The field takes a TOML string or number. */
export function parsed<T>(parse: (text: string) => T): z.ZodType<T, string | number> {
	return z
		.union([z.string(), z.number()], {
			error: ({ input }) => (input === undefined ? 'is missing' : 'expected a string'),
		})
		.transform((value, context) =>
			parseOrReport(parse, typeof value === 'number' ? withoutExponent(value) : value, context),
		);
}

function parseOrReport<T>(parse: (text: string) => T, text: string, context: z.RefinementCtx): T {
	try {
		return parse(text);
	} catch (error) {
		if (!isPosterError(error, 'bad-value')) throw error;
		context.addIssue({ code: 'custom', message: error.message });
		return z.NEVER;
	}
}

/** `String` writes small and large numbers with an exponent. */
function withoutExponent(value: number): string {
	if (Number.isSafeInteger(value)) return String(value);
	return value.toLocaleString('en-US', { useGrouping: false, maximumFractionDigits: 30 });
}

/** A string that `parse` accepts. It stays a string. */
export function checked(parse: (text: string) => unknown): z.ZodString {
	return z.string().superRefine((text, context) => void parseOrReport(parse, text, context));
}

export function byteSize(min: number, max: number): z.ZodType<number, string | number> {
	return parsed(parseSize).pipe(between(min, max, 'bytes', '2 GiB'));
}

/** A number without a unit is in milliseconds, so the option's name must end in `_ms`. */
export function duration(minMs: number, maxMs: number): z.ZodType<number, string | number> {
	return parsed((text) => parseDuration(text, 'ms')).pipe(between(minMs, maxMs, 'ms', '15s'));
}

function between(min: number, max: number, unit: string, example: string): z.ZodNumber {
	return z
		.number()
		.min(min, `must be at least ${min} ${unit}; for another unit, write it as in "${example}"`)
		.max(max, `must be at most ${max} ${unit}`);
}

export const filAmount = parsed(parseFil);
export const miner = parsed(parseMiner);
export const apiInfo = checked(parseApiInfo);
export const address = parsed(parsePeerAddress).pipe(z.string().max(limits.multiaddrChars));
export const listenAddress = parsed(parseListenAddress).pipe(z.string().max(limits.multiaddrChars));
export const path = checked(parsePath);
export const wallet = checked(parseWallet).transform(parseWallet);
/** The two mirrors of Lotus (go-paramfetch) and Forest, and then Curio's (`lib/fastparamfetch`). Any can be down. */
export const PUBLIC_GATEWAYS: readonly string[] = [
	'https://filecoin-proofs.chainsafe.dev/ipfs/',
	'https://vault.ezpdpz.net/ipfs/',
	'https://pub-08ae819c828244bdbe5f615fd8c5e144.r2.dev/ipfs/',
];
/** Releases up to 0.9 wrote this gateway into the config of each joined node. It now stands for the public gateways. */
export const RETIRED_GATEWAY = 'https://proofs.filecoin.io/ipfs/';
export const parameterSource = checked(parseParameterSource).transform(parseParameterSource);

/** True if the text of this unwrapped field names a file or directory. The loader makes it absolute. */
export function isFilePath(field: unknown, text: string): boolean {
	if (field === wallet.in) return findChoice(text, ['node']) === undefined;
	if (field === parameterSource.in) return !text.includes('://') && findChoice(text, [MESH_SOURCE]) === undefined;
	return field === path;
}

/** Workers run in their own directories, so a relative path would not resolve. */
const program = parsed(parsePath).refine(
	(text) => isAbsolute(text) || !text.includes('/'),
	'expected an absolute path or a program name in PATH',
);
export const command = z
	.tuple([program], 'expected a program and its arguments, such as ["/opt/worker", "--flag"]')
	.rest(z.string())
	.refine((words) => words.length <= 64, 'must have at most 64 entries');
