/**
 * A holdings page lists a node's sectors within one range of 65,536 sector numbers. Like a Roaring bitmap container, it
 * is a bitmap of 8 KiB or, if that is shorter, an ascending array of little-endian u16 offsets. Unlike RLE+, both forms
 * can be queried without decoding, so a page costs no memory beyond its bytes.
 */
import { Bitfield } from '../../domain/bitfield.ts';

export const PAGE_SECTORS = 65_536;
const BITMAP_BYTES = PAGE_SECTORS / 8;

/** Returns the non-empty pages by index, or null if there are more than `maxPages`. */
export function encodePages({ bounds }: Bitfield, maxPages: number): Map<number, Uint8Array> | null {
	const pages = new Map<number, Uint8Array>();
	const offsets = new Uint16Array(PAGE_SECTORS);
	let count = 0;
	let pageStart = 0;
	const flush = (): void => {
		if (count > 0) pages.set(pageStart / PAGE_SECTORS, encodePage(offsets.subarray(0, count)));
		count = 0;
	};
	// `bounds` has two entries for each run of sectors: its start and its exclusive end.
	for (let i = 0; i < bounds.length; i += 2) {
		for (let sector = bounds[i] as number; sector < (bounds[i + 1] as number); sector++) {
			if (sector - pageStart >= PAGE_SECTORS) {
				flush();
				if (pages.size >= maxPages) return null;
				pageStart = sector - (sector % PAGE_SECTORS);
			}
			offsets[count++] = sector - pageStart;
		}
	}
	flush();
	return pages.size > maxPages ? null : pages;
}

function encodePage(offsets: Uint16Array): Uint8Array {
	const page = new Uint8Array(Math.min(offsets.byteLength, BITMAP_BYTES));
	for (let i = 0; i < offsets.length; i++) {
		const offset = offsets[i] as number;
		if (page.length === BITMAP_BYTES) {
			page[offset >>> 3] = (page[offset >>> 3] as number) | (1 << (offset & 7));
		} else {
			page[2 * i] = offset & 0xff;
			page[2 * i + 1] = offset >>> 8;
		}
	}
	return page;
}

/** Returns those of the given sectors that the pages list, with one lookup per sector. */
export function intersectPages(pages: ReadonlyMap<number, Uint8Array>, { bounds }: Bitfield): Bitfield {
	const listed: number[] = [];
	// Pages and runs both ascend, so a run that ends before one page is not looked at again for the next.
	let run = 0;
	for (const [index, page] of [...pages].sort(([a], [b]) => a - b)) {
		const pageStart = index * PAGE_SECTORS;
		const pageEnd = (index + 1) * PAGE_SECTORS;
		while (run < bounds.length && (bounds[run + 1] as number) <= pageStart) run += 2;
		for (let i = run; i < bounds.length && (bounds[i] as number) < pageEnd; i += 2) {
			const from = Math.max(pageStart, bounds[i] as number);
			const until = Math.min(pageEnd, bounds[i + 1] as number);
			for (let sector = from; sector < until; sector++)
				if (pageHas(page, sector - pageStart)) listed.push(sector, sector + 1);
		}
	}
	return Bitfield.ofBounds(listed);
}

function pageHas(page: Uint8Array, offset: number): boolean {
	if (page.length === BITMAP_BYTES) return ((page[offset >>> 3] as number) & (1 << (offset & 7))) !== 0;
	let low = 0;
	let high = page.length >>> 1;
	while (low < high) {
		const middle = (low + high) >>> 1;
		const entry = (page[2 * middle] as number) | ((page[2 * middle + 1] as number) << 8);
		if (entry === offset) return true;
		if (entry < offset) low = middle + 1;
		else high = middle;
	}
	return false;
}
