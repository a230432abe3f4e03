/** Formats sizes, durations and counts for people. */
const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const BINARY_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];

/** The size of a file or of memory, such as `60.8 GB`. */
export function bytesText(bytes: number): string {
	if (bytes >= 1e9) return `${(bytes / 1e9).toFixed(1)} GB`;
	if (bytes >= 1e6) return `${(bytes / 1e6).toFixed(1)} MB`;
	return `${(bytes / 1e3).toFixed(1)} kB`;
}

/** Filecoin states power and sector sizes in binary units, such as `73.41 TiB`. */
export function powerText(bytes: number): string {
	const unit = BINARY_UNITS.findLastIndex((_, index) => index === 0 || bytes >= 1024 ** index);
	return `${Number((bytes / 1024 ** unit).toFixed(2))} ${BINARY_UNITS[unit]}`;
}

/** At most two units: `1h05m`, `12m30s`, `4.2s`, `380ms`. */
export function duration(ms: number): string {
	const two = (value: number): string => String(Math.floor(value)).padStart(2, '0');
	if (ms < 0) return `-${duration(-ms)}`;
	if (ms < SECOND) return `${Math.round(ms)}ms`;
	if (ms < 10 * SECOND) return `${(Math.floor(ms / 100) / 10).toFixed(1)}s`;
	if (ms < MINUTE) return `${Math.floor(ms / SECOND)}s`;
	if (ms < HOUR) return `${Math.floor(ms / MINUTE)}m${two((ms % MINUTE) / SECOND)}s`;
	return `${Math.floor(ms / HOUR)}h${two((ms % HOUR) / MINUTE)}m`;
}

/** One unit, so that an alarm's text rarely changes. */
export function coarseDuration(ms: number): string {
	if (ms >= 2 * HOUR) return `${Math.floor(ms / HOUR)} h`;
	return ms >= 2 * MINUTE ? `${Math.floor(ms / MINUTE)} min` : `${Math.floor(ms / SECOND)} s`;
}

/** `1 proof`, `2 proofs`. */
export function countOf(count: number, noun: string): string {
	return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** The core reports -1 until it learns the epoch. */
export function epochText(epoch: number): string {
	return epoch < 0 ? 'epoch unknown' : `epoch ${epoch}`;
}

/** `localeCompare` with options would build one for each comparison. */
let collator: Intl.Collator | undefined;

/** Sorts store-2 before store-10. */
export function compareNames(a: string, b: string): number {
	collator ??= new Intl.Collator('en', { numeric: true });
	return collator.compare(a, b);
}
