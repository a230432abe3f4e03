/**
 * Hex encoding into a flat string. Libraries append digit by digit, which V8 stores as a rope with ten times the
 * memory, and a node keeps thousands of hashes.
 */
const DIGITS = '0123456789abcdef';

/** Lower case. Only for short inputs such as hashes, because every digit is a call argument. */
export function toHex(bytes: Uint8Array): string {
	const codes = new Array<number>(bytes.length * 2);
	for (let i = 0; i < bytes.length; i++) {
		const byte = bytes[i] as number;
		codes[2 * i] = DIGITS.charCodeAt(byte >> 4);
		codes[2 * i + 1] = DIGITS.charCodeAt(byte & 15);
	}
	return String.fromCharCode(...codes);
}
