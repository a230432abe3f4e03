/** Formats a size, such as `60.8 GB`. */
export function bytesText(bytes: number): string {
	const [unit, divisor] = bytes >= 1e9 ? ['GB', 1e9] : bytes >= 1e6 ? ['MB', 1e6] : ['kB', 1e3];
	return `${(bytes / divisor).toFixed(1)} ${unit}`;
}
