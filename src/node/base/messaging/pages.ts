/** Splits a list that may be too long for one shared value. `SharedValues.publishPages` publishes the parts. */
import { limits } from '../../../domain/limits.ts';

/**
 * Keeps every entry and their order, and returns at least one page. The caller must keep each single entry small enough
 * for a statement. Entries are measured as JSON, which is longer than the CBOR that is sent, and so leaves room for a
 * header. `beside` is what else the first page carries. It may leave no room for an entry there.
 */
export function pagesOf<T>(entries: readonly T[], beside?: object): T[][] {
	const pages: T[][] = [[]];
	let usedBytes = beside === undefined ? 0 : Buffer.byteLength(JSON.stringify(beside));
	for (const entry of entries) {
		const bytes = Buffer.byteLength(JSON.stringify(entry));
		if (usedBytes > 0 && usedBytes + bytes > limits.extensionBytes) {
			pages.push([]);
			usedBytes = 0;
		}
		pages.at(-1)?.push(entry);
		usedBytes += bytes;
	}
	return pages;
}
