/**
 * Building blocks for the schemas of queries and shared values. That data comes from other members, so lists, numbers
 * and texts have limits. A list or number beyond its limit makes the value invalid, and a long text is cut.
 */
import { z } from 'zod';
import { PAGE_SECTORS } from '../../../codec/mesh/holdings-page.ts';
import { limits } from '../../../domain/limits.ts';
import { shorten } from '../../../text/fix.ts';
import { safeText } from '../../../text/safe-text.ts';

/** Length of each text in an incident. */
const INCIDENT_TEXT_CHARS = 600;
/** A fix is longer, because its commands may list hundreds of partitions. */
const FIX_CHARS = 4096;
/** A longer text in a query is cut. This is Linux's longest path. */
export const QUERY_TEXT_CHARS = 4096;

export const list = <T>(item: z.ZodType<T>, max: number): z.ZodType<readonly T[]> => z.array(item).max(max);
export const isSmall = (fields: object): boolean => Object.keys(fields).length <= limits.queryItems;
export const count = z.uint32();
/** A miner, a size or a time. */
export const u53 = z.int().min(0);
/** Sectors are indexed in pages of `PAGE_SECTORS`, and the end of a sector's page must be a safe integer too. */
export const sectorId = u53.max(Number.MAX_SAFE_INTEGER - PAGE_SECTORS);
/** A long text is cut, so that one path or error cannot invalidate a whole report. */
export const text = z.string().overwrite((value) => value.slice(0, QUERY_TEXT_CHARS));
export const bytes = z.custom<Uint8Array>((value) => value instanceof Uint8Array);
const shown = (chars: number): z.ZodString =>
	z.string().overwrite((value) => shorten(safeText(value), chars).toWellFormed());
/** A text that a terminal or a receiver shows. */
export const shownText = shown(INCIDENT_TEXT_CHARS);
export const fixText = shown(FIX_CHARS);
/** The range of `Date`. */
export const wallMs = z.int().min(0).max(8.64e15);

/**
 * The first entries, as many as fit into one shared value or into `maxBytes`. They are measured as JSON, which is
 * longer than the CBOR that is sent, and so leaves room for a header.
 */
export function fitStatement<T>(entries: readonly T[], maxBytes: number = limits.extensionBytes): T[] {
	let totalBytes = 0;
	return entries.filter((entry) => {
		totalBytes += Buffer.byteLength(JSON.stringify(entry));
		return totalBytes <= maxBytes;
	});
}
