/** Preload as `--import settable-clock.ts?file=PATH`. The file holds the offset of the wall clock in milliseconds. */
import { readFileSync } from 'node:fs';

const file = new URL(import.meta.url).searchParams.get('file') as string;
const now = Date.now;
let offsetMs = 0;
const read = () => {
	offsetMs = Number(readFileSync(file, 'utf8'));
};
read();
setInterval(read, 1_000).unref();
Date.now = () => now() + offsetMs;
