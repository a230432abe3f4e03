/** Numbers, sizes and times as text. */
const NUMBER = new Intl.NumberFormat('en', { maximumFractionDigits: 2 });
const COMPACT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

export const compact = (value: number): string => COMPACT.format(value);
export const number = (value: number): string => NUMBER.format(value);
export const count = (value: number, noun: string): string => `${number(value)} ${noun}${value === 1 ? '' : 's'}`;
export const sum = <T>(items: readonly T[], of: (item: T) => number): number =>
	items.reduce((all, item) => all + of(item), 0);

export const utc = (wallMs: number): string => `${new Date(wallMs).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

export function size(bytes: number): string {
	const power = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
	return `${number(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'][power]}`;
}

/** At most two units. A negative duration shows as zero. */
export function duration(ms: number): string {
	const seconds = Math.max(0, Math.round(ms / 1000));
	const pair = (value: number, base: number, large: string, small: string): string =>
		`${Math.floor(value / base)}${large}${value % base === 0 ? '' : ` ${value % base}${small}`}`;
	if (seconds < 60) return `${seconds}s`;
	if (seconds < 3600) return pair(seconds, 60, 'm', 's');
	return seconds < 172_800
		? pair(Math.floor(seconds / 60), 60, 'h', 'm')
		: pair(Math.floor(seconds / 3600), 24, 'd', 'h');
}
