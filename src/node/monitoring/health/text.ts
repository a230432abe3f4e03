/** Formats power and sector lists for alarms and the CLI. */
import { Bitfield } from '../../../domain/bitfield.ts';

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];

/** Such as `73.41 TiB`. */
export function powerText(bytes: number): string {
	const unit = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
	return `${Number((bytes / 1024 ** unit).toFixed(2))} ${UNITS[unit]}`;
}

/** Such as `1-3,7 and 12 more`. */
export function rangesText(sectors: readonly number[], total: number = sectors.length): string {
	const ranges = Bitfield.of(sectors).runs.map(({ start, end }) => (end - start === 1 ? start : `${start}-${end - 1}`));
	if (ranges.length === 0) return '-';
	return `${ranges.join(',')}${total > sectors.length ? ` and ${total - sectors.length} more` : ''}`;
}

export function sectorsText(count: number): string {
	return count === 1 ? '1 sector' : `${count} sectors`;
}

export function placeText({ node, path }: { readonly node: string; readonly path: string | null }): string {
	return path === null ? node : `${node}:${path}`;
}

/** Coarse, so that an alarm's text rarely changes. */
export function timeText(ms: number): string {
	if (ms >= 7_200_000) return `${Math.floor(ms / 3_600_000)} h`;
	return ms >= 120_000 ? `${Math.floor(ms / 60_000)} min` : `${Math.floor(ms / 1000)} s`;
}
